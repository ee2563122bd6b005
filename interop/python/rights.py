"""librdkafka with the least rights. leastrights.go describes the roles and arguments."""

import sys
from contextlib import closing

from confluent_kafka import Consumer, KafkaException, Producer

NAME, PRODUCER, COPIER, CONSUMER = sys.argv[1:]
VALUES = [b"a", b"b", b"c"]


def member(address: str, group: str, protocol: str) -> Consumer:
    return Consumer(
        {
            "bootstrap.servers": address,
            "group.id": group,
            "group.protocol": protocol,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )


def read(consumer: Consumer, topic: str) -> list[bytes | None]:
    consumer.subscribe([topic])
    values: list[bytes | None] = []
    while len(values) < len(VALUES):
        for message in consumer.consume(1, 0.2):
            if message.error():
                raise KafkaException(message.error())
            values.append(message.value())
    assert values == VALUES, values
    return values


producer = Producer({"bootstrap.servers": PRODUCER, "enable.idempotence": True})
for sent in VALUES:
    producer.produce(NAME + ".in", sent)
producer.flush()

with closing(member(COPIER, NAME + ".copier", "classic")) as source:
    copier = Producer({"bootstrap.servers": COPIER, "transactional.id": NAME + ".txn"})
    copier.init_transactions()
    copier.begin_transaction()
    for value in read(source, NAME + ".in"):
        copier.produce(NAME + ".out", value)
    offsets = source.position(source.assignment())
    copier.send_offsets_to_transaction(offsets, source.consumer_group_metadata())
    copier.commit_transaction()

with closing(member(CONSUMER, NAME + ".consumer", "consumer")) as sink:
    read(sink, NAME + ".out")
    sink.commit(asynchronous=False)
