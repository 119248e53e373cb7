{{/*
The configuration of the Collector for Events: that of the nodes, with another receiver and without collector.extraConfig. It has no
queue, which would be lost with the pod. The watcher (src/events) repeats a request until it is stored, and only then saves its position.
*/}}
{{- define "distributed-logger.eventsConfig" -}}
{{- $config := omit (include "distributed-logger.collectorBaseConfig" . | fromYaml) "receivers" "processors" -}}
{{- $_ := unset $config.extensions "file_storage" -}}
{{- $_ := set $config.service "extensions" (keys $config.extensions) -}}
{{- range $config.exporters -}}
{{- $_ := set . "sending_queue" (dict "enabled" false) -}}
{{- /* The loggers recognize only the exporter's own repeats. They end before the receiver's write_timeout. */ -}}
{{- $_ := set .retry_on_failure "max_elapsed_time" "45s" -}}
{{- $_ := set .headers "Dlog-Sender" (print $.Values.collector.clusterName "/events") -}}
{{- $_ := unset .headers "Dlog-Node" -}}
{{- end -}}
{{- $own := include "distributed-logger.eventsPipelines" . | fromYaml -}}
{{- with $own.Error }}{{ fail . }}{{ end -}}
{{- $config = mergeOverwrite $config $own -}}
{{- include "distributed-logger.addMask" (list . $config) -}}
{{- toYaml $config -}}
{{- end -}}

{{- define "distributed-logger.eventsPipelines" -}}
{{- $topics := include "distributed-logger.collectorTopics" . | fromJsonArray -}}
receivers:
  otlp:
    protocols:
      http: {endpoint: "127.0.0.1:4318", write_timeout: 1m}
processors:
  transform/events:
    # Most fields are optional.
    error_mode: silent
    log_statements:
      {{- include "distributed-logger.eventStatements" . | nindent 6 }}
  {{- range $topics }}
  {{- $namespaces := include "distributed-logger.collectorNamespaces" (list $ .) | fromJson }}
  filter/topic:{{ . }}:
    log_conditions:
      - resource.attributes["dlog.collect"] == "false"
      {{- if not (has "*" $namespaces.included) }}
      - not {{ include "distributed-logger.isInNamespaces" $namespaces.included }}
      {{- end }}
      {{- with $namespaces.excluded }}
      - {{ include "distributed-logger.isInNamespaces" . }}
      {{- end }}
  {{- end }}
service:
  pipelines:
    {{- range $topics }}
    logs/{{ . }}:
      receivers: [otlp]
      processors: [transform/events, "filter/topic:{{ . }}"]
    {{- end }}
{{- end -}}

{{- define "distributed-logger.isInNamespaces" -}}
IsMatch(resource.attributes["k8s.namespace.name"], "^({{ join "|" . | replace "*" ".*" }})\\z")
{{- end -}}

{{/*
Turn a record of the watcher into a JSON line. It has a namespace, a pod if that is known, and an event, a status or a failure. Each
record has a resource of its own, which gets the attributes that the pod's own lines have.
*/}}
{{- define "distributed-logger.eventStatements" -}}
{{- $pod := `log.body["pod"]` -}}
{{- $event := `log.body["event"]` -}}
{{- $about := print $event `["involvedObject"]` -}}
{{- $failure := `log.body["failure"]` -}}
{{- $status := `log.body["status"]` -}}
{{- $rfc3339 := `"%Y-%m-%dT%H:%M:%SZ", "UTC"` -}}
- statements:
    - set(log.body, ParseJSON(log.body))
    - set(log.observed_time, Now())
    - set(log.time, log.observed_time)
    - merge_maps(resource.attributes, {{ $pod }}["labels"], "upsert")
    - flatten(resource.attributes, "k8s.pod.label")
    {{- /* Kubernetes keeps the Events of nodes and volumes in the namespace default, but the watcher gives them none. */}}
    - set(resource.attributes["k8s.namespace.name"], log.body["namespace"]) where log.body["namespace"] != nil
    {{- range $attribute, $field := dict "k8s.pod.name" "name" "k8s.pod.uid" "uid" "k8s.node.name" "node" "dlog.collect" "collect" }}
    - set(resource.attributes[{{ quote $attribute }}], {{ $pod }}[{{ quote $field }}]) where {{ $pod }}[{{ quote $field }}] != nil
    {{- end }}
    {{- with .Values.collector.clusterName }}
    - set(resource.attributes["k8s.cluster.name"], {{ quote . }})
    {{- end }}
    - 'set(log.attributes, {"log.iostream": "event"})'
    # The workload is the pod's owner, or the Event's object. A ReplicaSet and a Job have the name of their owner in theirs.
    - set(log.cache, {{ $about }}) where {{ $about }} != nil
    - set(log.cache, {{ $pod }}["owner"]) where {{ $pod }}["owner"] != nil
    {{- range list "Deployment" "StatefulSet" "DaemonSet" "CronJob" "Job" }}
    - set(resource.attributes["k8s.{{ lower . }}.name"], log.cache["name"]) where log.cache["kind"] == "{{ . }}"
    {{- end }}
    {{- range list (list "ReplicaSet" "deployment" "[4-9bcdf]{1,10}") (list "Job" "cronjob" "(?:2[5-9]|3[0-9])[0-9]{6}") }}
    {{- $name := printf `log.cache["name"], "^(?P<owner>.+)-%s\\z"` (last .) }}
    - set(resource.attributes["k8s.{{ index . 1 }}.name"], ExtractPatterns({{ $name }})["owner"]) where log.cache["kind"] == "{{ first . }}" and IsMatch({{ $name }})
    {{- end }}
    - set(resource.attributes["k8s.replicaset.name"], log.cache["name"]) where log.cache["kind"] == "ReplicaSet" and resource.attributes["k8s.deployment.name"] == nil
