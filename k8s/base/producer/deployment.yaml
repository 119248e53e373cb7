apiVersion: apps/v1
kind: Deployment
metadata:
  name: distributed-logger-producer
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: producer
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
spec:
  # Never two at a time, even during a rollout: a second producer with the same id would fence the first.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: producer
  template:
    metadata:
      labels:
        app.kubernetes.io/component: producer
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/name: distributed-logger
    spec:
      serviceAccountName: distributed-logger-producer
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      tolerations:
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 30
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 30
      containers:
        - name: producer
          image: distributed-logger:0.13.0
          imagePullPolicy: IfNotPresent
          args: [dist/producer/main.js]
          env:
            - name: DLOG_TARGET
              value: http://distributed-logger-leader:8080
            - name: DLOG_TOKEN_FILE
              value: /secrets/token/token
            - name: DLOG_CLUSTER
              value: distributed-logger
            - name: DLOG_RATE
              value: "0.2"
            - name: DLOG_MESSAGE
              value: 'Message: %d'
            - name: DLOG_PRODUCER_ID
              value: "1"
            - name: DLOG_LOG_LEVEL
              value: info
          ports:
            - name: http
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            limits:
              memory: 192Mi
            requests:
              cpu: 10m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: token
              mountPath: /secrets/token
              readOnly: true
      volumes:
        - name: token
          secret:
            secretName: distributed-logger-generated-client-token
            defaultMode: 288 # r--r-----
            items:
              - key: token
                path: token
