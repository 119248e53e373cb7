# The same features as values-pods.yaml, in four pods, for a single-node cluster such as k3s:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-one-node.yaml \
#     --namespace logs --create-namespace --wait
# This keeps only one copy of each record. docs/how-to/install.md shows how to scale up to three loggers.

logger:
  replicas: 1

consul:
  replicas: 1

producer:
  enabled: false

collector:
  enabled: true
