{{/*
Lets the loggers tell a quiet node from one whose lines do not arrive. One receiver prints a line each minute, and another reads it from
the container's log file. The heartbeat thus takes the path of any line: runtime, file, queue, network and token. The loggers do not store it.
Takes (list $ $config), and changes $config.
*/}}
{{- define "distributed-logger.addHeartbeat" -}}
{{- $root := first . -}}
{{- $exporter := print "otlp_http/" $root.Values.collector.topic -}}
{{- if get (last .).exporters $exporter -}}
{{- $_ := mergeOverwrite (last .) (include "distributed-logger.heartbeatConfig" (list $root $exporter) | fromYaml) -}}
{{- end -}}
{{- end -}}

{{/* No topic has a colon in its name. Takes (list $ "exporter"). */}}
{{- define "distributed-logger.heartbeatConfig" -}}
receivers:
  # The Collector has no timer, but this file begins differently at each poll, and so counts as new.
  file_log/heartbeat:print:
    include: [/proc/uptime]
    start_at: beginning
    poll_interval: 1m
    operators:
      - {type: add, field: body, value: "file_log/heartbeat:print"}
      - type: stdout
  file_log/heartbeat:read:
    include:
      - /var/log/pods/{{ include "distributed-logger.collectorNamespace" (first .) }}_${env:POD_NAME}_*/collector/*.log
    poll_interval: 10s
    resource: {dlog.heartbeat: "true"}
    operators:
      - type: router
        routes: [{expr: 'body contains "file_log/heartbeat:print"', output: keep}]
      - {id: keep, type: noop}
service:
  pipelines:
    logs/node:heartbeat:
      receivers: ["file_log/heartbeat:print", "file_log/heartbeat:read"]
      exporters: [{{ last . | quote }}]
{{- end -}}
