#!/usr/bin/python3
"""module_types.py -- all nodes of a cluster compute the same for JSON, filters and sketches.

Random writes are full of floating-point numbers and of randomness. Then every node answers the same
reads from its own state, and the replies must be equal byte for byte. The nodes may run on
different processors.

    ./module_types.py SEED PORT...
"""

import json
import pathlib
import random
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent / "side_by_side"))
import resp  # noqa: E402

ROUNDS = 6
WRITES = 40


def draw_number(chance: random.Random) -> float:
    return chance.uniform(-1, 1) * 10 ** chance.randint(-20, 20)


def draw_creations(chance: random.Random, scale: int) -> list[str]:
    """With a scale of 1000, the values have many blocks."""
    members = {f"m{i}": [draw_number(chance), "x" * 99] for i in range(scale)}
    document = json.dumps({"n": 0.5, "list": [], "members": members}, separators=(",", ":"))
    return ["DEL j b f m t d merged", f"JSON.SET j $ {document}",
            f"BF.RESERVE b {chance.uniform(1e-9, 0.2)} {chance.randint(20, 99) * scale}",
            f"CF.RESERVE f {64 * scale} EXPANSION 2",
            f"CMS.INITBYPROB m {chance.uniform(0.05, 0.2) / scale} {chance.uniform(1e-3, 0.5)}",
            f"TOPK.RESERVE t 5 {8 * scale} 4 {chance.uniform(0.5, 0.99)}",
            f"TDIGEST.CREATE d COMPRESSION {chance.randint(10, 50) + scale}"]


def draw_writes(chance: random.Random) -> list[str]:
    items = [str(int(chance.paretovariate(0.3))) for _ in range(20)]
    numbers = " ".join(str(draw_number(chance)) for _ in range(20))
    unique = " ".join(str(chance.getrandbits(40)) for _ in range(10))
    return [f"JSON.NUMINCRBY j $.n {chance.random()}", f"JSON.NUMPOWBY j $.n {chance.random()}",
            f"JSON.NUMMULTBY j $.members.m0[0] {chance.uniform(0.5, 2)}",
            f"JSON.ARRAPPEND j $.list {numbers}", f"BF.MADD b {unique}", f"CF.INSERT f ITEMS {unique}",
            f"CMS.INCRBY m {items[0]} {chance.randint(1, 999)}", f"TOPK.ADD t {' '.join(items)}",
            f"TOPK.INCRBY t {items[1]} {chance.randint(1, 999)}", f"TDIGEST.ADD d {numbers}"]


def draw_reads(chance: random.Random) -> list[str]:
    low, high = sorted(chance.random() for _ in range(2))
    return [f"DUMP {key}" for key in "j b f m t d merged".split()] + [
        "JSON.GET j", f"JSON.GET j $.list[?(@>{low})]", "BF.INFO b", "CMS.QUERY m 1 2 3",
        "TOPK.LIST t WITHCOUNT", f"TDIGEST.QUANTILE d {low} {high}", f"TDIGEST.CDF merged {low} {high}",
        f"TDIGEST.TRIMMED_MEAN d {low} {high}", "TDIGEST.BYRANK d 7 77", f"TDIGEST.RANK d {low}"]


def ask(connection: resp.Connection, commands: list[str]) -> list[bytes]:
    replies: list[bytes] = connection.ask([command.encode().split() for command in commands])
    for command, reply in zip(commands, replies):
        if reply.startswith(b"-"):
            sys.exit(f"{command[:200]}: {reply!r}")
    return replies


def main(seed: int, *ports: int) -> None:
    chance = random.Random(seed)
    connections = [resp.Connection(port, 2) for port in ports]
    for number in range(ROUNDS):
        writes = draw_creations(chance, 1000 if number == 0 else 1)
        writes += [write for _ in range(WRITES) for write in draw_writes(chance)]
        ask(chance.choice(connections), writes + ["TDIGEST.MERGE merged 1 d COMPRESSION 20"])
        reads = draw_reads(chance)
        for read, *replies in zip(reads, *(ask(connection, reads) for connection in connections)):
            if len(set(replies)) > 1:
                sys.exit(f"the nodes answer {read} differently: {[reply[:300] for reply in replies]}")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
