{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.alerts.alertmanagers .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "distributed-logger.alertsMetadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "alerts") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  {{- with include "distributed-logger.monitoringPeer" . }}
  ingress:
    - from:
        {{- . | nindent 8 }}
      ports:
        - port: 8081
  {{- end }}
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    - to:
        {{- include "distributed-logger.peersOf" (list . "logger") | nindent 8 }}
      ports:
        - port: 8080
    # Alertmanager, at any address. Policies see the port behind a Service, which may differ from the one in the URL.
    - ports:
        {{- $ports := toStrings (.Values.networkPolicy.alertmanagerPorts | default list) }}
        {{- range .Values.alerts.alertmanagers }}
        {{- $port := regexFind ":[0-9]+$" (urlParse .).host | trimPrefix ":" }}
        {{- $ports = append $ports ($port | default (ternary "443" "80" (hasPrefix "https:" .))) }}
        {{- end }}
        {{- range uniq $ports }}
        - port: {{ . }}
        {{- end }}
{{- end }}
