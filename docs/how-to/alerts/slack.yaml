# An Alertmanager configuration that posts one Slack message for the alerts of a namespace that have the same severity.
route:
  receiver: slack
  group_by: [cluster, namespace, severity]
  # The sender posts every 30 s, so this collects the alerts of two rounds.
  group_wait: 35s
  group_interval: 5m
receivers:
  - name: slack
    slack_configs:
      # Put the URL of your incoming webhook here.
      - api_url: https://hooks.slack.com/services/REPLACE/ME
        send_resolved: true
        # Anyone who can write a log line controls the cause. So Markdown is enabled only in a field that stays empty, and the
        # templates escape the characters with which Slack marks mentions and links.
        mrkdwn_in: [pretext]
        link_names: false
        color: '{{ if not .Alerts.Firing }}good{{ else if eq .GroupLabels.severity "critical" }}danger{{ else }}warning{{ end }}'
        title: &title >-
          {{ $alerts := or .Alerts.Firing .Alerts }}{{ if .Alerts.Firing }}[{{ .GroupLabels.severity }}] {{ else }}Resolved: {{ end }}
          {{- (index $alerts 0).Annotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
          {{- if gt (len $alerts) 1 }} ({{ len $alerts }} alerts){{ end }}
        fallback: *title
        title_link: '{{ (index (or .Alerts.Firing .Alerts) 0).GeneratorURL }}'
        # The title has the summary of the first alert.
        text: |-
          {{ range $at, $_ := .Alerts.Firing -}}
          {{ if $at }}
          {{ .Annotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
          {{ end -}}
          {{ or .Annotations.cause .Annotations.description "" | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
          {{ if and .Annotations.link (not .GeneratorURL) }}dlog page --kube '{{ .Annotations.link | reReplaceAll "&" "&amp;" }}'
          {{ else if and $at .GeneratorURL }}{{ .GeneratorURL | reReplaceAll "&" "&amp;" }}
          {{ end }}{{ end }}
          {{- if .Alerts.Firing }}{{ range .Alerts.Resolved }}
          Resolved: {{ .Annotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
          {{- end }}{{ end }}
