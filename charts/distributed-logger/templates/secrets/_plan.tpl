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

{{/* Names a generated Secret in each value that names none, and lists these Secrets in .generatedSecrets for src/tools/secrets. Kubernetes
replaces $(POD_NAMESPACE) in the Job's arguments. */}}
{{- define "distributed-logger.planSecrets" -}}
{{- $values := .Values -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- $_ := set . "generatedSecrets" list -}}
{{- if .generatesTokens -}}
{{- include "distributed-logger.planTokens" . -}}
{{- else -}}
{{- /* An open API ignores it, but programs can get it before the API is closed. */ -}}
{{- include "distributed-logger.planSecret" (list . "app-token" dict (dict "kind" "token")) -}}
{{- end -}}
{{- $peers := list (printf "*.%s-headless.$(POD_NAMESPACE).svc" $fullname) -}}
{{- /* The register of a release that ran without TLS has the short names, and so may DLOG_PEERS. */ -}}
{{- range until (int $values.logger.maxReplicas) }}{{ $peers = append $peers (printf "%s-%d.%s-headless" $fullname . $fullname) }}{{ end -}}
{{- include "distributed-logger.planSecret" (list . "peer-tls" $values.peers.tls (dict "kind" "certificate" "hosts" $peers)) -}}
{{- if $values.consul.enabled -}}
{{- $servers := list "server.dc1.consul" (printf "*.%s-consul.$(POD_NAMESPACE).svc" $fullname) -}}
{{- include "distributed-logger.planSecret" (list . "consul-tls" $values.consul.tls (dict "kind" "certificate" "hosts" $servers)) -}}
{{- include "distributed-logger.planSecret" (list . "consul-gossip" $values.consul.gossip.keySecret (dict "kind" "gossip-key")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-management" $values.consul.acl.managementSecret (dict "kind" "token")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-token" $values.consul.tokenSecret (dict "kind" "token")) -}}
{{- include "distributed-logger.planSecret" (list . "consul-metrics-token" $values.monitoring.consulTokenSecret (dict "kind" "token")) -}}
{{- end -}}
{{- end -}}

{{- define "distributed-logger.planTokens" -}}
{{- $values := .Values -}}
{{- $_ := set $values.api.tokens "secretName" ($values.api.tokens.secretName | default (include "distributed-logger.generatedName" (list . "api-tokens"))) -}}
{{- /* For dlog in a logger's pod. */ -}}
{{- include "distributed-logger.planToken" (list . "admin" dict (list "produce" "read" "operate") "") -}}
{{- include "distributed-logger.planToken" (list . "client" $values.api.tokens.clientSecret (list "produce" "read") (print "topics=" (include "distributed-logger.defaultTopic" .))) -}}
{{- $lines := list -}}
{{- /* A line of a token file names at most 100 topics. */ -}}
{{- range (include "distributed-logger.appTopics" . | fromJson).names | chunk 100 }}{{ $lines = append $lines (print "topics=" (join "," .)) }}{{ end -}}
{{- include "distributed-logger.planToken" (list . "app" dict (list "produce" "read") (join "\n" $lines)) -}}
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
{{- else -}}
{{- include "distributed-logger.planToken" (list . "grafana" dict (list "read") (print "topics=" (include "distributed-logger.defaultTopic" .))) -}}
{{- end -}}
{{- range $name, $cluster := $values.remoteClusters -}}
{{- $cluster = merge ($cluster | default dict) (dict "tokenSecret" dict) -}}
{{- $_ := set $values.remoteClusters $name $cluster -}}
{{- include "distributed-logger.planSecret" (list $ (printf "remote-%s-token" $name) $cluster.tokenSecret (dict "kind" "token")) -}}
{{- end -}}
{{- /* A second token, so that the users of an existing data source do not gain the remote clusters by accident. */ -}}
{{- if $values.remoteClusters }}{{ include "distributed-logger.planToken" (list . "grafana-all-clusters" dict (list "read") $readable) }}{{ end -}}
{{- end -}}

