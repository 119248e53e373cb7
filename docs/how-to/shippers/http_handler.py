# Python without any package: import this, then use `logging` as usual. See docs/reference/shippers.md.
import atexit
import logging
import queue
from logging.handlers import HTTPHandler, QueueHandler, QueueListener

# HTTPHandler alone blocks the caller, and sends "order %s" without its arguments. The queue mends both.
records = queue.Queue(65536)
listener = QueueListener(records, HTTPHandler("127.0.0.1:8081", "/api/v1/lines", method="POST"))
listener.start()
atexit.register(listener.stop)

logging.getLogger().addHandler(QueueHandler(records))
logging.getLogger().setLevel(logging.INFO)
