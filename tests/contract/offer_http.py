"""offer_http.py -- what HTTP clients are offered: routes, statuses, headers, fields, errors."""

import http.client
import json
from typing import Any, Iterator

from lib.cluster import PATIENCE_SECONDS
from observed import Observed
from offers import Offers

JSON = {"Content-Type": "application/json"}

ALWAYS = {
    "Cache-Control: no-store",
    "Content-Type: application/json",
    "X-Content-Type-Options: nosniff",
}

# Asked in this order, of a follower.
REQUESTS: list[tuple[str, str, str]] = [
    ("POST", "/put", '{"key":"k","value":"v"}'),
    ("POST", "/put", '{"key":"k","value":"v","ttl":2.5}'),
    ("POST", "/put", '{"key":"aw==","value":"dg==","encoding":"base64"}'),
    ("POST", "/put", '{"key":"k"}'),
    ("POST", "/put", '{"value":"v"}'),
    ("POST", "/put", '{"key":"k","value":1}'),
    ("POST", "/put", '{"key":"k","value":"v","ttl":0}'),
    ("POST", "/put", '{"key"'),
    ("POST", "/put", ""),
    ("PUT", "/put", '{"key":"k","value":"v"}'),
    ("GET", "/put", ""),
    ("POST", "/put?redirect=true", '{"key":"k","value":"v"}'),
    ("GET", "/get?key=k", ""),
    ("HEAD", "/get?key=k", ""),
    ("GET", "/get?key=k&local=true", ""),
    ("GET", "/get?key=k&ttl=true", ""),
    ("GET", "/get?key=k&encoding=base64", ""),
    ("GET", "/get?key=k&redirect=true", ""),
    ("GET", "/get?key=none", ""),
    ("GET", "/get?key=", ""),
    ("GET", "/get?key=%zz", ""),
    ("GET", "/get", ""),
    ("GET", "/get?key=list", ""),
    ("POST", "/get?key=k", ""),
    ("POST", "/delete?key=k", ""),
    ("DELETE", "/delete?key=k", ""),
    ("POST", "/delete", '{"key":"k"}'),
    ("POST", "/delete", ""),
    ("GET", "/delete?key=k", ""),
    ("POST", "/delete?key=k&redirect=true", ""),
    ("GET", "/status", ""),
    ("POST", "/status", ""),
    ("GET", "/health", ""),
    ("HEAD", "/health", ""),
    ("GET", "/cluster/members", ""),
    ("POST", "/cluster/add", '{"nodeId":"node-9","raftAddr":"localhost:1"}'),
    ("POST", "/cluster/add", '{"nodeId":"node-9","raftAddr":"localhost:1"}'),
    ("POST", "/cluster/add", '{"nodeId":"node-9"}'),
    ("POST", "/cluster/add", '{"nodeId":"node-8","raftAddr":"nowhere"}'),
    ("GET", "/cluster/add", ""),
    ("POST", "/cluster/remove", '{"nodeId":"node-9"}'),
    ("POST", "/cluster/remove", '{"nodeId":"node-9"}'),
    ("POST", "/cluster/remove", "{}"),
    ("GET", "/cluster/remove", ""),
    ("GET", "/", ""),
    ("GET", "/nothing", ""),
    ("OPTIONS", "/get", ""),
]


def fields(value: Any, path: str = "") -> Iterator[str]:
    """PATH:TYPE of every member; [] stands for the elements of an array, true and false for
    themselves."""
    if isinstance(value, dict):
        for name, member in value.items():
            yield from fields(member, f"{path}.{name}" if path else name)
    elif isinstance(value, list):
        seen = [word for element in value for word in fields(element, f"{path}[]")]
        yield from dict.fromkeys(seen) or [f"{path}[]"]
    elif isinstance(value, bool):
        yield f"{path}:{str(value).lower()}"
    else:
        kind = "nothing" if value is None else "text" if isinstance(value, str) else "number"
        yield f"{path}:{kind}"


def ask(port: int, method: str, path: str, body: str, headers: dict[str, str]) -> tuple[Any, bytes]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path, body or None, headers)
        answer = connection.getresponse()
        return answer, answer.read()
    finally:
        connection.close()


def list_answer(
    offers: Offers, cluster: Observed, subject: str, answer: http.client.HTTPResponse, body: bytes
) -> None:
    offers.text(subject, f"{answer.status} {answer.reason}")
    headers = [
        f"{name}: {cluster.alike(value)}"
        for name, value in answer.getheaders()
        if name not in ("Date", "Content-Length")
    ]
    offers.words(f"{subject} headers", sorted(set(headers) - ALWAYS))
    every = "HTTP headers of every answer"
    common = ALWAYS.intersection(headers, offers.words_of(every) or ALWAYS)
    offers.pop(every, None)
    offers.words(every, sorted(common))
    if body:
        told = json.loads(body)
        offers.words(f"{subject} fields", fields(told))
        if "error" in told:
            offers.text(f"{subject} error", cluster.alike(told["error"]))


def list_all(offers: Offers, three: Observed) -> None:
    three.clients[0].typed("RPUSH", "list", "a")
    asked: list[str] = []
    for method, path, body in REQUESTS:
        subject = f"HTTP {method} {path} {body}".rstrip()
        asked.append(subject)
        again = " again" * (asked.count(subject) - 1)
        answer, told = ask(three.nodes[1].http, method, path, body, JSON if body else {})
        list_answer(offers, three, subject + again, answer, told)
    for path in ("/status", "/health", "/put?redirect=true"):
        method, body = ("POST", '{"key":"k","value":"v"}') if "put" in path else ("GET", "")
        answer, told = ask(three.nodes[0].http, method, path, body, JSON if body else {})
        list_answer(offers, three, f"HTTP {method} {path} of the leader", answer, told)


def list_guarded(offers: Offers, alone: Observed) -> None:
    """With a password set."""
    alone.clients[0].typed("CONFIG", "SET", "requirepass", "secret")
    for what, headers in {
        "without the password": {},
        "with a wrong one": {"Authorization": "Bearer wrong"},
        "as Bearer": {"Authorization": "Bearer secret"},
        "as Basic": {"Authorization": "Basic ZGVmYXVsdDpzZWNyZXQ="},
    }.items():
        for path in ("/get?key=ready", "/status", "/health"):
            answer, told = ask(alone.nodes[0].http, "GET", path, "", headers)
            list_answer(offers, alone, f"HTTP GET {path} {what}", answer, told)
    alone.clients[0].typed("CONFIG", "SET", "requirepass", "")
