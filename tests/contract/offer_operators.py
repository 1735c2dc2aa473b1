"""offer_operators.py -- what operators' scripts are offered: quorumctl, exit statuses, the log."""

import json
import re

from lib.cluster import Client, quorumctl, wait_until
from observed import Observed
from offer_http import JSON, ask, fields, list_answer
from offers import Offers

COMMANDS = (
    "status ping members add promote transfer remove backup restore recover verify log".split()
)

# What a node logs about itself that a script may wait for.
AWAITED = ["Quorum ", "ready in ", "became leader", "follows ", "stopping (", "stopped in order"]


def list_run(offers: Offers, cluster: Observed, line: str, when: str = "", **more: str) -> None:
    """Runs 'quorumctl LINE'; in it DIR is the cluster's directory and REDIS a follower's port."""
    words = [
        word.replace("DIR", str(cluster.directory)).replace("REDIS", str(cluster.nodes[-1].port))
        for word in line.split()
    ]
    done = quorumctl(cluster.build, *words, **more)
    subject = f"quorumctl {line}{when}{''.join(f' with {name}' for name in more)}"
    offers.text(subject, f"exit status {done.returncode}")
    if done.stdout.startswith("{"):
        offers.words(f"{subject} fields", fields(json.loads(done.stdout)))
        return
    for stream, name in ((done.stdout, "prints"), (done.stderr, "complains")):
        lines = [columns(cluster.alike(said)) for said in stream.splitlines() if said.strip()]
        if words[0] in ("recover", "restore"):  # they explain, and print commands to be run
            lines = [said for said in lines if said.startswith("quorum ")]
        if lines:
            offers.text(f"{subject} {name}", *lines)


def columns(line: str) -> str:
    """Blanks between columns depend on how wide they are."""
    return re.sub(r"\s{2,}", "  ", line.strip())


def list_help(offers: Offers, cluster: Observed) -> None:
    done = quorumctl(cluster.build, "--help")
    offers.words("quorumctl commands", re.findall(r"(?m)^  ([a-z]+) ", done.stdout))
    for command in COMMANDS:
        usage = quorumctl(cluster.build, command, "--help")
        offers.text(f"quorumctl {command} --help", f"exit status {usage.returncode}")
        options = re.findall(r"(?<![\w-])--?[a-z]+\b", usage.stdout)
        offers.words(f"quorumctl {command} options", sorted(set(options)))


def list_transfer(offers: Offers, three: Observed, node: str) -> bool:
    done = quorumctl(three.build, "transfer", node, "-p", str(three.nodes[0].port))
    if done.returncode == 0:
        offers.text(f"quorumctl transfer {node}", *done.stdout.splitlines())
    return done.returncode == 0


def list_all(offers: Offers, alone: Observed, three: Observed) -> None:
    list_help(offers, three)
    for line in (
        "status -p REDIS",
        "status --json -p REDIS",
        "status localhost:REDIS",
        "ping -p REDIS",
        "ping --ready -p REDIS",
        "members -p REDIS",
        "add node-9 localhost:1 --http localhost:2 --redis localhost:3 -p REDIS",
        "promote node-9 -p REDIS",
        "remove node-9 -p REDIS",
        "remove node-9 -p REDIS --force",
        "transfer node-9 -p REDIS",
        "backup DIR/backup -p REDIS",
        "backup DIR/backup -p REDIS --force",
        "backup DIR/backup -p REDIS",
        "verify DIR/backup",
        "restore DIR/backup DIR/restored --id a --raft localhost:1",
        "verify DIR/restored",
        "log DIR/restored",
        "verify DIR/node-3",
        "verify DIR/none",
        "log DIR/none",
        "ping -p 1",
        "ping --bogus",
        "bogus",
        "backup",
        "--version",
    ):
        list_run(offers, three, line)
    for node in ("node-2", "node-1"):
        # A busy machine may take longer than a leader waits for another one.
        wait_until(f"{node} leads", lambda: list_transfer(offers, three, node))
    alone.clients[0].typed("CONFIG", "SET", "requirepass", "secret")
    port = str(alone.nodes[0].port)
    list_run(offers, alone, "ping -p REDIS")
    list_run(offers, alone, "ping -p REDIS -a secret")
    list_run(offers, alone, "ping -p REDIS", REDISCLI_AUTH="secret")
    list_run(offers, alone, "ping", QUORUM_REQUIREPASS="secret", QUORUM_REDIS=port)
    alone.clients[0].typed("CONFIG", "SET", "requirepass", "")


def list_stopped(offers: Offers, three: Observed) -> None:
    """The last node is stopped, and its data looked at; then the others, for their logs."""
    offers.text("a node on SIGTERM", f"exit status {three.nodes[2].stop()}")
    for line in (
        "log DIR/node-3 --from 1 --to 1",
        "verify DIR/node-3",
        "recover DIR/node-3",
        "recover DIR/node-3 --yes",
    ):
        list_run(offers, three, line, when=" of a stopped node")
    said = three.nodes[0].log().splitlines() + three.nodes[2].log().splitlines()
    for begin in AWAITED:
        line = next((line for line in said if f" {begin}" in line), "never logged")
        if begin == "follows ":
            # In every version, the letter is the role after the last iteration of the event loop. A
            # busy leader can vote for its successor and hear from it within one iteration.
            line = re.sub(r"^(\d+):L ", r"\1:F ", line)
        offers.text(f"log line '{begin}'", three.alike(line))


def list_without_majority(offers: Offers, three: Observed) -> None:
    """Of three nodes one is left: what its clients are told, first while it still leads."""
    put = ("POST", "/put", '{"key":"k","value":"v"}')
    client = Client(three.nodes[0].port)
    three.nodes[1].pause()
    offers.text("reply to a write without a majority", client.text("SET", "k", "v"))
    client.typed("CONFIG", "SET", "request-timeout", "200")
    wait_until(
        "the leader has given up", lambda: client.text("SET", "k", "v")[:11] == "CLUSTERDOWN"
    )
    for method, path, body in (put, ("GET", "/get?key=k", ""), ("GET", "/health", "")):
        answer, told = ask(three.nodes[0].http, method, path, body, JSON if body else {})
        list_answer(offers, three, f"HTTP {method} {path} without a majority", answer, told)
    for line in ("SET k v", "GET k", "QUORUM TRANSFER", "PING"):
        offers.text(f"reply without a majority to {line}", client.text(*line.split()))
    for line in ("status", "ping --ready"):
        done = quorumctl(three.build, *line.split(), "-p", str(three.nodes[0].port))
        offers.text(f"quorumctl {line} without a majority", f"exit status {done.returncode}")
