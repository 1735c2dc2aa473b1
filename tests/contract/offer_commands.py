"""offer_commands.py -- what Redis clients are offered: commands, replies, errors, INFO."""

import re
import shlex
from typing import Any, Iterator

from lib.cluster import Client
from observed import Observed
from offers import Offers

# Commands, and what each answers, in this order, on one connection to a cluster of one. Redis's own
# replies are compared with Redis (redis-tests); here stand ours, and those that say what is wrong.
CONVERSATION = [
    "SET text value",
    "SET text value EX",
    "SET text value EX 0",
    "SET text value EX x",
    "NOCOMMAND a b",
    "GET",
    "CONFIG NOSUBCOMMAND",
    "CONFIG SET noption 1",
    "CONFIG SET timeout x",
    "CONFIG REWRITE",
    "LPUSH text a",
    "INCR text",
    "INCRBYFLOAT text 1",
    "SELECT 16",
    "SELECT x",
    "RENAME none other",
    "LSET none 0 x",
    "RPUSH list a",
    "LSET list 5 x",
    "XADD stream 1-1 f v",
    "XADD stream 1-1 f v",
    "XGROUP CREATE stream group $",
    "XGROUP CREATE stream group $",
    "XREADGROUP GROUP nogroup me STREAMS stream >",
    "RESTORE new 0 junk",
    "RESTORE text 0 junk",
    "EXEC",
    "MULTI",
    "MULTI",
    "NOCOMMAND",
    "EXEC",
    "DISCARD",
    "WATCH text",
    "UNWATCH",
    "AUTH secret",
    "AUTH nobody secret",
    "HELLO 4",
    "HELLO 3 AUTH default",
    "QUORUM NOSUBCOMMAND",
    "QUORUM ADD node-9",
    "QUORUM ADD node-9 nowhere",
    "QUORUM REMOVE node-9",
    "QUORUM REMOVE node-1",
    "QUORUM PROMOTE node-9",
    "QUORUM PROMOTE node-1",
    "QUORUM TRANSFER node-9",
    "QUORUM ADDRESSES node-9 RAFT localhost:1",
    "QUORUM ADD node-9 localhost:1 HTTP localhost:2 REDIS localhost:3 LEARNER",
    "QUORUM ADDRESSES node-9 HTTP localhost:4",
    "QUORUM PROMOTE node-9 FORCE",
    "QUORUM REMOVE node-9 FORCE",
    "QUORUM BACKUP READ 0 6",
    "QUORUM BACKUP BEGIN",
    "QUORUM BACKUP READ 0 6",
    "QUORUM BACKUP END",
    "WAIT 0 0",
    "READONLY",
    "READWRITE",
    "CONFIG SET maxmemory 1",
    "SET other value",
    "CONFIG SET maxmemory 0",
    "CONFIG SET disk-free-min 1024gb",
    "SET other value",
    "DEL other",
    "CONFIG SET disk-free-min 0",
    "CONFIG SET requirepass secret",
    "AUTH wrong",
    "AUTH secret",
    "CONFIG SET requirepass ''",
]


def plain(reply: tuple[bytes, Any]) -> Any:
    """A reply without its types: lists, texts and numbers."""
    kind, value = reply
    if kind in b"*~%" and value is not None:
        return [plain(part) for part in value]
    return value.decode("latin-1") if isinstance(value, bytes) else value


def pairs(flat: list[Any]) -> dict[str, Any]:
    return dict(zip(flat[::2], flat[1::2]))


def arguments(described: list[Any], path: str = "") -> Iterator[str]:
    """PATH:TYPE:TOKEN, with '?' behind what is optional and '+' behind what may be repeated."""
    for argument in map(pairs, described):
        flags = argument.get("flags", [])
        name = path + argument["name"]
        token = f":{argument['token']}" if argument.get("token") else ""
        marks = ("?" if "optional" in flags else "") + ("+" if "multiple" in flags else "")
        yield f"{name}:{argument['type']}{token}{marks}"
        yield from arguments(argument.get("arguments", []), f"{name}/")


