apiVersion: v1
kind: ConfigMap
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
data:
  server.json: |
    {
      "server": true,
      "bootstrap_expect": 3,
      "data_dir": "/consul/data",
      "client_addr": "0.0.0.0",
      "retry_join": [],
      "retry_interval": "1s",
      "performance": { "raft_multiplier": 1 },
      "leave_on_terminate": false,
      "reconnect_timeout": "876000h",
      "ui_config": { "enabled": true },
      "connect": { "enabled": false },
      "addresses": { "http": "127.0.0.1" },
      "ports": { "https": 8501, "grpc": -1, "grpc_tls": -1, "serf_wan": -1 },
      "tls": {
        "defaults": {
          "ca_file": "/secrets/tls/ca.crt",
          "cert_file": "/secrets/tls/tls.crt",
          "key_file": "/secrets/tls/tls.key",
          "verify_incoming": true,
          "verify_outgoing": true
        },
        "internal_rpc": { "verify_server_hostname": true },
        "https": { "verify_incoming": false }
      },
      "auto_reload_config": true,
      "acl": { "enabled": true, "default_policy": "deny" },
      "disable_update_check": true
    }
  # Part of the checksum only if Prometheus scrapes it, so that other releases do not restart their servers.
  telemetry.json: |
    { "telemetry": { "prometheus_retention_time": "1m", "disable_hostname": true } }
  # Consul reads this only when it is set up, so it is not part of the checksum that restarts the servers.
  bootstrap.json: |
    { "autopilot": { "min_quorum": 3, "server_stabilization_time": "1s" } }
