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
  maxUnavailable: 1
  # A server is unready while it knows no leader. It is in no majority then, so a drain need not wait for it.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 6 }}
{{- end }}
