# Consul, three loggers and a producer, built from this checkout: docker compose up --build
# Every logger is a service of its own rather than a replica (--scale), because it needs a name, a port and a directory.

x-program: &program
  build: .
  depends_on: [consul, network]
  network_mode: service:network
  restart: unless-stopped

x-logger: &logger
  <<: *program
  volumes: [data:/home/nonroot]

x-settings: &settings
  DLOG_CONSUL_URLS: http://consul:8500
  DLOG_AUTO_CREATE_TOPICS: "true"
  # Without tokens, a logger refuses other names, which a web site could point at this machine.
  DLOG_API_HOST_NAMES: logger-0,logger-1,logger-2,network,host.docker.internal
  DLOG_PEERS: logger-0=127.0.0.1:9190,logger-1=127.0.0.1:9191,logger-2=127.0.0.1:9192

services:
  # Not `-dev`, which forgets its keys at a restart: the loggers could then elect a leader only while all three run.
  # A fixed name and Raft address let a new container continue with the volume.
  consul:
    image: hashicorp/consul:1.22.7
    command: >-
      agent -server -bootstrap -node=consul -bind=127.0.0.1 -client=0.0.0.0 -data-dir=/consul/data -ui -log-level=warn
      -hcl=performance{raft_multiplier=1} -hcl=disable_update_check=true
    environment:
      # By default, a server refuses to start after seven days off.
      CONSUL_LOCAL_CONFIG: '{ "server_rejoin_age_max": "876000h" }'
    volumes: [consul:/consul/data]
    restart: unless-stopped

  # Loggers send clients to the leader's address, so that must be the same on your machine and in the containers. It is 127.0.0.1: all
  # programs share the network of this idle container. Your own containers reach HTTP at http://logger-0:8081, because redirects
  # keep the name that a client used. Those that use Kafka's protocol, or ask Consul for the leader, need `network_mode: service:network`.
  network:
    build: .
    command: [-e, 'setInterval(() => {}, 1e9)']
    init: true
    restart: unless-stopped
    ports: ['127.0.0.1:8081-8083:8081-8083', '127.0.0.1:9092-9094:9092-9094']
    networks:
      default:
        aliases: [logger-0, logger-1, logger-2, logger-0.localhost, logger-1.localhost, logger-2.localhost]

  logger-0:
    <<: *logger
    environment:
      <<: *settings
      DLOG_ID: logger-0
      DLOG_DATA_DIR: /home/nonroot/logger-0
      DLOG_API_PORT: 8081
      DLOG_API_URL: http://127.0.0.1:8081
      DLOG_KAFKA_PORT: 9092
      DLOG_KAFKA_ADVERTISED: 127.0.0.1:9092
      DLOG_PEER_PORT: 9190

  logger-1:
    <<: *logger
    environment:
      <<: *settings
      DLOG_ID: logger-1
      DLOG_DATA_DIR: /home/nonroot/logger-1
      DLOG_API_PORT: 8082
      DLOG_API_URL: http://127.0.0.1:8082
      DLOG_KAFKA_PORT: 9093
      DLOG_KAFKA_ADVERTISED: 127.0.0.1:9093
      DLOG_PEER_PORT: 9191

  logger-2:
    <<: *logger
    environment:
      <<: *settings
      DLOG_ID: logger-2
      DLOG_DATA_DIR: /home/nonroot/logger-2
      DLOG_API_PORT: 8083
      DLOG_API_URL: http://127.0.0.1:8083
      DLOG_KAFKA_PORT: 9094
      DLOG_KAFKA_ADVERTISED: 127.0.0.1:9094
      DLOG_PEER_PORT: 9192

  producer:
    <<: *program
    command: dist/producer/main.js
    environment:
      DLOG_CONSUL_URLS: http://consul:8500
      DLOG_PRODUCER_PORT: 0
      DLOG_RATE: 1

volumes:
  consul:
  data:
