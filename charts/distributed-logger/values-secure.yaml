# Adds TLS for the API and NetworkPolicies, and uses your own Secrets instead of generated ones:
#   helm install demo charts/distributed-logger --values charts/distributed-logger/values-secure.yaml
# Create the Secrets first: docs/how-to/secure.md has the commands and explains each setting. All pods except the
# collectors meet the restricted Pod Security Standard with or without this file.

secrets:
  generate: false

api:
  tls:
    secretName: distributed-logger-api-tls
  tokens:
    secretName: distributed-logger-api-tokens
    forMetrics: true
    clientSecret:
      name: distributed-logger-client-token

peers:
  tls:
    secretName: distributed-logger-peer-tls

consul:
  tokenSecret:
    name: distributed-logger-consul-token
  tls:
    secretName: distributed-logger-consul-tls
  acl:
    managementSecret:
      name: distributed-logger-consul-management
  gossip:
    keySecret:
      name: distributed-logger-consul-gossip

networkPolicy:
  enabled: true
  # The namespace of Prometheus.
  monitoringNamespace:
    kubernetes.io/metadata.name: monitoring

monitoring:
  # Used only with monitoring.enabled.
  tokenSecret:
    name: distributed-logger-metrics-token
  consulTokenSecret:
    name: distributed-logger-consul-metrics-token
