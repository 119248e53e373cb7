# Collects the logs of all pods, and sends them to the install in another Kubernetes cluster. It deploys no loggers:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-remote.yaml \
#     --namespace logs --set collector.endpoint=https://logs.example.com,collector.clusterName=prod \
#     --set collector.tokenSecret.name=logs-token --wait
# Declare the cluster in the central install and copy its token first: docs/how-to/several-clusters.md has the steps.

logger:
  enabled: false

consul:
  enabled: false

producer:
  enabled: false

collector:
  enabled: true
  topicPerNamespace: true
  multiline: true
  events: true
  # The highest priority below the system PriorityClasses of Kubernetes.
  priority: 1000000000
  mask:
    presets: [passwords, tokens]
