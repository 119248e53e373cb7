# Stores the logs of all pods, for those who may run `kubectl logs`:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-pods.yaml \
#     --namespace logs --create-namespace --wait
# It needs no Secret from you, and renders the same objects each time, as Argo CD and Flux need it.

secrets:
  generate: true

api:
  kubernetesAccess: true
  audit: true

consul:
  resources:
    requests:
      cpu: 50m
      memory: 64Mi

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
