"""A consumer in a group, with confluent-kafka. Arguments: BOOTSTRAP TOPIC SETTINGS, the last as a Python expression."""

import sys
import time  # The settings use it.

from confluent_kafka import Consumer

bootstrap, topic, settings = sys.argv[1:]
consumer = Consumer(
    eval(settings)
    | {
        "bootstrap.servers": bootstrap,
        "security.protocol": "SASL_PLAINTEXT",
        "group.id": "librdkafka",
        "auto.offset.reset": "earliest",
    }
)
consumer.subscribe([topic])
while True:
    message = consumer.poll(0.2)
    if message is not None and message.error() is not None:
        sys.exit(str(message.error()))
    if message is not None:
        print("read", message.value().decode(), flush=True)
