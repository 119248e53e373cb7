{{/*
The configuration of a Consul server. raft_multiplier 1 is what Consul recommends for production: elections take about
a second instead of five. A server stays a voter when it stops (leave_on_terminate), however long it is away (reconnect_timeout):
only a leader could give the vote back, and after the loss of a second server there is none.
The container's command fills retry_join. What the loggers do not use is off.
Consul takes 0.0.0.0 for all addresses, those of IPv6 too. With TLS, plain HTTP is left for the pod itself alone: for its probe, for `consul` in it, and for a port-forward.
*/}}
{{- define "distributed-logger.consulConfig" -}}
{
  "server": true,
  "bootstrap_expect": {{ .Values.consul.replicas }},
  "data_dir": "/consul/data",
  "client_addr": "0.0.0.0",
  "retry_join": [],
  "retry_interval": "1s",
  "performance": { "raft_multiplier": 1 },
  "leave_on_terminate": false,
  "reconnect_timeout": "876000h",
  "ui_config": { "enabled": true },
  "connect": { "enabled": false },
  {{- if .Values.consul.tls.secretName }}
  "addresses": { "http": "127.0.0.1" },
  "ports": { "https": 8501, "grpc": -1, "grpc_tls": -1, "serf_wan": -1 },
  "tls": {
    "defaults": {
      "ca_file": "/secrets/tls/ca.crt",
      "cert_file": "/secrets/tls/tls.crt",
      "key_file": "/secrets/tls/tls.key",
      "verify_incoming": true,
      "verify_outgoing": true
    },
    "internal_rpc": { "verify_server_hostname": true },
    "https": { "verify_incoming": false }
  },
  "auto_reload_config": true,
  {{- else }}
  "ports": { "grpc": -1, "grpc_tls": -1, "serf_wan": -1 },
  {{- end }}
  {{- if .Values.consul.acl.managementSecret.name }}
  "acl": { "enabled": true, "default_policy": "deny" },
  {{- end }}
  "disable_update_check": true
}
{{- end -}}

{{/* Metrics for Prometheus, under the same names on every server. */}}
{{- define "distributed-logger.consulTelemetry" -}}
{ "telemetry": { "prometheus_retention_time": "1m", "disable_hostname": true } }
{{- end -}}

{{/*
Autopilot keeps as many servers as there are pods. One that comes back with another address, as each new pod does, is not taken into the
gossip for half a minute; autopilot would remove it after twelve seconds, and the note of that can keep it out for good.
A server with a new volume gets its vote at autopilot's next round, instead of being watched for 10 s first.
*/}}
{{- define "distributed-logger.consulBootstrap" -}}
{ "autopilot": { "min_quorum": {{ .Values.consul.replicas }}, "server_stabilization_time": "1s" } }
{{- end -}}

{{/* "true" if Prometheus may read the metrics of the chart's own Consul. With ACLs it needs a token for that. */}}
{{- define "distributed-logger.consulMonitored" -}}
{{- $mayRead := or (not .Values.consul.acl.managementSecret.name) .Values.monitoring.consulTokenSecret.name -}}
{{- if and .Values.consul.enabled (or .Values.monitoring.enabled .Values.secrets.generate) $mayRead -}}true{{- end -}}
{{- end -}}
