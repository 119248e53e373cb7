apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.9.0"
spec:
  maxUnavailable: 1
  # A server is unready while it knows no leader. It is in no majority then, so a drain need not wait for it.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: consul
