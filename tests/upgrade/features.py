#!/usr/bin/python3
"""features.py -- uses what feature level 3 added to the replicated state, and finds it again.

Scripts, functions, users, CLIENT SESSION, transactions, cluster options and expiring hash fields.

    ./features.py write NAME PORT...       through each node in turn, under names that contain NAME
    ./features.py check NAME PORT...       each node has all that was written under NAME
"""

import hashlib
import pathlib
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "redis-tests/side_by_side"))
import resp  # noqa: E402

# Their results go into the state, so a node that computes another result has another state hash.
SCRIPTS = [
    "redis.call('RPUSH', KEYS[1], math.random(1000000), tostring({}), redis.call('TIME')[2])",
    "redis.call('RPUSH', KEYS[1], string.format('%.3f %g %s %.2f', 1 / 3, 2^63, 0 / 0, 0 / 0),"
    " cjson.encode({[1766736000000] = 'x', b = {1, 2.5}}), cmsgpack.pack({1, 'a'}), -7 % 3)",
    "local t = {} for i = 1, 200 do t[string.rep('x', 40) .. i .. string.rep('y', 40)] = i end"
    " for _, i in pairs(t) do redis.call('RPUSH', KEYS[1], i) end",
    "redis.call('SADD', KEYS[2], 'a', 'b', 'c', 'd', 'e') redis.call('SRANDMEMBER', KEYS[2], 3)"
    " redis.call('RPUSH', KEYS[1], redis.call('SPOP', KEYS[2]),"
    " redis.pcall('INCR', KEYS[1]).err, #redis.call('KEYS', '*:r?sul[s-t]s*'))",
    # Trimming leaves a node without entries.
    "redis.call('XADD', 'trimmed', 1, 'f', 'v') redis.call('XADD', 'trimmed', 6, 'f', 'v')"
    " redis.call('XDEL', 'trimmed', 6) redis.call('XTRIM', 'trimmed', 'MINID', 5)"
    " redis.call('RPUSH', KEYS[1], redis.call('DUMP', 'trimmed')) redis.call('DEL', 'trimmed')",
]
# It takes more steps than a script may take without a permit from the leader.
LONG_SCRIPT = "for i = 1, 22000000 do end return redis.call('RPUSH', KEYS[1], 'long') > 0"
LIBRARY = """#!lua name={0}
redis.register_function('{0}_add', function(keys) return redis.call('INCRBY', keys[1], 2) end)
redis.register_function{{function_name = '{0}_get', flags = {{'no-writes'}},
    callback = function(keys) return redis.call('GET', keys[1]) end}}"""


def plain(tree: tuple[bytes, Any]) -> Any:
    value = tree[1]
    if isinstance(value, list):
        return [plain(part) for part in value]
    return value.decode("latin-1") if isinstance(value, bytes) else value


class Client:
    def __init__(self, port: int):
        self.port = port
        self.connection = resp.Connection(port, 2)

    def ask(self, *command: Any) -> Any:
        return plain(resp.parse(self.connection.ask([[str(w).encode() for w in command]])[0]))

    def expect(self, expected: Any, *command: Any) -> None:
        """An error is compared by its first word."""
        reply = self.ask(*command)
        if reply != expected and not (expected == "NOPERM" and str(reply).startswith(expected)):
            sys.exit(f"port {self.port}: {command}\nexpected: {expected!r}\nanswered: {reply!r}")


def write(name: str, ports: list[int]) -> None:
    clients = [Client(port) for port in ports]
    first, last = clients[0], clients[-1]
    for client in clients:
        for script in SCRIPTS:
            client.expect(None, "EVAL", script, 2, f"{name}:results", f"{name}:set")
        client.expect("OK", "WATCH", f"{name}:absent", f"{name}:results")
        client.expect("OK", "MULTI")
        client.expect("QUEUED", "EVAL", SCRIPTS[0], 1, f"{name}:results")
        client.expect("QUEUED", "SET", f"{name}:transaction", "done")
        client.expect([None, "OK"], "EXEC")
    last.expect(1, "EVAL", LONG_SCRIPT, 1, f"{name}:results")
    first.expect(name, "EVAL", f"return '{name}'", 0)
    last.expect(name, "FUNCTION", "LOAD", LIBRARY.format(name))
    first.expect(2, "FCALL", f"{name}_add", 1, f"{name}:function")
    first.expect("OK", "ACL", "SETUSER", name, "on", ">old", f"~{name}:*", "+@read", "+select|1")
    last.expect("OK", "ACL", "SETUSER", name, ">secret", "<old", "+eval", "(%W~shared +set)")
    last.expect("OK", "CONFIG", "SET", "hash-max-listpack-entries", 7, "maxmemory", "1gb")
    first.expect(2, "HSET", f"{name}:hash", "a", 1, "b", 2)
    first.expect([1], "HEXPIREAT", f"{name}:hash", 4102444800, "FIELDS", 1, "a")
    last.expect(1, "CLIENT", "SESSION", name)
    last.expect(1, "INCR", f"{name}:once")
    last.expect(2, "INCR", f"{name}:once")


def check(name: str, port: int) -> None:
    client = Client(port)
    client.expect("done", "GET", f"{name}:transaction")
    client.expect("long", "LINDEX", f"{name}:results", -1)
    client.expect(name, "EVALSHA", hashlib.sha1(f"return '{name}'".encode()).hexdigest(), 0)
    client.expect("2", "FCALL", f"{name}_get", 1, f"{name}:function")
    client.expect(["hash-max-listpack-entries", "7"], "CONFIG", "GET", "hash-max-listpack-entries")
    client.expect(["maxmemory", str(2**30)], "CONFIG", "GET", "maxmemory")
    client.expect([4102444800, -1], "HEXPIRETIME", f"{name}:hash", "FIELDS", 2, "a", "b")
    client.expect(2, "CLIENT", "SESSION", name, 2)
    client.expect(2, "INCR", f"{name}:once")
    user = Client(port)
    user.expect("OK", "AUTH", name, "secret")
    user.expect("2", "EVAL", "return redis.call('GET', KEYS[1])", 1, f"{name}:once")
    user.expect("OK", "SET", "shared", name)
    user.expect("NOPERM", "GET", "shared")
    user.expect("NOPERM", "SELECT", 2)
    user.expect("OK", "SELECT", 1)


if __name__ == "__main__":
    if sys.argv[1] == "write":
        write(sys.argv[2], [int(port) for port in sys.argv[3:]])
    else:
        for port in sys.argv[3:]:
            check(sys.argv[2], int(port))
