{{- include "distributed-logger.addDefaults" . -}}
{{- /* Kafka's clients choose the logger that they talk to, so those outside the cluster need a Service for each. */ -}}
{{- if and .Values.kafka.enabled .Values.kafka.outside.type }}
{{- $outside := .Values.kafka.outside }}
{{- $fullname := include "distributed-logger.fullname" . }}
{{- range $index, $address := (include "distributed-logger.kafkaOutside" . | fromJson).addresses }}
{{- $port := regexFind "[0-9]+$" $address }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}-kafka-{{ $index }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list $ "logger") | nindent 4 }}
    distributed-logger/service: kafka
  {{- with $outside.annotations }}
  annotations:
    {{- toYaml . | replace "{ordinal}" (toString $index) | nindent 4 }}
  {{- end }}
spec:
  type: {{ $outside.type }}
  # A new leader may not count as ready yet.
  publishNotReadyAddresses: true
  selector:
    {{- include "distributed-logger.selectorLabels" (list $ "logger") | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $fullname }}-{{ $index }}
  ports:
    - name: kafka
      port: {{ ternary 9094 $port (eq $outside.type "NodePort") }}
      targetPort: kafka-outside
      appProtocol: tcp
      {{- if eq $outside.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
{{- end }}
