{{/* Takes (list $ "name"). */}}
{{- define "distributed-logger.accessMetadata" -}}
name: {{ last . }}
labels:
  {{- include "distributed-logger.labels" (list (first .) "access") | nindent 2 }}
{{- end -}}

{{/* Binds a ClusterRole to a ServiceAccount of the release's namespace. Takes (list $ "name of the binding" "role" "account"). */}}
{{- define "distributed-logger.clusterRoleBinding" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "distributed-logger.accessMetadata" (slice . 0 2) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ index . 2 }}
subjects:
  - kind: ServiceAccount
    name: {{ last . }}
    namespace: {{ quote (first .).Release.Namespace }}
{{- end -}}

{{/* Name and key of the Secret with Prometheus' token, as JSON. The name is empty if there is none. */}}
{{- define "distributed-logger.metricsSecret" -}}
{{- if and .Values.api.kubernetesAccess (not .Values.monitoring.tokenSecret.name) -}}
{{- dict "name" (printf "%s-metrics" (include "distributed-logger.fullname" .)) "key" "token" | toJson -}}
{{- else -}}
{{- toJson .Values.monitoring.tokenSecret -}}
{{- end -}}
{{- end -}}
