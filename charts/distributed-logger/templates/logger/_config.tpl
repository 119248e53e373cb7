{{/* The loggers' settings that are the same in every pod. A change restarts the pods, by a checksum of this text. */}}
{{- define "distributed-logger.loggerConfig" -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
DLOG_CLUSTER: {{ include "distributed-logger.cluster" . | quote }}
DLOG_DATA_DIR: /data
{{/* A fixed port, because a NetworkPolicy must name it. */ -}}
DLOG_BEAT_PORT: "9091"
DLOG_CONSUL_URLS: {{ include "distributed-logger.consulUrls" (list . .Release.Namespace) | quote }}
DLOG_KUBERNETES: "on"
DLOG_POD_SELECTOR: {{ include "distributed-logger.podSelector" . | quote }}
{{- if .Values.consul.enabled }}
DLOG_CONSUL_POD_SELECTOR: {{ include "distributed-logger.podSelector" . | replace "component=logger" "component=consul" | quote }}
{{- end }}
{{- if not .Values.placement.evict }}
DLOG_EVICT: "false"
{{- end }}
{{- if .Values.placement.fewerNodes }}
DLOG_FEWER_NODES: "true"
{{- end }}
DLOG_STATEFULSET: {{ $fullname | quote }}
DLOG_LOG_LEVEL: {{ .Values.logger.logLevel | quote }}
DLOG_PRINT_RECORDS: {{ .Values.logger.printRecords | quote }}
DLOG_PRINT_RATE: {{ int64 .Values.logger.printRate | quote }}
DLOG_TOPICS_FILE: /topics/topics.json
DLOG_AUTO_CREATE_TOPICS: {{ .Values.logger.autoCreateTopics | quote }}
DLOG_DEFAULT_PARTITIONS: {{ .Values.logger.defaultPartitions | quote }}
DLOG_RETENTION_BYTES: {{ include "distributed-logger.number" (list . "logger.retentionBytes") | quote }}
DLOG_RETENTION_MS: {{ include "distributed-logger.number" (list . "logger.retentionMs") | quote }}
{{- with include "distributed-logger.budgetSegmentBytes" . }}
DLOG_SEGMENT_SIZE_BYTES: {{ . | quote }}
{{- end }}
{{- with .Values.bucket }}
{{- $url := include "distributed-logger.bucketUrl" $ }}
{{- if or $url .restoreFrom }}
DLOG_BUCKET_URL: {{ $url | quote }}
DLOG_RESTORE_FROM: {{ .restoreFrom | quote }}
{{- /* The default is left out, because a container of 0.12.0 that restarts during the upgrade would refuse it. */}}
{{- if kindIs "bool" .autoRestore }}
DLOG_AUTO_RESTORE: {{ quote .autoRestore }}
{{- end }}
DLOG_HELM_RELEASE: {{ quote $.Release.Name }}
DLOG_BUCKET_BACKUP_MS: {{ include "distributed-logger.number" (list $ "bucket.backupMs" 100 86400000) | quote }}
DLOG_BUCKET_HISTORY_MS: {{ include "distributed-logger.number" (list $ "bucket.historyMs" 1000 9007199254740991) | quote }}
DLOG_BUCKET_RETENTION_MS: {{ include "distributed-logger.number" (list $ "bucket.retentionMs") | quote }}
{{- with .endpoint }}
{{- /* Not AWS_ENDPOINT_URL, which would send the token of a web identity there too. */}}
AWS_ENDPOINT_URL_S3: {{ . | quote }}
{{- end }}
{{- with .region }}
AWS_REGION: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.api.tls.secretName }}
DLOG_API_TLS_CERT_FILE: /secrets/api-tls/tls.crt
DLOG_API_TLS_KEY_FILE: /secrets/api-tls/tls.key
{{/* dlog reads these in the pod. */ -}}
DLOG_CA_FILE: /secrets/api-tls/ca.crt
{{- end }}
{{- with .Values.api.tokens.secretName }}
DLOG_API_TOKENS_DIR: /secrets/api-tokens
{{- end }}
{{- if .Values.remoteClusters }}
DLOG_REMOTE_TOKENS_DIR: /secrets/remote-tokens
{{- end }}
{{- with include "distributed-logger.sameNamespaces" . }}
DLOG_SAME_NAMESPACES: {{ quote . }}
{{- end }}
{{- if .Values.api.tokens.forMetrics }}
DLOG_METRICS_NEED_TOKEN: "true"
{{- end }}
{{- if .Values.api.kubernetesAccess }}
DLOG_KUBERNETES_ACCESS: "true"
{{- end }}
{{- if .Values.api.audit }}
DLOG_AUDIT: "true"
{{- end }}
{{- if .Values.collector.enabled }}
DLOG_COLLECTED_NODES: {{ include "distributed-logger.collectedNodes" . | quote }}
{{- $taints := include "distributed-logger.collectedTaints" . }}
{{- if ne $taints "*=*:*" }}
DLOG_COLLECTED_TAINTS: {{ quote $taints }}
{{- end }}
{{- end }}
{{- if .Values.kafka.enabled }}
DLOG_KAFKA_PORT: "9092"
{{- with .Values.kafka.topic }}
DLOG_KAFKA_TOPIC: {{ . | quote }}
{{- end }}
{{- if .Values.kafka.outside.type }}
DLOG_KAFKA_OUTSIDE_PORT: "9094"
DLOG_KAFKA_OUTSIDE_ADVERTISED: {{ .Values.kafka.outside.address | quote }}
{{- end }}
{{- end }}
{{- with .Values.peers.tls.secretName }}
DLOG_PEER_TLS_CERT_FILE: /secrets/peer-tls/tls.crt
DLOG_PEER_TLS_KEY_FILE: /secrets/peer-tls/tls.key
DLOG_PEER_TLS_CA_FILE: /secrets/peer-tls/ca.crt
{{- end }}
{{- with include "distributed-logger.consulCa" . | fromJson }}
{{- if .name }}
DLOG_CONSUL_CA_FILE: /secrets/consul-ca/{{ .key }}
{{- end }}
{{- end }}
{{- with .Values.consul.tokenSecret }}
{{- if .name }}
DLOG_CONSUL_TOKEN_FILE: /secrets/consul-token/{{ .key }}
{{- end }}
{{- end }}
{{/* kube-proxy updates its routes once a second, so they may lead to a stopped pod for that long. */ -}}
DLOG_LINGER_MS: "2000"
DLOG_SHUTDOWN_TIMEOUT_MS: {{ mul (sub (int64 .Values.logger.terminationGracePeriodSeconds) 5) 1000 | quote }}
{{- end -}}

