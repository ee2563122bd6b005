"""Uses the example broker with librdkafka. Arguments: BOOTSTRAP COUNT."""

import logging
import sys
from logging.handlers import BufferingHandler

from confluent_kafka import Consumer, Producer, TopicPartition

TOPIC = "librdkafka"


def main(bootstrap: str, count: int) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "compression.type": "lz4"})
    for i in range(count):
        producer.produce(TOPIC, b"%d" % i, timestamp=1000 + i)
    assert producer.flush(30) == 0

    # librdkafka only logs a response that it can't parse.
    warnings = BufferingHandler(sys.maxsize)
    logger = logging.getLogger("librdkafka")
    logger.addHandler(warnings)
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": TOPIC,
            "auto.offset.reset": "earliest",
            "fetch.wait.max.ms": 50,
            "logger": logger,
        }
    )
    consumer.subscribe([TOPIC])
    values = [record.value() for record in consumer.consume(count, 30)]
    assert values == [b"%d" % i for i in range(count)], len(values)
    assert consumer.poll(1) is None
    assert not warnings.buffer, warnings.buffer[0].getMessage()

    found = consumer.offsets_for_times([TopicPartition(TOPIC, 0, 1007)], 30)
    assert found[0].offset == 7, found
    consumer.seek(TopicPartition(TOPIC, 0, count + 100))
    assert [record.offset() for record in consumer.consume(1, 30)] == [0]
    consumer.close()


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