def key_places(specs: list[Any]) -> Iterator[str]:
    """Where the keys are: how a search begins, and how it goes on."""
    for spec in map(pairs, specs):
        steps = []
        for step in (pairs(spec["begin_search"]), pairs(spec["find_keys"])):
            steps.append("/".join([step["type"], *(str(value) for value in step["spec"][1::2])]))
        yield ",".join([*spec["flags"], *steps])


def list_command(offers: Offers, described: list[Any]) -> None:
    name, arity, flags, first, last, step, categories, tips, specs, subcommands = described[:10]
    subject = f"command {name.replace('|', ' ')}"
    offers.text(subject, f"arity {arity}, keys {first} {last} {step}")
    offers.words(f"{subject} flags", sorted(flags) + sorted(categories) + sorted(tips))
    if specs:
        offers.words(f"{subject} keys", key_places(specs))
    for subcommand in subcommands:
        list_command(offers, subcommand)


def list_arguments(offers: Offers, docs: dict[str, Any]) -> None:
    for name, about in docs.items():
        fields = pairs(about)
        if "arguments" in fields:
            subject = f"command {name.replace('|', ' ')} arguments"
            offers.words(subject, arguments(fields["arguments"]))
        list_arguments(offers, pairs(fields.get("subcommands", [])))


def kind_of(name: str, value: str) -> str:
    """What a field of INFO holds; of those that name a role, what they say."""
    if name in ("role", "raft_role", "redis_mode"):
        return value
    if "hash" in name or name == "quorum_commit":  # its digits may all be decimal
        return "text"
    if re.fullmatch(r"-?\d+", value):
        return "integer"
    return "number" if re.fullmatch(r"-?\d+\.\d+%?", value) else "text"


def list_info(offers: Offers, who: str, client: Client) -> None:
    """Sections and fields, which programs look for by name, wherever they stand."""
    for section in client.text("INFO", "everything").split("# ")[1:]:
        title, *lines = section.splitlines()
        fields = [line.split(":", 1) for line in lines if line]
        named = sorted(f"{name}:{kind_of(name, value)}" for name, value in fields)
        if title in ("Commandstats", "Latencystats"):  # a node's own commands depend on timing
            named = [field for field in named if "quorum|set" not in field]
        offers.words(f"INFO {title} of a {who}", named)


def list_conversation(offers: Offers, alone: Observed) -> None:
    client = Client(alone.nodes[0].port)
    for number, line in enumerate(CONVERSATION):
        answer = plain(client.typed(*shlex.split(line)))
        before = sum(earlier == line for earlier in CONVERSATION[:number])
        offers.text(f"reply to {line}{' again' * before}", alone.alike(str(answer)))


def list_replies(offers: Offers, cluster: Observed) -> None:
    """Replies whose fields programs look for, with what changes from run to run made alike."""
    asked = ["HELLO", "ROLE", "QUORUM MEMBERS", "CLIENT INFO", "LATENCY LATEST"]
    for who, client in (("leader", cluster.clients[0]), ("follower", cluster.clients[1])):
        for line in asked:
            words: list[str] = []
            flatten(plain(client.typed(*line.split())), words)
            offers.words(f"reply of a {who} to {line}", [cluster.alike(word) for word in words])


def flatten(reply: Any, words: list[str]) -> None:
    if isinstance(reply, list):
        for part in reply:
            flatten(part, words)
    elif isinstance(reply, str) and reply.startswith("id="):
        words += [f"{word.partition('=')[0]}=" for word in reply.split()]
    else:
        words.append(str(reply))


def list_all(offers: Offers, alone: Observed, three: Observed) -> None:
    client = alone.clients[0]
    for described in plain(client.typed("COMMAND")):
        list_command(offers, described)
    list_arguments(offers, pairs(plain(client.typed("COMMAND", "DOCS"))))
    list_conversation(offers, alone)
    list_replies(offers, three)
    list_info(offers, "leader", three.clients[0])
    list_info(offers, "follower", three.clients[1])
