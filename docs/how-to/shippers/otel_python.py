# OpenTelemetry's SDK for Python: import this, then use `logging` as usual. See docs/reference/shippers.md.
# pip install opentelemetry-sdk opentelemetry-exporter-otlp-proto-http opentelemetry-instrumentation-logging
import logging
import os

from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.instrumentation.logging.handler import LoggingHandler
from opentelemetry.sdk._logs import LoggerProvider
from opentelemetry.sdk._logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.resources import Resource

exporter = OTLPLogExporter(
    endpoint="http://127.0.0.1:8081/v1/logs",
    headers={"Authorization": f"Bearer {os.environ['DLOG_TOKEN']}"},
    # A batch is dropped after so many seconds, or after six attempts. The default is 10.
    timeout=30,
)

provider = LoggerProvider(resource=Resource({"service.name": "checkout"}))
# The queue holds what is logged during a failover. Beyond it, by default beyond 2,048, records are dropped.
provider.add_log_record_processor(BatchLogRecordProcessor(exporter, max_queue_size=65536))

# Also prints the records. Without that, the exporter's own failures would be seen nowhere.
logging.basicConfig(level=logging.INFO)
logging.getLogger().addHandler(LoggingHandler(logger_provider=provider))
