apiVersion: v1
kind: ConfigMap
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
data:
  DLOG_CLUSTER: "distributed-logger"
  DLOG_DATA_DIR: /data
  DLOG_BEAT_PORT: "9091"
  DLOG_CONSUL_URLS: "https://distributed-logger-consul-0.distributed-logger-consul.default.svc:8501,https://distributed-logger-consul-1.distributed-logger-consul.default.svc:8501,https://distributed-logger-consul-2.distributed-logger-consul.default.svc:8501"
  DLOG_KUBERNETES: "on"
  DLOG_POD_SELECTOR: "app.kubernetes.io/component=logger,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"
  DLOG_CONSUL_POD_SELECTOR: "app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"
  DLOG_STATEFULSET: "distributed-logger"
  DLOG_LOG_LEVEL: "info"
  DLOG_PRINT_RECORDS: "true"
  DLOG_PRINT_RATE: "100"
  DLOG_TOPICS_FILE: /topics/topics.json
  DLOG_AUTO_CREATE_TOPICS: "false"
  DLOG_DEFAULT_PARTITIONS: "1"
  DLOG_RETENTION_BYTES: "0"
  DLOG_RETENTION_MS: "0"
  DLOG_API_TOKENS_DIR: /secrets/api-tokens
  DLOG_PEER_TLS_CERT_FILE: /secrets/peer-tls/tls.crt
  DLOG_PEER_TLS_KEY_FILE: /secrets/peer-tls/tls.key
  DLOG_PEER_TLS_CA_FILE: /secrets/peer-tls/ca.crt
  DLOG_CONSUL_CA_FILE: /secrets/consul-ca/ca.crt
  DLOG_CONSUL_TOKEN_FILE: /secrets/consul-token/token
  DLOG_LINGER_MS: "2000"
  DLOG_SHUTDOWN_TIMEOUT_MS: "25000"
  DLOG_PEERS: "distributed-logger-0=distributed-logger-0.distributed-logger-headless:9090,distributed-logger-1=distributed-logger-1.distributed-logger-headless:9090,distributed-logger-2=distributed-logger-2.distributed-logger-headless:9090"
