# A file, and no part of the pods' checksum: the leader applies a change without a restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: distributed-logger-topics
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
data:
  topics.json: "[]"
