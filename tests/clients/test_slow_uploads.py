"""Large requests that arrive slowly, or stop arriving, neither exhaust a small node nor block other clients."""

import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from lib.cluster import PATIENT, Cluster
from lib.resp import PATIENCE_SECONDS, encode

pytestmark = pytest.mark.one_topology(1, "a node reads a request before it knows the shard")


@pytest.fixture
def node(build):
    cluster = Cluster(build, 1, 1, [*PATIENT, "--http-max-body=300mb"])
    cluster.nodes[0].wrapper = ["prlimit", f"--data={256 << 20}"]
    with cluster:
        yield cluster.nodes[0]


def connect(node, protocol):
    return socket.create_connection(("127.0.0.1", node.http if "http" in protocol else node.port), 2 * PATIENCE_SECONDS)


def encode_write(protocol, size):
    if protocol == "resp":
        return encode("SET", "key", bytes(size))
    if protocol == "resp-arguments":
        return encode("MSET", *["key", bytes(10_000)] * (size // 10_000))
    head = b"POST /cmd HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
    body = b'["SET", "key", "%s"]' % (b"x" * size)
    if protocol == "http":
        return head + b"Content-Length: %d\r\n\r\n" % len(body) + body
    chunks = [body[at:at + 10_000] for at in range(0, len(body), 10_000)] + [b""]
    return head + b"Transfer-Encoding: chunked\r\n\r\n" + b"".join(b"%x\r\n%s\r\n" % (len(c), c) for c in chunks)


def is_acknowledged(sender):
    return sender.recv(1000).startswith((b"+OK", b"HTTP/1.1 200"))


@pytest.mark.parametrize("protocol", ["resp", "http"])
def test_paused_uploads_take_memory_only_for_what_has_arrived(node, protocol):
    request = encode_write(protocol, 7_000_000)
    with ExitStack() as stack:
        senders = [stack.enter_context(connect(node, protocol)) for _ in range(40)]
        for sender in senders:
            sender.sendall(request[:70_000])
        assert node.ask("SET", "other", bytes(1_000_000)) == b"OK"
        senders[-1].sendall(request[70_000:])
        assert is_acknowledged(senders[-1])
        assert node.info()["evicted_clients"] == "0"


@pytest.mark.long
def test_a_body_that_cannot_fit_is_refused_before_its_end(node):
    with connect(node, "http") as sender:
        sender.sendall(memoryview(encode_write("http", 250_000_000))[:-1])
        assert sender.recv(1000).startswith(b"HTTP/1.1 507")


def test_a_body_may_take_the_free_memory_as_in_0_5_0(node):
    with connect(node, "http") as sender:
        sender.sendall(encode_write("http", 96_000_000).replace(b'"SET", ', b'"MGET",', 1))
        assert is_acknowledged(sender)


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["resp", "resp-arguments", "http", "http-chunked"])
def test_slow_uploads_may_exceed_the_memory_of_the_node(node, protocol):
    request = encode_write(protocol, 1_000_000)

    def upload(_):
        with connect(node, protocol) as sender:
            for at in range(0, len(request), 30_000):
                sender.sendall(request[at:at + 30_000])
                time.sleep(0.2)
            return is_acknowledged(sender)

    with ThreadPoolExecutor(800) as pool:
        assert all(pool.map(upload, range(800)))
