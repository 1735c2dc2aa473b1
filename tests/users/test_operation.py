"""test_operation.py -- users on real nodes: files, logins over HTTP, and the way back in."""

import json
import os
import re
import signal
import socket
import time
from contextlib import closing

import pytest

from connections import Http, Resp, basic, once, set_user
from lib.cluster import Cluster, Node, wait_until

OK = "+OK\r\n"
IGNORED = "are ignored, because the cluster has its own"


def answers(port: int, expected: str, *words: str, user: str = "") -> bool:
    try:
        return once(port, *words, user=user).startswith(expected)
    except (OSError, AssertionError):
        return False


def restart(node: Node) -> None:
    """The node may have no leader, or refuse the default user."""
    node.stop()
    node.start()
    wait_until("the node answers", lambda: answers(node.port, "%", "HELLO", "3"))


@pytest.fixture
def three(new_cluster, shards):
    """Starts three nodes in either topology. The second is a follower, or leads shard 1."""
    def start(*options, **named):
        cluster = new_cluster(3 // shards, options, first_leads=True, **named)
        cluster.client().ask("SET", "ready", "yes")
        return cluster
    return start


@pytest.fixture
def web_node(cluster):
    """A node of the last shard, with the user "web"."""
    with closing(Resp(cluster.nodes[-1].port)) as admin:
        set_user(admin, "web", "~* +@all")
        admin.ask("SET", "ready", "yes")
    return cluster.nodes[-1]


def test_a_file_resets_a_user_once(three):
    cluster = three()
    audit, file = cluster.directory / "audit.log", cluster.nodes[1].data / "reset-user.acl"
    cluster.options = (f"--audit-log={audit}", "--audit-log-events=denied")
    assert once(cluster.nodes[0].port, "ACL", "SETUSER", "default", "-@all") == OK
    assert once(cluster.nodes[1].port, "GET", "ready").startswith("-NOPERM")

    file.write_text("user rescue on >pw ~* &* +@all (~a +get)\r\n")
    restart(cluster.nodes[1])
    cluster.nodes[1].wait_for_log("user 'rescue' was reset on all nodes")
    assert not file.exists() and ">pw" not in cluster.nodes[1].log()
    for node in cluster.nodes:
        assert once(node.port, "GET", "ready", user="rescue") == "$3\r\nyes\r\n"
        assert once(node.port, "GET", "ready").startswith("-NOPERM"), "other users are unchanged"
    wait_until("the audit log has it", lambda: '"outcome":"done"' in audit.read_text())
    lines = [json.loads(line) for line in audit.read_text().splitlines()]
    told = [(line["arguments"], line["outcome"]) for line in lines if line["via"] == "file"]
    assert told == [(["rescue"], "requested"), (["rescue"], "done")], told

    assert once(cluster.nodes[0].port, "ACL", "DELUSER", "rescue", user="rescue") == ":1\r\n"
    restart(cluster.nodes[1])
    mistakes = ["", "user a on +nothing", "user a on\nuser b on"]
    for count, text in enumerate(mistakes, 1):
        file.write_text(text)
        cluster.nodes[1].signal(signal.SIGHUP)
        cluster.nodes[1].wait_for_log("no user was reset", count)
        assert file.exists()
    file.unlink()
    os.mkfifo(file)  # opening it would block the node
    cluster.nodes[1].signal(signal.SIGHUP)
    cluster.nodes[1].wait_for_log("is not a regular file")
    file.unlink()
    file.write_text("user default on nopass ~* &* +@all")
    cluster.nodes[1].signal(signal.SIGHUP)
    cluster.nodes[1].wait_for_log("user 'default' was reset on all nodes")
    # Without a login, a follower may still use its older copy of the rules.
    only_default = "*1\r\n$7\r\ndefault\r\n"
    wait_until("it is reset", lambda: answers(cluster.nodes[2].port, only_default, "ACL", "USERS"))


@pytest.mark.one_topology(1, "the only Raft group loses its majority")
def test_a_reset_waits_for_a_quorum(new_cluster):
    cluster = new_cluster(2)
    assert once(cluster.nodes[0].port, "ACL", "SETUSER", "ops", "on", ">pw", "+info") == OK
    assert once(cluster.nodes[0].port, "SAVE") == OK  # alone, a node may not replay its newest entries
    cluster.nodes[1].kill()
    (cluster.nodes[0].data / "reset-user.acl").write_text("user rescue on >pw ~* +@all\n")
    restart(cluster.nodes[0])
    cluster.nodes[0].wait_for_log("user 'rescue' will be reset")
    # Operators can still log in to see what is wrong.
    assert "raft_role" in once(cluster.nodes[0].port, "INFO", "raft", user="ops")
    with closing(Http(cluster.nodes[0].http, "ops")) as web:
        assert web.ask("/status")[0] == 200
    cluster.nodes[1].start()
    cluster.nodes[0].wait_for_log("user 'rescue' was reset on all nodes")


@pytest.mark.one_topology(1, "no shard can join before the first election")
def test_logins_wait_for_the_first_users(build, tmp_path):
    file = tmp_path / "users.acl"
    file.write_text("user default off\nuser admin on >pw ~* +@all\n")
    with Cluster(build, 0, options=[f"--aclfile={file}", "--request-timeout=100"]) as cluster:
        cluster.prepare(2)
        cluster.nodes[0].start()
        login = ("AUTH", "default", "any")
        wait_until("it refuses", lambda: answers(cluster.nodes[0].port, "-LOADING this node", *login))
        for user in ("admin", "default", "stranger"):
            with closing(Http(cluster.nodes[0].http, user, "any")) as web:
                assert web.ask("/cmd", ["CONFIG", "GET", "cluster-secret"])[0] == 503, user
        cluster.nodes[0].stop()

        cluster.options = (f"--aclfile={file}", "--request-timeout=60000")
        cluster.nodes[0].start()
        wait_until("it serves", lambda: answers(cluster.nodes[0].port, "-NOAUTH", "PING"))
        with closing(Http(cluster.nodes[0].http, "admin", "wrong")) as web:
            web.connection.request("POST", "/put", '{"key":"k","value":"v"}', web.headers)
            cluster.nodes[1].start()
            assert web.connection.getresponse().status == 401
        assert once(cluster.nodes[0].port, "GET", "k", user="admin") == "$-1\r\n"


def test_an_aclfile_of_redis_loads_and_changes_are_reported(new_cluster, tmp_path):
    file = tmp_path / "users.acl"
    app = "user app on >pw ~* +@all -slaveof -module -failover -@json -ft.search"
    file.write_text(f"\ufeff{app}\t\r\n\r\n  # comment\r\n\tuser watcher on +module|list")
    options = (f"--aclfile={file}", "--acl-pubsub-default=allchannels")
    cluster = new_cluster(1, options)
    port = cluster.nodes[0].port
    assert once(port, "PUBLISH", "news", "x", user="app") == ":0\r\n"
    assert "&* +@all -slaveof -module -failover -@json" in once(port, "ACL", "LIST")
    assert once(port, "ACL", "SAVE") == OK
    restart(cluster.nodes[0])
    wait_until("the node serves", lambda: answers(port, "$-1", "GET", "none"))
    file.write_text("user app on >fresh ~* +@all\nuser added on\n")
    restart(cluster.nodes[0])
    cluster.nodes[0].wait_for_log(IGNORED)
    (line,) = [line for line in cluster.nodes[0].log().splitlines() if IGNORED in line]
    for text in ("'app' has different", "'added' is not in", "'watcher' is only in", "ACL LOAD"):
        assert text in line, line
    file.write_text("user third on\n")
    cluster.nodes[0].signal(signal.SIGHUP)
    cluster.nodes[0].wait_for_log("'third' is not in the cluster")


def test_user_lines_load_and_changes_are_reported(new_cluster, tmp_path):
    file = tmp_path / "quorum.conf"
    many = " ".join(f"~k{i}" for i in range(100))
    file.write_text(
        f'timeout 0\nuser "ann" on ">two words" "(~a +get)"\nuser bob on >pw {many} +get\n'
    )
    cluster = new_cluster(1, [str(file)])
    assert once(cluster.nodes[0].port, "AUTH", "ann", "two words") == OK
    assert once(cluster.nodes[0].port, "GET", "k99", user="bob") == "$-1\r\n"
    file.write_text("timeout 0\nuser carl on\n")
    cluster.nodes[0].signal(signal.SIGHUP)
    cluster.nodes[0].wait_for_log("'carl' is not in the cluster")
    assert cluster.nodes[0].log().count(IGNORED) == 1


def test_http_logins_see_every_acknowledged_change(three):
    cluster = three()
    with closing(Resp(cluster.nodes[0].port)) as admin:
        set_user(admin, "web", "~* +@all")
        for i in range(30):
            assert admin.ask("ACL", "SETUSER", "web", "resetpass", f">p{i}") == OK
            password, status = (f"p{i}", 200) if i % 3 else (f"p{i - 1}", 401)
            with closing(Http(cluster.nodes[1 + i % 2].http, "web", password)) as web:
                assert web.ask("/put", {"key": "k", "value": "v"})[0] == status, i
        with closing(Http(cluster.nodes[0].http, "web", "p29")) as web:
            assert web.ask("/get?key=k")[0] == 200
            assert admin.ask("ACL", "SETUSER", "web", "resetpass", ">other") == OK
            assert web.ask("/get?key=k")[0] == 401, "a connection keeps no removed password"


def test_a_body_waits_for_the_login(web_node):
    body = b'{"key":"k","value":"v"}'

    def head(password: str, more: str = "") -> bytes:
        return (
            f"POST /put HTTP/1.1\r\nHost: localhost\r\nAuthorization: {basic('web', password)}"
            f"\r\nContent-Length: {len(body)}\r\n{more}\r\n"
        ).encode()

    with socket.create_connection(("127.0.0.1", web_node.http), 60) as client:
        with client.makefile("rb") as replies:
            client.sendall(head("wrong") + body + head("pw", "Expect: 100-continue\r\n"))
            statuses = (line.split()[1] for line in replies if line.startswith(b"HTTP/1.1"))
            assert [next(statuses), next(statuses)] == [b"401", b"100"]
            client.sendall(body + head("other") + body)
            client.shutdown(socket.SHUT_WR)
            assert list(statuses) == [b"200", b"401"]


def test_http_guesses_are_delayed_and_not_refused(web_node):

    def status(password: str) -> int:
        with closing(Http(web_node.http, "web", password)) as web:
            return web.ask("/get?key=ready")[0]

    began = time.monotonic()
    assert {status(f"guess{i}") for i in range(56)} == {401}
    assert status("pw") == 200
    # A lower bound, which a slow machine cannot break: 50 are free, and one more each second.
    assert time.monotonic() - began >= 0.8


def test_nodes_with_requirepass_do_not_warn_of_each_other(three):
    cluster = three("--requirepass=pw", login=["pw"])
    for node in cluster.nodes:
        assert answers(node.port, OK, "SET", "k", "v", user="default")
        status = cluster.control("status", "-p", node.port, REDISCLI_AUTH="pw")
        assert all(f":{each.port}" in status.stdout for each in cluster.nodes), status
        assert "requirepass is" not in status.stdout + status.stderr + node.log()


def test_a_node_without_requirepass_is_closed_and_named(three):
    cluster = three()
    weak, refusal = cluster.nodes[2].port, "-NOAUTH Authentication required. This node has no"
    for node in cluster.nodes[:2]:
        assert once(node.port, "CONFIG", "SET", "requirepass", "pw") == OK
    wait_until("the third node is closed", lambda: answers(weak, refusal, "GET", "ready"))
    assert answers(weak, refusal, "CONFIG", "SET", "requirepass", "other")
    assert answers(weak, "$3", "GET", "ready", user="default")
    with closing(Http(cluster.nodes[2].http, "default")) as web:
        assert web.ask("/get?key=ready")[0] == 200
        del web.headers["Authorization"]
        assert web.ask("/get?key=ready")[0] == 401
    doctor = cluster.control("doctor", REDISCLI_AUTH="pw")
    assert re.search("(node-3|node-1 of shard 2) has no requirepass, which is weaker", doctor.stdout), doctor
