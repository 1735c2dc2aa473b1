#!/usr/bin/python3
"""http_clients.py -- the HTTP API as Python's http.client, curl and wrk see it.

    http_clients.py HTTP_PORT

What is easily got wrong behind a parser: answers to HEAD, clients that read slowly, that close their
side or are gone, and many requests at once. The last line is "N passed, N failed".
"""
import http.client
import json
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.checks import Checks  # noqa: E402

PORT = int(sys.argv[1])
LARGE = "v" * 8_000_000
GONE_COUNT = 1500
checks = Checks()


def check(what, is_true, seen=None):
    checks.count(is_true, "" if is_true else f"{what}: {seen!r}")


def connect():
    return http.client.HTTPConnection("127.0.0.1", PORT, timeout=30)


def ask(connection, method, target, body=None):
    connection.request(method, target, body)
    answer = connection.getresponse()
    return answer, answer.read()


def check_head():
    """The next answer on the connection is whole: no body was in front of it."""
    connection = connect()
    head, body = ask(connection, "HEAD", "/get?key=http:large")
    first = connection.sock
    check("HEAD has no body", (head.status, body) == (200, b""), (head.status, body[:50]))
    answer, body = ask(connection, "GET", "/get?key=http:large")
    check("GET behind HEAD", json.loads(body)["value"] == LARGE, (answer.status, body[:50]))
    check("HEAD tells GET's length", head.getheader("Content-Length") == str(len(body)),
          head.getheader("Content-Length"))
    check("both on one connection", connection.sock is first and first is not None)
    connection.close()


def check_slow_reader():
    connection = connect()
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    connection.request("GET", "/get?key=http:large")
    answer = connection.getresponse()
    body = bytearray()
    while piece := answer.read(100_000):
        body += piece
        time.sleep(0.01)
    check("a slow reader gets all", json.loads(body)["value"] == LARGE, len(body))
    connection.close()


def check_half_closed():
    connection = connect()
    connection.request("GET", "/get?key=http:large")
    connection.sock.shutdown(socket.SHUT_WR)
    body = connection.getresponse().read()
    check("who has closed its side gets all", json.loads(body)["value"] == LARGE, len(body))
    connection.close()


def check_gone():
    """More of them than there are places."""
    for _ in range(GONE_COUNT):
        with socket.create_connection(("127.0.0.1", PORT)) as gone:
            gone.sendall(b"GET /get?key=http:small HTTP/1.1\r\nHost: localhost\r\n\r\n")
    answer, _ = ask(connect(), "GET", "/health")
    check("who is gone holds no place", answer.status == 200, answer.status)


def run(program, *arguments):
    done = subprocess.run([program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=60, check=False)
    return f"{done.stdout}exit {done.returncode}"


def check_curl():
    url = f"http://127.0.0.1:{PORT}/health"
    told = ["-s", "-o", "/dev/null", "-w", "%{http_code} %{size_download} %{num_connects}\n"]
    seen = run("curl", "-I", *told, url, "--next", *told, url, "--next", "--http1.0", *told, url)
    check("curl: HEAD, GET and HTTP/1.0 on a connection",
          seen.startswith("200 0 1\n200 12 0\n200 12 ") and seen.endswith("exit 0"), seen)


def check_wrk():
    """Sixteen requests at a time on each of 50 connections."""
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        script.write('function init() all = string.rep(wrk.format("GET", "/get?key=http:small"), 16)\n'
                     'end\nfunction request() return all end\n')
        script.flush()
        seen = run("wrk", "-t1", "-c50", "-d1s", "-s", script.name, f"http://127.0.0.1:{PORT}")
    check("wrk: pipelines on 50 connections",
          "requests in" in seen and " 0 requests in" not in seen and "errors" not in seen
          and "Non-2xx" not in seen and seen.endswith("exit 0"), seen)


def main():
    for key, value in (("http:large", LARGE), ("http:small", "1")):
        answer, body = ask(connect(), "POST", "/put", json.dumps({"key": key, "value": value}))
        check(f"PUT {key}", answer.status == 200, body)
    check_head()
    check_slow_reader()
    check_half_closed()
    check_curl()
    check_wrk()
    check_gone()
    for key in ("http:large", "http:small"):
        ask(connect(), "POST", f"/delete?key={key}")
    return checks.end()


sys.exit(main())
