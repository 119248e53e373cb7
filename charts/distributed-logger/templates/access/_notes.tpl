{{/* The part of the notes that says who can get at the records. */}}
{{- define "distributed-logger.accessNotes" -}}
{{- $values := .Values -}}
{{- $namespace := .Release.Namespace -}}
{{- $pods := $values.networkPolicy.enabled | ternary "every pod that the NetworkPolicies admit (all, if the network ignores them)" "every pod" -}}
{{- $outside := or $values.ingress.enabled $values.httpRoute.enabled $values.kafka.outside.type (ne $values.leaderService.type "ClusterIP") -}}
What is open, and to whom:
{{ if not $values.api.tokens.secretName }}
- The API{{ if $values.kafka.enabled }} and Kafka's port{{ end }}: {{ $pods }}{{ if $outside }} and clients outside the cluster{{ end }} can read, append and delete all records.
{{- else if not $values.api.tls.secretName }}
- The API is not encrypted: whoever can capture the cluster's traffic sees records and tokens. See api.tls.
{{- end }}
{{- if and $values.api.tokens.secretName (not (or $values.api.kubernetesAccess $values.api.tokens.forMetrics)) }}
- The metrics, which name topics: {{ $pods }} can read them.
{{- end }}
{{- if not $values.peers.tls.secretName }}
- The port of replication: {{ $pods }} can pose as a logger, and copy all records.
{{- end }}
{{- if and $values.consul.enabled (not (and $values.consul.acl.managementSecret.name $values.consul.tls.secretName $values.consul.gossip.keySecret.name)) }}
- Consul: {{ $pods }} can disturb the election of the leader.
{{- end }}
{{- if $values.logger.printRecords }}
- The leader prints {{ empty $values.api.tokens.secretName | ternary "all records" "the records of the default topic" }}: whoever may run kubectl logs in {{ $namespace }} sees them.
{{- end }}
{{- if $values.api.audit }}
- The audit lines: whoever may run kubectl logs in {{ $namespace }} sees the names of users and topics.
{{- end }}
- Whoever may read Secrets, or create or enter pods, in the namespace {{ $namespace }} can read all records{{ if $values.api.kubernetesAccess }} and all pods' logs{{ end }}. Use it for nothing else.
{{- if and $values.api.kubernetesAccess $values.collector.enabled (eq $values.collector.topic "pods") }}
- Whoever may run kubectl logs in {{ $values.collector.topicPerNamespace | ternary "a namespace can read its history" "all namespaces can read the collected lines" }}.
{{- else if not $values.api.tokens.secretName }}

To close the install, see docs/how-to/secure.md.
{{- end }}
{{- end -}}
