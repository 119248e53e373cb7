# Finds the loggers, the producer, the collectors, the alert sender and Consul by their labels, in its own namespace. It sets the same
# labels as the chart's monitors. If the cluster of loggers has another name than the release, change logger_cluster.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files:
  - alerts.yaml
alerting:
  alertmanagers:
    - static_configs:
        - targets: [127.0.0.1:19093]
scrape_configs:
  - job_name: distributed-logger-pods
    authorization:
      credentials_file: /credentials/loggers
    kubernetes_sd_configs:
      - role: pod
        namespaces:
          own_namespace: true
    relabel_configs:
      - source_labels:
          - __meta_kubernetes_pod_label_app_kubernetes_io_name
          - __meta_kubernetes_pod_label_app_kubernetes_io_component
          - __meta_kubernetes_pod_container_port_name
        regex: distributed-logger;((logger|producer|alerts|consul);http|collector;metrics)
        action: keep
      # Ignore pods that have ended.
      - source_labels: [__meta_kubernetes_pod_phase]
        regex: Succeeded|Failed
        action: drop
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: logger
        target_label: job
        replacement: distributed-logger
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: (producer|alerts)
        target_label: job
        replacement: distributed-logger-$1
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: collector
        target_label: job
        replacement: distributed-logger-collector
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: consul
        target_label: job
        replacement: distributed-logger-consul
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: consul
        target_label: __metrics_path__
        replacement: /v1/agent/metrics
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
        regex: consul
        target_label: __param_format
        replacement: prometheus
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
        target_label: logger_cluster
  # A Consul with TLS and ACLs, as secrets.generate sets it up.
  - job_name: distributed-logger-consul
    scheme: https
    metrics_path: /v1/agent/metrics
    params:
      format: [prometheus]
    authorization:
      credentials_file: /credentials/consul
    tls_config:
      ca_file: /credentials/ca.crt
      server_name: server.dc1.consul
    kubernetes_sd_configs:
      - role: pod
        namespaces:
          own_namespace: true
    relabel_configs:
      - source_labels:
          - __meta_kubernetes_pod_label_app_kubernetes_io_name
          - __meta_kubernetes_pod_label_app_kubernetes_io_component
          - __meta_kubernetes_pod_container_port_name
        regex: distributed-logger;consul;https
        action: keep
      # Ignore pods that have ended.
      - source_labels: [__meta_kubernetes_pod_phase]
        regex: Succeeded|Failed
        action: drop
      - source_labels: [__meta_kubernetes_namespace]
        target_label: namespace
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: pod
      - source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
        target_label: logger_cluster
