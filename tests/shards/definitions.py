#!/usr/bin/python3
"""definitions.py BUILD -- real shards share users, functions, scripts and options."""

import base64
import json
import signal
import sys
import urllib.request
from pathlib import Path
from typing import Any

import redis

sys.dont_write_bytecode = True
from shard_cluster import PATIENCE_SECONDS, Node, Shards, eventually, raw_client  # noqa: E402

LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"


def users(node: Node) -> list[bytes]:
    return list(node.ask("ACL", "USERS"))


def error_of(node: Node, *words: Any) -> str:
    try:
        return f"no error: {node.ask(*words)}"
    except redis.ResponseError as error:
        return str(error)


def a_new_shard_gets_the_users_of_the_cluster(cluster: Shards) -> None:
    first, = cluster.add(1, "--maxmemory=900mb")
    first.ask("ACL", "SETUSER", "ann", "on", ">pw", "+@all", "~*")
    (cluster.directory / "users.acl").write_text("user own on >pw +@all ~*\n")
    second = cluster.prepare(1, f"--shard-of=127.0.0.1:{first.raft}", "--maxmemory=800mb",
                             f"--aclfile={cluster.directory / 'users.acl'}")[0]
    second.start()
    eventually("the new shard has the users", lambda: users(second) == [b"ann", b"default"])
    assert second.ask("CONFIG", "GET", "maxmemory")[1] == str(900 << 20).encode()
    assert raw_client(second.port, username="ann", password="pw").execute_command("PING") == b"PONG"


def every_master_takes_the_same_commands(cluster: Shards) -> None:
    for node in reversed(cluster.nodes()):
        assert node.ask("FUNCTION", "LOAD", LIBRARY) == b"lib"
        assert [other.ask("FCALL", "seven", 0) for other in cluster.nodes()] == [7, 7]
    dump = cluster.running(1).ask("FUNCTION", "DUMP")
    for words in (("FUNCTION", "DELETE", "lib"), ("FUNCTION", "RESTORE", dump)):
        assert [node.ask(*words) for node in cluster.nodes()] == [b"OK", b"OK"]
    assert cluster.running(1).ask("FCALL", "seven", 0) == 7


def options_and_files_reach_all_shards(cluster: Shards) -> None:
    first, second = cluster.nodes()
    assert second.ask("CONFIG", "SET", "maxmemory", "700mb", "timeout", "5000") == b"OK"
    assert first.ask("CONFIG", "GET", "maxmemory")[1] == str(700 << 20).encode()
    assert [node.ask("CONFIG", "GET", "timeout")[1] for node in (first, second)] == [b"0", b"5000"]
    assert second.ask("ACL", "LOAD") == b"OK"
    assert users(first) == users(second) == [b"default", b"own"]
    (second.data / "reset-user.acl").write_text("user rescue on >pw +@all\n")
    assert second.process is not None
    second.process.send_signal(signal.SIGHUP)
    eventually("the user is reset", lambda: b"rescue" in users(first) and b"rescue" in users(second))


def http_requests_are_forwarded(cluster: Shards) -> None:
    first, second = cluster.nodes()
    request = urllib.request.Request(
        f"http://127.0.0.1:{second.http}/cmd", json.dumps(["ACL", "SETUSER", "web"]).encode(),
        {"Content-Type": "application/json",
         "Authorization": "Basic " + base64.b64encode(b"own:pw").decode()})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        request, timeout=PATIENCE_SECONDS).close()
    assert b"web" in users(first) and b"web" in users(second)


def scripts_load_while_shard_0_is_down(cluster: Shards) -> None:
    first, second = cluster.nodes()
    first.kill()
    digest = second.ask("SCRIPT", "LOAD", "return 8")
    assert second.ask("EVALSHA", digest, 0) == 8
    second.ask("CONFIG", "SET", "request-timeout", "500")
    assert (error := error_of(second, "ACL", "DELUSER", "web")).startswith("CLUSTERDOWN"), error
    second.ask("CONFIG", "SET", "request-timeout", "30000")
    first.start()
    eventually("shard 0 has the script", lambda: first.ask("SCRIPT", "EXISTS", digest) == [1])
    assert b"web" in users(first)


def main() -> None:
    """Each test continues with the cluster of the one before."""
    tests = [a_new_shard_gets_the_users_of_the_cluster, every_master_takes_the_same_commands,
             options_and_files_reach_all_shards, http_requests_are_forwarded,
             scripts_load_while_shard_0_is_down]
    with Shards(Path(sys.argv[1]).resolve(), "--request-timeout=30000") as cluster:
        for test in tests:
            test(cluster)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
