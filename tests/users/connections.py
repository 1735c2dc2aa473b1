"""connections.py -- RESP and HTTP clients that log in as a user whose password is "pw"."""

import base64
import http.client
import json
from contextlib import closing

from lib.cluster import PATIENCE_SECONDS, Client

Words = list[str]


def encode(words: Words) -> list[bytes]:
    return [word.encode("latin1") for word in words]


class Resp:
    """Replies are their raw bytes, as text."""

    def __init__(self, port: int, user: str = "") -> None:
        self.connection = Client(port)
        if user:
            assert self.ask("AUTH", user, "pw") == "+OK\r\n"

    def pipeline(self, commands: list[Words]) -> list[str]:
        replies = self.connection.pipeline(map(encode, commands), raw=True)
        return [reply.decode("latin1") for reply in replies]

    def ask(self, *words: str) -> str:
        return self.pipeline([list(words)])[0]

    def receive(self) -> str:
        """The next reply or message, without sending anything."""
        return self.connection.read_raw().decode("latin1")

    def close(self) -> None:
        self.connection.close()


def once(port: int, *words: str, user: str = "") -> str:
    with closing(Resp(port, user)) as client:
        return client.ask(*words)


def set_user(admin: Resp, name: str, rules: str) -> None:
    reply = admin.ask("ACL", "SETUSER", name, "reset", "on", ">pw", *rules.split())
    assert reply == "+OK\r\n", reply


def basic(user: str, password: str = "pw") -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class Http:
    """One keep-alive connection."""

    def __init__(self, port: int, user: str, password: str = "pw") -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
        self.headers = {"Authorization": basic(user, password), "Content-Type": "application/json"}

    def begin(self, path: str, body: object = None) -> http.client.HTTPResponse:
        if body is None:
            self.connection.request("GET", path, headers=self.headers)
        else:
            self.connection.request("POST", path, json.dumps(body), self.headers)
        return self.connection.getresponse()

    def ask(self, path: str, body: object = None) -> tuple[int, str]:
        response = self.begin(path, body)
        return response.status, response.read().decode("latin1")

    def close(self) -> None:
        self.connection.close()
