"""Reads `pods.*`, or the topics of $PATTERN, with librdkafka, and prints the values.

In a classic group, librdkafka assigns nothing to a member of more than 10,000 topics. With the consumer protocol, the logger assigns.
"""
import os
import sys

from confluent_kafka import Consumer

consumer = Consumer({
    'bootstrap.servers': sys.argv[1],
    'group.id': sys.argv[2],
    'group.protocol': 'consumer',
    'auto.offset.reset': 'earliest',
    # Further arguments are settings.
    **dict(setting.split('=', 1) for setting in sys.argv[3:]),
})
consumer.subscribe([os.environ.get('PATTERN', '^pods[.].*')])
while True:
    message = consumer.poll(1)
    if message is None:
        continue
    if message.error():
        print(message.error(), file=sys.stderr)
    else:
        print(message.value().decode(), flush=True)
