"""clients.py -- Python's Redis client over TLS: large values, long pipelines, many connections.

    clients.py PORT      in the directory with ca.crt, client.crt and client.key
"""
import os
import socket
import ssl
import sys
from pathlib import Path

import redis

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from lib.checks import Checks  # noqa: E402

PORT = int(sys.argv[1])
checks = Checks()
os.environ["SSL_CERT_FILE"] = "ca.crt"  # Otherwise each connection parses all of the system's authorities.


def check(what, is_good):
    checks.count(is_good, what, what)


def connect():
    return redis.Redis(port=PORT, ssl=True, ssl_ca_certs="ca.crt", ssl_certfile="client.crt",
                       ssl_keyfile="client.key", socket_timeout=60)


def raw(version):
    """A connection of TLS without a library of Redis's on it."""
    context = ssl.create_default_context(cafile="ca.crt")
    context.load_cert_chain("client.crt", "client.key")
    context.minimum_version = context.maximum_version = version
    return context.wrap_socket(socket.create_connection(("localhost", PORT)),
                               server_hostname="localhost")


def read_all(connection):
    heard = b""
    while part := connection.recv(65536):
        heard += part
    return heard


client = connect()
large = os.urandom(40_000_000)
check("a large value goes in", client.set("large", large))
check("and comes out", client.get("large") == large)

pipeline = client.pipeline(transaction=False)
for i in range(20000):
    pipeline.set(f"key {i}", "x" * 100)
for i in range(20000):
    pipeline.get(f"key {i}")
check("a pipeline of 40,000 commands", pipeline.execute()[20000:] == [b"x" * 100] * 20000)
pipeline = client.pipeline(transaction=False)
for i in range(5):
    pipeline.get("large")
check("replies of 200 MB", all(reply == large for reply in pipeline.execute()))

many = [connect() for _ in range(200)]
check("many connections", all(one.ping() for one in many))

for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
    connection = raw(version)
    connection.sendall(b"PING\r\n" * 1000 + b"QUIT\r\n")
    check(f"{connection.version()}: all is answered before the end",
          read_all(connection) == b"+PONG\r\n" * 1000 + b"+OK\r\n")

silent = [socket.create_connection(("localhost", PORT)) for _ in range(50)]
for one in silent:
    one.sendall(b"\x16\x03\x01")
check("who begins a handshake and says no more holds up nobody", client.ping())

sys.exit(checks.end())
