# DNS names of the loggers, also before they are ready: they become ready only after they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-headless
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
    distributed-logger/service: headless
    distributed-logger/statefulset: distributed-logger
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
  ports:
    - name: peer
      port: 9090
      targetPort: peer
      appProtocol: tcp
    - name: beat
      port: 9091
      targetPort: beat
      appProtocol: tcp
    - name: http
      port: 8080
      targetPort: http
      appProtocol: http
