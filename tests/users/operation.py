"""operation.py -- users on real nodes: files, logins over HTTP, and the way back in."""

import json
import os
import signal
import socket
import tempfile
import threading
import time
from contextlib import closing
from pathlib import Path

from connections import Http, Resp, basic, once, set_user
from nodes import Cluster, wait_until

OK = "+OK\r\n"
IGNORED = "are ignored, because the cluster has its own"


def answers(port: int, expected: str, *words: str, user: str = "") -> bool:
    try:
        return once(port, *words, user=user).startswith(expected)
    except (OSError, AssertionError):
        return False


def restart(cluster: Cluster, node: int) -> None:
    cluster.stop(node)
    cluster.start(node)
    wait_until("the node answers", lambda: answers(cluster.redis[node], "%", "HELLO", "3"))


def reload(cluster: Cluster, node: int) -> None:
    os.kill(cluster.process_id(node), signal.SIGHUP)


def wait_for_log(cluster: Cluster, node: int, text: str, count: int = 1) -> None:
    wait_until(f"the log has '{text}'", lambda: cluster.log(node).count(text) >= count)


def wait_for_users(cluster: Cluster) -> None:
    for port in cluster.redis:
        wait_until("ACL is available", lambda: answers(port, ":0", "ACL", "DELUSER", "nobody"))


def a_file_resets_a_user_once(build: Path) -> None:
    with Cluster(build, 3) as cluster:
        wait_for_users(cluster)
        audit, file = cluster.path("audit.log"), cluster.data(1) / "reset-user.acl"
        cluster.options = (f"--audit-log={audit}", "--audit-log-events=denied")
        assert once(cluster.redis[0], "ACL", "SETUSER", "default", "-@all") == OK
        assert once(cluster.redis[1], "GET", "ready").startswith("-NOPERM")

        file.write_text("user rescue on >pw ~* &* +@all (~a +get)\r\n")
        restart(cluster, 1)
        wait_for_log(cluster, 1, "user 'rescue' was reset on all nodes")
        assert not file.exists() and ">pw" not in cluster.log(1)
        for port in cluster.redis:
            assert once(port, "GET", "ready", user="rescue") == "$3\r\nyes\r\n"
            assert once(port, "GET", "ready").startswith("-NOPERM"), "other users are unchanged"
        wait_until("the audit log has it", lambda: '"outcome":"done"' in audit.read_text())
        lines = [json.loads(line) for line in audit.read_text().splitlines()]
        told = [(line["arguments"], line["outcome"]) for line in lines if line["via"] == "file"]
        assert told == [(["rescue"], "requested"), (["rescue"], "done")], told

        assert once(cluster.redis[0], "ACL", "DELUSER", "rescue", user="rescue") == ":1\r\n"
        restart(cluster, 1)
        mistakes = ["", "user a on +nothing", "user a on\nuser b on"]
        for count, text in enumerate(mistakes, 1):
            file.write_text(text)
            reload(cluster, 1)
            wait_for_log(cluster, 1, "no user was reset", count)
            assert file.exists()
        file.unlink()
        os.mkfifo(file)  # opening it would block the node
        reload(cluster, 1)
        wait_for_log(cluster, 1, "is not a regular file")
        file.unlink()
        file.write_text("user default on nopass ~* &* +@all")
        reload(cluster, 1)
        wait_for_log(cluster, 1, "user 'default' was reset on all nodes")
        # Without a login, a follower may still use its older copy of the rules.
        only_default = "*1\r\n$7\r\ndefault\r\n"
        wait_until("it is reset", lambda: answers(cluster.redis[2], only_default, "ACL", "USERS"))


def a_reset_waits_for_a_quorum(build: Path) -> None:
    with Cluster(build, 2) as cluster:
        wait_for_users(cluster)
        assert once(cluster.redis[0], "ACL", "SETUSER", "ops", "on", ">pw", "+info") == OK
        assert once(cluster.redis[0], "SAVE") == OK  # alone, a node may not replay its newest entries
        cluster.kill(1)
        (cluster.data(0) / "reset-user.acl").write_text("user rescue on >pw ~* +@all\n")
        restart(cluster, 0)
        wait_for_log(cluster, 0, "user 'rescue' will be reset")
        # Operators can still log in to see what is wrong.
        assert "raft_role" in once(cluster.redis[0], "INFO", "raft", user="ops")
        with closing(Http(cluster.http[0], "ops")) as web:
            assert web.ask("/status")[0] == 200
        cluster.start(1)
        wait_for_log(cluster, 0, "user 'rescue' was reset on all nodes")


