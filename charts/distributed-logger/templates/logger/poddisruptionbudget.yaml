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
  # The majority may need an unready logger: on a busy node, its probe may merely have timed out.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 6 }}
