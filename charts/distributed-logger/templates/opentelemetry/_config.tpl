{{/* The Collector's configuration, with collector.extraConfig. Each topic has a pipeline, so a refused topic delays no other. */}}
{{- define "distributed-logger.collectorConfig" -}}
{{- $config := include "distributed-logger.collectorBaseConfig" . | fromYaml -}}
{{- with $config.Error }}{{ fail . }}{{ end -}}
{{- $config = mergeOverwrite $config (.Values.collector.extraConfig | default dict | deepCopy) -}}
{{- include "distributed-logger.addReaders" (list . $config) -}}
{{- include "distributed-logger.connectFirstLines" $config -}}
{{- include "distributed-logger.addMask" (list . $config) -}}
{{- include "distributed-logger.addHeartbeat" (list . $config) -}}
{{- $text := print (omit $config "receivers" | toYaml) "\n" (include "distributed-logger.receiversYaml" $config.receivers) -}}
{{- /* The ConfigMap adds a line break. */ -}}
{{- if ge (len $text) 1048576 -}}
{{- fail (printf "the collector's configuration has %d bytes, but a ConfigMap holds 1 MiB: let more namespaces of collector.namespaceTopics share a topic, use collector.topicPerNamespace instead, or shorten collector.extraConfig" (len $text)) -}}
{{- end -}}
{{- $text -}}
{{- end -}}

{{/* The receivers as YAML, with an alias for each repeated list or order of files. Otherwise every topic would repeat the operators, and fill the ConfigMap. */}}
{{- define "distributed-logger.receiversYaml" -}}
{{- $anchors := dict -}}
receivers:
{{- range $name, $receiver := . }}
  {{ quote $name }}:
  {{- if not (and $receiver (kindIs "map" $receiver)) }} {{ toJson $receiver }}
  {{- else }}
  {{- range $key, $value := $receiver }}
    {{- $json := toJson $value }}
    {{- if not (and $value (has $key (list "operators" "include" "exclude" "ordering_criteria")) (has (kindOf $value) (list "slice" "map"))) }}
    {{- dict $key $value | toYaml | nindent 4 }}
    {{- else if hasKey $anchors $json }}
    {{ $key }}: *{{ get $anchors $json }}
    {{- else }}
    {{- $_ := set $anchors $json (print $key "-" (len $anchors)) }}
    {{ $key }}: &{{ get $anchors $json }}
    {{- toYaml $value | nindent 6 }}
    {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{- define "distributed-logger.collectorBaseConfig" -}}
{{- $topics := include "distributed-logger.collectorTopics" . | fromJsonArray -}}
{{- $secrets := include "distributed-logger.collectorSecrets" . | fromJson -}}
extensions:
  file_storage:
    # Nodes may share the file system of collector.hostPath.
    directory: /state/${env:NODE_NAME}
    create_directory: true
    # Otherwise a power cut could keep a position in a file, and lose the queued lines before it.
    fsync: true
    # Begin again if a file is damaged, in place of crashing at each start.
    recreate: true
  {{- with $secrets.token }}
  bearertokenauth:
    filename: /secrets/token/{{ .key }}
  {{- end }}
receivers:
  {{- range $topics }}
  file_log/{{ . }}:
    {{- include "distributed-logger.collectorFiles" (list $ .) | nindent 4 }}
    {{- include "distributed-logger.collectorReading" (list $ .) | nindent 4 }}
  {{- end }}
processors:
  k8s_attributes:
    filter:
      node_from_env_var: NODE_NAME
    # Otherwise the first lines after a start would lack their labels.
    wait_for_metadata: true
    wait_for_metadata_timeout: 1m
    # A collector that is behind reads a pod's last lines long after its deletion.
    pod_delete_grace_period: 30m
    pod_association:
      # Not by uid: the files of a static pod have another uid than the pod in the API.
      - sources: [{from: resource_attribute, name: k8s.pod.name}, {from: resource_attribute, name: k8s.namespace.name}]
    extract:
      # The workload's name comes from the pod's owner reference, so only pods are watched.
      metadata:
        - k8s.namespace.name
        - k8s.pod.name
        - k8s.pod.uid
        - k8s.deployment.name
        - k8s.statefulset.name
        - k8s.daemonset.name
        - k8s.cronjob.name
        - k8s.job.name
      labels: [{from: pod, key_regex: (.*), tag_name: k8s.pod.label.$$1}]
      annotations: [{from: pod, key: distributed-logger/collect, tag_name: dlog.collect}]
  filter/opt-out:
    log_conditions: ['resource.attributes["dlog.collect"] == "false"']
exporters:
  {{- range $topics }}
  {{- $isPerNamespace := include "distributed-logger.isPerNamespace" (list $ .) }}
  otlp_http/{{ . }}:
    endpoint: {{ include "distributed-logger.collectorEndpoint" $ }}
    headers:
      Dlog-Topic: "{{ . }}{{ if $isPerNamespace }}.{namespace}{{ end }}"
      # The collector may start before its topic exists or its token is known.
      Dlog-Retry-Refusals: "true"
      Dlog-Node: ${env:NODE_NAME}
      # The loggers store a request that this sender repeats once.
      Dlog-Sender: {{ print $.Values.collector.clusterName "/nodes/${env:NODE_NAME}" | quote }}
    {{- if $secrets.token }}
    auth:
      authenticator: bearertokenauth
    {{- end }}
    {{- with get $secrets "api-ca" }}
    tls:
      ca_file: /secrets/api-ca/{{ .key }}
    {{- end }}
    retry_on_failure:
      initial_interval: 500ms
      max_interval: 5s
      max_elapsed_time: 0
    sending_queue:
      storage: file_storage
      sizer: bytes
      # What one read yields must fit: 100 lines of 256 KiB.
      queue_size: {{ include "distributed-logger.number" (list $ "collector.queueBytes" 33554432 9007199254740991) }}
      block_on_overflow: true
      # One sender keeps the order.
      num_consumers: 1
      # Each stored record repeats its pod's labels, so a larger batch of short lines could exceed the loggers' limit.
      # A request becomes a batch in each namespace's topic, so it waits longer there.
      # The parts of a divided batch can overtake each other (0.165, partition_batcher.go), so max_size has room for one more read.
      batch: {sizer: bytes, min_size: 250000, max_size: 3000000, flush_timeout: {{ if $.Values.collector.flushInterval }}{{ $.Values.collector.flushInterval }}{{ else if $isPerNamespace }}1s{{ else }}200ms{{ end }}}
  {{- end }}
service:
  extensions: [file_storage{{ if $secrets.token }}, bearertokenauth{{ end }}]
  pipelines:
    {{- range $topics }}
    logs/{{ . }}:
      receivers: [file_log/{{ . }}]
      processors: [k8s_attributes, filter/opt-out]
      exporters: [otlp_http/{{ . }}]
    {{- end }}
  telemetry:
    logs:
      encoding: json
      # Each pause for a rotation is logged as an error.
      disable_stacktrace: true
    metrics:
      readers:
        - pull:
            exporter:
              prometheus: {host: "", port: 8888}
{{- end -}}
