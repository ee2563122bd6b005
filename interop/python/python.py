"""The kafka-python part of the interop run. Arguments: MODE BOOTSTRAP PREFIX CLUSTER
OFFSET CERTS, as for franz-go."""
import logging
import socket
import sys
import threading
import time

from kafka import KafkaConsumer, KafkaProducer
from kafka.admin import KafkaAdminClient, NewTopic

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(threadName)s %(name)s: %(message)s")
mode, bootstrap, prefix, cluster, offset, certs = sys.argv[1:7]
offset = int(offset)
host = bootstrap.split(":")[0]
base = {"bootstrap_servers": bootstrap}
if certs:
    base.update(security_protocol="SASL_SSL", sasl_mechanism="PLAIN", sasl_plain_username="alice", sasl_plain_password="alice-secret",
                ssl_cafile=certs + "/ca.pem", ssl_certfile=certs + "/client.pem", ssl_keyfile=certs + "/client.pem")
    find = socket.getaddrinfo  # the names of the run are in no DNS
    socket.getaddrinfo = lambda name, *more, **named: find("127.0.0.1", *more, **named)
topic = prefix + "-python"
group = prefix + "-python-group"


def check(name, f):
    try:
        print("ok", name, f(), flush=True)
    except Exception as e:  # whatever it is, it is the result
        print("FAIL", name, repr(e), flush=True)


def producer(**more):
    return KafkaProducer(**base, acks="all", retries=100, **more)


def consumer(name, **more):
    return KafkaConsumer(**base, group_id=name, auto_offset_reset="earliest",
                         enable_auto_commit=False, fetch_max_wait_ms=300, **more)


def admin():
    a = KafkaAdminClient(**base)
    a.create_topics([NewTopic(topic, 3, 3)])
    d = a.describe_cluster()
    for b in d["brokers"]:
        number = b.get("node_id", b.get("broker_id"))
        assert number > offset and b["host"].endswith(host), b
    assert len(d["brokers"]) == 3, d
    assert not cluster or d["cluster_id"] == cluster, d
    a.close()
    return "%d brokers of %s" % (len(d["brokers"]), d["cluster_id"])


codecs = [None, "gzip", "snappy", "lz4", "zstd"]
each = 20


def compress():
    for codec in codecs:
        p = producer(compression_type=codec)
        sent = [p.send(topic, key=b"%d" % i, value=b"%s value value value %d" % (str(codec).encode(), i)) for i in range(each)]
        for f in sent:
            f.get(timeout=30)
        p.close()
    return each * len(codecs)


def classic():
    c = consumer(group)
    c.subscribe([topic])
    n, end = 0, time.time() + 60
    while n < each * len(codecs) and time.time() < end:
        n += sum(len(r) for r in c.poll(timeout_ms=500).values())
    assert n == each * len(codecs), n
    c.commit()
    c.close()
    return n


def commit():
    a = KafkaAdminClient(**base)
    offsets = a.list_group_offsets(group) if hasattr(a, "list_group_offsets") else a.list_consumer_group_offsets(group)
    if offsets and not hasattr(next(iter(offsets.values())), "offset"):
        offsets = offsets[group]
    a.close()
    total = sum(o.offset for o in offsets.values())
    assert total == each * len(codecs), offsets
    return total


def describe():
    a = KafkaAdminClient(**base)
    got = a.describe_groups([group]) if hasattr(a, "describe_groups") else a.describe_consumer_groups([group])
    a.close()
    assert len(got) == 1, got
    return "1 group"


def transaction():
    p = producer(transactional_id=prefix + "-python-tx")
    p.init_transactions()
    for end in (p.abort_transaction, p.commit_transaction):
        p.begin_transaction()
        p.send(topic + "-tx", b"%s" % end.__name__.encode()).get(timeout=30)
        end()
    p.close()
    c = consumer(None, isolation_level="read_committed")
    c.subscribe([topic + "-tx"])
    got, end = [], time.time() + 30
    while not got and time.time() < end:
        for records in c.poll(timeout_ms=500).values():
            got += [r.value for r in records]
    c.close()
    assert got == [b"commit_transaction"], got
    return len(got)


def stream():
    name = topic + "-stream"
    a = KafkaAdminClient(**base)
    a.create_topics([NewTopic(name, 3, 3)])
    a.close()
    stop, renew = threading.Event(), threading.Event()

    def listen():
        """A line of input asks for new clients, and the end of input stops the stream."""
        for _ in sys.stdin:
            renew.set()
        stop.set()

    threading.Thread(target=listen, daemon=True).start()
    p, c = producer(enable_idempotence=True), consumer(name)
    c.subscribe([name])
    n, got, longest = 0, set(), 0

    def read(ms):
        for records in c.poll(timeout_ms=ms).values():
            got.update(r.value for r in records)

    while not stop.is_set():
        if renew.is_set():
            renew.clear()
            logging.info("starting anew after %d records", n)
            p.close()
            c.close(timeout_ms=5000)
            # A new group doesn't wait for the old member, which may have failed to leave.
            p, c = producer(enable_idempotence=True), consumer("%s-%d" % (name, n))
            c.subscribe([name])
        begun = time.time()
        for f in [p.send(name, b"%d" % i) for i in range(n, n + 500)]:
            f.get(timeout=120)
        longest = max(longest, time.time() - begun)
        n += 500
        read(30)
    end = time.time() + 90
    while len(got) < n and time.time() < end:
        read(500)
    p.close()
    c.close()
    assert n and len(got) == n, "read %d of %d" % (len(got), n)
    return "%d %f" % (n, longest)


if mode == "stream":
    check("stream", stream)
else:
    for name, f in (("admin", admin), ("compress", compress), ("classic", classic), ("commit", commit), ("describe", describe), ("txn", transaction)):
        check(name, f)
