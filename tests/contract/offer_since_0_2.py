"""offer_since_0_2.py -- what versions from 0.2.0 on offer in addition: more routes, metrics, replies,
commands of quorumctl, and files."""

import http.client
import json
import re
import shlex
from pathlib import Path

from lib.cluster import PATIENCE_SECONDS, Client, quorumctl, wait_until
from observed import Observed
from offer_commands import plain
from offer_http import JSON, ask, fields
from offer_operators import list_run
from offers import Offers

PUT = '{"key":"once","value":"v"}'
ONCE = {"Idempotency-Key": "contract"}

# Asked in this order, of a follower.
REQUESTS: list[tuple[str, str, str, dict[str, str]]] = [
    ("GET", "/version", "", {}),
    ("GET", "/livez", "", {}),
    ("GET", "/readyz", "", {}),
    ("POST", "/readyz", "", {}),
    ("GET", "/metrics", "", {}),
    ("GET", "/backup", "", {}),
    ("GET", "/", "", {"Accept": "text/html"}),
    ("POST", "/cmd", '["HSET","hash","field","value"]', {}),
    ("POST", "/cmd", '["HGETALL","hash"]', {}),
    ("POST", "/cmd", '["GET","hash"]', {}),
    ("POST", "/cmd", '["GET","none"]', {}),
    ("POST", "/cmd", '["MULTI"]', {}),
    ("POST", "/cmd", '["NOCOMMAND"]', {}),
    ("POST", "/cmd", "{}", {}),
    ("POST", "/cmd?db=3&local=true", '["DBSIZE"]', {}),
    ("POST", "/cmd?encoding=base64", '["RUNITw==","/w=="]', {}),
    ("GET", "/cmd", "", {}),
    ("POST", "/put", PUT, ONCE),
    ("POST", "/put", PUT.replace('"v"', '"other"'), ONCE),
    ("GET", "/get?key=once&local=true&index=1", "", {}),
    ("GET", "/changes?after=nonsense", "", {}),
]

# On one connection to a cluster of one.
CONVERSATION = [
    "CLIENT SESSION contract",
    "INCR counter",
    "BLPOP none 1",
    "CLIENT SESSION contract 1",
    "DECR counter",
    "CLIENT SESSION ''",
    "CLIENT INDEX",
    "CLIENT INDEX 1",
    "QUORUM SET hash-max-listpack-entries 128",
    "QUORUM SET noption 1",
    "QUORUM PAUSE-EXPIRY 0",
    "QUORUM PAUSE-EXPIRY -1",
    "QUORUM CHANGES AFTER nonsense",
    "EVAL 'return 1' 0",
    "EVALSHA ffffffffffffffffffffffffffffffffffffffff 0",
    "SCRIPT KILL",
    "FCALL none 0",
    "ACL SETUSER contract on nopass ~a:* +get",
    "ACL GETUSER contract",
    "ACL DRYRUN contract GET b",
    "ACL DELUSER contract",
]


def list_routes(offers: Offers, three: Observed) -> None:
    for method, path, body, headers in REQUESTS:
        subject = " ".join(["HTTP", method, path, body, *(f"with {name}" for name in headers)])
        subject = " ".join(subject.split())
        answer, content = ask(three.nodes[1].http, method, path, body, headers | (JSON if body else {}))
        kind = answer.getheader("Content-Type", "")
        offers.text(subject, f"{answer.status} {answer.reason}", kind)
        names = {name for name, _ in answer.getheaders()} - {"Date", "Content-Length"}
        offers.words(f"{subject} headers", sorted(names))
        if kind == JSON["Content-Type"]:
            document = json.loads(content)
            offers.words(f"{subject} fields", fields(document))
            if "error" in document:
                offers.text(f"{subject} error", three.alike(document["error"]))


def list_changes(offers: Offers, alone: Observed) -> None:
    """The first change that a client of each protocol receives."""
    client = Client(alone.nodes[0].port, 3)
    connection = http.client.HTTPConnection("127.0.0.1", alone.nodes[0].http, timeout=PATIENCE_SECONDS)
    connection.request("GET", "/changes?match=followed")
    answer = connection.getresponse()
    offers.text("HTTP GET /changes", f"{answer.status} {answer.reason}", answer.headers["Content-Type"])
    kind, parts = client.typed("QUORUM", "CHANGES", "MATCH", "followed")
    offers.text("reply to QUORUM CHANGES", alone.alike(f"{kind.decode()} {list(map(plain, parts))}"))
    alone.clients[0].typed("SET", "followed", "value")
    line = next(line for line in answer if line.startswith(b"data:") and b"followed" in line)
    offers.words("HTTP GET /changes event fields", fields(json.loads(line[len("data:") :])))
    connection.close()
    client.close()


