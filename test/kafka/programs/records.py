"""Creates, writes and reads topics for the tests of programs, on loggers and on Kafka alike.

records.py create BOOTSTRAP TOPIC PARTITIONS SETTINGS
records.py write BOOTSTRAP TOPIC RECORDS    a JSON list of {key, value, timestamp}; only the value is required
records.py read BOOTSTRAP TOPIC             prints such a list, with `isCreateTime`; empty if there is no such topic

It logs in with DLOG_TOKEN, if that is set.
"""

import json
import os
import sys

from confluent_kafka import OFFSET_BEGINNING, TIMESTAMP_CREATE_TIME, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

command, bootstrap, topic = sys.argv[1:4]
settings = {"bootstrap.servers": bootstrap, "log_level": 0}
if token := os.environ.get("DLOG_TOKEN"):
    settings |= {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "test", "sasl.password": token}


def create(partitions: str, config: str) -> None:
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(topic, int(partitions), config=json.loads(config))])[topic].result()


def write(records: str) -> None:
    errors = []
    # Java's partitioner, so that Streams finds each key where it expects it.
    producer = Producer({**settings, "enable.idempotence": True, "partitioner": "murmur2_random"})
    for record in json.loads(records):
        producer.produce(topic, on_delivery=lambda error, _: error and errors.append(error), **record)
    producer.flush()
    if errors:
        sys.exit(str(errors))


def read() -> None:
    consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
    topics = consumer.list_topics().topics
    left = set(topics[topic].partitions if topic in topics else ())
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in left])
    records = []
    while left:
        message = consumer.poll()
        if message.error():
            left.discard(message.partition())
            continue
        # Each byte becomes one character, since some values are binary.
        key, value = (part and part.decode("latin-1") for part in (message.key(), message.value()))
        kind, timestamp = message.timestamp()
        records.append({"key": key, "value": value, "timestamp": timestamp, "isCreateTime": kind == TIMESTAMP_CREATE_TIME})
    print(json.dumps(records))


{"create": create, "write": write, "read": read}[command](*sys.argv[4:])
