"""test_audit.py -- the audit logs of three nodes show who did what or was refused, and no password.
Their files may be renamed, replaced or impossible to write."""

import base64
import json
import re
import signal
import subprocess
from contextlib import suppress
from urllib.error import HTTPError

import pytest

from lib.cluster import Client, Cluster, eventually, wait_until

ROOT, ANN = ("default", "pass-of-default"), ("ann", "pass-of-ann")
PUT = '{"key": "%s", "value": "1"}'


@pytest.fixture(scope="module")
def cluster(build, shards):
    """Three nodes in either topology."""
    options = [f"--requirepass={ROOT[1]}", "--audit-log-events=denied admin writes"]
    three = Cluster(build, shards, 3 // shards, options, login=ROOT)
    for node in three.nodes:
        node.options.append(f"--audit-log={file_of(node)}")
    with three:
        three.running().ask("ACL", "SETUSER", "ann", "on", f">{ANN[1]}", "~ann:*", "+@all", "-@dangerous")
        yield three


def file_of(node):
    return node.data.with_suffix(".audit.log")


def lines_of(file, **wanted):
    whole = file.read_bytes().rpartition(b"\n")[0].decode() if file.exists() else ""
    lines = [json.loads(line) for line in whole.splitlines()]
    for line in lines:
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", line["time"]), line
        assert line["node"] and line["event"], line
    return [line for line in lines if wanted.items() <= line.items()]


def logged(file, count=1, **wanted):
    """Waits for exactly this many lines with the wanted fields, and returns the last one."""
    lines = wait_until(f"{file.name} has {count} lines with {wanted}",
                       lambda: len(found := lines_of(file, **wanted)) >= count and found)
    assert len(lines) == count, lines[-5:]
    return lines[-1]


def http(node, path, login=None, body=None, **headers):
    if login:
        headers["Authorization"] = "Basic " + base64.b64encode(":".join(login).encode()).decode()
    with suppress(HTTPError):
        return node.open(path, body and body.encode(), **headers,
                         **{"Content-Type": "application/json"}).read()


def test_each_node_logs_the_writes_of_its_own_clients(cluster):
    for i, node in enumerate(cluster.nodes):
        node.ask("SET", cluster.key_in(i + 1), "value")
    for i, node in enumerate(cluster.nodes):
        logged(file_of(node), event="write", command="set", via="resp", user="default",
               arguments=[cluster.key_in(i + 1), "value"], outcome="done")
        logged(file_of(node), command="set")


def test_http_and_transactions_are_logged(cluster):
    _, second, third = cluster.nodes
    http(second, "/put", ("", ROOT[1]), PUT % "web")
    logged(file_of(second), event="write", via="http", command="set", arguments=["web", "1"], outcome="done")
    third.client().pipeline([["MULTI"], ["SET", "both", 1], ["FLUSHALL"], ["EXEC"]])
    logged(file_of(third), event="write", via="exec", command="set", outcome="done")
    logged(file_of(third), event="admin", via="exec", command="flushall", outcome="done")


def test_the_calls_of_scripts_are_logged(cluster):
    node, key = cluster.nodes[2], cluster.key_in(0, "ann:")
    node.ask("EVAL", "return redis.call('INCR', KEYS[1])", 1, key)
    Client(node.port, login=ANN)("EVAL", "return redis.call('GET', 'bob:1')", 1, key)
    node.ask("DEL", "after-scripts")
    logged(file_of(node), command="del")
    assert len(lines_of(file_of(node), event="write", via="script", command="incr", arguments=[key])) == 1
    logged(file_of(node), event="denied", user="ann", via="script", command="get")


def test_users_and_their_logins_are_logged(cluster):
    first, second, _ = cluster.nodes
    created = logged(file_of(first), event="admin", command="acl|setuser", outcome="done")
    key = cluster.key_in(0, "ann:")
    with Client(second.port, login=ANN) as ann:
        ann.ask("SET", key, b"\xff")
    written = logged(file_of(second), event="write", user="ann", arguments=[key, {"base64": "/w=="}])
    logged(file_of(second), event="login", user="ann")
    logged(file_of(second), event="logout", user="ann")
    assert written["index"] > created["index"], "both are indexes of the log of shard 0"


def test_refusals_are_logged(cluster):
    _, second, third = cluster.nodes
    file = file_of(second)
    Client(second.port, login=ANN)("GET", "bob:1")
    logged(file, event="denied", user="ann", command="get", outcome="denied")
    Client(second.port)("GET", "a")
    logged(file, event="denied", user=None, command="get", reason="authentication required")
    Client(second.port)("AUTH", "ann", "pass-of-nobody")
    logged(file, event="denied", user="ann", reason="wrong password")
    file, denied = file_of(third), {"event": "denied", "via": "http"}
    http(third, "/status")
    logged(file, **denied, user=None)
    http(third, "/status", ("ann", "pass-of-nobody"))
    logged(file, **denied, user="ann", reason="wrong password")
    http(third, "/status", ANN)
    logged(file, 2, **denied, user="ann")
    http(third, "/put", ANN, PUT % "bob:1")
    logged(file, **denied, user="ann", command="set")
    http(third, "/put", ROOT, PUT % "a", Origin="http://elsewhere")
    logged(file, **denied, reason="a request from another web site")


def test_no_log_has_a_password(cluster):
    client = cluster.client()
    client("ACL", "SETUSER", "ann", "on", "pass-of-forgetful")
    client("HELLO", 3, "AUTH", ROOT[1], "default")
    client("CONFIG", "SET", "requirepass", ROOT[1], "masterauth", "pass-of-others")
    logged(file_of(cluster.running()), command="config|set", outcome="done")
    for node in cluster.nodes:
        assert "pass-of" not in file_of(node).read_text() + node.log()


def test_the_file_changes_while_the_node_runs(cluster):
    node, other = cluster.running(), cluster.directory / "other.log"
    file, configure = file_of(node), ("CONFIG", "SET", "audit-log")
    assert file.stat().st_mode & 0o777 == 0o600
    file.rename(cluster.directory / "old")
    node.signal(signal.SIGHUP)
    wait_until("SIGHUP begins a new file", file.exists)
    file.rename(cluster.directory / "older")
    node.ask("SET", "renamed", 1)
    logged(file, command="set", arguments=["renamed", "1"])
    node.ask(*configure, other)
    logged(file, command="config|set", arguments=["audit-log", str(other)])
    node.ask("SET", "moved", 1)
    logged(other, command="set", arguments=["moved", "1"])
    node.ask(*configure, "")
    logged(other, command="config|set", arguments=["audit-log", ""])
    node.ask("SET", "silent", 1)
    node.ask(*configure, other, "audit-log-events", "admin")
    logged(other, command="config|set", arguments=["audit-log", str(other), "audit-log-events", "admin"])
    node.ask("SET", "silent", 2)
    node.ask("FLUSHDB")
    logged(other, command="flushdb")
    logged(other, command="set")
    assert "names that end in .log" in node.text(*configure, cluster.directory / ".profile")
    assert "No such file or directory" in node.text(*configure, cluster.directory / "missing/audit.log")


def test_a_file_that_cannot_be_written_stops_nobody(cluster):
    node, file, writes = cluster.nodes[2], cluster.directory / "there/audit.log", 80000
    file.parent.mkdir()
    node.ask("CONFIG", "SET", "audit-log", file, "audit-log-events", "writes")  # and no logins
    wait_until("the file exists", file.exists)
    file.parent.rename(cluster.directory / "gone")
    subprocess.run(["redis-benchmark", "-p", str(node.port), "-a", ROOT[1], "-n", str(writes),
                    *"-P 100 -c 5 -q SET b value".split()], check=True, capture_output=True)
    assert node.ask("GET", "b") == b"value"
    assert node.info()["audit_log_error"] == "No such file or directory"
    assert b"\nquorum_audit_log_is_failing 1" in http(node, "/metrics", ROOT)
    assert node.log().count("cannot be written: No such file") == 1
    dropped = int(node.info()["audit_log_dropped"])
    assert dropped > 0
    file.parent.mkdir()
    eventually("the gap is reported", lambda: b'"dropped"' in file.read_bytes())
    assert not node.info()["audit_log_error"]
    node.ask("SET", "last", 1)
    wait_until("the last line is written", lambda: re.search(rb'"last".*\n', file.read_bytes()))
    lines = lines_of(file)
    assert sum(line.get("dropped", 0) for line in lines) == dropped
    sets = [line["arguments"] for line in lines if line.get("command") == "set"]
    assert (sets.count(["b", "value"]), sets.count(["last", "1"])) == (writes - dropped, 1)
