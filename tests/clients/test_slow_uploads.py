"""Large requests that arrive slowly, or stop arriving, neither exhaust a small node nor block other clients."""

import resource
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection

import pytest

from lib.cluster import PATIENT, Cluster
from lib.resp import PATIENCE_SECONDS, encode

pytestmark = pytest.mark.one_topology(1, "a node reads a request before it knows the shard")


@pytest.fixture
def node(build):
    cluster = Cluster(build, 1, 1, [*PATIENT, "--http-max-body=300mb", "--http-max-connections=4000"])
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


@pytest.mark.parametrize(("command", "megabytes", "status"), [
    (b'"MGET",', 96, 200),
    pytest.param(b'"COMMAND", "GETKEYS", "SET",', 180, 200, marks=pytest.mark.long),
    pytest.param(b'"MGET",', 125, 507, marks=pytest.mark.long)])
def test_a_body_and_its_copy_may_take_the_free_memory(node, command, megabytes, status):
    with closing(HTTPConnection("127.0.0.1", node.http, PATIENCE_SECONDS)) as sender:
        sender.request("POST", "/cmd", b'[%s "key", "%s"]' % (command, b"x" * megabytes * 1_000_000))
        assert sender.getresponse().status == status


@pytest.mark.long
def test_paused_senders_can_finish_after_others_have_passed_them(node):
    request = encode("EXISTS", bytes(25_000_000))
    with connect(node, "resp") as first, connect(node, "resp") as second:
        for sender in first, second:
            sender.sendall(request[:-1])
        assert node.ask("SET", "other", bytes(6_000_000)) == b"OK"
        for sender in first, second:
            sender.sendall(request[-1:])
            assert sender.recv(100) == b":0\r\n"


@pytest.mark.long
def test_paused_http_senders_get_a_reply_although_they_exceed_the_memory(node):
    request = memoryview(encode_write("http", 1_000_000))
    resume_at = time.monotonic() + 9

    def upload(_):
        with connect(node, "http") as sender:
            sender.sendall(request[:-1])
            time.sleep(max(0, resume_at - time.monotonic()))
            sender.sendall(request[-1:])
            return sender.recv(12)

    with ThreadPoolExecutor(400) as pool:
        assert set(pool.map(upload, range(400))) == {b"HTTP/1.1 200"}


@pytest.mark.long
@pytest.mark.parametrize(("protocol", "size", "sent"), [
    ("resp", 1_000_000, 30_000), ("http", 1_000_000, 100_000), ("resp", 60_000, 50_000), ("http", 60_000, 50_000)])
def test_thousands_of_partial_requests_block_no_other_client(node, protocol, size, sent):
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    part = encode_write(protocol, size)[:sent]
    with ExitStack() as stack:
        for _ in range(3000):
            with suppress(ConnectionError):  # Together they exceed the memory, so the node closes some.
                stack.enter_context(connect(node, protocol)).sendall(part)
        assert node.ask("SET", "small", 1) == b"OK"
        other = "resp" if size > 300_000 else "http"  # The largest RESP client would be evicted.
        with connect(node, other) as sender:
            sender.sendall(encode_write(other, 300_000))
            assert is_acknowledged(sender)


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["resp", "resp-arguments", "http", "http-chunked"])
def test_slow_uploads_may_exceed_the_memory_of_the_node(node, protocol):
    request = encode_write(protocol, 1_000_000)

    def upload(_):
        with connect(node, protocol) as sender:
            for at in range(0, len(request), 30_000):
                try:
                    sender.sendall(request[at:at + 30_000])
                except BrokenPipeError:
                    pytest.fail(f"the node closed the connection after {at} bytes, with {sender.recv(1000)!r}")
                time.sleep(0.2)
            return is_acknowledged(sender)

    with ThreadPoolExecutor(800) as pool:
        assert all(pool.map(upload, range(800)))
