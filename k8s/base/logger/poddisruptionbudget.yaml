apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.9.0"
spec:
  maxUnavailable: 1
  # A logger is unready until it has found a leader. No commit depends on it then, so a drain need not wait for it.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: logger
