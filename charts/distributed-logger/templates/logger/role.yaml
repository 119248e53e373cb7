{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled (not .Values.logger.serviceAccountName) }}
{{- $fullname := include "distributed-logger.fullname" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $fullname }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
rules:
  # To find the pod with the leader's label. Kubernetes cannot limit a list to some names.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # To set the label on the own pod and remove it from a predecessor's.
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range $index := until (int .Values.logger.maxReplicas) }}
      - {{ $fullname }}-{{ $index }}
      {{- end }}
    verbs: [patch]
  {{- /* The leader evicts only if it may list nodes, which comes with the collector. With OnDelete, an eviction would also upgrade the pod. */}}
  {{- if and .Values.placement.evict .Values.collector.enabled (eq .Values.rollout.strategy "RollingUpdate") }}
  # To spread the pods again after a drain has left a majority on one node.
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames:
      {{- range $index := until (int .Values.logger.maxReplicas) }}
      - {{ $fullname }}-{{ $index }}
      {{- end }}
      {{- if .Values.consul.enabled }}
      {{- range $index := until (int .Values.consul.replicas) }}
      - {{ $fullname }}-consul-{{ $index }}
      {{- end }}
      {{- end }}
    verbs: [create]
  {{- end }}
  # To check that the leader Service routes to the leader.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # LeaderElected, LeaderLost, MemberAdded and MemberRemoved.
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
  # To read the wanted number of members.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $fullname }}]
    verbs: [get]
{{- end }}
