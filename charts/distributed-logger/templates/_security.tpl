{{/*
Secrets, and the names that certificates are asked for. A Secret is always mounted as a directory, never by a subPath or as a
variable, so that a renewed certificate or token reaches the running pod. Keys and tokens are readable by the pod's group alone.
*/}}

{{/* The directory of a pod's Secrets, each in its own subdirectory. */}}
{{- define "distributed-logger.secretMount" -}}
- name: {{ . }}
  mountPath: /secrets/{{ . }}
  readOnly: true
{{- end -}}

{{/* A volume of a Secret. Takes (list "volume" "secret" <list of its keys, or nothing for all>). */}}
{{- define "distributed-logger.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 }}
    defaultMode: 288 # r--r-----
    {{- with index . 2 }}
    items:
      {{- range . }}
      - key: {{ . }}
        path: {{ . }}
      {{- end }}
    {{- end }}
{{- end -}}

{{- define "distributed-logger.apiScheme" -}}
{{- if .Values.api.tls.secretName -}}https{{- else -}}http{{- end -}}
{{- end -}}

{{/* The host of a Service of this release. Takes (list $ "service"). With TLS the long name, since a wildcard for two labels
alone, as *.name-headless, is no name to Node. */}}
{{- define "distributed-logger.apiHost" -}}
{{- $root := index . 0 -}}
{{- index . 1 -}}{{- if $root.Values.api.tls.secretName -}}.{{ $root.Release.Namespace }}.svc{{- end -}}
{{- end -}}

{{- define "distributed-logger.leaderUrl" -}}
{{ include "distributed-logger.apiScheme" . }}://{{ include "distributed-logger.apiHost" (list . (include "distributed-logger.leaderServiceName" .)) }}:{{ .Values.leaderService.port }}
{{- end -}}

{{- define "distributed-logger.loggersUrl" -}}
{{ include "distributed-logger.apiScheme" . }}://{{ include "distributed-logger.apiHost" (list . (include "distributed-logger.fullname" .)) }}:8080
{{- end -}}

{{/* Errors for settings that contradict each other, with advice. Rendered with the loggers. */}}
{{- define "distributed-logger.validate" -}}
{{- $values := .Values -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- if eq (toString $values.enabled) "false" -}}
{{- fail "enabled=false has an effect only if this chart is a dependency with the condition distributed-logger.enabled. Add that condition to the parent chart, or remove the value" -}}
{{- end -}}
{{- if not (regexMatch "^[a-z]" $fullname) -}}
{{- fail (printf "fullnameOverride must be set: Services are named after %q, but a Service name must begin with a letter" $fullname) -}}
{{- end -}}
{{- if has $values.leaderService.name (list $fullname (printf "%s-headless" $fullname) (printf "%s-consul" $fullname)) -}}
{{- fail (printf "leaderService.name must not be %q, which is the name of another Service of this release" $values.leaderService.name) -}}
{{- end -}}
{{- if and $values.leaderService.nodePort (eq $values.leaderService.type "ClusterIP") -}}
{{- fail "leaderService.nodePort needs leaderService.type=NodePort or LoadBalancer" -}}
{{- end -}}
{{- if and $values.leaderService.loadBalancerSourceRanges (ne $values.leaderService.type "LoadBalancer") -}}
{{- fail "leaderService.loadBalancerSourceRanges needs leaderService.type=LoadBalancer" -}}
{{- end -}}
{{- if gt (include "distributed-logger.replicas" . | int) (int $values.logger.maxReplicas) -}}
{{- fail "logger.replicas is more than logger.maxReplicas, so the additional loggers could not label their pods. Raise logger.maxReplicas" -}}
{{- end -}}
{{- if and $values.logger.apiUrl (not (hasPrefix (printf "%s://" (include "distributed-logger.apiScheme" .)) $values.logger.apiUrl)) -}}
{{- fail (printf "logger.apiUrl must begin with %s:// to match api.tls" (include "distributed-logger.apiScheme" .)) -}}
{{- end -}}
{{- if regexMatch "^https?://(0\\.0\\.0\\.0|\\[[0:]+\\])([:/]|$)" ($values.logger.apiUrl | default "") -}}
{{- fail "logger.apiUrl is the address to which clients are sent, so it must name a host, not a wildcard address such as 0.0.0.0" -}}
{{- end -}}
{{- include "distributed-logger.checkSizes" . -}}
{{- include "distributed-logger.checkRemoteClusters" . -}}
{{- if and $values.api.tokens.secretName $values.producer.enabled (not $values.api.tokens.clientSecret.name) -}}
{{- fail "api.tokens.clientSecret.name must be set: the producer needs a token" -}}
{{- end -}}
{{- if and $values.api.tokens.secretName $values.api.tokens.forMetrics $values.monitoring.enabled (not (include "distributed-logger.metricsSecret" . | fromJson).name) -}}
{{- fail "monitoring.tokenSecret.name must be set: with api.tokens.forMetrics Prometheus needs a token" -}}
{{- end -}}
{{- if and $values.api.tokens.forMetrics (not $values.api.tokens.secretName) -}}
{{- fail "api.tokens.forMetrics needs an API that requires tokens, so remove api.open or secrets.generate=false, or set api.tokens.secretName" -}}
{{- end -}}
{{- if and $values.api.kubernetesAccess (not $values.api.tokens.secretName) -}}
{{- fail "api.kubernetesAccess needs an API that requires tokens, so remove api.open or secrets.generate=false, or set api.tokens.secretName. The release's own pods need tokens that work without the Kubernetes API server" -}}
{{- end -}}
{{- if and $values.kafka.outside.type (not $values.kafka.enabled) -}}
{{- fail "kafka.outside needs kafka.enabled" -}}
{{- end -}}
{{- if $values.consul.enabled -}}
{{- if and $values.consul.acl.managementSecret.name (not $values.consul.tokenSecret.name) -}}
{{- fail "consul.tokenSecret.name must be set: with consul.acl the loggers need a token" -}}
{{- end -}}
{{- if and $values.consul.acl.managementSecret.name $values.monitoring.enabled (deepEqual $values.monitoring.consulTokenSecret $values.consul.tokenSecret) -}}
{{- fail "monitoring.consulTokenSecret must not be the token of consul.tokenSecret: Consul registers each token only once, with one set of rights" -}}
{{- end -}}
{{- if $values.consul.tls.caSecret.name -}}
{{- fail "consul.tls.caSecret is for an external Consul. For the bundled Consul, use consul.tls.secretName" -}}
{{- end -}}
{{- else if or $values.consul.tls.secretName $values.consul.acl.managementSecret.name $values.consul.gossip.keySecret.name -}}
{{- fail "consul.tls.secretName, consul.acl and consul.gossip are for the bundled Consul. For an external Consul, use consul.tls.caSecret and consul.tokenSecret" -}}
{{- end -}}
{{- end -}}

{{/* The Secret and key of Consul's CA, as fields of a map; both empty if there is none. */}}
{{- define "distributed-logger.consulCa" -}}
{{- if .Values.consul.enabled -}}
{{- dict "name" .Values.consul.tls.secretName "key" "ca.crt" | toJson -}}
{{- else -}}
{{- .Values.consul.tls.caSecret | toJson -}}
{{- end -}}
{{- end -}}
