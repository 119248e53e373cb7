# The alerts as a Prometheus rule file with placeholders: <loggers> is the selector of this release's loggers, <statefulset> that of
# their StatefulSet in kube-state-metrics, <consul> and <collectors> those of the chart's own Consul servers and collectors. The others
# are values of the same name under monitoring.rules.thresholds. The template adds runbook_url if monitoring.rules.runbooks is set.
# <sender> selects the alert sender, and <senderReplicas> is 1 if the release has one.
#
# A range such as rate(x[5m]) still contains samples of deleted pods. `and x` keeps only the pods that exist now, so that an alert
# ends when its pod is replaced.
groups:
  - name: distributed-logger
    rules:
      - alert: DistributedLoggerNoLeader
        expr: |-
          sum by (namespace, logger_cluster) (distributed_logger_is_leader{<loggers>}) == 0
          or
          (absent(distributed_logger_is_leader{<loggers>}) unless on () kube_statefulset_replicas{<statefulset>} == 0)
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.logger_cluster }} has no leader"
          description: >-
            {{ $labels.logger_cluster }} in the namespace {{ $labels.namespace }} has had no leader for 30 seconds. All appends fail.
          runbook: docs/how-to/runbooks/no-leader.md

      - alert: DistributedLoggerMoreThanOneLeader
        expr: |-
          count by (namespace, logger_cluster) (
            distributed_logger_is_leader{<loggers>} == 1
            and
            timestamp(distributed_logger_is_leader{<loggers>}) > time() - 120
          ) > 1
        # For 5 minutes a restarted Prometheus shows the last value of a deleted leader. It counts for 2 of them, which is too short to
        # fire.
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} loggers of {{ $labels.logger_cluster }} claim to be the leader"
          description: >-
            No records are at risk, because only one of them can commit. The others should have stepped down within a second.
          runbook: docs/how-to/runbooks/more-than-one-leader.md

      - alert: DistributedLoggerLeaderNotRouted
        expr: |-
          distributed_logger_leader_routed{<loggers>} == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The leader Service of {{ $labels.logger_cluster }} has no leader: {{ $labels.reason }}"
          description: >-
            {{ $labels.pod }} is the leader, but the Service has not routed to it for 30 seconds, and no other member could take over.
            Collectors and other clients of the Service cannot append.
          runbook: docs/how-to/runbooks/leader-not-routed.md

      - alert: DistributedLoggerLeaderNotLabelled
        expr: |-
          distributed_logger_label_wanted_leader{<loggers>} == 1
          unless
          distributed_logger_label_observed_leader{<loggers>} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The leader Service of {{ $labels.logger_cluster }} does not route to the leader
          description: >-
            {{ $labels.pod }} has been the leader for 30 seconds, but cannot label its pod.
            Clients that use the Service cannot append.
          runbook: docs/how-to/runbooks/label-mismatch.md

      - alert: DistributedLoggerLabelMismatch
        expr: |-
          distributed_logger_label_in_sync{<loggers>} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} cannot set the role labels"
          description: >-
            The leader Service routes by these labels. While they are wrong, it may route to a follower, which redirects clients.
          runbook: docs/how-to/runbooks/label-mismatch.md

      - alert: DistributedLoggerLeadershipFlapping
        expr: |-
          max by (namespace, logger_cluster) (
            increase(distributed_logger_leader_changes_total{<loggers>}[15m])
            and
            distributed_logger_leader_changes_total{<loggers>}
          ) > <leaderChanges>
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.logger_cluster }} changes too often
          description: >-
            About {{ printf "%.0f" $value }} leader changes happened within 15 minutes. Each change briefly delays appends.
          runbook: docs/how-to/runbooks/leadership-flapping.md

      - alert: DistributedLoggerQuorumAtRisk
        expr: |-
          (
            (sum by (namespace, logger_cluster) (distributed_logger_follower_matched{<loggers>}) + 1)
            or
            sum by (namespace, logger_cluster) (distributed_logger_is_member{<loggers>})
          )
          <=
          floor(max by (namespace, logger_cluster) (distributed_logger_members{<loggers>}) / 2) + 1
          and
          max by (namespace, logger_cluster) (distributed_logger_members{<loggers>}) > 2
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.logger_cluster }} cannot lose another member"
          description: >-
            Only {{ $value }} members are active, so there is no spare member. Without a majority, all appends fail.
          runbook: docs/how-to/runbooks/quorum-at-risk.md

      - alert: DistributedLoggerMajorityOnOneNode
        expr: |-
          max by (namespace, logger_cluster, critical_node, majority_of, pod_to_delete) (
            distributed_logger_critical_node_pods{<loggers>,pod_to_delete!=""}
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.logger_cluster }} cannot lose the node {{ $labels.critical_node }}"
          description: >-
            If that node fails, the {{ $labels.majority_of }} pods lose their majority. Once another node is schedulable, delete the
            pod {{ $labels.pod_to_delete }}.
          runbook: docs/how-to/runbooks/majority-on-one-node.md

      - alert: DistributedLoggerFollowerLagging
        expr: |-
          distributed_logger_follower_lag_records{<loggers>} > <followerLagRecords>
          or
          distributed_logger_follower_matched{<loggers>} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.follower }} is lagging behind the leader"
          description: >-
            According to {{ $labels.pod }}, the follower is far behind, or its log has not been compared with the leader's. It does not
            help to commit new records.
          runbook: docs/how-to/runbooks/follower-lagging.md

      - alert: DistributedLoggerGroupLagging
        expr: |-
          max by (namespace, logger_cluster, group, topic) (distributed_logger_group_lag_records{<loggers>}) > <groupLagRecords>
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The consumer group {{ $labels.group }} is behind in {{ $labels.topic }}
          description: >-
            The group has been far behind for 15 minutes, and has {{ $value }} unread records.
          runbook: docs/how-to/runbooks/group-lagging.md

      - alert: DistributedLoggerCommitStalled
        expr: |-
          max by (namespace, logger_cluster) (distributed_logger_log_commit_stalled_seconds{<loggers>}) > <commitStalledSeconds>
          or
          sum by (namespace, logger_cluster) (
            increase(distributed_logger_leadership_lost_total{<loggers>,reason="stuck"}[5m])
            and
            distributed_logger_leadership_lost_total{<loggers>}
          ) > 0
        labels:
          severity: critical
        annotations:
          summary: Records of {{ $labels.logger_cluster }} are not being committed
          description: >-
            The leader cannot replicate its records to a majority, or it stepped down for that reason in the last 5 minutes.
          runbook: docs/how-to/runbooks/commit-stalled.md

      - alert: DistributedLoggerSlowFsync
        expr: |-
          histogram_quantile(0.99, sum by (namespace, logger_cluster, pod, le) (
            rate(distributed_logger_log_fsync_duration_seconds_bucket{<loggers>}[5m])
            and
            distributed_logger_log_fsync_duration_seconds_bucket{<loggers>}
          )) > <slowFsyncSeconds>
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.pod }} is slow
          description: >-
            One in a hundred fsyncs takes {{ $value | humanizeDuration }} or longer. Each acknowledgement waits for the fsyncs of a
            majority.
          runbook: docs/how-to/runbooks/slow-fsync.md

      - alert: DistributedLoggerConsulUnreachable
        expr: |-
          distributed_logger_consul_reachable{<loggers>} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.pod }} cannot reach Consul"
          description: >-
            Appends continue under the current leader, but without Consul no other logger can take over.
          runbook: docs/how-to/runbooks/consul-unreachable.md

      - alert: DistributedLoggerConsulNoLeader
        expr: |-
          sum by (namespace, logger_cluster) (consul_server_isLeader{<consul>}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The Consul servers of {{ $labels.logger_cluster }} have no leader
          description: >-
            Appends continue under the current leader of the loggers, but no other logger can take over.
          runbook: docs/how-to/runbooks/consul-servers.md

      - alert: DistributedLoggerConsulQuorumAtRisk
        expr: |-
          max by (namespace, logger_cluster) (consul_autopilot_failure_tolerance{<consul>}) == 0
          and
          count by (namespace, logger_cluster) (up{<consul>}) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A Consul server of {{ $labels.logger_cluster }} is missing, and another loss would stop Consul
          description: >-
            Without a majority of the Consul servers, no logger can take over if the leader fails.
          runbook: docs/how-to/runbooks/consul-servers.md

      - alert: DistributedLoggerClockWrong
        expr: |-
          abs(distributed_logger_clock_offset_seconds{<loggers>}) > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The clock on the node of {{ $labels.pod }} is off by {{ $value | humanizeDuration }}
          description: >-
            It differs from the time that a majority of the loggers agrees on. One wrong clock does not affect the log. If a
            majority of the clocks is ahead, timestamps move ahead too, and retention by age deletes records too early.
          runbook: docs/how-to/runbooks/clock-wrong.md

      - alert: DistributedLoggerLogTimeAhead
        expr: |-
          max by (namespace, logger_cluster) (distributed_logger_log_time_ahead_seconds{<loggers>}) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The timestamps in the log of {{ $labels.logger_cluster }} are {{ $value | humanizeDuration }} ahead
          description: >-
            Timestamps never go backwards. Until the clocks catch up, new records get the same future timestamp, and retention by age
            deletes records late.
          runbook: docs/how-to/runbooks/clock-wrong.md

      - alert: DistributedLoggerRegisterUnreadable
        expr: |-
          distributed_logger_register_readable{<loggers>} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.pod }} cannot read the leader election key (the register) in Consul"
          description: >-
            The key has an invalid value. Appends continue under the current leader, but no other logger can take over.
          runbook: docs/how-to/runbooks/register-unreadable.md

      - alert: DistributedLoggerCertificateExpiring
        expr: |-
          distributed_logger_tls_certificate_expiry_timestamp_seconds{<loggers>} - time() < <certificateExpiringDays> * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.use }} certificate of {{ $labels.pod }} was not renewed in time
          description: >-
            It expires in {{ $value | humanizeDuration }} and should have been renewed by now. After that, connections are refused.
          runbook: docs/how-to/runbooks/certificate-expiring.md

      - alert: DistributedLoggerCertificateAlmostExpired
        expr: |-
          distributed_logger_tls_certificate_expiry_timestamp_seconds{<loggers>} - time() < <certificateAlmostExpiredDays> * 86400
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: The {{ $labels.use }} certificate of {{ $labels.pod }} is about to expire, or has expired
          description: >-
            It has {{ $value | humanizeDuration }} left. Clients reject an expired api certificate, and the loggers reject an
            expired peer or consul certificate.
          runbook: docs/how-to/runbooks/certificate-expiring.md

      - alert: DistributedLoggerDiskFilling
        expr: |-
          distributed_logger_log_disk_free_bytes{<loggers>} / distributed_logger_log_disk_size_bytes{<loggers>} < <diskFreeRatio>
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The volume of {{ $labels.pod }} is filling up
          description: Only {{ $value | humanizePercentage }} of it is free.
          runbook: docs/how-to/runbooks/disk-filling.md

      - alert: DistributedLoggerDiskFullSoon
        expr: |-
          predict_linear(distributed_logger_log_disk_free_bytes{<loggers>}[1h], <diskFullWithinHours> * 3600) < 0
          and
          distributed_logger_log_disk_free_bytes{<loggers>}
          and
          distributed_logger_log_disk_free_bytes{<loggers>} offset 2h
        # A pod younger than 2 hours may have copied the whole log within the last hour, which does not predict the next one.
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The volume of {{ $labels.pod }} will be full within <diskFullWithinHours> hours
          description: This estimate uses the growth in the last hour. A full volume can make appends fail with HTTP 507 until space is freed.
          runbook: docs/how-to/runbooks/disk-filling.md

      - alert: DistributedLoggerDiskFull
        expr: |-
          distributed_logger_log_disk_full{<loggers>} == 1
        labels:
          severity: critical
        annotations:
          summary: The volume of {{ $labels.pod }} is full
          description: >-
            The logger cannot store records. If it is the leader, or if a majority of the volumes is full, all appends fail.
          runbook: docs/how-to/runbooks/disk-filling.md

      - alert: DistributedLoggerKeptNearLimit
        expr: |-
          distributed_logger_kept_bytes{<loggers>} / distributed_logger_kept_limit_bytes{<loggers>} > 0.85
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Topics with their own retention are close to their shared size limit
          description: >-
            These topics use {{ $value | humanizePercentage }} of their limit, which is half of logger.retentionBytes. Above the limit,
            appends to them are rejected.
          runbook: docs/how-to/runbooks/kept-limit.md

      - alert: DistributedLoggerKeptOverLimit
        expr: |-
          distributed_logger_kept_bytes{<loggers>} > distributed_logger_kept_limit_bytes{<loggers>}
        labels:
          severity: critical
        annotations:
          summary: Appends to topics with their own retention are rejected
          description: These topics use more than half of logger.retentionBytes. None of their records is deleted to make room.
          runbook: docs/how-to/runbooks/kept-limit.md

      - alert: DistributedLoggerTooManyTopics
        expr: |-
          max by (namespace, logger_cluster) (distributed_logger_topics_exhausted{<loggers>}) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The loggers cannot create topics for new namespaces
          description: The logs of these namespaces go to a shared topic. Only users who can read all namespaces can find them there.
          runbook: docs/how-to/runbooks/too-many-topics.md

      - alert: DistributedLoggerTopicFlooded
        expr: |-
          max by (namespace, logger_cluster, topic) (avg_over_time(distributed_logger_topic_records_per_second{<loggers>}[90s])) > 500
          unless
          max by (namespace, logger_cluster, topic) (avg_over_time(distributed_logger_topic_records_per_second{<loggers>}[90s]))
          < 10 * max by (namespace, logger_cluster, topic) (
            quantile_over_time(0.5, distributed_logger_topic_records_per_second{<loggers>}[1d] offset 1h)
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The topic {{ $labels.topic }} is flooded
          description: >-
            The topic receives {{ $value | humanize }} records a second, far more than usual. Once its shared size limit (the budget) is
            reached, its oldest records are deleted sooner.
          runbook: docs/how-to/runbooks/flood.md

      - alert: DistributedLoggerBucketUnusable
        expr: |-
          distributed_logger_bucket_usable{<loggers>} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The bucket of {{ $labels.pod }} cannot be used
          description: Old records cannot be read. The volumes keep all records that are not in the bucket yet, and may fill up.
          runbook: docs/how-to/runbooks/bucket-unusable.md

      - alert: DistributedLoggerBackupOld
        expr: |-
          distributed_logger_bucket_backup_age_seconds{<loggers>} > 2 * distributed_logger_bucket_backup_interval_seconds{<loggers>}
          and
          distributed_logger_is_leader{<loggers>} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The backup of {{ $labels.logger_cluster }} is overdue
          description: Records of the last {{ $value | humanizeDuration }} are not in the bucket.
          runbook: docs/how-to/runbooks/bucket-unusable.md

      - alert: DistributedLoggerBucketDamaged
        expr: |-
          distributed_logger_bucket_damaged{<loggers>} == 1
        labels:
          severity: critical
        annotations:
          summary: An object in the bucket of {{ $labels.pod }} is missing or damaged
          description: The records in that object cannot be read. Run dlog health to see its name.
          runbook: docs/how-to/runbooks/bucket-damaged.md

      - alert: DistributedLoggerLogDamaged
        expr: |-
          distributed_logger_log_damaged{<loggers>} == 1
          or
          distributed_logger_log_quarantined_logs{<loggers>} > 0
        # A repair that succeeds takes less.
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The log of {{ $labels.pod }} is damaged
          description: >-
            The logger found corrupt data on its volume. It could not repair the data from another logger, or it has moved its damaged
            log aside.
          runbook: docs/how-to/runbooks/log-damaged.md

      - alert: DistributedLoggerAppendErrors
        expr: |-
          sum by (namespace, logger_cluster) (
            rate(distributed_logger_append_requests_total{<loggers>,code=~"too-many-requests|internal|log-damaged|outcome-unknown|no-leader|not-leader|overloaded|shutting-down|not-ready|disk-full|bucket-unavailable|bucket-damaged|query-timeout|search-failed|access-unavailable"}[5m])
            and
            distributed_logger_append_requests_total{<loggers>}
          )
          /
          sum by (namespace, logger_cluster) (
            rate(distributed_logger_append_requests_total{<loggers>,code!~"redirected|forwarded"}[5m])
            and
            distributed_logger_append_requests_total{<loggers>}
          )
          > <appendErrorRatio>
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the appends to {{ $labels.logger_cluster }} fail"
          description: >-
            The loggers cause these errors, not the clients. Clients that retry with a producer id and sequence number neither lose nor
            duplicate records.
          runbook: docs/how-to/runbooks/append-errors.md

      - alert: DistributedLoggerCollectorBehind
        # A collector that keeps up is idle between two polls of its files. That for Events has no queue.
        expr: |-
          count by (namespace, logger_cluster, pod) (
            otelcol_fileconsumer_reading_files{<collectors>} > 0
            or
            otelcol_exporter_queue_size{<collectors>} / otelcol_exporter_queue_capacity{<collectors>} > 0.5
            or
            rate(otelcol_exporter_send_failed_log_records{<collectors>}[2m]) > 0
            or
            up{<collectors>} == 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The collector {{ $labels.pod }} is behind
          description: >-
            The newest lines of its node are not stored yet. They are lost if the kubelet deletes their files first.
          runbook: docs/how-to/runbooks/collector-behind.md

      - alert: DistributedLoggerCollectorLostLines
        # A collector finds most losses when it starts, before the first scrape, so a new series above 0 counts too. The long range
        # keeps a gap in the scrapes from looking like a new series.
        expr: |-
          count by (namespace, logger_cluster, pod, reason) (
            distributed_logger_collector_losses_total{<collectors>} > 0
            and
            (
              changes(distributed_logger_collector_losses_total{<collectors>}[15m]) > 0
              or
              (
                distributed_logger_collector_losses_total{<collectors>}
                unless
                count_over_time(distributed_logger_collector_losses_total{<collectors>}[1d] offset 15m)
              )
            )
          )
        labels:
          severity: warning
        annotations:
          summary: "The collector {{ $labels.pod }} has lost log lines: {{ $labels.reason }}"
          description: >-
            Some log lines or Kubernetes Events will never be stored. The runbook explains each reason, and where to find the loss notices.
          runbook: docs/how-to/runbooks/collector-lost-lines.md

      - alert: DistributedLoggerAlertSenderDown
        # The rules in k8s/monitoring do not know the values of the release, so a sender is also expected if there recently was one.
        expr: |-
          up{<sender>} == 0
          or
          (
            absent(up{<sender>})
            and on () (vector(<senderReplicas>) > 0 or count(count_over_time(up{<sender>}[1h])))
            unless on () kube_statefulset_replicas{<statefulset>} == 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The alert sender of {{ $labels.logger_cluster }} is down
          description: >-
            Nobody is notified about broken workloads. Alerts that are firing resolve after an hour, even if their problems continue.
          runbook: docs/how-to/runbooks/alert-sender.md

      - alert: DistributedLoggerAlertSenderCannotSearch
        expr: |-
          distributed_logger_alerts_searching{<sender>} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The alert sender of {{ $labels.logger_cluster }} cannot search the logs
          description: >-
            Nobody is notified about newly broken workloads. Alerts that are firing stay as they are.
          runbook: docs/how-to/runbooks/alert-sender.md

      - alert: DistributedLoggerAlertSenderCannotDeliver
        expr: |-
          distributed_logger_alerts_delivering{<sender>} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The alert sender of {{ $labels.logger_cluster }} cannot deliver to {{ $labels.alertmanager }}
          description: >-
            This Alertmanager receives no alerts about broken workloads. Its current alerts resolve after an hour, even if their
            problems continue.
          runbook: docs/how-to/runbooks/alert-sender.md

      - alert: DistributedLoggerRemoteClusterSilent
        # Each collector sends a heartbeat every minute. The range keeps the alert firing while no logger leads.
        expr: |-
          time() - max by (namespace, logger_cluster, remote_cluster) (
            max_over_time(distributed_logger_remote_cluster_heard_timestamp_seconds{<loggers>}[90s])
          ) > 150
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No logs arrive from the cluster {{ $labels.remote_cluster }}
          description: >-
            The collectors of that cluster queue its logs until their queues are full. Searches and alerts do not cover these logs.
          runbook: docs/how-to/runbooks/remote-cluster-silent.md

      - alert: DistributedLoggerRemoteNodeSilent
        # The range keeps the alert firing until a new leader has the list of nodes, which arrives every 15 s.
        expr: |-
          time() - max by (namespace, logger_cluster, remote_cluster, collected_node) (
            max_over_time(distributed_logger_remote_node_heard_timestamp_seconds{<loggers>}[90s])
          ) > 150
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No logs arrive from the node {{ $labels.collected_node }} of the cluster {{ $labels.remote_cluster }}
          description: >-
            The node or its collector is down, or the collector cannot send. Searches and alerts do not show what its pods print.
          runbook: docs/how-to/runbooks/remote-cluster-silent.md

      - alert: DistributedLoggerScrapeMissing
        expr: |-
          up{<loggers>} == 0
          or
          up{<consul>} == 0
          or
          (absent(up{<loggers>}) unless on () kube_statefulset_replicas{<statefulset>} == 0)
          or
          max by (namespace, logger_cluster) (distributed_logger_members{<loggers>}) > count by (namespace, logger_cluster) (up{<loggers>})
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape every logger and Consul server of {{ $labels.logger_cluster }}
          description: >-
            A pod{{ with $labels.pod }} ({{ . }}){{ end }} does not respond, or is missing from the scrape targets. The other alerts do
            not cover it.
          runbook: docs/how-to/runbooks/scrape-missing.md
