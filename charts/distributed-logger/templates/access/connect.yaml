{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.api.kubernetesAccess }}
{{- $fullname := include "distributed-logger.fullname" . }}
{{- $proof := printf "distributed-logger:%s:%s-admin" .Release.Namespace $fullname }}
# Bind this role to those who use `dlog --kube`. It gives a connection to the loggers, and no record.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "distributed-logger.accessMetadata" (list . (print $fullname "-connect")) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods/portforward]
    resourceNames:
      {{- range until (int .Values.logger.maxReplicas) }}
      - {{ $fullname }}-{{ . }}
      {{- end }}
    verbs: [get, create]
---
# Anybody can label a pod as a logger. dlog sends a user's own token only if this role shows that an administrator installed the release.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $proof) | nindent 2 }}
rules:
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: [{{ quote $proof }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "distributed-logger.accessMetadata" (list . $proof) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $proof }}
subjects:
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: system:authenticated
{{- end }}
