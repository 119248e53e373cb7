# Vector: appends the lines of files over HTTP. See docs/reference/shippers.md.
data_dir: /var/lib/vector

sources:
  files:
    type: file
    include: [/var/log/app/*.log]
    # Longer lines are dropped; by default those above 100 KiB.
    max_line_bytes: 900000

sinks:
  loggers:
    type: http
    inputs: [files]
    uri: http://127.0.0.1:8081/api/v1/lines
    # JSON with the line in `message`, and with `file` and `host`. The codec `text` stores the line alone.
    encoding: { codec: json }
    framing: { method: newline_delimited }
    # Vector measures a batch before it encodes it, and drops one that is refused as too large.
    batch: { max_bytes: 1000000 }
    # One request at a time keeps the order.
    request: { concurrency: none }
    # The position in a file advances only when its lines are acknowledged.
    acknowledgements: { enabled: true }
