#!/usr/bin/python3
"""acl_rules.py -- random ACL rules give the same users in two versions.

A user's description is part of the replicated state, so it must be equal byte for byte. So must the
permissions. The two nodes belong to different clusters, and have no users but "default".

    ./acl_rules.py [--modules | --permissions] RELEASED_PORT PRESENT_PORT SEED [USERS]

With --modules, the rules also name JSON and the sketches. Both nodes must have the same feature level.
With --permissions, they need not, and descriptions are not compared: level 6 stores more rules.
"""

import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "redis-tests/side_by_side"))
import resp  # noqa: E402

SETS = ["get", "GET", "set", "select", "echo", "sort", "publish", "psubscribe", "config",
        "config|get", "config|set", "@read", "@string", "@connection", "@fast", "@admin", "@pubsub"]
FIRSTS = ["+select|0", "+select|1", "+SELECT|0", "+echo|A", "+echo|a", "+get|a", "+get|b"]
OTHERS = ["on", "off", "nopass", "resetpass", "reset", "+@all", "-@all", "allcommands", "allkeys",
          "resetkeys", "resetkeys", "resetchannels", "allchannels", "clearselectors", "%R~*",
          "sanitize-payload"]
WRONG = ["+nothing", "-select|0", "+config|get|x", "+@none", "+select|", "%X~a", "+", "<absent"]
KINDS = {"commands": 8, "firsts": 5, "patterns": 4, "passwords": 2, "others": 1}


def draw_text(chance: random.Random, alphabet: str) -> str:
    return "".join(chance.choices(alphabet, k=chance.randrange(5)))


def draw_rule(chance: random.Random, kinds: list[str]) -> str:
    match chance.choices(kinds, [KINDS[kind] for kind in kinds])[0]:
        case "commands":
            return chance.choice("+-") + chance.choice(SETS)
        case "firsts":
            return chance.choice(FIRSTS)
        case "patterns":
            return chance.choice(["~", "~", "%R~", "%W~", "&"]) + draw_text(chance, "aaabb**?[]\\")
        case "passwords":
            return chance.choice(">>>><") + chance.choice("abc")
    return chance.choice(WRONG if chance.random() < 0.05 else OTHERS)


def draw_commands(chance: random.Random) -> list[list[str]]:
    """The life of one user, and questions about it."""
    commands = [["ACL", "DELUSER", "u", "u", "nobody"],
                ["ACL", "SETUSER", "u", chance.choice(["+@all", "-@all"])]]
    kinds = chance.sample(sorted(KINDS), chance.randint(1, len(KINDS)))
    for _ in range(chance.randint(1, 4)):
        rules = [draw_rule(chance, kinds) for _ in range(chance.randrange(14))]
        if chance.random() < 0.2:
            rules.append(f"({' '.join(draw_rule(chance, ['commands', 'firsts', 'patterns']) for _ in range(5))})")
        commands += [["ACL", "SETUSER", "u", *rules], ["ACL", "GETUSER", "u"], ["ACL", "LIST"]]
    for _ in range(12):
        name = draw_text(chance, "aaaabbb*]")
        commands.append(["ACL", "DRYRUN", "u", *chance.choice([
            ["GET", name], ["GET", name], ["SET", name, "v"], ["PUBLISH", name, "m"],
            ["PSUBSCRIBE", name], ["SORT", name, "GET", "x"], ["SELECT", chance.choice("012")],
            ["ECHO", chance.choice("aAb")], ["CONFIG", "GET", "x"]])])
    return commands


def has_anchor(reply: bytes) -> bool:
    """Whether the proposing node has added an anchor (src/command/acl/acl_anchors.c)."""
    drawn = {"@all", *SETS, *(rule[1:].lower() for rule in FIRSTS)}
    return not set(re.findall(r" [+-]([@a-z][^ )\r]*)", reply.decode())) <= drawn


def main(released: int, present: int, seed: int, users: int = 600, compares_texts: bool = True) -> int:
    chance = random.Random(seed)
    connections = [resp.Connection(port, 2) for port in (released, present)]
    for _ in range(users // 20):
        commands = [command for _ in range(20) for command in draw_commands(chance)]
        encoded = [[word.encode() for word in command] for command in commands]
        replies = [connection.ask(encoded) for connection in connections]
        skips_texts = False
        for place, (before, now) in enumerate(zip(*replies)):
            is_text = commands[place][1] in ("GETUSER", "LIST")
            if commands[place][1] == "DELUSER":
                skips_texts = not compares_texts
            skips_texts |= is_text and before != now and has_anchor(now)
            if before != now and not (is_text and skips_texts):
                begin = max(i for i in range(place + 1) if commands[i][1] == "DELUSER")
                print(*(" ".join(command) for command in commands[begin:place + 1]), sep="\n")
                print(f"released: {before!r}\npresent:  {now!r}")
                return 1
    return 0


if __name__ == "__main__":
    mode = sys.argv.pop(1) if sys.argv[1].startswith("--") else ""
    if mode == "--modules":
        SETS += ["@json", "@bloom", "@topk", "@write", "@slow", "json.get", "bf.add", "json.debug"]
        SETS += ["@search", "ft.search", "ft.drop", "ft.cursor", "ft.explain"]
        FIRSTS += ["+json.get|a", "+json.debug|memory", "+ft.search|a", "+ft.cursor|read"]
        WRONG += ["-json.debug|memory"]
    sys.exit(main(*map(int, sys.argv[1:]), compares_texts=mode != "--permissions"))