def logins_wait_for_the_first_users(build: Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / "users.acl"
        file.write_text("user default off\nuser admin on >pw ~* +@all\n")
        cluster = Cluster(build, 2, f"--aclfile={file}", "--request-timeout=100")
        try:
            cluster.start(0)
            login = ("AUTH", "default", "any")
            wait_until("it refuses", lambda: answers(cluster.redis[0], "-LOADING this node", *login))
            for user in ("admin", "default", "stranger"):
                with closing(Http(cluster.http[0], user, "any")) as web:
                    assert web.ask("/cmd", ["CONFIG", "GET", "cluster-secret"])[0] == 503, user
            cluster.stop(0)

            cluster.options = (f"--aclfile={file}", "--request-timeout=60000")
            cluster.start(0)
            wait_until("it serves", lambda: answers(cluster.redis[0], "-NOAUTH", "PING"))
            starter = threading.Timer(0.2, cluster.start, [1])
            with closing(Http(cluster.http[0], "admin", "wrong")) as web:
                starter.start()
                status = web.ask("/put", {"key": "k", "value": "v"})[0]
            starter.join()
            assert status == 401
            assert once(cluster.redis[0], "GET", "k", user="admin") == "$-1\r\n"
        finally:
            cluster.__exit__()


def an_aclfile_of_redis_loads_and_changes_are_reported(build: Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / "users.acl"
        app = "user app on >pw ~* +@all -slaveof -module -failover -@json -ft.search"
        file.write_text(f"\ufeff{app}\t\r\n\r\n  # comment\r\n\tuser watcher on +module|list")
        options = (f"--aclfile={file}", "--acl-pubsub-default=allchannels")
        with Cluster(build, 1, *options) as cluster:
            port = cluster.redis[0]
            assert once(port, "PUBLISH", "news", "x", user="app") == ":0\r\n"
            assert "&* +@all -slaveof -module -failover -@json" in once(port, "ACL", "LIST")
            assert once(port, "ACL", "SAVE") == OK
            restart(cluster, 0)
            wait_until("the node serves", lambda: answers(port, "$3", "GET", "ready"))
            file.write_text("user app on >fresh ~* +@all\nuser added on\n")
            restart(cluster, 0)
            wait_for_log(cluster, 0, IGNORED)
            (line,) = [line for line in cluster.log(0).splitlines() if IGNORED in line]
            for text in ("'app' has different", "'added' is not in", "'watcher' is only in", "ACL LOAD"):
                assert text in line, line
            file.write_text("user third on\n")
            reload(cluster, 0)
            wait_for_log(cluster, 0, "'third' is not in the cluster")


def user_lines_load_and_changes_are_reported(build: Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / "quorum.conf"
        many = " ".join(f"~k{i}" for i in range(100))
        file.write_text(
            f'timeout 0\nuser "ann" on ">two words" "(~a +get)"\nuser bob on >pw {many} +get\n'
        )
        with Cluster(build, 1, str(file)) as cluster:
            assert once(cluster.redis[0], "AUTH", "ann", "two words") == OK
            assert once(cluster.redis[0], "GET", "k99", user="bob") == "$-1\r\n"
            file.write_text("timeout 0\nuser carl on\n")
            reload(cluster, 0)
            wait_for_log(cluster, 0, "'carl' is not in the cluster")
            assert cluster.log(0).count(IGNORED) == 1


def http_logins_see_every_acknowledged_change(build: Path) -> None:
    with Cluster(build, 3) as cluster, closing(Resp(cluster.redis[0])) as admin:
        wait_for_users(cluster)
        set_user(admin, "web", "~* +@all")
        for i in range(30):
            assert admin.ask("ACL", "SETUSER", "web", "resetpass", f">p{i}") == OK
            password, status = (f"p{i}", 200) if i % 3 else (f"p{i - 1}", 401)
            with closing(Http(cluster.http[1 + i % 2], "web", password)) as web:
                assert web.ask("/put", {"key": "k", "value": "v"})[0] == status, i
        with closing(Http(cluster.http[0], "web", "p29")) as web:
            assert web.ask("/get?key=k")[0] == 200
            assert admin.ask("ACL", "SETUSER", "web", "resetpass", ">other") == OK
            assert web.ask("/get?key=k")[0] == 401, "a connection keeps no removed password"


def a_body_waits_for_the_login(build: Path) -> None:
    with Cluster(build, 1) as cluster, closing(Resp(cluster.redis[0])) as admin:
        wait_for_users(cluster)
        set_user(admin, "web", "~* +@all")
        body = b'{"key":"k","value":"v"}'

        def head(password: str, more: str = "") -> bytes:
            return (
                f"POST /put HTTP/1.1\r\nHost: localhost\r\nAuthorization: {basic('web', password)}"
                f"\r\nContent-Length: {len(body)}\r\n{more}\r\n"
            ).encode()

        with socket.create_connection(("127.0.0.1", cluster.http[0]), 60) as client:
            with client.makefile("rb") as replies:
                client.sendall(head("wrong") + body + head("pw", "Expect: 100-continue\r\n"))
                statuses = (line.split()[1] for line in replies if line.startswith(b"HTTP/1.1"))
                assert [next(statuses), next(statuses)] == [b"401", b"100"]
                client.sendall(body + head("other") + body)
                client.shutdown(socket.SHUT_WR)
                assert list(statuses) == [b"200", b"401"]


def http_guesses_are_delayed_and_not_refused(build: Path) -> None:
    with Cluster(build, 1) as cluster, closing(Resp(cluster.redis[0])) as admin:
        wait_for_users(cluster)
        set_user(admin, "web", "~* +@all")

        def status(password: str) -> int:
            with closing(Http(cluster.http[0], "web", password)) as web:
                return web.ask("/get?key=ready")[0]

        began = time.monotonic()
        assert {status(f"guess{i}") for i in range(56)} == {401}
        assert status("pw") == 200
        # A lower bound, which a slow machine cannot break: 50 are free, and one more each second.
        assert time.monotonic() - began >= 0.8


def nodes_with_requirepass_do_not_warn_of_each_other(build: Path) -> None:
    cluster = Cluster(build, 3, "--requirepass=pw")
    try:
        for node in cluster.present:
            cluster.start(node)
        for port in cluster.redis:
            wait_until("it serves", lambda: answers(port, OK, "SET", "k", "v", user="default"))
        for node, port in enumerate(cluster.redis):
            status = cluster.control("status", "-p", str(port), REDISCLI_AUTH="pw")
            assert "node-3" in status.stdout, status.stdout + status.stderr
            assert "requirepass is" not in status.stdout + status.stderr + cluster.log(node)
    finally:
        cluster.__exit__()


def a_node_without_requirepass_is_closed_and_named(build: Path) -> None:
    with Cluster(build, 3) as cluster:
        weak, refusal = cluster.redis[2], "-NOAUTH Authentication required. This node has no"
        for port in cluster.redis[:2]:
            assert once(port, "CONFIG", "SET", "requirepass", "pw") == OK
        wait_until("the third node is closed", lambda: answers(weak, refusal, "GET", "ready"))
        assert answers(weak, refusal, "CONFIG", "SET", "requirepass", "other")
        assert answers(weak, "$3", "GET", "ready", user="default")
        with closing(Http(cluster.http[2], "default")) as web:
            assert web.ask("/get?key=ready")[0] == 200
            del web.headers["Authorization"]
            assert web.ask("/get?key=ready")[0] == 401
        doctor = cluster.control("doctor", "-p", str(cluster.redis[0]), REDISCLI_AUTH="pw")
        assert "node-3 has no requirepass, which is weaker" in doctor.stdout, doctor.stdout


TESTS = [
    a_file_resets_a_user_once,
    a_reset_waits_for_a_quorum,
    logins_wait_for_the_first_users,
    an_aclfile_of_redis_loads_and_changes_are_reported,
    user_lines_load_and_changes_are_reported,
    http_logins_see_every_acknowledged_change,
    a_body_waits_for_the_login,
    http_guesses_are_delayed_and_not_refused,
    nodes_with_requirepass_do_not_warn_of_each_other,
    a_node_without_requirepass_is_closed_and_named,
]
