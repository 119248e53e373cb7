{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.monitoring.enabled (include "distributed-logger.consulMonitored" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 6 }}
  podMetricsEndpoints:
    - port: {{ if .Values.consul.tls.secretName }}https{{ else }}http{{ end }}
      path: /v1/agent/metrics
      params:
        format: [prometheus]
      interval: {{ .Values.monitoring.interval }}
      {{- with .Values.consul.tls.secretName }}
      scheme: https
      tlsConfig:
        ca:
          secret:
            name: {{ . }}
            key: ca.crt
        # A name in every server's certificate, because the targets are addresses.
        serverName: server.dc1.consul
      {{- end }}
      {{- if .Values.consul.acl.managementSecret.name }}
      authorization:
        credentials:
          name: {{ .Values.monitoring.consulTokenSecret.name }}
          key: {{ .Values.monitoring.consulTokenSecret.key }}
      {{- end }}
      relabelings:
        {{- include "distributed-logger.relabelings" (list . "distributed-logger-consul") | nindent 8 }}
{{- end }}
