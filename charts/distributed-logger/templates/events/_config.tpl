{{/* The configuration of the Collector for Events: that of the nodes, with another receiver and without collector.extraConfig. */}}
{{- define "distributed-logger.eventsConfig" -}}
{{- $config := include "distributed-logger.collectorBaseConfig" . | fromYaml -}}
{{- $_ := unset $config "receivers" -}}
{{- $_ := unset $config.processors.k8s_attributes "filter" -}}
{{- $own := include "distributed-logger.eventsPipelines" . | fromYaml -}}
{{- with $own.Error }}{{ fail . }}{{ end -}}
{{- $config = mergeOverwrite $config $own -}}
{{- include "distributed-logger.addMask" (list . $config) -}}
{{- toYaml $config -}}
{{- end -}}

{{- define "distributed-logger.eventsPipelines" -}}
{{- $topics := include "distributed-logger.collectorTopics" . | fromJsonArray -}}
extensions:
  file_storage:
    directory: /state
receivers:
  k8s_objects:
    # A restart repeats the Events that Kubernetes still has, and so misses none.
    include_initial_state: true
    objects:
      - {name: events, mode: watch, exclude_watch_type: [DELETED]}
      # Kubernetes has no Event for OOMKilled. It is only in the pod's status.
      - {name: pods, mode: watch, exclude_watch_type: [DELETED]}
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
      - not IsString(log.body)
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
      receivers: [k8s_objects]
      processors: [transform/events, "filter/topic:{{ . }}", k8s_attributes, filter/opt-out]
    {{- end }}
{{- end -}}

{{- define "distributed-logger.isInNamespaces" -}}
IsMatch(resource.attributes["k8s.namespace.name"], "^({{ join "|" . | replace "*" ".*" }})\\z")
{{- end -}}

{{/* Turn an object into a JSON line of its pod. In the mode watch, each object has a resource of its own. */}}
{{- define "distributed-logger.eventStatements" -}}
{{- $object := `log.body["object"]` -}}
{{- $about := print $object `["involvedObject"]` -}}
{{- $rfc3339 := `"%Y-%m-%dT%H:%M:%SZ", "UTC"` -}}
- conditions:
    - log.attributes["k8s.resource.name"] == "events"
  statements:
    - set(log.time, log.observed_time)
    {{- range list `["metadata"]["creationTimestamp"]` `["eventTime"]` `["lastTimestamp"]` `["series"]["lastObservedTime"]` }}
    - set(log.time, Time({{ $object }}{{ . }}, {{ $rfc3339 }}))
    {{- end }}
    # Kubernetes keeps the Events of nodes and volumes in the namespace default, to which they do not belong.
    - delete_key(resource.attributes, "k8s.namespace.name") where {{ $about }}["namespace"] == nil
    - set(resource.attributes["k8s.pod.name"], {{ $about }}["name"]) where {{ $about }}["kind"] == "Pod"
    - set(resource.attributes["k8s.container.name"], ExtractPatterns({{ $about }}["fieldPath"], "[{](?P<name>.+)[}]")["name"]) where IsMatch({{ $about }}["fieldPath"], "ontainers[{].+[}]")
    - set(log.cache["level"], "info")
    - set(log.cache["level"], "warn") where {{ $object }}["type"] == "Warning"
    - set(log.cache["reason"], {{ $object }}["reason"])
    - set(log.cache["msg"], {{ $object }}["reason"])
    - 'set(log.cache["msg"], Concat([{{ $object }}["reason"], {{ $object }}["message"]], ": ")) where {{ $object }}["message"] != nil'
    - set(log.cache["object"], Concat([{{ $about }}["kind"], {{ $about }}["name"]], "/"))
    - set(log.cache["count"], {{ $object }}["count"]) where {{ $object }}["count"] > 1
    - set(log.body, String(log.cache))
- conditions:
    # Each step of a deletion would repeat the line.
    - log.attributes["k8s.resource.name"] == "pods" and {{ $object }}["metadata"]["deletionTimestamp"] == nil
  statements:
    # The language has no loops.
    {{- range $list := list "initContainerStatuses" "containerStatuses" }}
    {{- range until 8 }}
    {{- $status := printf `%s["status"][%q][%d]` $object $list . }}
    - set(log.attributes["killed"], {{ $status }}) where {{ $status }}["state"]["terminated"]["reason"] == "OOMKilled"
    {{- end }}
    {{- end }}
- conditions:
    - log.attributes["killed"] != nil
  statements:
    # The end of that second, so that it follows the container's last lines.
    - set(log.time, Time(log.attributes["killed"]["state"]["terminated"]["finishedAt"], {{ $rfc3339 }}) + Duration("999ms"))
    - set(resource.attributes["k8s.pod.name"], {{ $object }}["metadata"]["name"])
    - set(resource.attributes["k8s.container.name"], log.attributes["killed"]["name"])
    - set(log.cache["level"], "error")
    - set(log.cache["reason"], "OOMKilled")
    - 'set(log.cache["msg"], Format("OOMKilled: Container %s ran out of memory", [log.attributes["killed"]["name"]]))'
    - set(log.cache["object"], Concat(["Pod", {{ $object }}["metadata"]["name"]], "/"))
    - set(log.body, String(log.cache))
- statements:
    - 'set(log.attributes, {"log.iostream": "event"})'
    - set(scope.name, "")
    - set(scope.version, "")
    {{- with .Values.collector.clusterName }}
    - set(resource.attributes["k8s.cluster.name"], {{ quote . }})
    {{- end }}
{{- end -}}
