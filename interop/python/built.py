"""Prints records as Kafka's console consumer does. Arguments: BOOTSTRAP TOPIC COUNT."""

import sys

from confluent_kafka import Consumer, TopicPartition


def main(bootstrap: str, topic: str, count: int) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": topic,
            "check.crcs": True,
            "enable.auto.commit": False,  # the broker may have no groups
        }
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    for record in consumer.consume(count, 60):
        assert not record.error(), record.error()
        pairs = [b"%s:%s" % (k.encode(), v) for k, v in record.headers() or []]
        headers, key = b",".join(pairs) or b"NO_HEADERS", record.key() or b"null"
        line = b"Offset:%d\t%s\t%s\t%s\n"
        sys.stdout.buffer.write(line % (record.offset(), headers, key, record.value()))
    consumer.close()


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
