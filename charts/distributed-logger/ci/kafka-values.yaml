# Kafka clients, inside and outside the Kubernetes cluster. external-dns makes a name for each logger's load balancer.
kafka:
  enabled: true
  topic: logs
  outside:
    type: LoadBalancer
    address: logs-{ordinal}.example.com:9094
    annotations:
      external-dns.alpha.kubernetes.io/hostname: logs-{ordinal}.example.com
