{{/*
"true" if the program that maintains the ACLs runs in Consul's pod, which saves a pod. An upgrade of its image then restarts Consul, so this
is only for one server and one logger, which an upgrade interrupts anyway.
*/}}
{{- define "distributed-logger.aclIsSidecar" -}}
{{- if and (include "distributed-logger.aclEnabled" .) (eq (int .Values.consul.replicas) 1) (eq (int .Values.logger.replicas) 1) -}}true{{- end -}}
{{- end -}}

{{- define "distributed-logger.aclContainer" -}}
{{- $fullname := include "distributed-logger.fullname" . }}
{{- $isSidecar := not (empty (include "distributed-logger.aclIsSidecar" .)) }}
{{- /* Consul's container has a port named http, and the names must differ within a pod. */}}
{{- $port := $isSidecar | ternary "acl" "http" }}
{{- $management := .Values.consul.acl.managementSecret }}
{{- $gossip := .Values.consul.gossip.keySecret }}
{{- $token := .Values.consul.tokenSecret }}
{{- $metrics := .Values.monitoring.consulTokenSecret }}
{{- $grants := list (dict "policy" $fullname "rules" "/acl/policy.hcl" "tokens" "/secrets/tokens" "key" $token.key) }}
{{- if include "distributed-logger.consulMonitored" . }}
{{- $grants = append $grants (dict "policy" (printf "%s-metrics" $fullname) "rules" "/acl/metrics.hcl" "tokens" "/secrets/metrics" "key" $metrics.key) }}
{{- end -}}
- name: acl
  image: {{ include "distributed-logger.image" . }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  args: [/acl/consul-acl.mjs]
  env:
    {{- include "distributed-logger.podNamespaceEnv" . | nindent 4 }}
    - name: CONSUL_URLS
      value: {{ $isSidecar | ternary "http://127.0.0.1:8500" (include "distributed-logger.consulUrls" (list . "$(POD_NAMESPACE)")) | quote }}
    {{- if and .Values.consul.tls.secretName (not $isSidecar) }}
    - name: CONSUL_CA_FILE
      value: /secrets/consul-ca/ca.crt
    {{- end }}
    - name: MANAGEMENT_TOKEN_FILE
      value: /secrets/management/{{ $management.key }}
    {{- if $gossip.name }}
    - name: GOSSIP_KEY_FILE
      value: /secrets/gossip/{{ $gossip.key }}
    {{- end }}
    - name: GRANTS
      value: {{ $grants | toJson | quote }}
  ports:
    - name: {{ $port }}
      containerPort: 8082
  readinessProbe:
    httpGet:
      path: /
      port: {{ $port }}
    periodSeconds: 2
    timeoutSeconds: 2
  livenessProbe:
    tcpSocket:
      port: {{ $port }}
    periodSeconds: 10
    timeoutSeconds: 3
    failureThreshold: 6
  resources:
    {{- toYaml .Values.consul.acl.resources | nindent 4 }}
  securityContext:
    {{- toYaml (.Values.containerSecurityContext | default dict) | nindent 4 }}
  volumeMounts:
    - name: acl
      mountPath: /acl
      readOnly: true
    {{- if and .Values.consul.tls.secretName (not $isSidecar) }}
    {{- include "distributed-logger.secretMount" "consul-ca" | nindent 4 }}
    {{- end }}
    {{- include "distributed-logger.secretMount" "management" | nindent 4 }}
    {{- if $gossip.name }}
    {{- include "distributed-logger.secretMount" "gossip" | nindent 4 }}
    {{- end }}
    {{- include "distributed-logger.secretMount" "tokens" | nindent 4 }}
    {{- if include "distributed-logger.consulMonitored" . }}
    {{- include "distributed-logger.secretMount" "metrics" | nindent 4 }}
    {{- end }}
{{- end -}}

{{- define "distributed-logger.aclVolumes" -}}
{{- $management := .Values.consul.acl.managementSecret }}
{{- $gossip := .Values.consul.gossip.keySecret }}
{{- $token := .Values.consul.tokenSecret }}
{{- $metrics := .Values.monitoring.consulTokenSecret -}}
- name: acl
  configMap:
    name: {{ include "distributed-logger.fullname" . }}-acl
{{- if and .Values.consul.tls.secretName (not (include "distributed-logger.aclIsSidecar" .)) }}
{{- include "distributed-logger.secretVolume" (list "consul-ca" .Values.consul.tls.secretName (list "ca.crt")) | nindent 0 }}
{{- end }}
{{- include "distributed-logger.secretVolume" (list "management" $management.name (list $management.key)) | nindent 0 }}
{{- if $gossip.name }}
{{- include "distributed-logger.secretVolume" (list "gossip" $gossip.name (list $gossip.key)) | nindent 0 }}
{{- end }}
{{- include "distributed-logger.secretVolume" (list "tokens" $token.name list) | nindent 0 }}
{{- if include "distributed-logger.consulMonitored" . }}
{{- include "distributed-logger.secretVolume" (list "metrics" $metrics.name (list $metrics.key)) | nindent 0 }}
{{- end }}
{{- end -}}
