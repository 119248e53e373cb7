# Only the leader, selected by the label that the loggers set on their pods.
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-leader
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
    distributed-logger/service: leader
spec:
  type: ClusterIP
  # The election knows better than the kubelets whether the leader is well, and a stopping leader redirects until its label has moved.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    distributed-logger/role: leader
  ports:
    - name: http
      port: 8080
      targetPort: http
      appProtocol: http
