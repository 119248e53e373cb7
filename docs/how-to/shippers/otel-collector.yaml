# OpenTelemetry Collector (contrib): appends the lines of files through OTLP/HTTP. See docs/reference/shippers.md.
extensions:
  # Keeps positions in files, and lines that are not acknowledged yet.
  file_storage:
    directory: /var/lib/otelcol
    create_directory: true

receivers:
  # Older releases call it filelog.
  file_log:
    include: [/var/log/app/*.log]
    start_at: beginning
    # Longer lines are split. A log record must fit 1 MiB as JSON.
    max_log_size: 256KiB
    storage: file_storage

exporters:
  # Older releases call it otlphttp.
  otlp_http:
    endpoint: http://127.0.0.1:8081
    headers:
      Authorization: Bearer ${env:DLOG_TOKEN}
      # By default, a batch is dropped if its token is refused or its topic is missing.
      Dlog-Retry-Refusals: 'true'
    # By default, a batch is dropped after five minutes.
    retry_on_failure:
      max_elapsed_time: 0
    sending_queue:
      storage: file_storage
      # One sender keeps the order.
      num_consumers: 1
      block_on_overflow: true
      # By default a batch has no largest size, and one that is refused as too large is dropped.
      batch: { sizer: bytes, min_size: 500000, max_size: 2000000 }

service:
  extensions: [file_storage]
  pipelines:
    logs:
      receivers: [file_log]
      exporters: [otlp_http]
