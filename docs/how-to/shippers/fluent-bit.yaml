# Container logs of a Kubernetes node, line by line, into distributed-logger. See docs/reference/shippers.md.
service:
  flush: 1
  # Lines that are not acknowledged yet wait on the node's disk, and outlive a restart of Fluent Bit.
  storage.path: ${STATE_DIR}/chunks
  storage.sync: full
  # Chunks of about 2 MB that are also in memory. The default of 128 exceeds the pod's limit.
  storage.max_chunks_up: 32
  # Longest wait between two attempts to send the same lines, in seconds.
  scheduler.base: 1
  scheduler.cap: 10
  # By default, text that is not ASCII is escaped to up to three times its size, and a chunk can exceed the loggers' limit.
  json.escape_unicode: off

pipeline:
  inputs:
    - name: tail
      tag: kube.*
      path: ${LOG_DIR}/*.log
      # The leader prints what it stores: its own log must not go round for ever.
      exclude_path: ${LOG_DIR}/*distributed-logger*_logger-*.log
      multiline.parser: cri
      db: ${STATE_DIR}/positions.db
      read_from_head: true
      # New containers are found within so many seconds; a minute unless told.
      refresh_interval: 2
      # By default, a line above 32 KiB ends the reading of its file.
      buffer_max_size: 1M
      skip_long_lines: true
      storage.type: filesystem

  filters:
    # Adds the names of pod, namespace and container. It takes them from the file's name, so it needs no access to the API.
    - name: kubernetes
      match: '*'
      use_tag_for_meta: true

  outputs:
    - name: http
      match: '*'
      # Any logger would do. The leader's Service saves a hop.
      host: ${LEADER_HOST}
      port: ${LEADER_PORT}
      uri: /api/v1/lines
      format: json_lines
      # The runtime's time is in the field `time` already.
      json_date_key: false
      # Until it is acknowledged, however long that takes. By default, a chunk is dropped after one repeat.
      retry_limit: no_limits
      # The queue on the node's disk. Beyond this size its oldest chunks are dropped.
      storage.total_limit_size: 1G
      log_response_payload: false
      # Longer than a logger waits for a leader and for the commit.
      http.response_timeout: 30s
