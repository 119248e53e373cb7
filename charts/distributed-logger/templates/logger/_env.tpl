{{/* The loggers' settings that differ from pod to pod. Kubernetes replaces $(NAME) by the variable if it is defined above. */}}
{{- define "distributed-logger.loggerEnv" -}}
- name: DLOG_POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: DLOG_POD_NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
- name: DLOG_POD_IP
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: DLOG_ID
  value: $(DLOG_POD_NAME)
- name: DLOG_PEER_ADDRESS
  value: $(DLOG_POD_NAME).{{ include "distributed-logger.peerDomain" (list . "$(DLOG_POD_NAMESPACE)") }}:9090
{{- if and .Values.consul.tls.secretName (not (include "distributed-logger.knownNamespace" .)) }}
{{- /* Replaces the names in the ConfigMap, which assume the namespace "default". */}}
- name: DLOG_CONSUL_URLS
  value: {{ include "distributed-logger.consulUrls" (list . "$(DLOG_POD_NAMESPACE)") }}
{{- end }}
{{- with include "distributed-logger.apiUrl" . }}
- name: DLOG_API_URL
  value: {{ . | quote }}
{{- end }}
{{- if .Values.kafka.enabled }}
{{- /* As for the API: the pod's address, since its name may lead to the old one for 30 s; with TLS the name, which the certificate has. */}}
- name: DLOG_KAFKA_ADVERTISED
  value: {{ if .Values.api.tls.secretName }}{{ include "distributed-logger.apiPodHost" . }}{{ else }}$(DLOG_POD_IP){{ end }}:9092
{{- end }}
{{- end -}}

{{/* Empty if the logger derives it from its pod's address, which may be an IPv4 or IPv6 address. */}}
{{- define "distributed-logger.apiUrl" -}}
{{- if .Values.logger.apiUrl -}}
{{- .Values.logger.apiUrl -}}
{{- else if .Values.api.tls.secretName -}}
https://{{ include "distributed-logger.apiPodHost" . }}:8080
{{- end -}}
{{- end -}}

{{- define "distributed-logger.apiPodHost" -}}
$(DLOG_POD_NAME).{{ include "distributed-logger.fullname" . }}-headless.$(DLOG_POD_NAMESPACE).svc
{{- end -}}

{{/* The loggers' Secrets as volumes, each mounted under its name. */}}
{{- define "distributed-logger.loggerSecrets" -}}
{{- with .Values.api.tls.secretName }}
{{- /* All keys, because a missing ca.crt must not prevent the pod from starting. */}}
{{ include "distributed-logger.secretVolume" (list "api-tls" . list) }}
{{- end }}
{{- if .generatesTokens }}
- name: api-tokens
  projected:
    defaultMode: 288 # r--r-----
    sources:
      {{- range list .Values.api.tokens.secretName (include "distributed-logger.generatedName" (list . "api-tokens")) | uniq }}
      - secret:
          name: {{ . }}
      {{- end }}
{{- else if .Values.api.tokens.secretName }}
{{ include "distributed-logger.secretVolume" (list "api-tokens" .Values.api.tokens.secretName list) }}
{{- end }}
{{- if .Values.remoteClusters }}
{{ include "distributed-logger.remoteTokensVolume" . }}
{{- end }}
{{- with .Values.peers.tls.secretName }}
{{ include "distributed-logger.secretVolume" (list "peer-tls" . list) }}
{{- end }}
{{- with include "distributed-logger.consulCa" . | fromJson }}
{{- if .name }}
{{ include "distributed-logger.secretVolume" (list "consul-ca" .name (list .key)) }}
{{- end }}
{{- end }}
{{- with .Values.consul.tokenSecret }}
{{- if .name }}
{{ include "distributed-logger.secretVolume" (list "consul-token" .name (list .key)) }}
{{- end }}
{{- end }}
{{- end -}}
