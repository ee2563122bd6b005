"""The librdkafka client of the part "router". interop/routed.go describes what it does and prints.
Arguments: BOOTSTRAP TOPIC TRANSACTIONAL_TOPIC"""
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition

bootstrap, plain_topic, transactional_topic = sys.argv[1:4]
stop_producing, stop_consuming = threading.Event(), threading.Event()


def say(name: str, value: str) -> None:
    os.write(1, f"{name} {value}\n".encode())  # one write, so that the lines of threads don't mix


def text(message: Message) -> str:
    return (message.value() or b"").decode()


def fail(args: threading.ExceptHookArgs) -> None:
    traceback.print_exception(args.exc_value)
    os._exit(1)


def start(job: Callable[[], None]) -> threading.Thread:
    thread = threading.Thread(target=job)
    thread.start()
    return thread


def delivered(error: KafkaError | None, message: Message) -> None:
    if error:
        say("failed", str(error))
    else:
        say("acknowledged", text(message))


def produce(topic: str) -> None:
    p = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    n = 0
    while not stop_producing.is_set():
        p.produce(topic, b"%d" % n, b"%d" % n, on_delivery=delivered)
        p.poll(0)
        n += 1
        time.sleep(0.005)
    p.flush()


def transact(topic: str) -> None:
    p = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic})
    group = Consumer({"bootstrap.servers": bootstrap, "group.id": topic + "-offsets"})
    p.init_transactions()
    first = 0
    while not stop_producing.is_set():
        values = range(first, first + 10)
        p.begin_transaction()
        for n in values:
            p.produce(topic, b"%d" % n, b"%d" % n)
        p.flush()
        p.send_offsets_to_transaction([TopicPartition(topic, 0, first)], group.consumer_group_metadata())
        if first % 30 == 0:
            p.abort_transaction()
        else:
            p.commit_transaction()
            for n in values:
                say("committed", str(n))
        first += 10
        time.sleep(0.1)
    group.close()


def consume(topic: str, name: str, protocol: str) -> None:
    # read_committed is librdkafka's default.
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": f"{topic}-{name}", "group.protocol": protocol, "auto.offset.reset": "earliest"})
    c.subscribe([topic])
    while not stop_consuming.is_set():
        for message in c.consume(1000, 0.2):
            if message.error():
                print(name, message.error(), file=sys.stderr)
            else:
                say(name, text(message))
    c.close()


threading.excepthook = fail
producers = [start(lambda: produce(plain_topic)), start(lambda: transact(transactional_topic))]
start(lambda: consume(plain_topic, "classic", "classic"))
start(lambda: consume(plain_topic, "consumer", "consumer"))
start(lambda: consume(transactional_topic, "isolated", "classic"))
sys.stdin.readline()
stop_producing.set()
for producer in producers:
    producer.join()
say("stopped", "0")
sys.stdin.read()
stop_consuming.set()
