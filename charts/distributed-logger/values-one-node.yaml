# values-pods.yaml for a cluster of one node, such as k3s, in four pods:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-one-node.yaml \
#     --namespace logs --create-namespace --wait
# One disk is no replication. docs/how-to/install.md shows how to grow to three loggers.

logger:
  replicas: 1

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
  # Give each cluster its own name if several export to one table.
  clusterName: kubernetes
  topicPerNamespace: true
  multiline: true
  events: true
  # The highest below Kubernetes' own classes.
  priority: 1000000000
  mask:
    presets: [passwords, tokens]
