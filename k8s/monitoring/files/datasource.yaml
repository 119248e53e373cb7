apiVersion: 1
datasources:
  - name: Prometheus
    type: prometheus
    uid: prometheus
    url: http://127.0.0.1:19090
    isDefault: true
    jsonData:
      # The scrape interval of Prometheus. Grafana derives the range of rates from it.
      timeInterval: 5s
  # The pods' logs, if the release has collector.enabled.
  - name: distributed-logger
    type: loki
    uid: distributed-logger
    url: http://distributed-logger:8080
    basicAuth: true
    basicAuthUser: grafana
    jsonData:
      manageAlerts: false
      timeout: 310
      httpHeaderName1: X-Scope-OrgID
    secureJsonData:
      httpHeaderValue1: pods*
      basicAuthPassword: $LOGS_TOKEN
