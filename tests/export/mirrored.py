#!/usr/bin/python3
"""mirrored.py -- random commands to a cluster's nodes, and whether a redis-server holds the same.

    mirrored.py fill PORT KEYS              so many keys of all types, in three databases
    mirrored.py write SEED STEPS PORT...    by a client of each node, all at once
    mirrored.py streams SEED COUNT PORT     short histories of streams whose IDs go back and forth
    mirrored.py write-on SEED PORT          until it is killed, and leaves other keys alone
    mirrored.py compare PORT COPY           waits until both hold the same; else exits 1
    mirrored.py compare-told PORT COPY      the same, of what Redis 7.0 tells its replicas
"""

import contextlib
import gc
import itertools
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                "../../redis-tests/side_by_side"))
import generate  # noqa: E402
import resp  # noqa: E402

DATABASES = 16
PATIENCE_S = 20
TRIES_MIN = 3  # keys may expire between the two readings of one try
SHOWN = 12
BATCH = 500
GONE = -2  # as PEXPIRETIME says it
# What has no place in a pipeline of several clients, or says nothing about data.
LEFT_OUT = frozenset(b"""
    AUTH BGSAVE BLMOVE BLMPOP BLOCK BLPOP BRPOP BRPOPLPUSH BZMPOP BZPOPMAX BZPOPMIN CLIENT CONFIG
    DEBUG FAILOVER FLUSHALL HELLO INFO LATENCY MEMORY MODULE MONITOR PSUBSCRIBE PUNSUBSCRIBE QUIT
    RESET SAVE SCRIPT SHUTDOWN SLOWLOG SSUBSCRIBE SUBSCRIBE SUNSUBSCRIBE UNSUBSCRIBE WAIT
""".split())
# Two concern all keys. A BITFIELD that overflows makes a key of which Redis tells no replica.
LEFT_OUT_OF_MOVES = LEFT_OUT | {b"FLUSHDB", b"KEYS", b"BITFIELD"}


# ---- Writing ----

# Every 1000th container is too large for the packed encodings; every 7th key has a time to live.
FILL = b"""
for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
    local key, kind = 'filled:' .. i, i % 6
    redis.call('SELECT', i % 11 % 3)
    for n = 1, (i % 1000 < 6 and 600 or 3) do
        if kind == 0 then redis.call('APPEND', key, i * n)
        elseif kind == 1 then redis.call('RPUSH', key, n, 'element' .. i)
        elseif kind == 2 then redis.call('SADD', key, i % 5 == 0 and 'member' .. n or i + n)
        elseif kind == 3 then redis.call('HSET', key, 'field' .. n, i)
        elseif kind == 4 then redis.call('ZADD', key, i / n, 'member' .. n)
        else redis.call('XADD', key, n .. '-' .. i, 'field', i) end
    end
    if kind == 5 and i % 5 == 0 then
        redis.call('XGROUP', 'CREATE', key, 'group', 0)
        redis.call('XREADGROUP', 'GROUP', 'group', 'reader', 'COUNT', 2, 'STREAMS', key, '>')
    end
    if i % 7 == 0 then redis.call('EXPIRE', key, 100000 + i) end
end
return 1
"""
EVERY_TYPE = [b"APPEND each:string v", b"RPUSH each:list v", b"SADD each:set v",
              b"HSET each:hash f v", b"ZADD each:zset 1 v", b"XADD each:stream * f v"]


def fill(port: int, keys: int) -> bool:
    connection = resp.Connection(port, 2)
    return all(ask(connection, b"EVAL", FILL, b"0", b"%d" % first,
                   b"%d" % (min(first + BATCH, keys) - 1)) == 1 for first in range(0, keys, BATCH))


def write_steps(seed, steps, port, left_out=LEFT_OUT):
    chance = random.Random(seed)
    generator = generate.Generator(chance, left_out)
    connection = resp.Connection(port, 2)
    refused = 0
    for _ in range(steps):
        commands = [command for command in generator.step() if not isinstance(command[0], float)]
        if not any(word.upper() in left_out for command in commands for word in command):
            refused += sum(reply.startswith(b"-CLUSTERDOWN") for reply in connection.ask(commands))
    connection.close()
    if refused > 0:
        print(f"port {port}: {refused} commands found no leader")


def write(seed, steps, ports):
    """Raises the exception of a writer that failed."""
    with ThreadPoolExecutor(len(ports)) as pool:
        writers = [pool.submit(write_steps, f"{seed}/{place}", steps, port)
                   for place, port in enumerate(ports)]
    for writer in writers:
        writer.result()
    # The comparison demands keys of every type. Whether the writers leave any depends on how their
    # commands interleave, above all FLUSHDB.
    connection = resp.Connection(ports[0], 2)
    for line in EVERY_TYPE:
        assert not connection.ask([line.split()])[0].startswith(b"-"), line


