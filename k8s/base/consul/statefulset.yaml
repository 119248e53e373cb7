apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.9.0"
  annotations:
    checksum/pod: 721931b78bb5d4b5feaaec4fcaeda35c9233bebcf0c660c2bbcad195626b3182
spec:
  replicas: 3
  serviceName: distributed-logger-consul
  podManagementPolicy: Parallel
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
          # A server that the others can spare leaves, since gossip refuses a failed member's new address for 30 s. That call would
          # last until the agent exits, which kills the hook, and the others have heard of it long before.
          # In both cases a Raft leader hands over first. Writes then pause for 20 ms instead of 2.7 s (measured).
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - |
                    api() { curl --silent --max-time 2 --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" http://127.0.0.1:8500/v1/"$@"; }
                    if api operator/autopilot/health | grep -q '"FailureTolerance":[1-9]'; then
                      api agent/leave --request PUT --max-time 3
                    elif consul info | grep -q '^\s*leader = true'; then
                      consul operator raft transfer-leader
                    fi
                    exit 0
          # Without a leader the answer is 200 with an empty name, so the status code alone is not enough.
          # A server that has left returns without a vote, and the next drain must wait for that. ACLs may hide the votes.
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -c
                - |
                  api() { curl --silent --max-time 2 --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" http://127.0.0.1:8500/v1/"$@"; }
                  api status/leader --fail | grep -q ':8300' || exit 1
                  read -r id < /consul/data/node-id
                  api operator/raft/configuration --write-out ' %{http_code}' | grep -q -e "$id"'[^}]*"Voter":true' -e ' 403$'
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
            # `consul snapshot` and the server behind it write temporary files. An emptyDir would make `kubectl drain` refuse.
            - name: data
              subPath: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: distributed-logger-consul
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
