{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.consul.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
spec:
  {{- include "distributed-logger.disruptionRules" .Values.consul.replicas | nindent 2 }}
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 6 }}
{{- end }}
