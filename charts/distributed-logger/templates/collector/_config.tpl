{{/* The Collector's configuration, with collector.extraConfig. Each topic has a pipeline, so a refused topic delays no other. */}}
{{- define "distributed-logger.collectorConfig" -}}
{{- $config := include "distributed-logger.collectorBaseConfig" . | fromYaml -}}
{{- with $config.Error }}{{ fail . }}{{ end -}}
{{- mergeOverwrite $config (.Values.collector.extraConfig | default dict) | toYaml -}}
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
    {{- include "distributed-logger.collectorReading" $ | nindent 4 }}
  {{- end }}
processors:
  k8s_attributes:
    filter:
      node_from_env_var: NODE_NAME
    # Otherwise the first lines after a start would lack their labels.
    wait_for_metadata: true
    wait_for_metadata_timeout: 1m
    pod_association:
      - sources: [{from: resource_attribute, name: k8s.pod.uid}]
      # The files of a static pod have another uid than the pod in the API.
      - sources: [{from: resource_attribute, name: k8s.pod.name}, {from: resource_attribute, name: k8s.namespace.name}]
    extract:
      metadata: [k8s.namespace.name, k8s.pod.name, k8s.pod.uid]
      labels: [{from: pod, key_regex: (.*), tag_name: k8s.pod.label.$$1}]
exporters:
  {{- range $topics }}
  otlp_http/{{ . }}:
    endpoint: {{ include "distributed-logger.apiScheme" $ }}://{{ include "distributed-logger.leaderServiceName" $ }}.{{ $.Release.Namespace }}.svc:{{ $.Values.leaderService.port }}
    headers:
      Dlog-Topic: {{ quote . }}
      # The collector may start before its topic exists or its token is known.
      Dlog-Retry-Refusals: "true"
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
      batch: {sizer: bytes, min_size: 250000, max_size: 500000, flush_timeout: 200ms}
  {{- end }}
service:
  extensions: [file_storage{{ if $secrets.token }}, bearertokenauth{{ end }}]
  pipelines:
    {{- range $topics }}
    logs/{{ . }}:
      receivers: [file_log/{{ . }}]
      processors: [k8s_attributes]
      exporters: [otlp_http/{{ . }}]
    {{- end }}
  telemetry:
    logs:
      encoding: json
    metrics:
      readers:
        - pull:
            exporter:
              prometheus: {host: "", port: 8888}
{{- end -}}

{{/* The files of one topic. The kubelet names them /var/log/pods/NAMESPACE_POD_UID/CONTAINER/RESTARTS.log. Takes (list $ "topic"). */}}
{{- define "distributed-logger.collectorFiles" -}}
{{- $collector := (first .).Values.collector -}}
{{- $isMain := eq (last .) $collector.topic -}}
{{- $included := $isMain | ternary ($collector.includeNamespaces | default (list "*")) list -}}
{{- $excluded := $collector.excludeNamespaces | default list -}}
{{- range $namespace, $topic := $collector.namespaceTopics -}}
{{- if eq $topic (last $) }}{{ $included = append $included $namespace }}{{ else if $isMain }}{{ $excluded = append $excluded $namespace }}{{ end -}}
{{- end -}}
include:
  {{- range $included }}
  - /var/log/pods/{{ . }}_*/*/*.log
  # A file that was rotated while the collector was away or paused. It is recognized by its content.
  - /var/log/pods/{{ . }}_*/*/*.log.????????-??????
  {{- end }}
{{- with $excluded }}
exclude:
  {{- range . }}
  - /var/log/pods/{{ . }}_*/*/*
  {{- end }}
{{- end }}
{{- end -}}

{{/* How a receiver turns the runtime's files into log records. The loggers read level, time and fields from the line itself. */}}
{{- define "distributed-logger.collectorReading" -}}
start_at: beginning
storage: file_storage
poll_interval: 500ms
# The runtime ends every line, so one without its end is still being written.
force_flush_period: 0s
include_file_name: false
include_file_path: true
# The runtime may split a line after a space.
preserve_trailing_whitespaces: true
resource:
  k8s.node.name: ${env:NODE_NAME}
operators:
  # The operator container (0.165) joins the parts of a line by their path alone, and would mix stdout and stderr. It reads only the
  # end of the path.
  - id: separate-streams
    type: add
    if: body matches "^\\S+ stderr "
    field: attributes["log.file.path"]
    value: EXPR("/stderr" + attributes["log.file.path"])
  # A record may have 1 MiB, as JSON. A longer line becomes several records.
  - type: container
    max_log_size: 256KiB
  # The leader prints what it stores, so collecting those lines would never end.
  - id: drop-printed-records
    type: filter
    expr: >-
      resource["k8s.container.name"] == "logger" &&
      body matches `^\{"level":30,"time":\d+,"id":"[^"]*",("event":"not-printed",|("topic":"[^"]*",)?("partition":\d+,)?"offset":\d+,"epoch":\d+,("base64":|"msg":"Received ))`
  # The same for the later parts of a long one. A logger writes only JSON to stdout.
  - id: drop-parts-of-printed-records
    type: filter
    expr: >-
      resource["k8s.container.name"] == "logger" &&
      resource["k8s.namespace.name"] == {{ .Release.Namespace | quote }} &&
      resource["k8s.pod.name"] matches "^{{ include "distributed-logger.fullname" . }}-[0-9]+$" &&
      attributes["log.iostream"] == "stdout" && !(body startsWith `{"level":`)
  - type: retain
    fields: ['attributes["log.iostream"]']
{{- end -}}
