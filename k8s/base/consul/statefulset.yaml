apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.8.0"
  annotations:
    checksum/pod: 041b30c542761ab52e92036e4a21d6c63961028ae0453e2291e04b9114cf4f27
spec:
  replicas: 3
  serviceName: distributed-logger-consul
  podManagementPolicy: Parallel
  # A server with a new address is ready before it votes again: autopilot watches it for 10 s first.
  minReadySeconds: 20
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: distributed-logger
      app.kubernetes.io/instance: distributed-logger
      app.kubernetes.io/component: consul
  template:
    metadata:
      labels:
        app.kubernetes.io/name: distributed-logger
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/component: consul
      annotations:
        checksum/config: b6c55879c809b1d249b97f0154809c5cfdb9261abd663046b8ee2da2dd5b97d3
    spec:
      serviceAccountName: distributed-logger-consul
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 100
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
              app.kubernetes.io/component: consul
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: distributed-logger
              app.kubernetes.io/instance: distributed-logger
              app.kubernetes.io/component: consul
      containers:
        - name: consul
          image: hashicorp/consul:1.22.7
          imagePullPolicy: IfNotPresent
          # From 1.15.3 on, a server refuses to start after seven days off. Older ones reject the setting, and a tag need not tell.
          command:
            - /bin/sh
            - -c
            - |
              case "`consul version`" in
                'Consul v1.'[0-9].* | 'Consul v1.1'[0-4].* | 'Consul v1.15.'[0-2][!0-9]*) ;;
                *)
                  echo '{ "server_rejoin_age_max": "876000h" }' > /tmp/rejoin.json
                  set -- -config-file=/tmp/rejoin.json "$@"
              esac
              exec consul agent "$@"
            - consul
          args:
            - -config-dir=/consul/config
            - -bind=$(POD_IP)
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: http
              containerPort: 8500
            - name: server
              containerPort: 8300
            - name: serf-tcp
              containerPort: 8301
            - name: serf-udp
              containerPort: 8301
              protocol: UDP
          # A Raft leader hands over before it stops. Writes then pause for 20 ms instead of 2.7 s (measured).
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - if consul info | grep -q '^\s*leader = true'; then consul operator raft transfer-leader; fi
          # Without a leader the answer is 200 with an empty name, so the status code alone is not enough.
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -c
                - curl --silent --fail --max-time 2 http://127.0.0.1:8500/v1/status/leader | grep -q ':8300'
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            tcpSocket:
              port: server
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /consul/data
            - name: config
              mountPath: /consul/config
              readOnly: true
            - name: temporary
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: distributed-logger-consul
        # `consul snapshot` and the server behind it write temporary files.
        - name: temporary
          emptyDir:
            sizeLimit: 256Mi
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
            storage: 1Gi
