{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.consul.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
data:
  server.json: |
    {{- include "distributed-logger.consulConfig" . | nindent 4 }}
  # Part of the checksum only if Prometheus scrapes it, so that other releases do not restart their servers.
  telemetry.json: |
    {{- include "distributed-logger.consulTelemetry" . | nindent 4 }}
  # Consul reads this only when it is set up, so it is not part of the checksum that restarts the servers.
  bootstrap.json: |
    {{- include "distributed-logger.consulBootstrap" . | nindent 4 }}
  {{- with .Values.consul.extraConfig }}
  # Consul reads the files in alphabetical order, and this one must be the last.
  values.json: |
    {{- toPrettyJson . | nindent 4 }}
  {{- end }}
{{- end }}
