"""s3.py -- an S3 server on loopback: gofakes3, behind a proxy that checks signatures and injects faults.

    with S3(build) as s3:
        s3.inject(slow_down, "PUT", times=2)
        quorumctl(build, "verify", s3.url, **s3.variables)

The variables override every setting that could lead a client to another server. python3-botocore
checks each signature. With proxy=False, clients reach gofakes3 directly, as benchmarks need.
Go builds the server into the build directory at its first use.
"""

import base64
import fcntl
import hashlib
import http.client
import math
import os
import random
import re
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, unquote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

BUCKET = "archive"
REGION = "eu-west-1"
KEY_ID = "QUORUMTESTKEY"
SECRET = "test/secret+that=no/output/may/show"
AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\d{8})/([^/]+)/s3/aws4_request, ?"
                           r"SignedHeaders=([^,]+), ?Signature=(\w+)")


@dataclass
class Reply:
    status: int
    headers: dict[str, str]
    body: bytes = b""


def error_reply(status: int, code: str, **fields: str) -> Reply:
    elements = "".join(f"<{name}>{escape(text)}</{name}>" for name, text in fields.items())
    return Reply(status, {}, f"<Error><Code>{code}</Code>{elements}</Error>".encode())


class Exchange(BaseHTTPRequestHandler):
    """One connection to the proxy, and its current request: command, path, headers and body."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    s3: "S3"
    body: bytes

    def forward(self) -> Reply:
        return self.s3.ask(self.command, self.path, self.body, dict(self.headers.raw_items()))

    def answer(self, reply: Reply, cut_at: int | None = None) -> None:
        """With cut_at, the connection closes after that many bytes of the body."""
        self.send_response_only(reply.status)
        for name, value in {**reply.headers, "content-length": str(len(reply.body))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply.body[:cut_at])
        self.close_connection = cut_at is not None

    def serve(self) -> None:
        size = int(self.headers.get("content-length", 0))
        self.body = self.rfile.read(size)
        if len(self.body) < size:
            self.close_connection = True
        else:
            self.s3.serve(self)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def handle(self) -> None:
        self.s3.connections += 1
        try:
            super().handle()
        except OSError:  # the client has gone
            pass

    def log_message(self, *_: Any) -> None:
        pass


Fault = Callable[[Exchange], None]


def error(status: int, code: str, **fields: str) -> Fault:
    """The request has no effect."""
    return lambda exchange: exchange.answer(error_reply(status, code, **fields))


def reset(exchange: Exchange) -> None:
    """The request has no effect."""
    exchange.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    exchange.connection.close()
    exchange.close_connection = True


def lose_reply(exchange: Exchange) -> None:
    """The request takes effect."""
    exchange.forward()
    reset(exchange)


def truncate(exchange: Exchange) -> None:
    """The request takes effect, and the connection closes in the middle of the reply's body."""
    reply = exchange.forward()
    exchange.answer(reply, len(reply.body) // 2)


def stall(exchange: Exchange) -> None:
    """The request gets no reply until the client closes the connection."""
    exchange.rfile.read()
    exchange.close_connection = True


def rewrite(pattern: bytes, replacement: bytes) -> Fault:
    """The request takes effect, and a regular expression changes the reply's body."""
    def fault(exchange: Exchange) -> None:
        reply = exchange.forward()
        reply.body = re.sub(pattern, replacement, reply.body, flags=re.DOTALL)
        exchange.answer(reply)
    return fault


def error_in_200(exchange: Exchange) -> None:
    """The request has no effect. S3 does this to CompleteMultipartUpload; downloads get a 500."""
    is_download = exchange.command == "GET" and "?" not in exchange.path
    exchange.answer(error_reply(500 if is_download else 200, "InternalError"))


slow_down = error(503, "SlowDown", Message="Please reduce your request rate.")
internal_error = error(500, "InternalError")
access_denied = error(403, "AccessDenied", Message="Access Denied")
TEMPORARY_FAULTS = [slow_down, internal_error, reset, lose_reply, truncate, error_in_200]
LISTING = "list-type=2"  # a pattern for inject
ALWAYS = math.inf


@dataclass
class Injection:
    fault: Fault
    pattern: str
    times: float
    skip: int
    hits: int = 0


def build_server(build: Path, is_optimized: bool) -> Path:
    """Without optimization, Go compiles its standard library much faster."""
    if shutil.which("go") is None:
        raise unittest.SkipTest("the S3 server needs Go 1.27 or later; put it into the PATH")
    source = Path(__file__).with_name("s3_server")
    program = build.resolve() / ("s3-server-optimized" if is_optimized else "s3-server")
    with open(program.with_suffix(".lock"), "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        newest = max(path.stat().st_mtime for path in source.iterdir())
        if not program.exists() or program.stat().st_mtime < newest:
            flags = [] if is_optimized else ["-gcflags=all=-N -l -dwarf=false"]
            subprocess.run(["go", "build", *flags, "-ldflags=-s -w", "-o", program, "."], cwd=source,
                           env={**os.environ, "CGO_ENABLED": "0"}, check=True)
    return program


class S3:
    """certificate is a PEM file with a key, with which the proxy speaks TLS."""

    def __init__(self, build: Path | str, proxy: bool = True, is_optimized: bool = False,
                 certificate: Path | None = None) -> None:
        self._program = build_server(Path(build), is_optimized)
        self._has_proxy = proxy
        self._certificate = certificate
        self._lock = threading.Lock()
        self._thread = threading.local()  # has the thread's connection to gofakes3
        self.url = f"s3://{BUCKET}/quorum"
        self.forget()

    def forget(self) -> None:
        """Restores the proxy's first state. The objects remain."""
        self.is_down = False  # an outage: every request is reset
        self.credentials: dict[str, tuple[str, str | None]] = {KEY_ID: (SECRET, None)}  # with tokens
        self.requests: list[str] = []  # "METHOD /path?query"
        self.connections = 0
        self.random_faults = 0
        self._injections: list[Injection] = []
        self.fail_randomly(0)

    def __enter__(self) -> "S3":
        with ExitStack() as stack:
            # Behind the proxy, Go's idle threads and its garbage collector would take most of the CPU time.
            tuning = {"GOMAXPROCS": "1", "GOGC": "400"} if self._has_proxy else {}
            server = stack.enter_context(subprocess.Popen([self._program, BUCKET], stdin=subprocess.PIPE,
                                                          stdout=subprocess.PIPE, env=os.environ | tuning))
            stack.callback(server.kill)
            self._port = int(server.stdout.readline())
            port = self._start_proxy(stack) if self._has_proxy else self._port
            unset = ["AWS_ENDPOINT_URL_S3", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_DEFAULT_REGION",
                     "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_CA_BUNDLE"]
            self.variables = {
                **dict.fromkeys(unset, ""),
                "AWS_ENDPOINT_URL": f"{'https' if self._certificate else 'http'}://127.0.0.1:{port}",
                "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION,
                "HOME": stack.enter_context(tempfile.TemporaryDirectory()), "no_proxy": "*"}
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _start_proxy(self, stack: ExitStack) -> int:
        handler = type("Handler", (Exchange,), {"s3": self})
        proxy = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), handler, False))
        proxy.socket.bind(proxy.server_address)  # server_bind would look up the host's name
        proxy.socket.listen()
        if self._certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self._certificate)
            proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, args=[0.05], daemon=True).start()
        stack.callback(proxy.shutdown)
        return proxy.socket.getsockname()[1]

    # ---- Faults ----

    def inject(self, fault: Fault, pattern: str = "", times: float = 1, skip: int = 0) -> Injection:
        """Applies a fault to requests in whose "METHOD /path?query" the regular expression occurs.

        The first 'skip' of them pass. The result counts its hits; setting its times to 0 ends it.
        """
        injection = Injection(fault, pattern, times, skip)
        with self._lock:
            self._injections.append(injection)
        return injection

    def fail_randomly(self, share: float, seed: int = 1) -> None:
        """Applies one of TEMPORARY_FAULTS to this share of all requests; random_faults counts them."""
        self._share, self._random = share, random.Random(seed)

    def _choose_fault(self, request: str) -> Fault | None:
        with self._lock:
            for injection in self._injections:
                if injection.hits < injection.times and re.search(injection.pattern, request):
                    injection.skip -= 1
                    if injection.skip < 0:
                        injection.hits += 1
                        return injection.fault
            if self._random.random() < self._share:
                self.random_faults += 1
                return self._random.choice(TEMPORARY_FAULTS)
        return None

    def serve(self, exchange: Exchange) -> None:
        request = f"{exchange.command} {exchange.path}"
        self.requests.append(request)
        if self.is_down:
            reset(exchange)
        elif refusal := self._authenticate(exchange):
            exchange.answer(refusal)
        elif fault := self._choose_fault(request):
            fault(exchange)
        else:
            exchange.answer(exchange.forward())

    def _authenticate(self, exchange: Exchange) -> Reply | None:
        """Refuses what Amazon refuses. The path and the query are decoded, and encoded again."""
        from botocore.auth import S3SigV4Auth
        from botocore.awsrequest import AWSRequest
        from botocore.credentials import Credentials

        headers = {name.lower(): value for name, value in exchange.headers.raw_items()}
        if not (match := AUTHORIZATION.fullmatch(headers.get("authorization", ""))):
            return error_reply(403, "AccessDenied")
        key_id, day, region, names, signature = match.groups()
        if key_id not in self.credentials:
            return error_reply(403, "InvalidAccessKeyId", AWSAccessKeyId=key_id)
        secret, token = self.credentials[key_id]
        if headers.get("x-amz-security-token") != token:
            return error_reply(400, "ExpiredToken", Message="The provided token has expired.")
        if region != REGION:
            return error_reply(400, "AuthorizationHeaderMalformed", Region=REGION)
        signed = set(names.split(";")) | {"host"}
        signed |= {name for name in headers if name.startswith("x-amz-")}
        path, _, query = exchange.path.partition("?")
        request = AWSRequest(exchange.command, f"http://{headers['host']}{quote(unquote(path))}",
                             {name: headers[name] for name in signed},
                             params=dict(parse_qsl(query, keep_blank_values=True)))
        request.context["timestamp"] = headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(key_id, secret), "s3", REGION)
        expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        if signature != expected or day != headers["x-amz-date"][:8]:
            return error_reply(403, "SignatureDoesNotMatch")
        if headers["x-amz-content-sha256"] != hashlib.sha256(exchange.body).hexdigest():
            return error_reply(400, "XAmzContentSHA256Mismatch")
        if "delete" in request.params and \
                headers.get("content-md5") != base64.b64encode(hashlib.md5(exchange.body).digest()).decode():
            return error_reply(400, "InvalidDigest")
        return None

    # ---- Direct access, without faults. A key includes the prefix of the URL. ----

    def ask(self, method: str, path: str, body: bytes = b"", headers: dict[str, str] | None = None) -> Reply:
        connection = vars(self._thread).pop("connection", None) or http.client.HTTPConnection("127.0.0.1", self._port)
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        kept = {name.lower(): value for name, value in response.getheaders() if name.lower() != "transfer-encoding"}
        reply = Reply(response.status, kept, response.read())
        self._thread.connection = connection  # only a connection that works is kept
        return reply

    def _succeed(self, method: str, key: str, body: bytes = b"", query: str = "") -> bytes:
        reply = self.ask(method, f"/{BUCKET}/{quote(key)}?{query}", body)
        assert reply.status < 300, reply
        return reply.body

    def read(self, key: str) -> bytes:
        return self._succeed("GET", key)

    def write(self, key: str, body: bytes) -> None:
        self._succeed("PUT", key, body)

    def delete(self, key: str) -> None:
        self._succeed("DELETE", key)

    def keys(self, prefix: str = "") -> list[str]:
        keys: list[str] = []
        while True:
            query = f"prefix={quote(prefix)}&marker={quote(keys[-1] if keys else '')}"
            page = ElementTree.fromstring(self._succeed("GET", "", query=query))
            keys += [key.text or "" for key in page.iterfind("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") != "true":
                return keys

    def uploads(self, prefix: str = "") -> list[str]:
        """Returns the keys of unfinished multipart uploads."""
        page = ElementTree.fromstring(self.ask("GET", f"/{BUCKET}?uploads&prefix={quote(prefix)}").body)
        return [key.text or "" for key in page.iterfind("{*}Upload/{*}Key")]
