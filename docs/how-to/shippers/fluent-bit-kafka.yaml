# Fluent Bit outside Kubernetes: appends the lines of files through Kafka's protocol. See docs/reference/shippers.md.
pipeline:
  inputs:
    - name: tail
      path: /var/log/app/*.log
      path_key: file
      db: /var/lib/ship-logs/positions.db
      read_from_head: true
      # By default, a line above 32 KiB ends the reading of its file. librdkafka refuses messages above 1,000,000 bytes.
      buffer_max_size: 900k
      skip_long_lines: true
      # Stops reading during an outage. By default, all lines are read into memory.
      mem_buf_limit: 16M

  outputs:
    - name: kafka
      match: '*'
      brokers: 127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094
      topics: local
      # The value is the line, the key the path of the file.
      format: raw
      raw_log_key: log
      message_key_field: file
      rdkafka.enable.idempotence: true
      # Without a leader, lines wait. By default they are dropped after five minutes.
      rdkafka.message.timeout.ms: 0
      # Waits while librdkafka's queue is full. By default the chunk is repeated after ten seconds, with the lines that were queued.
      queue_full_retries: 0
      retry_limit: no_limits