def list_metrics(offers: Offers, three: Observed) -> None:
    """The type of each metric, and the labels of its samples on any node."""
    labels: dict[str, set[str]] = {}
    types: dict[str, str] = {}
    for node in three.nodes:
        text = ask(node.http, "GET", "/metrics", "", {})[1].decode()
        types |= dict(re.findall(r"(?m)^# TYPE (\S+) (\S+)$", text))
        for name, pairs in re.findall(r"(?m)^(\w+)\{(.*)\} ", text):
            family = name if name in types else name.rpartition("_")[0]
            labels.setdefault(family, set()).update(re.findall(r'(\w+)="[^"]*"', pairs))
    for name, kind in types.items():
        offers.words(f"metric {name}", [kind, *(f"{label}=" for label in sorted(labels.get(name, [])))])


def list_conversation(offers: Offers, alone: Observed) -> None:
    client = Client(alone.nodes[0].port)
    for line in CONVERSATION:
        offers.text(f"reply to {line}", alone.alike(str(plain(client.typed(*shlex.split(line))))))
    client.close()


def list_control(offers: Offers, alone: Observed) -> None:
    """Stops the node."""
    for command in re.findall(r"(?m)^  ([a-z]+) ", quorumctl(alone.build, "--help").stdout):
        usage = quorumctl(alone.build, command, "--help").stdout
        options = re.findall(r"(?<![\w-])--?[a-z][a-z-]*", usage)
        offers.words(f"quorumctl {command} takes", sorted(set(options)))
    for line in ("doctor --json", "top --json -n 1"):
        output = quorumctl(alone.build, *line.split(), "-p", str(alone.nodes[0].port)).stdout
        # Whether a value is null depends on this machine and on the moment.
        names = {field.rpartition(":")[0] for field in fields(json.loads(output)) if ":" in field}
        if line.startswith("top"):  # it may have no findings
            names = {name for name in names if not name.startswith("findings")}
        offers.words(f"quorumctl {line} fields", sorted(names))
    list_run(offers, alone, "backup --to DIR/series --keep 2 -p REDIS")
    names = [re.sub(r"\d+", "N", path.name) for path in (alone.directory / "series").glob("*.db")]
    offers.words("files of a series of backups", names)
    alone.clients[0].typed("SET", "accident", "value")
    index = alone.clients[0].text("CLIENT", "INDEX")
    alone.clients[0].typed("SAVE")
    alone.nodes[0].stop()
    names = [path.name for path in alone.nodes[0].data.iterdir() if re.fullmatch(r"\w+(\.db)?", path.name)]
    offers.words("files of a data directory", sorted(names))
    lines = quorumctl(alone.build, "log", str(alone.nodes[0].data), "--key", "accident").stdout.splitlines()
    offers.text("quorumctl log --key", *(alone.alike(line) for line in lines if line[0] != "#"))
    for moment, name in ((index, "INDEX"), ("2000-01-01T00:00:00Z", "TOO-EARLY"), ("x", "x")):
        done = quorumctl(alone.build, "restore", str(alone.directory / "series"), str(alone.directory / f"new-{name}"),
                             "--id", "a", "--until", moment, "--log", str(alone.nodes[0].data))
        offers.text(f"quorumctl restore --until {name}", f"exit status {done.returncode}")


def list_files(offers: Offers, tree: Path) -> None:
    """Files that operators copy or refer to, and the names of the alerts."""
    conf = tree / "conf"
    patterns = ["*.conf", "service/*", "manual/*", "prometheus/*.yml", "grafana/*.json", "kubernetes/*.yaml"]
    paths = [path for pattern in patterns for path in conf.glob(pattern)]
    offers.words("files in conf", sorted(str(path.relative_to(conf)) for path in paths))
    alerts = re.findall(r"alert: (\w+)", (conf / "prometheus/alerts.yml").read_text())
    offers.words("alerts", sorted(set(alerts)))


def list_all(offers: Offers, build: Path, tree: Path) -> None:
    list_files(offers, tree)
    with Observed(build, 1) as alone, Observed(build, 3) as three:
        for client in alone.clients + three.clients:
            wait_until("scripts run", lambda: client.text("EVAL", "return 1", "0") == "1")
        list_routes(offers, three)
        list_metrics(offers, three)
        list_conversation(offers, alone)
        list_changes(offers, alone)
        list_control(offers, alone)
