# Made from the chart by `npm run render`; a test compares them.
groups:
  - name: distributed-logger
    rules:
      - alert: DistributedLoggerNoLeader
        annotations:
          description: "{{ $labels.logger_cluster }} in the namespace {{ $labels.namespace }} has had no leader for 30 seconds. All appends fail."
          runbook: docs/how-to/runbooks/no-leader.md
          summary: "{{ $labels.logger_cluster }} has no leader"
        expr: |-
          sum by (namespace, logger_cluster) (distributed_logger_is_leader{job="distributed-logger",logger_cluster="distributed-logger"}) == 0
          or
          (absent(distributed_logger_is_leader{job="distributed-logger",logger_cluster="distributed-logger"}) unless on () kube_statefulset_replicas{statefulset="distributed-logger"} == 0)
        for: 30s
        labels:
          severity: critical
      - alert: DistributedLoggerMoreThanOneLeader
        annotations:
          description: No records are at risk, because only one of them can commit. The others should have stepped down within a second.
          runbook: docs/how-to/runbooks/more-than-one-leader.md
          summary: "{{ $value }} loggers of {{ $labels.logger_cluster }} claim to be the leader"
        expr: |-
          count by (namespace, logger_cluster) (
            distributed_logger_is_leader{job="distributed-logger",logger_cluster="distributed-logger"} == 1
            and
            timestamp(distributed_logger_is_leader{job="distributed-logger",logger_cluster="distributed-logger"}) > time() - 120
          ) > 1
        for: 2m
        labels:
          severity: critical
      - alert: DistributedLoggerLeaderNotRouted
        annotations:
          description: "{{ $labels.pod }} is the leader, but the Service has not routed to it for 30 seconds, and no other member could take over. Collectors and other clients of the Service cannot append."
          runbook: docs/how-to/runbooks/leader-not-routed.md
          summary: "The leader Service of {{ $labels.logger_cluster }} has no leader: {{ $labels.reason }}"
        expr: distributed_logger_leader_routed{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 30s
        labels:
          severity: critical
      - alert: DistributedLoggerLeaderNotLabelled
        annotations:
          description: "{{ $labels.pod }} has been the leader for 30 seconds, but cannot label its pod. Clients that use the Service cannot append."
          runbook: docs/how-to/runbooks/label-mismatch.md
          summary: The leader Service of {{ $labels.logger_cluster }} does not route to the leader
        expr: |-
          distributed_logger_label_wanted_leader{job="distributed-logger",logger_cluster="distributed-logger"} == 1
          unless
          distributed_logger_label_observed_leader{job="distributed-logger",logger_cluster="distributed-logger"} == 1
        for: 30s
        labels:
          severity: critical
      - alert: DistributedLoggerLabelMismatch
        annotations:
          description: The leader Service routes by these labels. While they are wrong, it may route to a follower, which redirects clients.
          runbook: docs/how-to/runbooks/label-mismatch.md
          summary: "{{ $labels.pod }} cannot set the role labels"
        expr: distributed_logger_label_in_sync{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 30s
        labels:
          severity: warning
      - alert: DistributedLoggerLeadershipFlapping
        annotations:
          description: About {{ printf "%.0f" $value }} leader changes happened within 15 minutes. Each change briefly delays appends.
          runbook: docs/how-to/runbooks/leadership-flapping.md
          summary: The leader of {{ $labels.logger_cluster }} changes too often
        expr: |-
          max by (namespace, logger_cluster) (
            increase(distributed_logger_leader_changes_total{job="distributed-logger",logger_cluster="distributed-logger"}[15m])
            and
            distributed_logger_leader_changes_total{job="distributed-logger",logger_cluster="distributed-logger"}
          ) > 5
        labels:
          severity: warning
      - alert: DistributedLoggerQuorumAtRisk
        annotations:
          description: Only {{ $value }} members are active, so there is no spare member. Without a majority, all appends fail.
          runbook: docs/how-to/runbooks/quorum-at-risk.md
          summary: "{{ $labels.logger_cluster }} cannot lose another member"
        expr: |-
          (
            (sum by (namespace, logger_cluster) (distributed_logger_follower_matched{job="distributed-logger",logger_cluster="distributed-logger"}) + 1)
            or
            sum by (namespace, logger_cluster) (distributed_logger_is_member{job="distributed-logger",logger_cluster="distributed-logger"})
          )
          <=
          floor(max by (namespace, logger_cluster) (distributed_logger_members{job="distributed-logger",logger_cluster="distributed-logger"}) / 2) + 1
          and
          max by (namespace, logger_cluster) (distributed_logger_members{job="distributed-logger",logger_cluster="distributed-logger"}) > 2
        for: 2m
        labels:
          severity: critical
      - alert: DistributedLoggerMajorityOnOneNode
        annotations:
          description: If that node fails, the {{ $labels.majority_of }} pods lose their majority. Once another node is schedulable, delete the pod {{ $labels.pod_to_delete }}.
          runbook: docs/how-to/runbooks/majority-on-one-node.md
          summary: "{{ $labels.logger_cluster }} cannot lose the node {{ $labels.critical_node }}"
        expr: |-
          max by (namespace, logger_cluster, critical_node, majority_of, pod_to_delete) (
            distributed_logger_critical_node_pods{job="distributed-logger",logger_cluster="distributed-logger",pod_to_delete!=""}
          )
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerFollowerLagging
        annotations:
          description: According to {{ $labels.pod }}, the follower is far behind, or its log has not been compared with the leader's. It does not help to commit new records.
          runbook: docs/how-to/runbooks/follower-lagging.md
          summary: "{{ $labels.follower }} is lagging behind the leader"
        expr: |-
          distributed_logger_follower_lag_records{job="distributed-logger",logger_cluster="distributed-logger"} > 10000
          or
          distributed_logger_follower_matched{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerGroupLagging
        annotations:
          description: The group has been far behind for 15 minutes, and has {{ $value }} unread records.
          runbook: docs/how-to/runbooks/group-lagging.md
          summary: The consumer group {{ $labels.group }} is behind in {{ $labels.topic }}
        expr: max by (namespace, logger_cluster, group, topic) (distributed_logger_group_lag_records{job="distributed-logger",logger_cluster="distributed-logger"}) > 10000
        for: 15m
        labels:
          severity: warning
      - alert: DistributedLoggerCommitStalled
        annotations:
          description: The leader cannot replicate its records to a majority, or it stepped down for that reason in the last 5 minutes.
          runbook: docs/how-to/runbooks/commit-stalled.md
          summary: Records of {{ $labels.logger_cluster }} are not being committed
        expr: |-
          max by (namespace, logger_cluster) (distributed_logger_log_commit_stalled_seconds{job="distributed-logger",logger_cluster="distributed-logger"}) > 2
          or
          sum by (namespace, logger_cluster) (
            increase(distributed_logger_leadership_lost_total{job="distributed-logger",logger_cluster="distributed-logger",reason="stuck"}[5m])
            and
            distributed_logger_leadership_lost_total{job="distributed-logger",logger_cluster="distributed-logger"}
          ) > 0
        labels:
          severity: critical
      - alert: DistributedLoggerSlowFsync
        annotations:
          description: One in a hundred fsyncs takes {{ $value | humanizeDuration }} or longer. Each acknowledgement waits for the fsyncs of a majority.
          runbook: docs/how-to/runbooks/slow-fsync.md
          summary: The disk of {{ $labels.pod }} is slow
        expr: |-
          histogram_quantile(0.99, sum by (namespace, logger_cluster, pod, le) (
            rate(distributed_logger_log_fsync_duration_seconds_bucket{job="distributed-logger",logger_cluster="distributed-logger"}[5m])
            and
            distributed_logger_log_fsync_duration_seconds_bucket{job="distributed-logger",logger_cluster="distributed-logger"}
          )) > 0.1
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerConsulUnreachable
        annotations:
          description: Appends continue under the current leader, but without Consul no other logger can take over.
          runbook: docs/how-to/runbooks/consul-unreachable.md
          summary: "{{ $labels.pod }} cannot reach Consul"
        expr: distributed_logger_consul_reachable{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 1m
        labels:
          severity: warning
      - alert: DistributedLoggerConsulNoLeader
        annotations:
          description: Appends continue under the current leader of the loggers, but no other logger can take over.
          runbook: docs/how-to/runbooks/consul-servers.md
          summary: The Consul servers of {{ $labels.logger_cluster }} have no leader
        expr: sum by (namespace, logger_cluster) (consul_server_isLeader{job="distributed-logger-consul",logger_cluster="distributed-logger"}) == 0
        for: 1m
        labels:
          severity: critical
      - alert: DistributedLoggerConsulQuorumAtRisk
        annotations:
          description: Without a majority of the Consul servers, no logger can take over if the leader fails.
          runbook: docs/how-to/runbooks/consul-servers.md
          summary: A Consul server of {{ $labels.logger_cluster }} is missing, and another loss would stop Consul
        expr: |-
          max by (namespace, logger_cluster) (consul_autopilot_failure_tolerance{job="distributed-logger-consul",logger_cluster="distributed-logger"}) == 0
          and
          count by (namespace, logger_cluster) (up{job="distributed-logger-consul",logger_cluster="distributed-logger"}) > 1
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerClockWrong
        annotations:
          description: It differs from the time that a majority of the loggers agrees on. One wrong clock does not affect the log. If a majority of the clocks is ahead, timestamps move ahead too, and retention by age deletes records too early.
          runbook: docs/how-to/runbooks/clock-wrong.md
          summary: The clock on the node of {{ $labels.pod }} is off by {{ $value | humanizeDuration }}
        expr: abs(distributed_logger_clock_offset_seconds{job="distributed-logger",logger_cluster="distributed-logger"}) > 10
        for: 2m
        labels:
          severity: warning
      - alert: DistributedLoggerLogTimeAhead
        annotations:
          description: Timestamps never go backwards. Until the clocks catch up, new records get the same future timestamp, and retention by age deletes records late.
          runbook: docs/how-to/runbooks/clock-wrong.md
          summary: The timestamps in the log of {{ $labels.logger_cluster }} are {{ $value | humanizeDuration }} ahead
        expr: max by (namespace, logger_cluster) (distributed_logger_log_time_ahead_seconds{job="distributed-logger",logger_cluster="distributed-logger"}) > 60
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerRegisterUnreadable
        annotations:
          description: The key has an invalid value. Appends continue under the current leader, but no other logger can take over.
          runbook: docs/how-to/runbooks/register-unreadable.md
          summary: "{{ $labels.pod }} cannot read the leader election key (the register) in Consul"
        expr: distributed_logger_register_readable{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 1m
        labels:
          severity: critical
      - alert: DistributedLoggerCertificateExpiring
        annotations:
          description: It expires in {{ $value | humanizeDuration }} and should have been renewed by now. After that, connections are refused.
          runbook: docs/how-to/runbooks/certificate-expiring.md
          summary: The {{ $labels.use }} certificate of {{ $labels.pod }} was not renewed in time
        expr: distributed_logger_tls_certificate_expiry_timestamp_seconds{job="distributed-logger",logger_cluster="distributed-logger"} - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
      - alert: DistributedLoggerCertificateAlmostExpired
        annotations:
          description: It has {{ $value | humanizeDuration }} left. Clients reject an expired api certificate, and the loggers reject an expired peer or consul certificate.
          runbook: docs/how-to/runbooks/certificate-expiring.md
          summary: The {{ $labels.use }} certificate of {{ $labels.pod }} is about to expire, or has expired
        expr: distributed_logger_tls_certificate_expiry_timestamp_seconds{job="distributed-logger",logger_cluster="distributed-logger"} - time() < 2 * 86400
        for: 15m
        labels:
          severity: critical
      - alert: DistributedLoggerDiskFilling
        annotations:
          description: Only {{ $value | humanizePercentage }} of it is free.
          runbook: docs/how-to/runbooks/disk-filling.md
          summary: The volume of {{ $labels.pod }} is filling up
        expr: distributed_logger_log_disk_free_bytes{job="distributed-logger",logger_cluster="distributed-logger"} / distributed_logger_log_disk_size_bytes{job="distributed-logger",logger_cluster="distributed-logger"} < 0.15
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerDiskFullSoon
        annotations:
          description: This estimate uses the growth in the last hour. A full volume can make appends fail with HTTP 507 until space is freed.
          runbook: docs/how-to/runbooks/disk-filling.md
          summary: The volume of {{ $labels.pod }} will be full within 4 hours
        expr: |-
          predict_linear(distributed_logger_log_disk_free_bytes{job="distributed-logger",logger_cluster="distributed-logger"}[1h], 4 * 3600) < 0
          and
          distributed_logger_log_disk_free_bytes{job="distributed-logger",logger_cluster="distributed-logger"}
          and
          distributed_logger_log_disk_free_bytes{job="distributed-logger",logger_cluster="distributed-logger"} offset 2h
        for: 15m
        labels:
          severity: warning
      - alert: DistributedLoggerDiskFull
        annotations:
          description: The logger cannot store records. If it is the leader, or if a majority of the volumes is full, all appends fail.
          runbook: docs/how-to/runbooks/disk-filling.md
          summary: The volume of {{ $labels.pod }} is full
        expr: distributed_logger_log_disk_full{job="distributed-logger",logger_cluster="distributed-logger"} == 1
        labels:
          severity: critical
      - alert: DistributedLoggerKeptNearLimit
        annotations:
          description: These topics use {{ $value | humanizePercentage }} of their limit, which is half of logger.retentionBytes. Above the limit, appends to them are rejected.
          runbook: docs/how-to/runbooks/kept-limit.md
          summary: Topics with their own retention are close to their shared size limit
        expr: distributed_logger_kept_bytes{job="distributed-logger",logger_cluster="distributed-logger"} / distributed_logger_kept_limit_bytes{job="distributed-logger",logger_cluster="distributed-logger"} > 0.85
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerKeptOverLimit
        annotations:
          description: These topics use more than half of logger.retentionBytes. None of their records is deleted to make room.
          runbook: docs/how-to/runbooks/kept-limit.md
          summary: Appends to topics with their own retention are rejected
        expr: distributed_logger_kept_bytes{job="distributed-logger",logger_cluster="distributed-logger"} > distributed_logger_kept_limit_bytes{job="distributed-logger",logger_cluster="distributed-logger"}
        labels:
          severity: critical
      - alert: DistributedLoggerTooManyTopics
        annotations:
          description: The logs of these namespaces go to a shared topic. Only users who can read all namespaces can find them there.
          runbook: docs/how-to/runbooks/too-many-topics.md
          summary: The loggers cannot create topics for new namespaces
        expr: max by (namespace, logger_cluster) (distributed_logger_topics_exhausted{job="distributed-logger",logger_cluster="distributed-logger"}) == 1
        for: 5m
        labels:
          severity: critical
      - alert: DistributedLoggerTopicFlooded
        annotations:
          description: The topic receives {{ $value | humanize }} records a second, far more than usual. Once its shared size limit (the budget) is reached, its oldest records are deleted sooner.
          runbook: docs/how-to/runbooks/flood.md
          summary: The topic {{ $labels.topic }} is flooded
        expr: |-
          max by (namespace, logger_cluster, topic) (avg_over_time(distributed_logger_topic_records_per_second{job="distributed-logger",logger_cluster="distributed-logger"}[90s])) > 500
          unless
          max by (namespace, logger_cluster, topic) (avg_over_time(distributed_logger_topic_records_per_second{job="distributed-logger",logger_cluster="distributed-logger"}[90s]))
          < 10 * max by (namespace, logger_cluster, topic) (
            quantile_over_time(0.5, distributed_logger_topic_records_per_second{job="distributed-logger",logger_cluster="distributed-logger"}[1d] offset 1h)
          )
        for: 10m
        labels:
          severity: warning
      - alert: DistributedLoggerBucketUnusable
        annotations:
          description: Old records cannot be read. The volumes keep all records that are not in the bucket yet, and may fill up.
          runbook: docs/how-to/runbooks/bucket-unusable.md
          summary: The bucket of {{ $labels.pod }} cannot be used
        expr: distributed_logger_bucket_usable{job="distributed-logger",logger_cluster="distributed-logger"} == 0
        for: 2m
        labels:
          severity: warning
      - alert: DistributedLoggerBackupOld
        annotations:
          description: Records of the last {{ $value | humanizeDuration }} are not in the bucket.
          runbook: docs/how-to/runbooks/bucket-unusable.md
          summary: The backup of {{ $labels.logger_cluster }} is overdue
        expr: |-
          distributed_logger_bucket_backup_age_seconds{job="distributed-logger",logger_cluster="distributed-logger"} > 2 * distributed_logger_bucket_backup_interval_seconds{job="distributed-logger",logger_cluster="distributed-logger"}
          and
          distributed_logger_is_leader{job="distributed-logger",logger_cluster="distributed-logger"} == 1
        for: 2m
        labels:
          severity: critical
      - alert: DistributedLoggerBucketDamaged
        annotations:
          description: The records in that object cannot be read. Run dlog health to see its name.
          runbook: docs/how-to/runbooks/bucket-damaged.md
          summary: An object in the bucket of {{ $labels.pod }} is missing or damaged
        expr: distributed_logger_bucket_damaged{job="distributed-logger",logger_cluster="distributed-logger"} == 1
        labels:
          severity: critical
      - alert: DistributedLoggerLogDamaged
        annotations:
          description: The logger found corrupt data on its volume. It could not repair the data from another logger, or it has moved its damaged log aside.
          runbook: docs/how-to/runbooks/log-damaged.md
          summary: The log of {{ $labels.pod }} is damaged
        expr: |-
          distributed_logger_log_damaged{job="distributed-logger",logger_cluster="distributed-logger"} == 1
          or
          distributed_logger_log_quarantined_logs{job="distributed-logger",logger_cluster="distributed-logger"} > 0
        for: 2m
        labels:
          severity: critical
      - alert: DistributedLoggerAppendErrors
        annotations:
          description: The loggers cause these errors, not the clients. Clients that retry with a producer id and sequence number neither lose nor duplicate records.
          runbook: docs/how-to/runbooks/append-errors.md
          summary: "{{ $value | humanizePercentage }} of the appends to {{ $labels.logger_cluster }} fail"
        expr: |-
          sum by (namespace, logger_cluster) (
            rate(distributed_logger_append_requests_total{job="distributed-logger",logger_cluster="distributed-logger",code=~"too-many-requests|internal|log-damaged|outcome-unknown|no-leader|not-leader|overloaded|shutting-down|not-ready|disk-full|bucket-unavailable|bucket-damaged|query-timeout|search-failed|access-unavailable"}[5m])
            and
            distributed_logger_append_requests_total{job="distributed-logger",logger_cluster="distributed-logger"}
          )
          /
          sum by (namespace, logger_cluster) (
            rate(distributed_logger_append_requests_total{job="distributed-logger",logger_cluster="distributed-logger",code!~"redirected|forwarded"}[5m])
            and
            distributed_logger_append_requests_total{job="distributed-logger",logger_cluster="distributed-logger"}
          )
          > 0.05
        for: 2m
        labels:
          severity: warning
      - alert: DistributedLoggerCollectorBehind
        annotations:
          description: The newest lines of its node are not stored yet. They are lost if the kubelet deletes their files first.
          runbook: docs/how-to/runbooks/collector-behind.md
          summary: The collector {{ $labels.pod }} is behind
        expr: |-
          count by (namespace, logger_cluster, pod) (
            otelcol_fileconsumer_reading_files{job="distributed-logger-collector",logger_cluster="distributed-logger"} > 0
            or
            otelcol_exporter_queue_size{job="distributed-logger-collector",logger_cluster="distributed-logger"} / otelcol_exporter_queue_capacity{job="distributed-logger-collector",logger_cluster="distributed-logger"} > 0.5
            or
            rate(otelcol_exporter_send_failed_log_records{job="distributed-logger-collector",logger_cluster="distributed-logger"}[2m]) > 0
            or
            up{job="distributed-logger-collector",logger_cluster="distributed-logger"} == 0
          )
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerCollectorLostLines
        annotations:
          description: Some log lines or Kubernetes Events will never be stored. The runbook explains each reason, and where to find the loss notices.
          runbook: docs/how-to/runbooks/collector-lost-lines.md
          summary: "The collector {{ $labels.pod }} has lost log lines: {{ $labels.reason }}"
        expr: |-
          count by (namespace, logger_cluster, pod, reason) (
            distributed_logger_collector_losses_total{job="distributed-logger-collector",logger_cluster="distributed-logger"} > 0
            and
            (
              changes(distributed_logger_collector_losses_total{job="distributed-logger-collector",logger_cluster="distributed-logger"}[15m]) > 0
              or
              (
                distributed_logger_collector_losses_total{job="distributed-logger-collector",logger_cluster="distributed-logger"}
                unless
                count_over_time(distributed_logger_collector_losses_total{job="distributed-logger-collector",logger_cluster="distributed-logger"}[1d] offset 15m)
              )
            )
          )
        labels:
          severity: warning
      - alert: DistributedLoggerAlertSenderDown
        annotations:
          description: Nobody is notified about broken workloads. Alerts that are firing resolve after an hour, even if their problems continue.
          runbook: docs/how-to/runbooks/alert-sender.md
          summary: The alert sender of {{ $labels.logger_cluster }} is down
        expr: |-
          up{job="distributed-logger-alerts",logger_cluster="distributed-logger"} == 0
          or
          (
            absent(up{job="distributed-logger-alerts",logger_cluster="distributed-logger"})
            and on () (vector(0) > 0 or count(count_over_time(up{job="distributed-logger-alerts",logger_cluster="distributed-logger"}[1h])))
            unless on () kube_statefulset_replicas{statefulset="distributed-logger"} == 0
          )
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerAlertSenderCannotSearch
        annotations:
          description: Nobody is notified about newly broken workloads. Alerts that are firing stay as they are.
          runbook: docs/how-to/runbooks/alert-sender.md
          summary: The alert sender of {{ $labels.logger_cluster }} cannot search the logs
        expr: distributed_logger_alerts_searching{job="distributed-logger-alerts",logger_cluster="distributed-logger"} == 0
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerAlertSenderCannotDeliver
        annotations:
          description: This Alertmanager receives no alerts about broken workloads. Its current alerts resolve after an hour, even if their problems continue.
          runbook: docs/how-to/runbooks/alert-sender.md
          summary: The alert sender of {{ $labels.logger_cluster }} cannot deliver to {{ $labels.alertmanager }}
        expr: distributed_logger_alerts_delivering{job="distributed-logger-alerts",logger_cluster="distributed-logger"} == 0
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerRemoteClusterSilent
        annotations:
          description: The collectors of that cluster queue its logs until their queues are full. Searches and alerts do not cover these logs.
          runbook: docs/how-to/runbooks/remote-cluster-silent.md
          summary: No logs arrive from the cluster {{ $labels.remote_cluster }}
        expr: |-
          time() - max by (namespace, logger_cluster, remote_cluster) (
            max_over_time(distributed_logger_remote_cluster_heard_timestamp_seconds{job="distributed-logger",logger_cluster="distributed-logger"}[90s])
          ) > 150
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerRemoteNodeSilent
        annotations:
          description: The node or its collector is down, or the collector cannot send. Searches and alerts do not show what its pods print.
          runbook: docs/how-to/runbooks/remote-cluster-silent.md
          summary: No logs arrive from the node {{ $labels.collected_node }} of the cluster {{ $labels.remote_cluster }}
        expr: |-
          time() - max by (namespace, logger_cluster, remote_cluster, collected_node) (
            max_over_time(distributed_logger_remote_node_heard_timestamp_seconds{job="distributed-logger",logger_cluster="distributed-logger"}[90s])
          ) > 150
        for: 5m
        labels:
          severity: warning
      - alert: DistributedLoggerScrapeMissing
        annotations:
          description: A pod{{ with $labels.pod }} ({{ . }}){{ end }} does not respond, or is missing from the scrape targets. The other alerts do not cover it.
          runbook: docs/how-to/runbooks/scrape-missing.md
          summary: Prometheus cannot scrape every logger and Consul server of {{ $labels.logger_cluster }}
        expr: |-
          up{job="distributed-logger",logger_cluster="distributed-logger"} == 0
          or
          up{job="distributed-logger-consul",logger_cluster="distributed-logger"} == 0
          or
          (absent(up{job="distributed-logger",logger_cluster="distributed-logger"}) unless on () kube_statefulset_replicas{statefulset="distributed-logger"} == 0)
          or
          max by (namespace, logger_cluster) (distributed_logger_members{job="distributed-logger",logger_cluster="distributed-logger"}) > count by (namespace, logger_cluster) (up{job="distributed-logger",logger_cluster="distributed-logger"})
        for: 2m
        labels:
          severity: warning
