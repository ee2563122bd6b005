"""Prints each record's partition, offset and checksum.

Arguments: BOOTSTRAP TOPIC PARTITIONS ISOLATION COUNT.
"""

import sys
import zlib

from confluent_kafka import Consumer, TopicPartition


def main(bootstrap: str, topic: str, partitions: int, level: str, left: int) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": topic,
            "isolation.level": level,
        }
    )
    consumer.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
    while left > 0:
        for record in consumer.consume(min(left, 1000), 1):
            assert not record.error(), record.error()
            checksum = zlib.crc32(record.value() or b"")
            print(record.partition(), record.offset(), checksum)
            left -= 1
    consumer.close()


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4], int(sys.argv[5]))
