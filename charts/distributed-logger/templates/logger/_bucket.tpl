{{/* bucket.url as a text. YAML reads off without quotes as false. */}}
{{- define "distributed-logger.bucketUrl" -}}
{{- kindIs "bool" .Values.bucket.url | ternary "off" (.Values.bucket.url | default "") -}}
{{- end -}}

{{/* The NetworkPolicy's rules for the bucket and for its credentials. */}}
{{- define "distributed-logger.egressToBucket" -}}
{{- $ports := list -}}
{{- range .Values.networkPolicy.bucketPorts }}{{ $ports = append $ports (int .) }}{{ end -}}
{{- with .Values.bucket.endpoint -}}
{{- $named := regexFind ":[0-9]+$" (urlParse .).host | trimPrefix ":" -}}
{{- $ports = append $ports ($named | default (hasPrefix "https:" . | ternary "443" "80") | atoi) -}}
{{- end -}}
# The bucket, whose addresses change.
- ports:
    {{- range uniq $ports }}
    - port: {{ . }}
    {{- end }}
{{- if not .Values.bucket.secretName }}
# The agent of EKS Pod Identity.
- to:
    - ipBlock:
        cidr: 169.254.170.23/32
    - ipBlock:
        cidr: fd00:ec2::23/128
  ports:
    - port: 80
{{- end }}
{{- end -}}
