{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.consul.enabled }}
{{- $pod := include "distributed-logger.consulPod" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
  annotations:
    {{- include "distributed-logger.checkRollout" (list . "-consul" $pod) | nindent 4 }}
spec:
  replicas: {{ .Values.consul.replicas }}
  serviceName: {{ include "distributed-logger.fullname" . }}-consul
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.rollout.strategy }}
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 6 }}
  template:
    {{- $pod }}
  volumeClaimTemplates:
    - {{- include "distributed-logger.volumeClaimTemplate" (list "data" .Values.consul.persistence) | nindent 6 }}
{{- end }}

{{- define "distributed-logger.consulPod" }}
{{- $name := print (include "distributed-logger.fullname" .) "-consul" }}
{{- $management := .Values.consul.acl.managementSecret }}
{{- $gossip := .Values.consul.gossip.keySecret }}
{{- $hasPeers := gt (int .Values.consul.replicas) 1 }}
{{- $hasSidecar := include "distributed-logger.aclIsSidecar" . }}
    metadata:
      labels:
        {{- include "distributed-logger.podLabels" (list . "consul" .Values.consul.podLabels) | nindent 8 }}
      annotations:
        checksum/config: {{ cat (include "distributed-logger.consulConfig" .) (ternary (include "distributed-logger.consulTelemetry" .) "" .Values.monitoring.enabled) (.Values.consul.extraConfig | default "") | trim | sha256sum }}
        kubectl.kubernetes.io/default-container: consul
        {{- if $hasSidecar }}
        checksum/acl: {{ include "distributed-logger.aclConfig" . | sha256sum }}
        {{- end }}
        {{- with .Values.consul.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "distributed-logger.fullname" . }}-consul
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "distributed-logger.podSettings" (list . "consul" .Values.consul .Values.consul.podSecurityContext) | nindent 6 }}
      initContainers:
        # The kubelet would create the folder for /tmp as root, which leaves it read-only on volumes that ignore fsGroup, such as NFS.
        # Stored data: the volume of an earlier release may have such a folder.
        - name: create-tmp
          image: {{ include "distributed-logger.imageOf" (list . .Values.consul.image "") }}
          imagePullPolicy: {{ .Values.consul.image.pullPolicy }}
          command:
            - /bin/sh
            - -c
            - |
              [ -w /consul/data/tmp ] || rm -rf /consul/data/tmp
              mkdir -p /consul/data/tmp
          resources:
            {{- toYaml .Values.consul.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.consul.containerSecurityContext | default dict) | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /consul/data
      containers:
        - name: consul
          image: {{ include "distributed-logger.imageOf" (list . .Values.consul.image "") }}
          imagePullPolicy: {{ .Values.consul.image.pullPolicy }}
          # From 1.15.3 on, a server refuses to start after seven days off. Older ones reject the setting, and a tag need not tell.
          # A server joins only the others: it stops trying at its first success, and would stay alone if it reached only itself.
          # The ConfigMap no longer has join.json. Remove its case with the next change that restarts these pods anyway.
          command:
            - /bin/sh
            - -c
            - |
              {{- if not (hasKey (.Values.consul.extraConfig | default dict) "server_rejoin_age_max") }}
              case "`consul version`" in
                'Consul v1.'[0-9].* | 'Consul v1.1'[0-4].* | 'Consul v1.15.'[0-2][!0-9]*) ;;
                *) set -- "$@" '-hcl=server_rejoin_age_max = "876000h"'
              esac
              {{- end }}
              for file in /consul/config/*; do
                case $file in
                  */join.json) ;;
                  *.json | *.hcl) set -- "$@" "-config-file=$file"
                esac
              done
              for index in {{ until (int .Values.consul.replicas) | join " " }}; do
                [ "$index" = "${HOSTNAME##*-}" ] || set -- "$@" "-retry-join={{ $name }}-$index.{{ $name }}"
              done
              {{- if $hasPeers }}
              {{- include "distributed-logger.consulRejoin" . | nindent 14 }}
              {{- end }}
              exec consul agent "$@"
            - consul
          args:
            - -bind=$(POD_IP)
            {{- if $gossip.name }}
            - -encrypt=$(CONSUL_GOSSIP_KEY)
            {{- end }}
            {{- if $management.name }}
            # The first leader registers it as a token; the servers present it to each other.
            - -hcl=acl { tokens { initial_management = "$(CONSUL_HTTP_TOKEN)" } }
            - -hcl=acl { tokens { agent = "$(CONSUL_HTTP_TOKEN)" } }
            {{- end }}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            {{- if $hasPeers }}
            {{- include "distributed-logger.podNamespaceEnv" . | nindent 12 }}
            {{- end }}
            {{- if $gossip.name }}
            - name: CONSUL_GOSSIP_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ $gossip.name }}
                  key: {{ $gossip.key }}
            {{- end }}
            {{- if $management.name }}
            # `consul` in the container presents it too, such as in the preStop hook.
            - name: CONSUL_HTTP_TOKEN
              valueFrom:
                secretKeyRef:
                  name: {{ $management.name }}
                  key: {{ $management.key }}
            {{- end }}
          ports:
            {{- if .Values.consul.tls.secretName }}
            - name: https
              containerPort: 8501
            {{- else }}
            - name: http
              containerPort: 8500
            {{- end }}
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
                  {{- include "distributed-logger.consulIsReady" . | nindent 18 }}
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
            {{- toYaml .Values.consul.resources | nindent 12 }}
          securityContext:
            {{- toYaml (.Values.consul.containerSecurityContext | default dict) | nindent 12 }}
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
            {{- if .Values.consul.tls.secretName }}
            {{- include "distributed-logger.secretMount" "tls" | nindent 12 }}
            {{- end }}
        {{- if $hasSidecar }}
        {{- include "distributed-logger.aclContainer" . | nindent 8 }}
        {{- end }}
      volumes:
        {{- if $hasSidecar }}
        {{- include "distributed-logger.aclVolumes" . | nindent 8 }}
        {{- end }}
        - name: config
          configMap:
            name: {{ include "distributed-logger.fullname" . }}-consul
        {{- with .Values.consul.tls.secretName }}
        {{- include "distributed-logger.secretVolume" (list "tls" . list) | nindent 8 }}
        {{- end }}
{{- end }}