{{/*
The number of loggers. Where logger.replicas is null it is the one that the StatefulSet has now: if an upgrade left the field out, Helm
would remove it and Kubernetes would put 1. Nothing where there is no StatefulSet, and in `helm template`, which sees no cluster.
*/}}
{{- define "distributed-logger.replicas" -}}
{{- if not (kindIs "invalid" .Values.logger.replicas) -}}
{{- int .Values.logger.replicas -}}
{{- else -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "distributed-logger.fullname" .) -}}
{{- int .spec.replicas -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The first members. Not part of the checksum: only loggers that find no register read it, and a new number of replicas must not restart
the ones that run. Three where the number is unknown or 0: an empty logger that knew of itself alone would begin a log without the others.
*/}}
{{- define "distributed-logger.peers" -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- $domain := include "distributed-logger.peerDomain" (list . .Release.Namespace) -}}
{{- /* A ConfigMap cannot refer to the pod's namespace, and a generated certificate has the short names too. */ -}}
{{- if and (not (include "distributed-logger.knownNamespace" .)) (eq .Values.peers.tls.secretName (include "distributed-logger.generatedName" (list . "peer-tls"))) -}}
{{- $domain = print $fullname "-headless" -}}
{{- end -}}
{{- $peers := list -}}
{{- range $index := until (include "distributed-logger.replicas" . | int | default 3) -}}
{{- $pod := printf "%s-%d" $fullname $index -}}
{{- $peers = append $peers (printf "%s=%s.%s:9090" $pod $pod $domain) -}}
{{- end -}}
{{- join "," $peers -}}
{{- end -}}

