{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.api.kubernetesAccess }}
{{- $account := printf "%s-admin" (include "distributed-logger.fullname" .) }}
{{- $role := printf "%s:%s" .Release.Namespace $account }}
# No pod uses this account. `dlog --kube` requests its token if the kubeconfig has only a certificate.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $account) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $role) | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
---
{{ include "distributed-logger.clusterRoleBinding" (list . $role $role $account) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $account) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
rules:
  - apiGroups: [distributed-logger]
    resources: [topics]
    verbs: [read, produce, operate]
  - apiGroups: [distributed-logger]
    resources: [audit]
    verbs: [read]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $account) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $account }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
{{- end }}
