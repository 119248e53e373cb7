# Collects the logs of all pods. Users can search the namespaces in which they are allowed to run `kubectl logs`:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-pods.yaml \
#     --namespace logs --create-namespace --wait
# You do not need to create any Secrets. The chart renders the same objects every time, which Argo CD and Flux require.

secrets:
  generate: true

api:
  kubernetesAccess: true
  audit: true

logger:
  resources:
    requests:
      # Indexing pod logs takes more than the default.
      memory: 256Mi

consul:
  resources:
    requests:
      cpu: 50m
      memory: 64Mi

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