def stream_commands(chance: random.Random, key: str) -> list[str]:
    """One step in the life of a stream. There are few IDs, so they are deleted and used again."""
    def some_id() -> str:
        return chance.choice(["0-0", "0-1", *(f"{ms}-0" for ms in range(1, 7))])

    def maybe(words: str) -> str:
        return words if chance.random() < 0.4 else ""

    def counter() -> int:
        return chance.choice([0, 0, 1, 2, 5, 2**63 - 1])

    group, consumer, added = chance.choice("gh"), chance.choice("ab"), some_id()
    return chance.choice([
        *[[f"XADD {key} {some_id()} f {chance.randrange(100)}"]] * 5,
        [f"XADD {key} {added} f v", f"XDEL {key} {added}"],
        [f"XADD {key} MAXLEN {chance.randrange(3)} {some_id()} f v"],
        *[[f"XDEL {key} {some_id()} {some_id()}"]] * 2,
        [f"XTRIM {key} {chance.choice(['MAXLEN 0', 'MAXLEN 1', 'MINID ' + some_id()])} "
         + maybe(chance.choice(["ACKED", "DELREF"]))],
        [f"XADD {key} 5-0 f v", f"XADD {key} 6-0 f v", f"XDEL {key} 6-0", f"XTRIM {key} MINID 6-0"],
        [f"XDELEX {key} {chance.choice(['ACKED', 'DELREF'])} IDS 1 {some_id()}"],
        [f"XACKDEL {key} {group} {chance.choice(['ACKED', 'KEEPREF'])} IDS 1 {some_id()}"],
        *[[f"XSETID {key} {some_id()} {maybe(f'ENTRIESADDED {counter()}')} "
           + maybe(f"MAXDELETEDID {some_id()}")]] * 4,
        *[[f"XGROUP CREATE {key} {group} {chance.choice(['0', '$', some_id()])} MKSTREAM "
           + maybe(f"ENTRIESREAD {counter()}")]] * 2,
        [f"XGROUP SETID {key} {group} {some_id()} " + maybe(f"ENTRIESREAD {counter()}")],
        [chance.choice([f"XGROUP DESTROY {key} {group}", f"DEL {key}", f"EXPIRE {key} 100000",
                        f"XGROUP DELCONSUMER {key} {group} {consumer}"])],
        *[[f"XREADGROUP GROUP {group} {consumer} {maybe('COUNT 1')} {maybe('NOACK')} STREAMS {key} "
           + chance.choice(">>0")]] * 3,
        [f"XACK {key} {group} {some_id()}"],
        [f"XCLAIM {key} {group} {consumer} 0 {some_id()} {some_id()} {maybe('FORCE')} "
         f"{maybe(f'RETRYCOUNT {counter()}')} {maybe('JUSTID')} " + maybe(f"LASTID {some_id()}")],
        [f"XAUTOCLAIM {key} {group} {consumer} 0 0"],
    ])


def write_streams(seed: str, count: int, port: int) -> None:
    """Each history has a key of its own, so that later commands cannot hide a difference."""
    chance = random.Random(seed)
    connection = resp.Connection(port, 2)
    for first in range(0, count, 50):
        connection.ask([line.encode().split() for number in range(first, min(first + 50, count))
                        for _ in range(chance.randrange(3, 40))
                        for line in stream_commands(chance, f"history:{number}")])
    connection.close()


# ---- Comparing ----

def plain(tree):
    """A parsed reply without the kinds of its parts."""
    value = tree[1]
    return [plain(part) for part in value] if isinstance(value, list) else value


def named(reply):
    """A flat list of names and values as a dictionary."""
    return dict(zip(reply[::2], reply[1::2]))


class Loading(Exception):
    """The server answered -LOADING."""


def ask_all(connection: resp.Connection, commands: list[list[bytes]]) -> list[Any]:
    replies = connection.ask(commands)
    if any(reply.startswith(b"-LOADING") for reply in replies):
        raise Loading
    return [plain(resp.parse(reply)) for reply in replies]


def ask(connection, *command):
    return ask_all(connection, [command])[0]


def stream(reply):
    """What a stream is, but for how it lies in memory and when its consumers were heard."""
    full = named(reply)
    groups = []
    for group in map(named, full[b"groups"]):
        consumers = [(consumer[b"name"], consumer[b"pending"])
                     for consumer in map(named, group[b"consumers"])]
        groups.append((group[b"name"], group[b"last-delivered-id"], group[b"entries-read"],
                       group[b"pending"], sorted(consumers)))
    facts = [full[name] for name in (b"length", b"last-generated-id", b"max-deleted-entry-id",
                                     b"entries-added", b"recorded-first-entry-id")]
    return facts, full[b"entries"], sorted(groups)


