{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled (not .Values.logger.serviceAccountName) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "distributed-logger.loggerServiceAccountName" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
  {{- with .Values.logger.serviceAccountAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false # the pod asks for it
{{- end }}
