{{/*
The rules of a PodDisruptionBudget for a group that needs a majority. Takes its number of replicas, which is null if the chart does not set it.

Kubernetes rounds 25% up: one pod of up to four, two of five to eight. That leaves a majority of any three or more, also after `kubectl scale`.
The majority may need an unready pod, because on a busy node its probe may merely have timed out. With one or two pods, every eviction
costs the majority anyway, and IfHealthyBudget would block a drain for as long as no pod is ready.
*/}}
{{- define "distributed-logger.disruptionRules" -}}
{{- $replicas := int . -}}
maxUnavailable: {{ has $replicas (list 1 2 3 4) | ternary 1 "25%" }}
unhealthyPodEvictionPolicy: {{ has $replicas (list 1 2) | ternary "AlwaysAllow" "IfHealthyBudget" }}
{{- end -}}
