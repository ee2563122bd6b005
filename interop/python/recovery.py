"""librdkafka behind each policy. recovery.go describes the arguments and the output."""

import os
import sys
import threading
import time
from collections.abc import Callable, Iterable

from confluent_kafka import Consumer, KafkaException, Message, Producer, ShareConsumer

PRINTING = threading.Lock()


def say(*words: object) -> None:
    with PRINTING:
        print(*words, flush=True)


def report(group: str, poll: Callable[[], Iterable[Message]]) -> None:
    while True:
        try:
            for message in poll():
                if message.error():
                    say("error", group, message.error())
                else:
                    say("got", group, message.topic(), (message.key() or b"").decode(), (message.value() or b"").decode())
        except KafkaException as error:
            say("error", group, error)
            time.sleep(1)


def consume(name: str, address: str, protocol: str) -> None:
    group = f"{name}-librdkafka-{protocol}"
    topics = [f"{name}-open", f"{name}-secret"]
    config = {"bootstrap.servers": address, "group.id": group}
    if protocol == "share":
        share = ShareConsumer(config)
        share.subscribe(topics)
        report(group, lambda: share.poll(1))
    else:
        consumer = Consumer({**config, "group.protocol": protocol, "auto.offset.reset": "earliest"})
        consumer.subscribe(topics)
        report(group, lambda: consumer.consume(100, 1))


def main() -> None:
    for name, address in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
        producer = Producer({"bootstrap.servers": address})
        producer.produce(f"{name}-open", b"plain", b"librdkafka")
        producer.flush()
        for protocol in ("classic", "consumer", "share"):
            threading.Thread(target=consume, args=(name, address, protocol)).start()
    sys.stdin.read()
    os._exit(0)  # the consumers poll for ever


main()
