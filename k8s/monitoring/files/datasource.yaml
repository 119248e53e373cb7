apiVersion: 1
datasources:
  - name: Prometheus
    type: prometheus
    uid: prometheus
    url: http://distributed-logger-prometheus:9090
    isDefault: true
    jsonData:
      # The scrape interval of Prometheus. Grafana derives the range of rates from it.
      timeInterval: 5s
  # The pods' logs, if the release has collector.enabled.
  - name: distributed-logger
    type: loki
    uid: distributed-logger
    url: http://distributed-logger:8080
    jsonData:
      manageAlerts: false
      httpHeaderName1: X-Scope-OrgID
    secureJsonData:
      httpHeaderValue1: pods
