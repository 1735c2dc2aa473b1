#!/usr/bin/python3
"""entrances.py -- who is let into a node, by every way in that the released version has: AUTH and
HELLO with the password, HTTP with Basic and Bearer; from this machine, and as a stranger.

    ./entrances.py --redis 6379 --http 8001 --password SECRET --wrong OTHER --stranger 10.77.0.1

Without --password the node has none. --stranger is an address of this machine that is not loopback;
--protected tells that the node has protected-mode. The node holds the string "held" at "data".
The last line is "N passed, N failed".
"""

import argparse
import base64
import http.client
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "redis-tests/side_by_side"))
sys.path.append(str(pathlib.Path(__file__).parents[1]))
import resp  # noqa: E402
from lib.checks import Checks  # noqa: E402

LOOPBACK = "127.0.0.1"
IN = "in"


def resp_ways(password: bytes) -> dict[str, list[bytes]]:
    return {
        "AUTH": [b"AUTH", password],
        "AUTH default": [b"AUTH", b"default", password],
        "HELLO 2 AUTH": [b"HELLO", b"2", b"AUTH", b"default", password],
        "HELLO 3 AUTH": [b"HELLO", b"3", b"AUTH", b"default", password],
    }


def http_ways(password: bytes) -> dict[str, str]:
    def basic(user: bytes) -> str:
        return "Basic " + base64.b64encode(user + b":" + password).decode()

    return {
        "Bearer": "Bearer " + password.decode(),
        "Basic default": basic(b"default"),
        "Basic, any name": basic(b"prometheus"),
        "Basic, no name": basic(b""),
    }


def ask_resp(host: str, port: int, greeting: list[bytes] | None) -> str:
    """IN, or the first word of the error."""
    connection = resp.Connection(port, 2, host=host)
    try:
        for command in [greeting, [b"GET", b"data"]]:
            reply = connection.ask([command])[0] if command else b""
            if reply.startswith(b"-DENIED"):
                break
    finally:
        connection.close()
    return IN if reply == b"$4\r\nheld\r\n" else reply[1:].split()[0].decode()


def ask_http(host: str, port: int, authorization: str | None) -> str:
    """IN, or the status."""
    connection = http.client.HTTPConnection(host, port, timeout=30)
    headers = {"Authorization": authorization} if authorization else {}
    connection.request("GET", "/get?key=data", headers=headers)
    answer = connection.getresponse()
    is_in = answer.status == 200 and b'"value":"held"' in answer.read()
    connection.close()
    return IN if is_in else str(answer.status)


class Entrances:
    def __init__(self, options: argparse.Namespace):
        self.options = options
        self.checks = Checks()

    def expect(self, expected: str, found: str, way: str) -> None:
        self.checks.count(found == expected, f"{way}: expected {expected}, found {found}")

    def expected(self, host: str, password: str | None, refused: tuple[str, str]) -> str:
        """refused: what a client without the password is told, and a stranger."""
        if self.options.password is None:
            return IN if host == LOOPBACK or not self.options.protected else refused[1]
        return IN if password == self.options.password else refused[0]

    def check(self, host: str, password: str | None, ways_count: int = 4) -> None:
        """password: None gives none."""
        given = (password or "").encode()
        who = f"{host} with " + ("no password" if password is None else f"'{password}'")
        greetings = resp_ways(given) if password is not None else {"RESP": None}
        for name, greeting in list(greetings.items())[:ways_count]:
            found = ask_resp(host, self.options.redis, greeting)
            self.expect(self.expected(host, password, ("NOAUTH", "DENIED")), found, f"{who}: {name}")
        headers = http_ways(given) if password is not None else {"HTTP": None}
        for name, header in list(headers.items())[:ways_count]:
            found = ask_http(host, self.options.http, header)
            self.expect(self.expected(host, password, ("401", "403")), found, f"{who}: {name}")


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--redis", type=int, required=True)
    parser.add_argument("--http", type=int, required=True)
    parser.add_argument("--password")
    parser.add_argument("--wrong", action="append", default=[])
    parser.add_argument("--stranger")
    parser.add_argument("--protected", action="store_true")
    entrances = Entrances(parser.parse_args())
    options = entrances.options
    for host in filter(None, [LOOPBACK, options.stranger]):
        entrances.check(host, None)
        entrances.check(host, options.password or "any")
        for wrong in options.wrong:
            # By two ways each: a node looks at fifty wrong ones of an address before it slows down.
            entrances.check(host, wrong, 1)
    return entrances.checks.end()


sys.exit(main())
