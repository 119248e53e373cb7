# All ready loggers, for reads, the status, and the first connection of Kafka's clients.
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
    distributed-logger/service: loggers
spec:
  selector:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
  ports:
    - name: http
      port: 8080
      targetPort: http
      appProtocol: http
