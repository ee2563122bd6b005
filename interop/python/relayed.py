"""Sends 100 records with librdkafka for each line of standard input, and then prints "done".
Arguments: BOOTSTRAP TOPIC ACKS."""

import faulthandler
import signal
import sys

from confluent_kafka import KafkaException, Producer

faulthandler.register(signal.SIGQUIT)
bootstrap, topic, acks = sys.argv[1:4]
producer = Producer({"bootstrap.servers": bootstrap, "acks": acks, "delivery.timeout.ms": 15000})
for _ in sys.stdin:
    try:
        for i in range(100):
            producer.produce(topic, b"value", str(i))
    except KafkaException as refusal:  # librdkafka remembers that a topic is denied
        print(refusal, file=sys.stderr)
    producer.flush()
    print("done", flush=True)
