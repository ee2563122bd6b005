"""Prints each record's partition, offset and checksum.

Arguments: BOOTSTRAP TOPIC ISOLATION COUNT, and the first offset of each partition.
"""

import sys
import zlib

from confluent_kafka import Consumer, TopicPartition


def main(bootstrap: str, topic: str, level: str, left: int, starts: list[int]) -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": topic,
            "isolation.level": level,
        }
    )
    consumer.assign([TopicPartition(topic, p, at) for p, at in enumerate(starts)])
    while left > 0:
        for record in consumer.consume(min(left, 1000), 1):
            assert not record.error(), record.error()
            checksum = zlib.crc32(record.value() or b"")
            print(record.partition(), record.offset(), checksum)
            left -= 1
    consumer.close()


if __name__ == "__main__":
    offsets = [int(offset) for offset in sys.argv[5:]]
    main(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4]), offsets)
