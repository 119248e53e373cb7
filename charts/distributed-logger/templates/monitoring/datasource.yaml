{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.monitoring.datasource.enabled }}
{{- $fullname := include "distributed-logger.fullname" . }}
{{- $topics := list "" }}
{{- if .Values.collector.enabled }}{{ $topics = include "distributed-logger.collectorTopics" . | fromJsonArray }}
{{- else if .Values.remoteClusters }}{{ $topics = append $topics "remote-pods.*" }}{{ end }}
# It contains no secret: Grafana takes the token and the certificate authority from its own environment.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-datasource
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "monitoring") | nindent 4 }}
    {{- with .Values.monitoring.datasource.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  {{- /* The sidecar puts the files of all namespaces into one directory. */}}
  {{ .Release.Namespace }}.{{ $fullname }}.yaml: |
    apiVersion: 1
    datasources:
      {{- range $topic := $topics }}
      {{- $name := list $.Release.Namespace $fullname $topic | compact | join "/" }}
      - name: {{ quote $name }}
        uid: dlog-{{ sha256sum $name | trunc 16 }}
        type: loki
        access: proxy
        url: {{ include "distributed-logger.apiScheme" $ }}://{{ $fullname }}.{{ $.Release.Namespace }}.svc:8080
        {{- if $.Values.api.tokens.secretName }}
        basicAuth: true
        basicAuthUser: grafana
        {{- end }}
        {{- /* A logger ends a query after 300 s, and its error says more than that of Grafana. */}}
        {{- $plain := dict "manageAlerts" false "timeout" 310 }}
        {{- $secret := dict }}
        {{- with $topic }}
        {{- $_ := set $plain "httpHeaderName1" "X-Scope-OrgID" }}
        {{- $tenant := include "distributed-logger.isPerNamespace" (list $ .) | empty | ternary . (print . "*") }}
        {{- if and $.Values.remoteClusters (eq . $.Values.collector.topic) }}{{ $tenant = print $tenant "|remote-pods.*" }}{{ end }}
        {{- $_ := set $secret "httpHeaderValue1" $tenant }}
        {{- end }}
        {{- if $.Values.api.tokens.secretName }}{{ $_ := set $secret "basicAuthPassword" "$LOGS_TOKEN" }}{{ end }}
        {{- if $.Values.api.tls.secretName }}
        {{- $_ := set $plain "tlsAuthWithCACert" true }}
        {{- $_ := set $secret "tlsCACert" "$LOGS_CA" }}
        {{- end }}
        jsonData: {{ toJson $plain }}
        secureJsonData: {{ toJson $secret }}
      {{- end }}
{{- end }}
