# Collects the logs of all pods. Users can search the namespaces in which they are allowed to run `kubectl logs`:
#   helm install distributed-logger charts/distributed-logger --values charts/distributed-logger/values-pods.yaml \
#     --namespace logs --create-namespace --wait

collector:
  enabled: true
