{{/* Where the Collector sends its requests. In a remote cluster, that is the relay (src/relay) beside it. */}}
{{- define "distributed-logger.collectorEndpoint" -}}
{{- if .Values.logger.enabled -}}
{{ include "distributed-logger.loggersEndpoint" . }}
{{- else -}}
http://127.0.0.1:4319
{{- end -}}
{{- end -}}

{{- define "distributed-logger.relayContainer" -}}
{{- $ca := .Values.collector.caSecret -}}
- name: relay
  image: {{ include "distributed-logger.image" . }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command: [node, --optimize-for-size, dist/relay/main.js]
  args: ["4319", {{ quote .Values.collector.endpoint }}{{ if $ca.name }}, /secrets/endpoint-ca/{{ $ca.key }}{{ end }}]
  resources:
    {{- toYaml .Values.collector.resources | nindent 4 }}
  securityContext:
    {{- /* Without the relay's own user, it would be root in a node's collector pod. */}}
    {{- merge (.Values.containerSecurityContext | default dict | deepCopy) (pick (.Values.podSecurityContext | default dict) "runAsUser") | toYaml | nindent 4 }}
  {{- if $ca.name }}
  volumeMounts:
    {{- include "distributed-logger.secretMount" "endpoint-ca" | nindent 4 }}
  {{- end }}
{{- end -}}
