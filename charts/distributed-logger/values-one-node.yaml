# The same features as values-pods.yaml, in four pods, for a single-node cluster such as k3s:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-one-node.yaml \
#     --namespace logs --create-namespace --wait
# This keeps only one copy of each record. docs/how-to/install.md shows how to scale up to three loggers.

logger:
  replicas: 1
  resources:
    requests:
      memory: 256Mi

consul:
  replicas: 1
  resources:
    requests:
      cpu: 50m
      memory: 64Mi

producer:
  enabled: false

secrets:
  generate: true

api:
  kubernetesAccess: true
  audit: true

collector:
  enabled: true
  # If several Kubernetes clusters export to the same Parquet table, give each a different name.
  clusterName: kubernetes
  topicPerNamespace: true
  multiline: true
  events: true
  # The highest priority below the system PriorityClasses of Kubernetes.
  priority: 1000000000
  mask:
    presets: [passwords, tokens]
