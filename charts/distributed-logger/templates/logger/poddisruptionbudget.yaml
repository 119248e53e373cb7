{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
spec:
  {{- include "distributed-logger.disruptionRules" .Values.logger.replicas | nindent 2 }}
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 6 }}
{{- end }}
