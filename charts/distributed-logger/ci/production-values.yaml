# A starting point for production: each server on its own node, a retention below the size of the volume, no producer.
logger:
  printRecords: false
  retentionBytes: 80Gi
  persistence:
    size: 100Gi
  resources:
    requests:
      cpu: "1"
      memory: 1Gi
    limits:
      memory: 2Gi
  topologySpread: DoNotSchedule
consul:
  topologySpread: DoNotSchedule
producer:
  enabled: false
