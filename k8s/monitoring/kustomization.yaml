# A small Prometheus, Alertmanager and Grafana for the release of k8s/base and skaffold.yaml, to try the monitoring on kind:
#   kubectl apply --namespace NAMESPACE --kustomize k8s/monitoring
# All data is lost at a restart, and whoever may forward a port to the pod sees all logs. See docs/how-to/monitor.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs:
      app.kubernetes.io/part-of: distributed-logger-monitoring
resources:
  - prometheus.yaml
configMapGenerator:
  - name: distributed-logger-prometheus
    files:
      - files/prometheus.yaml
      - files/alerts.yaml
  - name: distributed-logger-alertmanager
    files:
      - files/alertmanager.yaml
  - name: distributed-logger-grafana
    files:
      - files/datasource.yaml
      - files/dashboards.yaml
  - name: distributed-logger-grafana-dashboards
    files:
      - files/dashboard.json
  - name: distributed-logger-guard
    files:
      - files/guard.mjs
  - name: distributed-logger-no-tokens
    literals: [loggers=none, consul=none]
