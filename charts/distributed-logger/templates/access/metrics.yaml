{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.api.kubernetesAccess (not .Values.monitoring.tokenSecret.name) }}
{{- $account := (include "distributed-logger.metricsSecret" . | fromJson).name }}
{{- $role := printf "%s:%s" .Release.Namespace $account }}
# For Prometheus. A token of the role read would open the records too.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $account) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
automountServiceAccountToken: false
---
# Kubernetes adds the token.
apiVersion: v1
kind: Secret
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $account) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
  annotations:
    kubernetes.io/service-account.name: {{ $account }}
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $role) | nindent 2 }}
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
{{ include "distributed-logger.clusterRoleBinding" (list . $role $role $account) }}
{{- end }}
