# The Prometheus Operator and Grafana's sidecar, which both select by label.
monitoring:
  enabled: true
  labels:
    release: prometheus
  rules:
    enabled: true
    labels:
      release: prometheus
  dashboard:
    enabled: true
    annotations:
      grafana_folder: Logs
  datasource:
    enabled: true