- conditions:
    - {{ $event }} != nil
  statements:
    {{- range list `["metadata"]["creationTimestamp"]` `["eventTime"]` `["lastTimestamp"]` `["series"]["lastObservedTime"]` }}
    - set(log.time, Time({{ $event }}{{ . }}, {{ $rfc3339 }}))
    {{- end }}
    - set(resource.attributes["k8s.pod.name"], {{ $about }}["name"]) where {{ $about }}["kind"] == "Pod"
    - set(resource.attributes["k8s.container.name"], ExtractPatterns({{ $about }}["fieldPath"], "[{](?P<name>.+)[}]")["name"]) where IsMatch({{ $about }}["fieldPath"], "ontainers[{].+[}]")
    # Without a value, which a search for words would find.
    - set(resource.attributes["dlog.pod_states"], "") where log.body["hasStates"] == true
    - set(log.cache["level"], "info")
    - set(log.cache["level"], "warn") where {{ $event }}["type"] == "Warning"
    - set(log.cache["reason"], {{ $event }}["reason"])
    - set(log.cache["msg"], {{ $event }}["reason"])
    - 'set(log.cache["msg"], Concat([{{ $event }}["reason"], {{ $event }}["message"]], ": ")) where {{ $event }}["message"] != nil'
    - set(log.cache["object"], Concat([{{ $about }}["kind"], {{ $about }}["name"]], "/"))
    - set(log.cache["count"], Int({{ $event }}["count"])) where {{ $event }}["count"] > 1
    - set(log.body, String(log.cache))
- conditions:
    - IsMap(log.body) and {{ $status }} != nil
  statements:
    - set(log.time, Time({{ $status }}["time"], {{ $rfc3339 }}))
    - set(resource.attributes["k8s.container.name"], {{ $status }}["container"]) where {{ $status }}["container"] != nil
    # This label hides the line from searches (src/contract/pod-states.ts). For loggers of 0.7.0, it has no level or field of other Events.
    - set(resource.attributes["k8s.pod.label.dlog:state"], "true")
    - set(log.cache["level"], "debug")
    - set(log.cache["pod_state"], {{ $status }}["state"])
    - set(log.cache["since"], {{ $status }}["since"])
    - set(log.cache["msg"], {{ $status }}["message"])
    - set(log.body, String(log.cache))
- conditions:
    - IsMap(log.body)
  statements:
    # The end of that second, so that it follows the container's last lines.
    - set(log.time, Time({{ $failure }}["finishedAt"], {{ $rfc3339 }}) + Duration("999ms"))
    - set(resource.attributes["k8s.container.name"], {{ $failure }}["name"])
    - set(resource.attributes["k8s.container.restart_count"], String(Int({{ $failure }}["restarts"])))
    - set(log.cache["level"], "error")
    - set(log.cache["reason"], "Error")
    - set(log.cache["reason"], {{ $failure }}["reason"]) where {{ $failure }}["reason"] != nil
    - set(log.cache["exit_code"], Int({{ $failure }}["exitCode"]))
    - set(log.cache["restart_count"], Int({{ $failure }}["restarts"]))
    - set(log.cache["error"], {{ $failure }}["message"]) where {{ $failure }}["message"] != nil
    - 'set(log.cache["msg"], Format("%s: Container %s exited with code %d", [log.cache["reason"], {{ $failure }}["name"], log.cache["exit_code"]]))'
    - 'set(log.cache["msg"], Format("OOMKilled: Container %s ran out of memory", [{{ $failure }}["name"]])) where log.cache["reason"] == "OOMKilled"'
    - set(log.cache["object"], Concat(["Pod", {{ $pod }}["name"]], "/"))
    - set(log.body, String(log.cache))
{{- end -}}
