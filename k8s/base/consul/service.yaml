# DNS names of the servers, also before they are ready: none is ready before the first election.
apiVersion: v1
kind: Service
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
  ports:
    - name: https
      port: 8501
      targetPort: https
      appProtocol: https
    - name: server
      port: 8300
      targetPort: server
      appProtocol: tcp
    - name: serf-tcp
      port: 8301
      targetPort: serf-tcp
      appProtocol: tcp
    - name: serf-udp
      port: 8301
      targetPort: serf-udp
      protocol: UDP
      appProtocol: udp
