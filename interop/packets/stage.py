"""Stages failures between real clients and a real broker, and captures them with tcpdump.

It writes testdata/packets/staged/SCENE.CLIENT.pcap.gz, and what tshark finds in all captures.
testdata/packets/README.md says what it needs.
"""

import argparse
import contextlib
import gzip
import multiprocessing
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import confluent_kafka
import kafka

HOST = "127.0.0.1"
# The listeners have the ports from FIRST_PORT on. Nothing listens at the port before that one.
FIRST_PORT = 26092
LISTENERS = {
    "PLAIN": "PLAINTEXT",
    "ASTRAY": "PLAINTEXT",
    "TLS13": "SSL",
    "TLS12": "SSL",
    "SASL": "SASL_PLAINTEXT",
    "BETWEEN": "PLAINTEXT",
    "QUORUM": "PLAINTEXT",
}
PORTS = {name: FIRST_PORT + i for i, name in enumerate(LISTENERS)}
CLIENTS = ("java", "librdkafka", "python")
LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
JAVA = ["java", "-Xmx400m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


@dataclass(frozen=True)
class Scene:
    """A client produces one record. In a healthy scene, it then consumes it in a group."""

    name: str
    listener: str = "PLAIN"
    protocol: str = "PLAINTEXT"
    clients: tuple[str, ...] = CLIENTS
    ca: str = "ca.pem"
    password: str = "secret"
    size: int = 10
    old: bool = False  # the client speaks only TLS 1.2, or the versions of Kafka 0.10

    @property
    def healthy(self) -> bool:
        return self.name.startswith("healthy")

    @property
    def address(self) -> str:
        return f"{HOST}:{PORTS[self.listener]}"

    @property
    def timeout_ms(self) -> int:
        return 30_000 if self.healthy else 4000


SCENES = [
    Scene("healthy"),
    Scene("healthy-sasl", "SASL", "SASL_PLAINTEXT"),
    Scene("healthy-tls", "TLS13", "SSL"),
    Scene("advertised", "ASTRAY"),
    Scene("tls-version", "TLS13", "SSL", ("java",), old=True),
    Scene("unknown-ca-tls12", "TLS12", "SSL", ca="other.pem"),
    Scene("unknown-ca-tls13", "TLS13", "SSL", ca="other.pem"),
    Scene("password", "SASL", "SASL_PLAINTEXT", password="wrong"),
    Scene("too-large", size=200_000),
    Scene("too-large-for-topic", size=20_000),
    Scene("version", clients=("python",), old=True),
    Scene("tls-at-plaintext", "PLAIN", "SSL"),
    Scene("plaintext-at-tls", "TLS13"),
    Scene("no-login", "SASL"),
]


def run(*command: str) -> None:
    subprocess.run(command, check=True, capture_output=True, timeout=300)


def write_properties(name: str, settings: dict[str, str | int]) -> None:
    Path(name).write_text("".join(f"{key}={value}\n" for key, value in settings.items()))


def java(scene: Scene, topic: str) -> None:
    write_properties("client.properties", {
        "security.protocol": scene.protocol,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": scene.ca,
        "ssl.enabled.protocols": "TLSv1.2" if scene.old else "TLSv1.2,TLSv1.3",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{LOGIN} username="alice" password="{scene.password}";',
        "max.block.ms": 30_000 if scene.size > 1000 else scene.timeout_ms,
        "request.timeout.ms": scene.timeout_ms,
        "delivery.timeout.ms": scene.timeout_ms + 1000,
        "reconnect.backoff.ms": 1000,
    })
    common = ["--bootstrap-server", scene.address, "--topic", topic]
    common += ["--command-config", "client.properties"]
    subprocess.run(
        [*JAVA, "org.apache.kafka.tools.ConsoleProducer", *common, "--sync"],
        input=b"x" * scene.size, check=True, capture_output=True, timeout=120,
    )
    if scene.healthy:
        consumer = "org.apache.kafka.tools.consumer.ConsoleConsumer"
        run(*JAVA, consumer, *common, "--group", topic, "--from-beginning", "--max-messages", "1")


def librdkafka(scene: Scene, topic: str) -> None:
    settings: dict[str, str | int] = {
        "bootstrap.servers": scene.address,
        "security.protocol": scene.protocol,
        "ssl.ca.location": scene.ca,
        "sasl.mechanism": "PLAIN",
        "sasl.username": "alice",
        "sasl.password": scene.password,
        "reconnect.backoff.ms": 1000,
    }
    producer = confluent_kafka.Producer(settings)
    results: list[confluent_kafka.KafkaError | None] = []
    producer.produce(topic, b"x" * scene.size, on_delivery=lambda error, _: results.append(error))
    producer.flush(scene.timeout_ms / 1000)
    assert results == [None], results
    if scene.healthy:
        group = {"group.id": topic, "auto.offset.reset": "earliest"}
        consumer = confluent_kafka.Consumer({**settings, **group})
        consumer.subscribe([topic])
        message = consumer.poll(60)
        assert message and not message.error()
        consumer.close()


def python(scene: Scene, topic: str) -> None:
    settings = {
        "bootstrap_servers": scene.address,
        "security_protocol": scene.protocol,
        "ssl_cafile": scene.ca,
        "sasl_mechanism": "PLAIN",
        "sasl_plain_username": "alice",
        "sasl_plain_password": scene.password,
        "reconnect_backoff_ms": 1000,
        "retry_backoff_ms": 1000,
        "bootstrap_timeout_ms": scene.timeout_ms,
        "api_version": (0, 10, 0) if scene.old else None,
    }
    producer = kafka.KafkaProducer(max_block_ms=scene.timeout_ms, **settings)
    producer.send(topic, b"x" * scene.size).get(scene.timeout_ms / 1000)
    producer.close()
    if scene.healthy:
        consumer = kafka.KafkaConsumer(
            topic, group_id=topic, auto_offset_reset="earliest", **settings
        )
        next(consumer)
        consumer.close()


def make_certificates() -> None:
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    signed = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", f"subjectAltName=IP:{HOST}"]
    for name in ("ca", "other", "broker"):
        files = ["-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem"]
        run(*new, *files, *(signed if name == "broker" else []))
    Path("keystore.pem").write_text(Path("broker.key").read_text() + Path("broker.pem").read_text())


@contextlib.contextmanager
def broker() -> Iterator[None]:
    def listeners(ports: dict[str, int]) -> str:
        return ",".join(f"{name}://{HOST}:{port}" for name, port in ports.items())

    write_properties("server.properties", {
        "process.roles": "broker,controller",
        "node.id": 1,
        "listeners": listeners(PORTS),
        "advertised.listeners": listeners(PORTS | {"ASTRAY": FIRST_PORT - 1}),
        "listener.security.protocol.map": ",".join(f"{n}:{p}" for n, p in LISTENERS.items()),
        "inter.broker.listener.name": "BETWEEN",
        "controller.listener.names": "QUORUM",
        "controller.quorum.voters": f"1@{HOST}:{PORTS['QUORUM']}",
        "log.dirs": "data",
        "log.cleaner.dedupe.buffer.size": 4 << 20,
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": 1,
        "socket.request.max.bytes": 100_000,
        "message.max.bytes": 10_000,
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": "keystore.pem",
        "listener.name.tls13.ssl.enabled.protocols": "TLSv1.3",
        "listener.name.tls12.ssl.enabled.protocols": "TLSv1.2",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl.plain.sasl.jaas.config": f'{LOGIN} user_alice="secret";',
    })
    run(*JAVA, "kafka.tools.StorageTool", "format", "-t", "staged", "-c", "server.properties")
    command = [*JAVA, "kafka.Kafka", "server.properties"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            while process.poll() is None:
                with socket.socket() as probe:
                    if probe.connect_ex((HOST, FIRST_PORT)) == 0:
                        break
                time.sleep(1)
            assert process.poll() is None, "the broker didn't start"
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def capture(file: Path) -> Iterator[None]:
    command = ["tcpdump", "-i", "lo", "--immediate-mode", "-B", "65536", "-U", "-w", "-"]
    command += [f"tcp portrange {FIRST_PORT - 1}-{PORTS['SASL']}"]
    with tempfile.TemporaryFile() as packets:
        with subprocess.Popen(command, stdout=packets, stderr=subprocess.PIPE) as process:
            try:
                assert process.stderr
                line = process.stderr.readline()
                assert b"listening" in line, line
                yield
                time.sleep(1)  # for the packets that close the connections
            finally:
                process.terminate()
        packets.seek(0)
        file.write_bytes(gzip.compress(packets.read(), mtime=0))


def play(scene: Scene, client: str, out: Path) -> None:
    act = {"java": java, "librdkafka": librdkafka, "python": python}[client]
    process = multiprocessing.Process(target=act, args=(scene, f"{scene.name}-{client}"))
    with capture(out / f"{scene.name}.{client}.pcap.gz"):
        process.start()
        process.join(180)
        process.kill()
    print(scene.name, client, "exit code", process.exitcode, flush=True)
    assert (process.exitcode == 0) == scene.healthy


def list_frames(folder: Path) -> None:
    """Writes a line per capture: its name, and the size and correlation id of each frame."""
    command = ["tshark", "-d", f"tcp.port=={FIRST_PORT}-{PORTS['SASL']},kafka", "-T", "fields"]
    command += ["-Y", "kafka.correlation_id", "-e", "kafka.len", "-e", "kafka.correlation_id", "-r"]
    with (folder / "tshark.txt").open("w") as out:
        for file in sorted(folder.glob("*/*.pcap*")):
            frames: list[str] = []
            for line in subprocess.check_output([*command, str(file)], text=True).splitlines():
                sizes, ids = (column.split(",") for column in line.split("\t"))
                frames += map("#".join, zip(sizes, ids, strict=True))
            print(file.relative_to(folder), *frames, file=out)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="CLASSPATH names Kafka's jars.")
    parser.add_argument("scenes", nargs="*", help="the scenes to stage (default: all)")
    chosen = parser.parse_args().scenes
    out = Path(__file__).resolve().parents[2] / "testdata/packets/staged"
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as home, contextlib.chdir(home):
        make_certificates()
        with broker():
            for scene in SCENES:
                if scene.name in chosen or not chosen:
                    for client in scene.clients:
                        play(scene, client, out)
    list_frames(out.parent)


if __name__ == "__main__":
    main()
