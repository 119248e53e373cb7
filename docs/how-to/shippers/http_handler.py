# Python without any package: import this, then use `logging` as usual. See docs/reference/shippers.md.
import atexit
import logging
import os
import queue
from logging.handlers import HTTPHandler, QueueHandler, QueueListener

# The loggers take the password as the token. HTTPHandler ignores the response, so a wrong token loses records silently.
handler = HTTPHandler("127.0.0.1:8081", "/api/v1/lines", method="POST", credentials=("python", os.environ["DLOG_TOKEN"]))

# HTTPHandler alone blocks the caller, and sends "order %s" without its arguments. The queue fixes both.
records = queue.Queue(65536)
listener = QueueListener(records, handler)
listener.start()
atexit.register(listener.stop)

logging.getLogger().addHandler(QueueHandler(records))
logging.getLogger().setLevel(logging.INFO)
