{{/*
secrets.generate. A Job creates the Secrets in the cluster, because random values in a template would change at each sync of a GitOps
tool. The templates see only their names.
*/}}

{{/* Takes (list $ "purpose"). */}}
{{- define "distributed-logger.generatedName" -}}
{{ include "distributed-logger.fullname" (first .) }}-generated-{{ last . }}
{{- end -}}

{{/* Not app.kubernetes.io/instance: Argo CD prunes objects with that label that the chart does not render. */}}
{{- define "distributed-logger.generatedLabel" -}}
distributed-logger/generated-for: {{ include "distributed-logger.fullname" . }}
{{- end -}}

{{/* Names a generated Secret in each value that names none, and lists these Secrets in .generatedSecrets for src/secrets. */}}
{{- define "distributed-logger.planSecrets" -}}
{{- $values := .Values -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- $_ := set . "generatedSecrets" list -}}
{{- $_ := set $values.api.tokens "secretName" ($values.api.tokens.secretName | default (include "distributed-logger.generatedName" (list . "api-tokens"))) -}}
{{- /* For dlog in a logger's pod. */ -}}
{{- include "distributed-logger.planToken" (list . "admin" dict (list "produce" "read" "operate") "") -}}
{{- include "distributed-logger.planToken" (list . "client" $values.api.tokens.clientSecret (list "produce" "read") (print "topics=" (include "distributed-logger.defaultTopic" .))) -}}
{{- if $values.api.kubernetesAccess -}}
{{- include "distributed-logger.planToken" (list . "grafana-proxy" dict (list "proxy") "user-header=X-Grafana-User prefix=grafana:") -}}
{{- else if $values.api.tokens.forMetrics -}}
{{- include "distributed-logger.planToken" (list . "metrics" $values.monitoring.tokenSecret (list "read") "") -}}
{{- end -}}
{{- $readable := "topics=remote-pods.*" -}}
{{- if $values.collector.enabled -}}
{{- $topics := print "topics=" (include "distributed-logger.collectorTopics" . | fromJsonArray | join ",") -}}
{{- if $values.collector.topicPerNamespace }}{{ $topics = printf "%s,%s.*" $topics $values.collector.topic }}{{ end -}}
{{- include "distributed-logger.planToken" (list . "collector" $values.collector.tokenSecret (list "produce") $topics) -}}
{{- include "distributed-logger.planToken" (list . "grafana" dict (list "read") $topics) -}}
{{- if $values.alerts.alertmanagers -}}
{{- /* The read role can also move the offsets of consumer groups, so the token is limited to a group that nobody uses. */ -}}
{{- include "distributed-logger.planToken" (list . "alerts" $values.alerts.tokenSecret (list "read") (print $topics ",remote-pods.* groups=chart-alerts")) -}}
{{- end -}}
{{- $readable = print $topics ",remote-pods.*" -}}
{{- end -}}
{{- range $name, $cluster := $values.remoteClusters -}}
{{- $cluster = merge ($cluster | default dict) (dict "tokenSecret" dict) -}}
{{- $_ := set $values.remoteClusters $name $cluster -}}
{{- include "distributed-logger.planSecret" (list $ (printf "remote-%s-token" $name) $cluster.tokenSecret (dict "kind" "token")) -}}
{{- end -}}
{{- /* A second token, so that the users of an existing data source do not gain the remote clusters by accident. */ -}}
{{- if $values.remoteClusters }}{{ include "distributed-logger.planToken" (list . "grafana-all-clusters" dict (list "read") $readable) }}{{ end -}}
{{- $peers := list (printf "*.%s-headless.%s.svc" $fullname .Release.Namespace) -}}
{{- /* The register of a release that ran without TLS has the short names. */ -}}
{{- range until (int $values.logger.maxReplicas) }}{{ $peers = append $peers (printf "%s-%d.%s-headless" $fullname . $fullname) }}{{ end -}}
{{- include "distributed-logger.planSecret" (list . "peer-tls" $values.peers.tls (dict "kind" "certificate" "hosts" $peers)) -}}
{{- if $values.consul.enabled -}}
{{- $servers := list "server.dc1.consul" (printf "*.%s-consul.%s.svc" $fullname .Release.Namespace) -}}
{{- include "distributed-logger.planSecret" (list . "consul-tls" $values.consul.tls (dict "kind" "certificate" "hosts" $servers)) -}}
{{- include "distributed-logger.planSecret" (list . "consul-gossip" $values.consul.gossip.keySecret (dict "kind" "gossip-key")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-management" $values.consul.acl.managementSecret (dict "kind" "token")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-token" $values.consul.tokenSecret (dict "kind" "token")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-metrics-token" $values.monitoring.consulTokenSecret (dict "kind" "token")) -}}
{{- end -}}
{{- end -}}

{{/* A token of the API. Takes (list $ "holder" <the value that names its Secret> <roles> "limits"). */}}
{{- define "distributed-logger.planToken" -}}
{{- $holder := index . 1 -}}
{{- $secret := dict "kind" "token" "grants" dict -}}
{{- range index . 3 }}{{ $_ := set $secret.grants (printf "%s.chart-%s" . $holder) (last $) }}{{ end -}}
{{- if eq $holder "collector" }}{{ $_ := set $secret "namespace" (include "distributed-logger.collectorNamespace" (first .)) }}{{ end -}}
{{- include "distributed-logger.planSecret" (list (first .) (print $holder "-token") (index . 2) $secret) -}}
{{- end -}}

{{/* Takes (list $ "purpose" <the value that names the Secret> <what to generate>), and changes that value. */}}
{{- define "distributed-logger.planSecret" -}}
{{- $root := first . -}}
{{- $value := index . 2 -}}
{{- $kind := (last .).kind -}}
{{- $field := eq $kind "certificate" | ternary "secretName" "name" -}}
{{- $name := include "distributed-logger.generatedName" (list $root (index . 1)) -}}
{{- if eq (get $value $field | default $name) $name -}}
{{- $_ := set $value $field $name -}}
{{- with get (dict "token" "token" "gossip-key" "key") $kind }}{{ $_ := set $value "key" . }}{{ end -}}
{{- $_ := set $root "generatedSecrets" (append $root.generatedSecrets (merge (last .) (dict "name" $name "namespace" $root.Release.Namespace))) -}}
{{- end -}}
{{- end -}}

{{/* The metadata of the Job and its rights, which exist only while it runs. Argo CD makes it a PreSync hook. Takes (list $ weight). */}}
{{- define "distributed-logger.secretsHook" -}}
name: {{ include "distributed-logger.fullname" (first .) }}-secrets
labels:
  {{- include "distributed-logger.labels" (list (first .) "secrets") | nindent 2 }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: {{ last . | quote }}
  {{- /* A failed Job stays, for its log. */}}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded{{ if lt (last .) 0 }},hook-failed{{ end }}
{{- end -}}
