#!/usr/bin/python3
"""debugger.py -- scripts in the debugger of a real redis-server and of a target, answers compared.

    ./debugger.py --target-port 6379

Each session runs on both, with the same commands of the debugger, and has to get the same bytes until
the server ends the connection. Behind it neither may have any key. The last line is "N passed, N failed".
"""

import argparse
import sys

import resp
from side_by_side import reference_server

LINES = """local a = {1, 2, {x = 'y', z = false}, 'str\\n\\1'}
local n = 3.5
redis.call('set', KEYS[1], ARGV[1])
for i = 1, 2 do
    local b = i * 2
    n = n + b
end
local function f(q)
    local z = q + 1
    return z
end
redis.debug('hello', a, n)
local r = f(5)
redis.breakpoint()
return {n, r, redis.call('get', KEYS[1])}
"""
CALLS = """redis.call('hset', KEYS[1], 'a', 1)
local e = {redis.pcall('lpush', KEYS[1], 'x'), redis.pcall('nosuch'), redis.error_reply('My own')}
local b = redis.call('echo', '\\0\\255\\r\\n"\\\\')
redis.setresp(3)
local m = {redis.call('hgetall', KEYS[1]), redis.call('get', 'none')}
redis.call('zadd', 'z', 1.5, 'q')
local d = redis.call('zscore', 'z', 'q')
local t = {} t.t = t
local s = ('x'):rep(300)
redis.call('lpush', 'z', 1)
"""
STEPS = ["s"] * 20
# Of the keys of other shards, the debugger has only the declared ones.
ALL_KEYS = [b"k", b"l", b"x", b"z", b"none"]
# What is said to a script, one command of the debugger a line.
SESSIONS = [
    (LINES, STEPS),
    (LINES, ["help", "l", "l 3", "l 3 1", "l 100", "l 0 0", "l x", "w", "c", "p r", "c"]),
    (LINES, ["b", "b 9 10", "b 100", "b 0x", "b -9", "b -9", "b", "c", "t", "p", "p q", "p n", "p i",
             "s", "l", "b 0", "b", "c", "c"]),
    (LINES, ["s", "p", "p a", "p nope", "p KEYS", "p ARGV", "p redis", "m", "m 20", "p a", "m 0", "m x", "c",
             "c"]),
    (LINES, ["e 1+1", "e KEYS[1]", "e a", "e return", "e x x", "e return 1,2", "e", "e {['a b']=1}",
             "e {redis.call('incr','x'),{ok='b'}}", "r get k", "r lpush l a b", "r lrange l 0 -1", "r nosuch",
             "r get", "r", "foo", "e assert(false,'x')", "a"]),
    (CALLS, STEPS),
    (CALLS, ["b 10", "c", "p", "m 0", "p t", "p s", "c"]),
    ("return return", []),
    ("#!lua flags=no-writes\nlocal a = 1\nreturn redis.call('set', 'a', 1)", ["w", "s", "s"]),
    ("local a = 1\nlocal b = a.x.y", STEPS),
]


def hold(port, script, said, keys):
    """What a server says in a session, up to the end of the connection."""
    connection = resp.Connection(port, 2)
    heard = connection.ask([[b"SCRIPT", b"DEBUG", b"YES"]])
    heard += connection.ask([[b"EVAL", script.encode("latin-1"), b"%d" % len(keys), *keys, b"v"]])
    for line in said:
        if b"+<endsession>" in heard[-1]:
            break
        heard += connection.ask([[word.encode() for word in line.split(" ")]])
    heard.append(connection.file.read())
    connection.close()
    heard += ask_for_keys(port)
    return heard


def ask_for_keys(port):
    """Those that a session has left behind."""
    connection = resp.Connection(port, 2)
    keys = connection.ask([[b"DBSIZE"]])
    connection.close()
    return keys


def first_difference(theirs, ours):
    """The two answers that are not the same, or None."""
    for one, other in zip(theirs, ours):
        if one != other:
            return one, other
    return None if len(theirs) == len(ours) else (theirs[-1], ours[-1])


def main():
    """Holds all sessions on both and says which went another way."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--target-port", type=int, required=True, help="of a server without keys")
    parser.add_argument("--shards", action="store_true", help="declare all keys")
    options = parser.parse_args()
    keys = ALL_KEYS if options.shards else ALL_KEYS[:1]
    failed = 0
    with reference_server() as reference:
        for script, said in SESSIONS:
            theirs = hold(reference, script, said, keys)
            difference = first_difference(theirs, hold(options.target_port, script, said, keys))
            if difference or theirs[-1] != b":0\r\n":
                failed += 1
                print("  FAILED: %r, %s" % (script[:60], " ".join(said[:10])))
                print("    redis   %r\n    target  %r" % (difference or (theirs[-1], b"")))
    print("%d passed, %d failed" % (len(SESSIONS) - failed, failed))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
