{{/* The remote clusters that a central install declares in remoteClusters. Each has a topic pattern, a budget and a token. */}}

{{/* The settings of each cluster's pattern, by its name, as JSON. As for the local namespaces, an age lets the topics of deleted ones go. */}}
{{- define "distributed-logger.remoteTopics" -}}
{{- $hasBucket := not (include "distributed-logger.collectorTopicSettings" . | fromJson) -}}
{{- $patterns := dict -}}
{{- range $name, $cluster := .Values.remoteClusters -}}
{{- $bytes := include "distributed-logger.bytes" (($cluster).budgetBytes | default 0) | float64 | int64 -}}
{{- if and (lt $bytes 1000000) (or ($cluster).budgetBytes (not $hasBucket)) -}}
{{- fail (printf "remoteClusters.%s.budgetBytes must be set to the space for this cluster's logs on each volume, such as 1Gi" $name) -}}
{{- end -}}
{{- $settings := dict "budget.bytes" ($bytes | default -1 | toString) "otlp.format" "line" "managed.by" "pattern" -}}
{{- if not (or $hasBucket (include "distributed-logger.number" (list $ "logger.retentionMs") | int64)) -}}
{{- $_ := set $settings "retention.ms" "30d" -}}
{{- end -}}
{{- $_ := set $patterns (printf "remote-pods.%s.*" $name) $settings -}}
{{- end -}}
{{- toJson $patterns -}}
{{- end -}}

{{/* The volume of the loggers' DLOG_REMOTE_TOKENS_DIR. It shows the Secrets themselves, so a changed token needs no upgrade. */}}
{{- define "distributed-logger.remoteTokensVolume" -}}
- name: remote-tokens
  projected:
    defaultMode: 288 # r--r-----
    sources:
      {{- range $name, $cluster := .Values.remoteClusters }}
      - secret:
          name: {{ (($cluster).tokenSecret).name }}
          items:
            - key: {{ (($cluster).tokenSecret).key | default "token" }}
              path: {{ quote $name }}
      {{- end }}
{{- end -}}

{{/* The clusters with sameNamespaces, with commas. */}}
{{- define "distributed-logger.sameNamespaces" -}}
{{- $names := list -}}
{{- range $name, $cluster := .Values.remoteClusters }}{{ if ($cluster).sameNamespaces }}{{ $names = append $names $name }}{{ end }}{{ end -}}
{{- join "," $names -}}
{{- end -}}

{{- define "distributed-logger.checkRemoteClusters" -}}
{{- $values := .Values -}}
{{- if $values.collector.endpoint -}}
{{- fail "collector.endpoint is for a remote cluster, which has no loggers: install it with values-remote.yaml" -}}
{{- end -}}
{{- range $name, $cluster := $values.remoteClusters -}}
{{- if not $values.api.tokens.secretName -}}
{{- fail "remoteClusters needs an API that requires tokens, so remove api.open or secrets.generate=false. Without tokens, any sender could impersonate any cluster" -}}
{{- end -}}
{{- if not (($cluster).tokenSecret).name -}}
{{- fail (printf "remoteClusters.%s.tokenSecret.name must be set, unless secrets.generate creates the token" $name) -}}
{{- end -}}
{{- if and $values.collector.enabled (has ($values.collector.clusterName | default "") (list "" $name)) -}}
{{- fail (printf "collector.clusterName must be set, and must differ from the remote cluster %s, because it identifies the log lines of the local cluster" $name) -}}
{{- end -}}
{{- if and ($cluster).sameNamespaces (not $values.api.kubernetesAccess) -}}
{{- fail (printf "remoteClusters.%s.sameNamespaces needs api.kubernetesAccess" $name) -}}
{{- end -}}
{{- end -}}
{{- if and $values.remoteClusters (include "distributed-logger.collectorTopicSettings" . | fromJson) -}}
{{- include "distributed-logger.checkBudgets" . -}}
{{- end -}}
{{- end -}}

{{/* Without a bucket, the budgets and the local collector's topics must fit into the shares that docs/how-to/retention.md gives. */}}
{{- define "distributed-logger.checkBudgets" -}}
{{- $room := mulf (include "distributed-logger.bytes" .Values.logger.persistence.size) 0.6 | int64 -}}
{{- $rule := "60% of logger.persistence.size" -}}
{{- with mulf (include "distributed-logger.number" (list . "logger.retentionBytes")) 0.4 | int64 -}}
{{- if lt . $room }}{{ $room = . }}{{ $rule = "40% of logger.retentionBytes" }}{{ end -}}
{{- end -}}
{{- $collected := .Values.collector.enabled | ternary (include "distributed-logger.collectorTopics" . | fromJsonArray) list -}}
{{- $sizes := dict -}}
{{- $lenders := list -}}
{{- range include "distributed-logger.topics" . | fromJsonArray -}}
{{- if kindIs "map" . -}}
{{- $settings := .settings | default dict -}}
{{- $size := get $settings "budget.bytes" | default (has .name $collected | ternary (get $settings "retention.bytes") "") -}}
{{- if $size }}{{ $_ := set $sizes .name $size }}{{ end -}}
{{- $lenders = concat $lenders (get $settings "budget.yields.to" | default "" | splitList ",") -}}
{{- end -}}
{{- end -}}
{{- $sum := 0 -}}
{{- $parts := list -}}
{{- range $name, $size := $sizes -}}
{{- if eq (toString $size) "-1" -}}
{{- fail (printf "the topic %s has no size limit, so it could fill the space of the remote clusters: give it one in logger.topics, or use a bucket" $name) -}}
{{- end -}}
{{- /* The budget of pods.* includes the topics that it yields to. */ -}}
{{- if not (has $name $lenders) -}}
{{- $bytes := include "distributed-logger.bytes" $size | float64 | int64 -}}
{{- $sum = add $sum $bytes -}}
{{- $parts = append $parts (printf "%s: %dMi" $name (div $bytes 1048576)) -}}
{{- end -}}
{{- end -}}
{{- if gt $sum $room -}}
{{- fail (printf "the budgets need %dMi (%s), but %s is %dMi. Lower remoteClusters.NAME.budgetBytes, lower the local budget in logger.topics, or use a bucket. See docs/how-to/several-clusters.md" (div $sum 1048576) (join ", " $parts) $rule (div $room 1048576)) -}}
{{- end -}}
{{- end -}}
