apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: distributed-logger-consul
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: consul
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
  annotations:
    checksum/pod: 4c0ca71a22ac09fdbdad5f7bd633b5d9976e72c10a5d16a7109e0c25ae091ed0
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
        app.kubernetes.io/component: consul
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/name: distributed-logger
      annotations:
        checksum/config: 52a8638bb8c628bab99011d0b11c94eb51a6c9dfa33ec778c6b4834b6a2936d7
        kubectl.kubernetes.io/default-container: consul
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
      initContainers:
        # The kubelet would create the folder for /tmp as root, which leaves it read-only on volumes that ignore fsGroup, such as NFS.
        # Stored data: the volume of an earlier release may have such a folder.
        - name: create-tmp
          image: hashicorp/consul:1.22.7
          imagePullPolicy: IfNotPresent
          command:
            - /bin/sh
            - -c
            - |
              [ -w /consul/data/tmp ] || rm -rf /consul/data/tmp
              mkdir -p /consul/data/tmp
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /consul/data
      containers:
        - name: consul
          image: hashicorp/consul:1.22.7
          imagePullPolicy: IfNotPresent
          # From 1.15.3 on, a server refuses to start after seven days off. Older ones reject the setting, and a tag need not tell.
          # A server joins only the others: it stops trying at its first success, and would stay alone if it reached only itself.
          # The ConfigMap no longer has join.json. Remove its case with the next change that restarts these pods anyway.
          command:
            - /bin/sh
            - -c
            - |
              case "`consul version`" in
                'Consul v1.'[0-9].* | 'Consul v1.1'[0-4].* | 'Consul v1.15.'[0-2][!0-9]*) ;;
                *) set -- "$@" '-hcl=server_rejoin_age_max = "876000h"'
              esac
              for file in /consul/config/*; do
                case $file in
                  */join.json) ;;
                  *.json | *.hcl) set -- "$@" "-config-file=$file"
                esac
              done
              for index in 0 1 2; do
                [ "$index" = "${HOSTNAME##*-}" ] || set -- "$@" "-retry-join=distributed-logger-consul-$index.distributed-logger-consul"
              done
              release=$POD_NAMESPACE/distributed-logger
              set -- "$@" "-node-meta=distributed-logger-release:$release"
              token=`echo "agent recovery $CONSUL_HTTP_TOKEN" | sha256sum`
              token=${token%% *}
              set -- "$@" "-hcl=acl { tokens { agent_recovery = \"$token\" } }"
              agent() { curl --silent --fail --noproxy '*' --max-time 5 --max-filesize 1000000 --header "X-Consul-Token: $token" "$@"; }
              while sleep 5 && kill -0 ${$}; do
                (
                  api() { curl --silent --max-time 2 --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" http://127.0.0.1:8500/v1/"$@"; }
                  api status/leader --fail | grep -q ':8300' || exit 1
                  read -r id < /consul/data/node-id
                  api operator/raft/configuration --write-out ' %{http_code}' | grep -q -e "$id"'[^}]*"Voter":true' -e ' 403$'
                ) && continue
                for url in https://distributed-logger-consul-0.distributed-logger-consul.$POD_NAMESPACE.svc:8501 https://distributed-logger-consul-1.distributed-logger-consul.$POD_NAMESPACE.svc:8501 https://distributed-logger-consul-2.distributed-logger-consul.$POD_NAMESPACE.svc:8501; do
                  case $url in *"//$HOSTNAME."*) continue; esac
                  peer=`agent --cacert /secrets/tls/ca.crt --write-out ' %{remote_ip}' "$url/v1/agent/self"` || continue
                  case $peer in
                    *'"distributed-logger-release":"'"$release"'"'*) agent --request PUT "http://127.0.0.1:8500/v1/agent/join/${peer##* }"
                  esac
                done
              done > /dev/null 2>&1 &
              exec consul agent "$@"
            - consul
          args:
            - -bind=$(POD_IP)
            - -encrypt=$(CONSUL_GOSSIP_KEY)
            # The first leader registers it as a token; the servers present it to each other.
            - -hcl=acl { tokens { initial_management = "$(CONSUL_HTTP_TOKEN)" } }
            - -hcl=acl { tokens { agent = "$(CONSUL_HTTP_TOKEN)" } }
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CONSUL_GOSSIP_KEY
              valueFrom:
                secretKeyRef:
                  name: distributed-logger-generated-consul-gossip
                  key: key
            # `consul` in the container presents it too, such as in the preStop hook.
            - name: CONSUL_HTTP_TOKEN
              valueFrom:
                secretKeyRef:
                  name: distributed-logger-generated-consul-management
                  key: token
          ports:
            - name: https
              containerPort: 8501
            - name: server
              containerPort: 8300
            - name: serf-tcp
              containerPort: 8301
            - name: serf-udp
              containerPort: 8301
              protocol: UDP
          # A Raft leader transfers its leadership before it stops, so that writes do not wait for an election. This needs Consul 1.15.
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - if consul info | grep -q '^\s*leader = true'; then consul operator raft transfer-leader || true; fi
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
              cpu: 50m
              memory: 64Mi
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
            - name: tls
              mountPath: /secrets/tls
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: distributed-logger-consul
        - name: tls
          secret:
            secretName: distributed-logger-generated-consul-tls
            defaultMode: 288 # r--r-----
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
