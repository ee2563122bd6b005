"""librdkafka at examples/gateway. gateway.go describes the scenarios. Argument: BOOTSTRAP."""

import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

PLAIN, SECRET, DENIED = "alice.librdkafka", "alice.librdkafka.secret", "bob.private"
CONFIG: dict[str, str | int | float | bool] = {
    "bootstrap.servers": sys.argv[1],
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": "alice",
    "sasl.password": "alice-secret",
}


@contextmanager
def scenario(name: str) -> Iterator[None]:
    begun = time.monotonic()
    yield
    print("ok", name, time.monotonic() - begun, flush=True)


@contextmanager
def refused(code: int) -> Iterator[None]:
    try:
        yield
    except KafkaException as e:
        if e.args[0].code() != code:
            raise
    else:
        raise AssertionError(f"no error {code}")


def send(producer: Producer, topic: str, value: bytes) -> None:
    results: list[KafkaError | None] = []
    producer.produce(topic, value, on_delivery=lambda error, _: results.append(error))
    while not results:
        producer.poll(0.05)
    if results[0]:
        raise KafkaException(results[0])


def read(group: str, protocol: str, count: int, *topics: str) -> list[bytes]:
    config = {**CONFIG, "group.id": group, "group.protocol": protocol}
    values: list[bytes] = []
    with closing(Consumer({**config, "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe(list(topics))
        while len(values) < count:
            for record in consumer.consume(count, 0.2):
                if record.error():
                    raise KafkaException(record.error())
                values.append(record.value() or b"")
    return sorted(values)


def main() -> None:
    producer = Producer(CONFIG)
    send(producer, PLAIN, b"first")
    with scenario("slow-key"):
        producer.produce(SECRET, b"secret")
        producer.flush(0.2)  # lets the first record go ahead
        send(producer, PLAIN, b"plain")
        assert producer.flush(0.1) > 0, "the other topic has waited for the key"
        assert producer.flush(30) == 0
    with scenario("decrypt"):
        values = read(PLAIN, "consumer", 3, PLAIN, SECRET)
        assert values == [b"first", b"plain", b"secret"], values
    with scenario("bad-record"), refused(KafkaError.RESOURCE_NOT_FOUND):
        read(PLAIN + ".bad", "consumer", 1, PLAIN + ".bad.secret")
    with scenario("bulk"):  # gateway.go counts the records
        compressing = Producer({**CONFIG, "compression.type": "zstd", "linger.ms": 100})
        for bulk in (producer, compressing):
            for size, count in ((1000, 3000), (1, 100_000)):
                for _ in range(count):
                    bulk.produce(PLAIN + ".bulk.secret", bytes(size))
                assert bulk.flush(30) == 0
    with scenario("produce"), refused(KafkaError.TOPIC_AUTHORIZATION_FAILED):
        send(producer, DENIED, b"x")
    with scenario("consume"):
        for protocol in ("classic", "consumer"):
            with refused(KafkaError.TOPIC_AUTHORIZATION_FAILED):
                read(PLAIN + protocol, protocol, 1, DENIED)
            with refused(KafkaError.GROUP_AUTHORIZATION_FAILED):
                read(DENIED, protocol, 1, PLAIN)
    with scenario("txn"):
        with refused(KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED):
            Producer({**CONFIG, "transactional.id": DENIED}).init_transactions(30)
        own = Producer({**CONFIG, "transactional.id": PLAIN})
        own.init_transactions(30)
        own.begin_transaction()
        send(own, SECRET, b"secret")
        own.commit_transaction(30)
        own.begin_transaction()
        with refused(KafkaError.TOPIC_AUTHORIZATION_FAILED):
            send(own, DENIED, b"x")
        own.abort_transaction(30)
    with scenario("admin"):
        admin = AdminClient(CONFIG)
        created = admin.create_topics([NewTopic(PLAIN + ".new"), NewTopic("bob.new")])
        created[PLAIN + ".new"].result()
        with refused(KafkaError.TOPIC_AUTHORIZATION_FAILED):
            created["bob.new"].result()
        with refused(KafkaError.TOPIC_AUTHORIZATION_FAILED):
            admin.delete_topics([DENIED])[DENIED].result()
        topics = admin.list_topics(timeout=30).topics
        assert PLAIN in topics and DENIED not in topics, topics


if __name__ == "__main__":
    main()
