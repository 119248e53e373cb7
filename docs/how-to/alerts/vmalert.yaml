# Rules for vmalert. deployment.yaml has its flags.
groups:
  - name: pods
    params:
      topic: ['pods*']
    rules:
      - alert: ContainerFailed
        expr: |
          sum by (namespace, workload, reason, exit_code) (
            count_over_time({stream="event"} |= "exit_code" | json reason, exit_code | exit_code != "" [10m])
          )
        annotations:
          summary: A container of {{ $labels.namespace }}/{{ $labels.workload }} ended with code {{ $labels.exit_code }} ({{ $labels.reason }})
          # The hour before the alert. Replace http://localhost with your Ingress. The query gives the time, which Debian's vmalert has in no variable.
          link: &link >-
            http://localhost/?topic=pods*&since=1h&at={{ (query "vector(0)" | first).Timestamp
            }}&q={{ printf "namespace:=%q" $labels.namespace | queryEscape
            }}{{ with $labels.workload }}{{ printf " AND workload:=%q" . | queryEscape }}{{ end }}

      - alert: ManyErrors
        expr: |
          sum by (namespace, workload) (rate({} | detected_level =~ "error|critical|fatal" [5m])) > 0.2
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.workload }} logs {{ printf "%.1f" $value }} errors a second'
          link: *link

      # Copy this rule for each workload that must keep writing.
      - alert: WorkloadSilent
        expr: |
          absent_over_time({namespace="shop", workload="checkout", stream!="event"} [10m])
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.workload }} has written no line for 10 minutes'
          link: *link
