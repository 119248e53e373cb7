{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Replication and heartbeats.
    - from:
        {{- include "distributed-logger.peersOf" (list . "logger") | nindent 8 }}
      ports:
        - port: 9090
        - port: 9091
    # The API, with the metrics, and Kafka's protocol.
    - ports:
        - port: 8080
        {{- if .Values.kafka.enabled }}
        - port: 9092
        {{- end }}
      {{- if not .Values.networkPolicy.apiForAll }}
      from:
        {{- include "distributed-logger.peersOf" (list . "logger" "producer" "test") | nindent 8 }}
        {{- if .Values.collector.enabled }}
        {{- include "distributed-logger.peerIn" (list . "collector" (include "distributed-logger.collectorNamespace" .)) | nindent 8 }}
        {{- end }}
        - podSelector:
            matchLabels:
              {{- include "distributed-logger.clientLabel" . | nindent 14 }}
        {{- with .Values.networkPolicy.clientNamespaces }}
        - namespaceSelector:
            matchLabels:
              {{- toYaml . | nindent 14 }}
          podSelector:
            matchLabels:
              {{- include "distributed-logger.clientLabel" $ | nindent 14 }}
        {{- end }}
        {{- with include "distributed-logger.monitoringPeer" . }}
        {{- . | nindent 8 }}
        {{- end }}
      {{- end }}
    {{- if and .Values.kafka.enabled .Values.kafka.outside.type }}
    # Clients outside the cluster, whose addresses are unknown or hidden behind those of the nodes.
    - ports:
        - port: 9094
    {{- end }}
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    - to:
        {{- include "distributed-logger.peersOf" (list . "logger") | nindent 8 }}
      ports:
        - port: 9090
        - port: 9091
        - port: 8080
        {{- if .Values.kafka.enabled }}
        # For `dlog kafka check` in a pod.
        - port: 9092
        {{- end }}
    {{- include "distributed-logger.egressToConsul" . | nindent 4 }}
    {{- if or (include "distributed-logger.bucketUrl" .) .Values.bucket.restoreFrom }}
    {{- include "distributed-logger.egressToBucket" . | nindent 4 }}
    {{- end }}
    # The Kubernetes API, for the label.
    {{- include "distributed-logger.egressToKubernetes" . | nindent 4 }}
{{- end }}