# For each type: the words before and behind a key that read it, and what counts of the reply.
READS = {
    b"string": ([b"GET"], [], bytes),
    b"list": ([b"LRANGE"], [b"0", b"-1"], list),
    b"set": ([b"SMEMBERS"], [], sorted),
    b"hash": ([b"HGETALL"], [], named),
    b"zset": ([b"ZRANGE"], [b"0", b"-1", b"WITHSCORES"], list),
    b"stream": ([b"XINFO", b"STREAM"], [b"FULL", b"COUNT", b"0"], stream),
}


def told_of_stream(reply: list[Any]) -> Any:
    """Not how many entries a group has read, nor of a consumer that got none, nor that a pending
    entry was read again."""
    facts, entries, groups = stream(reply)
    return facts, entries, [(name, last, [each[:2] for each in pending],
                             [consumer for consumer, held in consumers if held])
                            for name, last, _, pending, consumers in groups]


def told_of_zset(reply: list[bytes]) -> list[tuple[bytes, float]]:
    """A score of -0 may become 0."""
    return list(zip(reply[::2], map(float, reply[1::2])))


READS_TOLD = READS | {b"stream": (*READS[b"stream"][:2], told_of_stream),
                      b"zset": (*READS[b"zset"][:2], told_of_zset)}


def read_keys(connection: resp.Connection, keys: list[bytes],
              reads: dict[bytes, Any]) -> Iterator[tuple[bytes, Any]]:
    """Those that are still there, with type, time and value."""
    kinds = ask_all(connection, [[b"TYPE", key] for key in keys])
    there = [(key, kind) for key, kind in zip(keys, kinds) if kind in reads]
    values = ask_all(connection, [[*reads[kind][0], key, *reads[kind][1]] for key, kind in there])
    times = ask_all(connection, [[b"PEXPIRETIME", key] for key, _ in there])
    for (key, kind), value, expiry in zip(there, values, times):
        if expiry != GONE:
            yield key, (kind, expiry, reads[kind][2](value))


def contents(connection, reads):
    """All keys with their types, times and values; and the libraries of functions."""
    found = {}
    for database in range(DATABASES):
        ask(connection, b"SELECT", b"%d" % database)
        keys = ask(connection, b"KEYS", b"*")
        for first in range(0, len(keys), BATCH):
            for key, held in read_keys(connection, keys[first:first + BATCH], reads):
                found[database, key] = held
    for library in ask(connection, b"FUNCTION", b"LIST", b"WITHCODE"):
        found["function", named(library)[b"library_name"]] = named(library)[b"library_code"]
    return found


def connect(port: int) -> resp.Connection:
    """A redis-server that has just started may not listen yet."""
    end = time.monotonic() + PATIENCE_S
    while time.monotonic() < end:
        with contextlib.suppress(ConnectionRefusedError):
            return resp.Connection(port, 2)
        time.sleep(0.05)
    raise TimeoutError(f"nothing listens on port {port}")


def compare(port, copy, reads):
    gc.disable()  # it would look at millions of lists again and again, and none is in a cycle
    original, mirror = connect(port), connect(copy)
    end = time.monotonic() + PATIENCE_S
    for tries in itertools.count(1):
        try:
            ours, theirs = contents(original, reads), contents(mirror, reads)
        except Loading:  # at its start, or in a full sync
            if time.monotonic() > end:
                raise
            time.sleep(0.05)
            continue
        if ours == theirs and ours:
            kinds = sorted({value[0].decode() for key, value in ours.items() if key[0] != "function"})
            print(f"{len(ours)} keys are the same: {' '.join(kinds)}")
            if len(kinds) < len(READS):
                print(f"but there should be keys of all {len(READS)} types")
            return len(kinds) == len(READS)
        if time.monotonic() > end and tries >= TRIES_MIN:
            break
        time.sleep(0.1)
    different = [key for key in ours.keys() | theirs.keys() if ours.get(key) != theirs.get(key)]
    for key in different[:SHOWN]:
        here, there = str(ours.get(key)), str(theirs.get(key))
        at = max(len(os.path.commonprefix([here, there])) - 100, 0)
        print(f"{key}, from character {at}:\n  here  {here[at:at + 300]}\n"
              f"  there {there[at:at + 300]}")
    print(f"{len(different)} of {len(ours)} keys differ")
    return False


if __name__ == "__main__":
    if sys.argv[1] == "fill":
        sys.exit(0 if fill(int(sys.argv[2]), int(sys.argv[3])) else 1)
    elif sys.argv[1] == "streams":
        write_streams(sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
    elif sys.argv[1] == "write-on":
        write_steps(sys.argv[2], sys.maxsize, int(sys.argv[3]), LEFT_OUT_OF_MOVES)
    elif sys.argv[1] == "write":
        write(sys.argv[2], int(sys.argv[3]), [int(port) for port in sys.argv[4:]])
    else:
        sys.exit(0 if compare(int(sys.argv[2]), int(sys.argv[3]),
                              READS if sys.argv[1] == "compare" else READS_TOLD) else 1)
