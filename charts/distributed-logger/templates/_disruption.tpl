{{/*
The rules of a PodDisruptionBudget for a group that needs a majority. Takes its number of replicas, which is null if the chart does not set it.

Only one pod may be down for maintenance, also of five, so that five still survive a failure during a drain.
The majority may need an unready pod, because on a busy node its probe may merely have timed out. With one or two pods, every eviction
costs the majority anyway, and IfHealthyBudget would block a drain for as long as no pod is ready.
*/}}
{{- define "distributed-logger.disruptionRules" -}}
maxUnavailable: 1
unhealthyPodEvictionPolicy: {{ has (int .) (list 1 2) | ternary "AlwaysAllow" "IfHealthyBudget" }}
{{- end -}}
