apiVersion: v1
kind: ServiceAccount
metadata:
  name: distributed-logger-producer
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: producer
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
automountServiceAccountToken: false
