# Alerts appear only in Alertmanager's web UI. To send them to Slack, see docs/how-to/alert.md.
route:
  receiver: none
  group_by: [alertname, cluster, namespace, workload]
receivers:
  - name: none
