{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.consul.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
