{{/* The labels that the ServiceMonitor sets, by which the rules select this release's loggers. */}}
{{- define "distributed-logger.metricsSelector" -}}
job="distributed-logger",namespace={{ .Release.Namespace | quote }},logger_cluster={{ include "distributed-logger.cluster" . | quote }}
{{- end -}}

{{/* The same for the chart's own Consul servers. */}}
{{- define "distributed-logger.consulMetricsSelector" -}}
{{- include "distributed-logger.metricsSelector" . | replace "job=\"distributed-logger\"" "job=\"distributed-logger-consul\"" -}}
{{- end -}}

{{/* The same for the alert sender. */}}
{{- define "distributed-logger.senderMetricsSelector" -}}
{{- include "distributed-logger.metricsSelector" . | replace "job=\"distributed-logger\"" "job=\"distributed-logger-alerts\"" -}}
{{- end -}}

{{/* The same for the collectors, which may be in another namespace. */}}
{{- define "distributed-logger.collectorMetricsSelector" -}}
job="distributed-logger-collector",namespace={{ include "distributed-logger.collectorNamespace" . | quote }},logger_cluster={{ include "distributed-logger.cluster" . | quote }}
{{- end -}}

{{/* The loggers' StatefulSet, as kube-state-metrics knows it. Without that program the series is not there, and an alert that
asks for it is as if it did not. */}}
{{- define "distributed-logger.statefulSetSelector" -}}
namespace={{ .Release.Namespace | quote }},statefulset={{ include "distributed-logger.fullname" . | quote }}
{{- end -}}

{{/* Relabelling of every target, so that rules and dashboard work for any release name. */}}
{{- define "distributed-logger.relabelings" -}}
- targetLabel: job
  replacement: {{ index . 1 }}
- targetLabel: logger_cluster
  replacement: {{ include "distributed-logger.cluster" (index . 0) | quote }}
{{- end -}}
