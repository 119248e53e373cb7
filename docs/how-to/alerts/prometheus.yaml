# Rules for a Prometheus that scrapes vmalert. A rule of vmalert cannot report that its own query fails.
groups:
  - name: vmalert
    rules:
      - alert: LogRuleFails
        expr: increase(vmalert_execution_errors_total[10m]) > 2
        annotations:
          summary: vmalert cannot evaluate or send a rule on logs. Its output has the reason.
          link: http://localhost/?topic=pods*&since=1h&at={{ query "vector(time())" | first | value | printf "%.0f" }}&q=container:vmalert

      - alert: LogRulesNotEvaluated
        expr: absent(vmalert_execution_total)
        for: 5m
        annotations:
          summary: vmalert is not running, or not scraped.
