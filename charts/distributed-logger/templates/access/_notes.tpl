{{/* The part of the notes that says who can access the records. */}}
{{- define "distributed-logger.accessNotes" -}}
{{- $values := .Values -}}
{{- $namespace := .Release.Namespace -}}
{{- $pods := $values.networkPolicy.enabled | ternary "every pod that the NetworkPolicies allow (all pods, if the network does not enforce them)" "every pod" -}}
{{- $outside := or $values.ingress.enabled $values.httpRoute.enabled $values.kafka.outside.type (ne $values.leaderService.type "ClusterIP") -}}
Security notes:
{{ if not $values.api.tokens.secretName }}
- The API{{ if $values.kafka.enabled }} and the Kafka port{{ end }}: {{ $pods }}{{ if $outside }} and clients outside the cluster{{ end }} can read, append and delete all records.
{{- else if not $values.api.tls.secretName }}
- The API is not encrypted: anyone who can capture the cluster's traffic can read records and tokens. To encrypt it, set api.tls.secretName.
{{- end }}
{{- if and $values.api.tokens.secretName (not (or $values.api.kubernetesAccess $values.api.tokens.forMetrics)) }}
- The metrics contain topic names, and {{ $pods }} can read them.
{{- end }}
{{- if not $values.peers.tls.secretName }}
- The replication port: {{ $pods }} can impersonate a logger and copy all records.
{{- end }}
{{- if and $values.consul.enabled (not (and $values.consul.acl.managementSecret.name $values.consul.tls.secretName $values.consul.gossip.keySecret.name)) }}
- Consul: {{ $pods }} can disrupt leader elections.
{{- end }}
{{- if $values.logger.printRecords }}
- The leader prints {{ empty $values.api.tokens.secretName | ternary "all records" "the records of the default topic" }}. Anyone who can read pod logs in the namespace "{{ $namespace }}" can see them.
{{- end }}
{{- if $values.api.audit }}
- The loggers print audit lines with the names of users and topics. Anyone who can read pod logs in the namespace "{{ $namespace }}" can see them.
{{- end }}
- Anyone who can read Secrets, create pods or exec into pods in the namespace "{{ $namespace }}" can read all records{{ if $values.api.kubernetesAccess }} and all pod logs{{ end }}. Do not use this namespace for anything else.
{{- if and $values.api.kubernetesAccess $values.collector.enabled (eq $values.collector.topic "pods") }}
- Anyone who can read pod logs in {{ $values.collector.topicPerNamespace | ternary "a namespace can also read the stored logs of that namespace" "all namespaces can also read the stored pod logs" }}.
{{- else if not $values.api.tokens.secretName }}

To require tokens, see docs/how-to/secure.md.
{{- end }}
{{- end -}}
