# An Alertmanager configuration that posts one Slack message for each broken workload, and another when the problem has ended.
route:
  receiver: slack
  group_by: [alertname, cluster, namespace, workload]
  group_wait: 10s
  group_interval: 1m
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
        title: &title >-
          {{ $alert := index .Alerts 0 }}{{ with .Alerts.Firing }}{{ $alert = index . 0 }}{{ else }}Resolved: {{ end }}
          {{- $alert.Annotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
        fallback: *title
        title_link: '{{ (index .Alerts 0).GeneratorURL }}'
        text: |-
          {{ range .Alerts.Firing -}}
          {{ or .Annotations.cause .Annotations.description "" | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" | reReplaceAll "@" "@\u200b" }}
          {{ if and .Annotations.link (not .GeneratorURL) }}dlog page --kube '{{ .Annotations.link | reReplaceAll "&" "&amp;" }}'
          {{ end }}{{ end }}
