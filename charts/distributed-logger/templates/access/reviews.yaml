{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.api.kubernetesAccess }}
{{- $name := printf "%s:%s-reviews" .Release.Namespace (include "distributed-logger.fullname" .) }}
# For TokenReview and SubjectAccessReview.
{{ include "distributed-logger.clusterRoleBinding" (list . $name "system:auth-delegator" (include "distributed-logger.loggerServiceAccountName" .)) }}
{{- end }}
