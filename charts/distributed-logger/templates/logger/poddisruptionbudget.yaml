{{- include "distributed-logger.addDefaults" . -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
spec:
  maxUnavailable: 1
  # A logger is unready until it has found a leader. No commit depends on it then, so a drain need not wait for it.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 6 }}
