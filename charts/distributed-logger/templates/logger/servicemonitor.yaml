{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The headless Service has each logger once, ready or not. Unready ones are scraped too.
  selector:
    matchLabels:
      # Not app.kubernetes.io/instance, which Argo CD rewrites on a Service.
      distributed-logger/statefulset: {{ include "distributed-logger.fullname" . }}
      distributed-logger/service: headless
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      {{- with .Values.api.tls.secretName }}
      scheme: https
      tlsConfig:
        ca:
          secret:
            name: {{ . }}
            key: ca.crt
        # A name in the certificate, because the targets are addresses.
        serverName: {{ include "distributed-logger.apiHost" (list $ (include "distributed-logger.fullname" $)) }}
      {{- end }}
      {{- with include "distributed-logger.metricsSecret" . | fromJson }}
      {{- if .name }}
      authorization:
        credentials:
          name: {{ .name }}
          key: {{ .key }}
      {{- end }}
      {{- end }}
      relabelings:
        {{- include "distributed-logger.relabelings" (list . "distributed-logger") | nindent 8 }}
{{- end }}
