"""Makes a round trip with librdkafka for each line of standard input, as embedded.go describes.
Arguments: BOOTSTRAP NAME."""

import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

BOOTSTRAP, NAME = sys.argv[1:]
TOPICS = [f"{NAME}-orders", f"{NAME}-clicks"]


def send(producer: Producer, records: list[tuple[str, str, bytes]]) -> set[int]:
    """Sends records of topic, key and value, and returns their error codes."""
    codes: set[int] = set()
    for topic, key, value in records:
        try:
            producer.produce(topic, value, key, on_delivery=lambda error, _: codes.add(error.code() if error else 0))
        except KafkaException as refusal:  # librdkafka remembers that a topic is denied
            codes.add(refusal.args[0].code())
    producer.flush()
    return codes


def main() -> None:
    producer = Producer({"bootstrap.servers": BOOTSTRAP})
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": NAME, "auto.offset.reset": "earliest"})
    consumer.subscribe(TOPICS)
    seen: set[bytes | None] = set()
    sent = 0
    for line in sys.stdin:
        if denied := line.strip():
            codes = send(producer, [(denied, "", b"v")])
            if codes != {KafkaError.TOPIC_AUTHORIZATION_FAILED}:
                sys.exit(f"a record for {denied} got the codes {codes}")
        codes = send(producer, [(TOPICS[i % 2], str(sent + i), b"v" * i * i) for i in range(200)])
        if codes != {0}:
            sys.exit(f"records for allowed topics got the codes {codes}")
        sent += 200
        while len(seen) < sent:
            seen.update(message.key() for message in consumer.consume(200, 0.2) if not message.error())
        try:
            consumer.commit(asynchronous=False)
        except KafkaException as failure:
            if failure.args[0].code() != KafkaError._NO_OFFSET:  # the automatic commit came first
                raise
        print("done", flush=True)


main()
