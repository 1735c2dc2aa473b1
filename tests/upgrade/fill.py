#!/usr/bin/python3
"""fill.py -- writes values of all types and sizes to a node, and knows how much was acknowledged.

Random commands (redis-tests/side_by_side), large containers and values, streams with groups and
what is pending in them, in several databases. After each step it counts up the key "acknowledged".
With --endless it goes on until the node is gone; then prints the last number that it was told.

    ./fill.py 6379 --seed 1
"""

import argparse
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "redis-tests/side_by_side"))
import compare  # noqa: E402
import generate  # noqa: E402
import resp  # noqa: E402

STEPS = 300
MANY = 3000
LARGE_BYTES = 300_000
LEFT_OUT = {b"FLUSHALL", b"FLUSHDB", b"SWAPDB"}
TYPES = {b"string", b"list", b"hash", b"set", b"zset", b"stream"}


def large(database: int) -> list[list[bytes]]:
    """Commands that make one large value of each kind, and what only streams have."""
    numbers = [b"%d" % i for i in range(MANY)]
    names = [b"member:%d" % i for i in range(MANY)]
    pairs = [word for pair in zip(names, numbers) for word in pair]
    scored = [word for pair in zip(numbers, names) for word in pair]
    return [
        [b"SELECT", b"%d" % database],
        [b"DEL", b"large:stream"],
        [b"SET", b"large:string", bytes(range(256)) * (LARGE_BYTES // 256), b"EX", b"100000000"],
        [b"RPUSH", b"large:list"] + names,
        [b"HSET", b"large:hash"] + pairs,
        [b"SADD", b"large:integers"] + numbers,
        [b"SADD", b"large:set"] + names,
        [b"ZADD", b"large:zset"] + scored,
        [b"PFADD", b"large:log"] + names,
        [b"SETBIT", b"large:bits", b"400000", b"1"],
        [b"GEOADD", b"large:places", b"13.361389", b"38.115556", b"Palermo"],
        *([b"XADD", b"large:stream", b"%d-1" % (i + 1), b"field", name]
          for i, name in enumerate(names)),
        [b"XGROUP", b"CREATE", b"large:stream", b"group", b"0"],
        [b"XREADGROUP", b"GROUP", b"group", b"reader", b"COUNT", b"100", b"STREAMS",
         b"large:stream", b">"],
        [b"XACK", b"large:stream", b"group", b"5-1"],
        [b"EXPIRE", b"large:stream", b"100000000"],
    ]


def check_types(connection: resp.Connection) -> None:
    """Fails unless keys of every type are there."""
    connection.ask([[b"SELECT", b"0"]])
    keys = compare.leaves(resp.parse(connection.ask([[b"KEYS", b"*"]])[0]))
    types = {resp.parse(reply)[1] for reply in connection.ask([[b"TYPE", key] for key in keys])}
    if types != TYPES:
        raise RuntimeError(f"there are only {types}")


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("port", type=int)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--endless", action="store_true")
    options = parser.parse_args()
    connection, counter = (resp.Connection(options.port, 2) for _ in range(2))
    generator = generate.Generator(random.Random(options.seed), LEFT_OUT)
    acknowledged = 0
    try:
        if not options.endless:
            for database in (0, 3):
                replies = connection.ask(large(database))
                errors = [reply for reply in replies if reply.startswith(b"-")]
                if errors:
                    raise RuntimeError(errors[0])
        steps = 0
        while options.endless or steps < STEPS:
            connection.ask([each for each in generator.step() if isinstance(each[0], bytes)])
            acknowledged = resp.parse(counter.ask([[b"INCR", b"acknowledged"]])[0])[1]
            steps += 1
    except ConnectionError:
        if not options.endless:
            raise
    if not options.endless:
        check_types(connection)
    print(acknowledged)
    return 0


if __name__ == "__main__":
    sys.exit(main())