{{/* The names and prefixes of the topics with collected lines or the audit, as JSON. They count even after the collector is turned off. */}}
{{- define "distributed-logger.guardedTopics" -}}
{{- $prefixes := list "pods.*" "remote-pods.*" (print .Values.collector.topic ".*") -}}
{{- concat $prefixes (list "pods" "__audit") (include "distributed-logger.collectorTopics" . | fromJsonArray) | uniq | toJson -}}
{{- end -}}

{{/* "true" if a name or prefix has a topic in common with one of a list. Takes (list "name" <list>). */}}
{{- define "distributed-logger.overlaps" -}}
{{- $name := first . -}}
{{- range last . -}}
{{- $covers := and (hasSuffix "*" $name) (hasPrefix (trimSuffix "*" $name) .) -}}
{{- $isCovered := and (hasSuffix "*" .) (hasPrefix (trimSuffix "*" .) $name) -}}
{{- if or $covers $isCovered (eq . $name) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/*
The topics of the token for users' programs, as JSON: `names` has the default topic and the declared ones. logger.topics also sets the
retention of collected lines and of the audit, which that token must not open. A token file has at most 64 KiB, and the Job's plan, which
lists the names twice, at most 128 KiB. So the list ends at 40,000 characters or 1,000 topics, and `omitted` counts the rest.
*/}}
{{- define "distributed-logger.appTopics" -}}
{{- $guarded := include "distributed-logger.guardedTopics" . | fromJsonArray -}}
{{- $default := include "distributed-logger.defaultTopic" . -}}
{{- $isFilled := eq $default "__audit" | ternary .Values.api.audit (or .Values.collector.enabled .Values.remoteClusters) -}}
{{- if and $isFilled (include "distributed-logger.overlaps" (list $default $guarded)) -}}
{{- fail (printf "the default topic %s would hold pod logs or the audit log, but the leader prints that topic, and the generated token for programs can read it. Change collector.topic, collector.namespaceTopics or kafka.topic, so that the names differ" $default) -}}
{{- end -}}
{{- $names := list $default -}}
{{- $size := 0 -}}
{{- $omitted := 0 -}}
{{- range .Values.logger.topics -}}
{{- $name := (ternary . (dict "name" .) (kindIs "map" .)).name -}}
{{- if not (or (eq $name $default) (include "distributed-logger.overlaps" (list $name $guarded))) -}}
{{- $size = add $size (len $name) 1 -}}
{{- if and (le $size 40000) (lt (len $names) 1000) }}{{ $names = append $names $name }}{{ else }}{{ $omitted = add1 $omitted }}{{ end -}}
{{- end -}}
{{- end -}}
{{- dict "names" $names "omitted" $omitted | toJson -}}
{{- end -}}

{{/* A token of the API. Takes (list $ "holder" <the value that names its Secret> <roles> "limits"). */}}
{{- define "distributed-logger.planToken" -}}
{{- $holder := index . 1 -}}
{{- $secret := dict "kind" "token" "grants" dict -}}
{{- range index . 3 }}{{ $_ := set $secret.grants (printf "%s.chart-%s" . $holder) (last $) }}{{ end -}}
{{- $namespace := include "distributed-logger.collectorNamespace" (first .) -}}
{{- if and (eq $holder "collector") (ne $namespace (first .).Release.Namespace) }}{{ $_ := set $secret "namespace" $namespace }}{{ end -}}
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
{{- $_ := set $root "generatedSecrets" (append $root.generatedSecrets (merge (last .) (dict "name" $name "namespace" "$(POD_NAMESPACE)"))) -}}
{{- end -}}
{{- end -}}

{{/* The metadata of the Job and of the objects that exist only while it runs. Argo CD makes it a PreSync hook. Takes (list $ weight). */}}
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