{{/* The domain of the loggers' own names. With TLS the long one, because Node does not accept a wildcard as short as *.name-headless.
Takes (list $ "namespace, or a variable for it"). */}}
{{- define "distributed-logger.peerDomain" -}}
{{ include "distributed-logger.fullname" (first .) }}-headless{{ if (first .).Values.peers.tls.secretName }}.{{ last . }}.svc{{ end }}
{{- end -}}

{{/* Includes the namespace, because releases with the same name in other namespaces may share an external Consul. */}}
{{- define "distributed-logger.cluster" -}}
{{- $fullname := include "distributed-logger.fullname" . -}}
{{- if .Values.logger.cluster -}}
{{- .Values.logger.cluster -}}
{{- else if .Values.consul.enabled -}}
{{- $fullname -}}
{{- else -}}
{{- $cluster := printf "%s-%s" .Release.Namespace $fullname -}}
{{- if gt (len $cluster) 63 -}}
{{- fail (printf "logger.cluster must be set: the default name %q has more than 63 characters" $cluster) -}}
{{- end -}}
{{- $cluster -}}
{{- end -}}
{{- end -}}

{{/* The stable name of each Consul server, so that a logger can try the next one. Takes (list $ "namespace, or a variable for it"). */}}
{{- define "distributed-logger.consulUrls" -}}
{{- $consul := (first .).Values.consul -}}
{{- if $consul.enabled -}}
{{- $service := printf "%s-consul" (include "distributed-logger.fullname" (first .)) -}}
{{- $urls := list -}}
{{- range $index := until (int $consul.replicas) -}}
{{- if $consul.tls.secretName -}}
{{- $urls = append $urls (printf "https://%s-%d.%s.%s.svc:8501" $service $index $service (last $)) -}}
{{- else -}}
{{- $urls = append $urls (printf "http://%s-%d.%s:8500" $service $index $service) -}}
{{- end -}}
{{- end -}}
{{- join "," $urls -}}
{{- else -}}
{{- join "," $consul.externalUrls -}}
{{- end -}}
{{- end -}}

{{/* The selector labels in the syntax of the Kubernetes API. */}}
{{- define "distributed-logger.podSelector" -}}
{{- $terms := list -}}
{{- range $label, $value := include "distributed-logger.selectorLabels" (list . "logger") | fromYaml -}}
{{- $terms = append $terms (printf "%s=%s" $label $value) -}}
{{- end -}}
{{- join "," $terms -}}
{{- end -}}

{{/* A warning if the retention does not fit the volume, otherwise nothing; by the rules of src/common/limits.ts. */}}
{{- define "distributed-logger.retentionWarning" -}}
{{- $retention := include "distributed-logger.number" (list . "logger.retentionBytes") | float64 -}}
{{- $segment := min 134217728 (divf $retention 4 | int64) -}}
{{- $size := .Values.logger.persistence.size -}}
{{- if and $retention (gt (addf $retention $segment 16777216) (include "distributed-logger.bytes" $size | float64)) -}}
WARNING: logger.retentionBytes is {{ int64 $retention }}. That plus one more segment (log file) does not fit in logger.persistence.size
({{ $size }}), so appends fail with HTTP 507 before old segments are deleted. Lower logger.retentionBytes, or use larger volumes.
{{- else if and $retention (gt (addf $retention (mul 3 $segment) 16777216) (include "distributed-logger.bytes" $size | float64)) -}}
With a bucket, or once a topic has its own retention or is compacted, leave room for three segments ({{ mul 3 $segment }} bytes)
beyond logger.retentionBytes. A volume of {{ $size }} is too small for that, so appends could fail with HTTP 507 until old segments are deleted.
{{- end -}}
{{- end -}}
