apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
  annotations:
    checksum/pod: 117eea1ff1453c8c45ce626ec2fc8aab7db8f5e2213f0f6d6e7080fff19eeccb
spec:
  replicas: 3
  serviceName: distributed-logger-headless
  # In parallel, because a majority must run before any logger is ready.
  podManagementPolicy: Parallel
  minReadySeconds: 30
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: logger
  template:
    metadata:
      # Without the label distributed-logger/role, which the loggers set themselves.
      labels:
        app.kubernetes.io/component: logger
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/name: distributed-logger
        # For the Services of the next version of the chart, which can select by it only once every pod has it.
        distributed-logger/statefulset: distributed-logger
      annotations:
        kubectl.kubernetes.io/default-container: logger
        checksum/config: e49e1c7fa3675dab2672aa5723429f6b4295282ae6ee55c0920ef901dc972d3c
        distributed-logger/token-secret: distributed-logger-generated-admin-token
    spec:
      serviceAccountName: distributed-logger
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: distributed-logger
              app.kubernetes.io/instance: distributed-logger
              app.kubernetes.io/component: logger
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: distributed-logger
              app.kubernetes.io/instance: distributed-logger
              app.kubernetes.io/component: logger
      containers:
        - name: logger
          image: distributed-logger:0.13.0
          imagePullPolicy: IfNotPresent
          args: [dist/logger/main.js]
          envFrom:
            - configMapRef:
                name: distributed-logger
          env:
            - name: DLOG_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: DLOG_POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: DLOG_POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: DLOG_ID
              value: $(DLOG_POD_NAME)
            - name: DLOG_PEER_ADDRESS
              value: $(DLOG_POD_NAME).distributed-logger-headless.$(DLOG_POD_NAMESPACE).svc:9090
            - name: DLOG_CONSUL_URLS
              value: https://distributed-logger-consul-0.distributed-logger-consul.$(DLOG_POD_NAMESPACE).svc:8501,https://distributed-logger-consul-1.distributed-logger-consul.$(DLOG_POD_NAMESPACE).svc:8501,https://distributed-logger-consul-2.distributed-logger-consul.$(DLOG_POD_NAMESPACE).svc:8501
          ports:
            - name: http
              containerPort: 8080
            - name: peer
              containerPort: 9090
            - name: beat
              containerPort: 9091
          # After a crash, a logger reads much of its log. Until it has started, the liveness probe must not kill it.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 600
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
              memory: 512Mi
            requests:
              cpu: 150m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /data
            - name: declared-topics
              mountPath: /topics
              readOnly: true
            - name: api-tokens
              mountPath: /secrets/api-tokens
              readOnly: true
            - name: peer-tls
              mountPath: /secrets/peer-tls
              readOnly: true
            - name: consul-ca
              mountPath: /secrets/consul-ca
              readOnly: true
            - name: consul-token
              mountPath: /secrets/consul-token
              readOnly: true
      volumes:
        - name: declared-topics
          configMap:
            name: distributed-logger-topics
        - name: api-tokens
          projected:
            defaultMode: 288
            sources:
            - secret:
                name: distributed-logger-generated-api-tokens
        - name: peer-tls
          secret:
            defaultMode: 288
            secretName: distributed-logger-generated-peer-tls
        - name: consul-ca
          secret:
            defaultMode: 288
            items:
            - key: ca.crt
              path: ca.crt
            secretName: distributed-logger-generated-consul-tls
        - name: consul-token
          secret:
            defaultMode: 288
            items:
            - key: token
              path: token
            secretName: distributed-logger-generated-consul-token
  volumeClaimTemplates:
    -
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
