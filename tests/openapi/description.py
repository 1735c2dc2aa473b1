"""description.py -- reads the OpenAPI file, and validates HTTP exchanges against it."""

import http.client
import json
from contextlib import closing
from pathlib import Path

from jsonschema import Draft202012Validator

SOURCES = Path(__file__).resolve().parents[2] / "src/net/http"
FILE = SOURCES / "openapi.json"
DOCUMENT = json.loads(FILE.read_text())

# Statuses that an operation need not list, because its "default" response names them.
GENERAL_STATUSES = {400, 403, 405, 408, 413, 414, 415, 417, 429, 431, 500, 501, 503, 505}


def strict(node):
    """Returns a copy with every $ref resolved, in which objects allow no unlisted members.

    The published schemas stay open, so that clients accept the fields of later versions.
    """
    if isinstance(node, list):
        return [strict(element) for element in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        target = DOCUMENT
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        return strict(target)
    copy = {name: strict(value) for name, value in node.items()}
    if "properties" in copy:
        copy.setdefault("additionalProperties", False)
    return copy


PATHS = strict(DOCUMENT["paths"])
COMPONENTS = strict(DOCUMENT["components"])


def operation(path):
    """Returns the method and the operation of a path. Each route has one."""
    ((method, described),) = PATHS[path].items()
    return method.upper(), described


def property_names(node):
    """Returns the names of the object members that are described anywhere within node."""
    if isinstance(node, dict):
        return set(node.get("properties", {})) | property_names(list(node.values()))
    if isinstance(node, list):
        return set().union(*map(property_names, node))
    return set()


def validate(value, schema):
    Draft202012Validator(schema).validate(value)


def find_response(path, status):
    if path not in PATHS:
        assert status == 404, f"{path} is not described, and returned {status}"
        return COMPONENTS["responses"]["Other"]
    responses = operation(path)[1]["responses"]
    if str(status) in responses:
        return responses[str(status)]
    assert status in GENERAL_STATUSES, f"status {status} of {path} is not described"
    return responses["default"]


def validate_events(text, schemas):
    for event in text.strip().split("\n\n"):
        fields = dict(line.split(": ", 1) for line in event.splitlines())
        if "data" in fields:
            validate(json.loads(fields["data"]), schemas[fields.get("event", "message")])


def validate_reply(path, status, headers, body):
    response = find_response(path, status)
    for name, header in response.get("headers", {}).items():
        assert name in headers or not header.get("required"), f"{path} lacks the header {name}"
    kind = headers.get_content_type()
    assert kind in response["content"], f"{kind} is not described for {status} of {path}"
    content = response["content"][kind]
    if kind == "application/json":
        validate(json.loads(body), content["schema"])
    elif kind == "text/event-stream":
        validate_events(body.decode(), content["x-events"])


class Node:
    """Sends requests to one node, and validates every reply."""

    def __init__(self, port):
        self.port = port
        self.succeeded = set()  # the paths that have returned 200
        self.headers = {}  # of the latest reply
        self.index = 0  # X-Quorum-Index of the latest reply

    def ask(self, status, target, body=None, headers=None, method=None):
        path = target.split("?")[0]
        method = method or operation(path)[0]
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
            connection.request(method, target, data, headers or {})
            reply = connection.getresponse()
            is_feed = reply.headers.get_content_type() == "text/event-stream"
            content = read_events(reply) if is_feed else reply.read()
        allowed = status if isinstance(status, tuple) else (status,)
        assert reply.status in allowed, f"{method} {target}: {reply.status} {content[:300]}"
        validate_reply(path, reply.status, reply.headers, content)
        self.headers = reply.headers
        self.index = int(reply.headers.get("X-Quorum-Index", 0))
        if status == 200:
            self.succeeded.add(path)
            if body is not None and not isinstance(body, bytes):
                request = operation(path)[1]["requestBody"]["content"]["application/json"]
                validate(body, request["schema"])
        return content


def read_events(reply):
    """Reads a change feed up to the event of FLUSHDB, which has no key, and that of a binary key."""
    lines = []
    while not all(part in b"".join(lines) for part in (b'"key":null', b"keyEncoding")):
        lines.append(reply.readline())
        assert lines[-1], f"the feed ended early: {lines}"
    return b"".join(lines)
