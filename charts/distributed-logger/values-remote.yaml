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
  # There is no default: it must be the name that the central install has for this cluster.
  clusterName: ""
