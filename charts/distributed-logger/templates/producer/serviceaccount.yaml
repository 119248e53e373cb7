{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.producer.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "distributed-logger.fullname" . }}-producer
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "producer") | nindent 4 }}
automountServiceAccountToken: false
{{- end }}
