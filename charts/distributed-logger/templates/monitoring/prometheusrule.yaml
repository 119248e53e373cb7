{{- include "distributed-logger.addDefaults" . -}}
{{- with .Values.monitoring.rules }}
{{- if .enabled }}
{{- $rules := $.Files.Get "files/alerts.yaml" | replace "<loggers>" (include "distributed-logger.metricsSelector" $) }}
{{- $rules = $rules | replace "<consul>" (include "distributed-logger.consulMetricsSelector" $) }}
{{- $rules = $rules | replace "<collectors>" (include "distributed-logger.collectorMetricsSelector" $) }}
{{- $rules = $rules | replace "<sender>" (include "distributed-logger.senderMetricsSelector" $) }}
{{- $rules = $rules | replace "<senderReplicas>" (empty $.Values.alerts.alertmanagers | ternary "0" "1") }}
{{- $rules = $rules | replace "<statefulset>" (include "distributed-logger.statefulSetSelector" $) }}
{{- range $name, $value := .thresholds }}
{{- $rules = $rules | replace (printf "<%s>" $name) (toString $value) }}
{{- end }}
{{- $spec := fromYaml $rules }}
{{- with $url := .runbooks }}
{{- range $spec.groups }}{{ range .rules }}
{{- $_ := set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $url) (base .annotations.runbook)) }}
{{- end }}{{ end }}
{{- end }}
{{- if not $.Values.logger.enabled }}
{{- /* A remote cluster has only collectors. */}}
{{- $own := list }}
{{- range $spec.groups }}{{ range .rules }}{{ if contains `job="distributed-logger-collector"` .expr }}{{ $own = append $own . }}{{ end }}{{ end }}{{ end }}
{{- $spec = dict "groups" (list (dict "name" "distributed-logger-collector" "rules" $own)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "distributed-logger.fullname" $ }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list $ "monitoring") | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
