apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.12.0"
  annotations:
    checksum/pod: 612d02f11d50744938ddfaae826b2af1ec295a9bb1180dca53c021277e0f6990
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
        app.kubernetes.io/name: distributed-logger
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/component: logger
        # For the Services of the next version of the chart, which can select by it only once every pod has it.
        distributed-logger/statefulset: distributed-logger
      annotations:
        kubectl.kubernetes.io/default-container: logger
        checksum/config: d97e24040e6d508ef76ca1a5cb614bfbb4579e90faefca75c84a2085a3507c21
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
          image: distributed-logger:0.12.0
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
              value: $(DLOG_POD_NAME).distributed-logger-headless:9090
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
              memory: 192Mi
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
      volumes:
        - name: declared-topics
          configMap:
            name: distributed-logger-topics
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
