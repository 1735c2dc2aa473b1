"""test_permissions.py -- no command, route or entry point goes beyond a user's rules (commands.py)."""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

import commands
from connections import Http, Resp, Words, once, set_user
from lib.cluster import Client, Cluster

ROOT = Path(__file__).resolve().parents[2]
CANARY = "hunter2"
MARKER = re.compile(r"(r|w|rw|n|c):(.*)")
# "by", "streams" and "STREAMS" are keys that a wrong parse of some rows would check instead.
NARROW = "~app:* ~by ~streams ~STREAMS %R~readable:* %W~writable:* &app:* +@all"
PROTECTED = ("secret", "readable", "writable")
# The prefixes of the keys that must be refused, by what a command does with the key.
REFUSED = {
    "r": ["secret", "writable"],
    "w": ["secret", "readable"],
    "rw": ["secret", "readable", "writable"],
    "n": ["secret"],
    "c": ["secret"],
}
CALL_ALL = """
local replies = {}
for i, words in ipairs(cjson.decode(ARGV[1])) do
    local reply = redis.pcall(unpack(words))
    replies[i] = type(reply) == 'table' and reply.err or 'it ran'
end
return cjson.encode(replies)"""
LIBRARY = f"""#!lua name=test
redis.register_function{{function_name='one', callback=function() return 1 end, flags={{'no-writes'}}}}
redis.register_function('all', function(KEYS, ARGV) {CALL_ALL} end)"""


def fill(prefix: str) -> list[Words]:
    value = "v" if prefix == "app" else CANARY
    lines = f"""DEL {' '.join(keys_of(prefix))}
        SET {prefix}:string {value}
        SET {prefix}:number 7
        PFADD {prefix}:hll {value}
        JSON.SET {prefix}:json $ ["{value}"]
        BF.ADD {prefix}:bloom {value}
        CF.ADD {prefix}:cuckoo {value}
        CMS.INITBYDIM {prefix}:cms 10 2
        CMS.INITBYDIM {prefix}:cms2 10 2
        TOPK.RESERVE {prefix}:topk 2
        TOPK.ADD {prefix}:topk {value}
        TDIGEST.CREATE {prefix}:tdigest
        TS.ADD {prefix}:series 1 1 LABELS f {value}
        TS.CREATE {prefix}:series2
        TS.CREATE {prefix}:compacted
        TS.CREATERULE {prefix}:series {prefix}:compacted AGGREGATION avg 10
        FT.SUGADD {prefix}:suggestions {value} 1
        HSET {prefix}:hash f {value}
        RPUSH {prefix}:list a {value}
        SADD {prefix}:set a {value}
        GEOADD {prefix}:zset 1 1 a 1 1 {value}
        XADD {prefix}:stream 1-1 f {value}
        XGROUP CREATE {prefix}:stream g 0"""
    return [line.split() for line in lines.splitlines()]


def keys_of(prefix: str) -> Words:
    kinds = ("string number hll json bloom cuckoo cms cms2 topk tdigest series series2 compacted suggestions "
             "hash list set zset stream new")
    return [f"{prefix}:{kind}" for kind in kinds.split()]


class Node:
    """A node with keys of all types under each prefix, and the user "narrow"."""

    def __init__(self, cluster: Cluster) -> None:
        self.port, self.http = cluster.running().port, cluster.running().http
        client = cluster.client()
        client.ask("FLUSHALL")
        self.admin = Resp(self.port)
        self.admin.ask("FUNCTION", "LOAD", LIBRARY)
        self.admin.ask("FT.CREATE", "index", "SCHEMA", "f", "TEXT")
        for prefix in ("app", *PROTECTED):
            self.admin.pipeline(fill(prefix))
        set_user(self.admin, "narrow", NARROW)
        self.placeholders = {
            "PORT": str(self.port),
            "EMPTY": "",
            "DIGEST": client.text("SCRIPT", "LOAD", "return(1)"),
            "PAYLOAD": client.ask("DUMP", "app:string").decode("latin1"),
        }
        self.arities, self.flags = read_table(client)

    def words(self, row: Words, position: int = 0, prefix: str = "app") -> Words:
        """The command of a row. The key at a position has the prefix, and the others "app"."""
        words = row[0].split("|")
        for i, word in enumerate(row[1:], 1):
            marker = MARKER.fullmatch(word)
            key = marker and f"{prefix if i == position else 'app'}:{marker[2]}"
            words.append(key or self.placeholders.get(word, word))
        return words

    def name(self, words: Words) -> str:
        full = "|".join(words[:2]).lower()
        return full if full in self.arities else words[0].lower()

    def padded(self, name: str, argument: str) -> Words:
        words = name.split("|")
        return words + [argument] * (abs(self.arities[name]) - len(words))

    def rows(self) -> list[Words]:
        return [row for row in commands.keyed() if row[0] in self.arities]

    def protected_state(self) -> list[str]:
        keys = [key for prefix in PROTECTED for key in keys_of(prefix)]
        return self.admin.pipeline([[verb, key] for key in keys for verb in ("DUMP", "PEXPIRETIME")])


def read_table(client: Client) -> tuple[dict[str, int], dict[str, set[str]]]:
    """The arity and the flags with the categories of each command that is no mere container."""
    arities, flags = {}, {}
    for name in client.ask("COMMAND", "LIST"):
        info = client.ask("COMMAND", "INFO", name)[0]
        if not info[9] or info[1] == -1:
            arities[name.decode()] = info[1]
            flags[name.decode()] = {value.decode() for value in info[2] + info[6]}
    return arities, flags


@pytest.fixture
def node(cluster: Cluster) -> Iterator[Node]:
    """Checks at the end that no protected key has changed."""
    node = Node(cluster)
    with closing(node.admin):
        before = node.protected_state()
        yield node
        assert node.protected_state() == before, "a protected key has changed"


# ---- Entry points. Each runs commands as a user, and returns a reply for each. ----


def by_resp(node: Node, user: str, calls: list[Words]) -> list[str]:
    with closing(Resp(node.port, user)) as client:
        return client.pipeline(calls)


def by_multi(node: Node, user: str, calls: list[Words]) -> list[str]:
    *replies, last = by_resp(node, user, [["MULTI"], *calls, ["EXEC"]])
    assert last.startswith("-EXECABORT"), last
    return replies[1:]


def by_http(node: Node, user: str, calls: list[Words]) -> list[str]:
    with closing(Http(node.http, user)) as client:
        return [client.ask("/cmd", words)[1] for words in calls]


def script_entry(*words: str) -> Callable[[Node, str, list[Words]], list[str]]:
    def run(node: Node, user: str, calls: list[Words]) -> list[str]:
        reply = once(node.port, *words, "0", json.dumps(calls), user=user)
        if "cannot both write and" in reply and len(calls) > 1:  # no script may mix these
            half = len(calls) // 2
            return run(node, user, calls[:half]) + run(node, user, calls[half:])
        assert reply.startswith("$"), reply
        return json.loads(reply.split("\r\n")[1])

    return run


def by_debugger(node: Node, user: str, calls: list[Words]) -> list[str]:
    with closing(Resp(node.port, user)) as client:
        assert client.ask("SCRIPT", "DEBUG", "YES") == "+OK\r\n"
        client.ask("EVAL", CALL_ALL, "0", json.dumps(calls))
        client.ask("continue")
        return json.loads(client.receive().split("\r\n")[1])


ENTRY_POINTS = {
    "RESP": by_resp,
    "MULTI": by_multi,
    "HTTP": by_http,
    "EVAL": script_entry("EVAL", CALL_ALL),
    "EVAL_RO": script_entry("EVAL_RO", CALL_ALL),
    "FCALL": script_entry("FCALL", "all"),
    "debugger": by_debugger,
}
DENIED = re.compile(r"NOPERM|The user executing the script can't")
# Refusals that an entry point gives to every user, before it looks at the rules.
UNAVAILABLE = re.compile(
    "not allowed from script|not allowed from read-only scripts|cannot both write and call"
    "|a request has none of its own|can search only with EVAL_RO"
)


def expect_denied(node: Node, user: str, calls: list[Words], entry_points: Words) -> None:
    faults = []
    for name in entry_points:
        replies = ENTRY_POINTS[name](node, user, calls)
        assert any(DENIED.search(reply) for reply in replies), f"{name}: {replies[:3]}"
        for words, reply in zip(calls, replies, strict=True):
            if not DENIED.search(reply) and not UNAVAILABLE.search(reply):
                faults.append(f"{name}: {words} -> {reply[:100]!r}")
    assert not faults, "\n".join(faults)


# ---- Tests ----


def test_the_tables_cover_every_command_and_route(node):
    keyed = {row[0] for row in commands.keyed()}
    others = commands.DANGEROUS + commands.NAMES + commands.keyless()
    others += [node.name(line.split()) for line in commands.EQUIVALENTS]
    missing = set(node.arities) - keyed - set(others)
    assert not missing, f"add to tests/users/commands.py: {sorted(missing)}"
    for name in commands.DANGEROUS:
        assert "@dangerous" in node.flags.get(name, {"@dangerous"}), name
    router = (ROOT / "src/net/http/http_router.c").read_text()
    routes = set(re.findall(r'^ +\{"([/*][^"]*)",', router, re.MULTILINE))
    listed = {route[0].split("?")[0] for route in commands.ROUTES} | set(commands.PUBLIC_ROUTES)
    assert routes == listed, f"tests/users/commands.py and the router differ in {routes ^ listed}"


def test_every_key_and_channel_is_checked(node):
    calls = []
    for row in node.rows():
        node.admin.pipeline(fill("app"))
        reply = once(node.port, *node.words(row), user="narrow")
        assert reply[0] != "-" or row[0] == "object|freq", f"{row} is no valid example: {reply}"
        for position, word in enumerate(row):
            marker = MARKER.fullmatch(word)
            calls += [node.words(row, position, each) for each in marker and REFUSED[marker[1]] or []]
    calls.append(["DEBUG", "DIVERGE", "secret:string"])
    expect_denied(node, "narrow", calls, list(ENTRY_POINTS))


def test_every_command_can_be_denied(node):
    entrances = "multi exec eval eval_ro fcall script|debug".split()
    names = [name for name in node.arities if "no_auth" not in node.flags[name]]
    set_user(node.admin, "nobody", "~* &*")
    set_user(node.admin, "visitor", "~* &* +" + " +".join(entrances))
    calls = [node.padded(name, "secret:string") for name in names]
    expect_denied(node, "nobody", calls, ["RESP", "HTTP"])
    inner = [words for words in calls if node.name(words) not in entrances]
    expect_denied(node, "visitor", inner, list(ENTRY_POINTS))


def test_commands_without_keys_reach_no_value(node):
    for name in commands.keyless() + commands.NAMES:
        if name in node.arities:
            for extra in ([], ["secret:string"]):
                words = node.padded(name, "0" if name in commands.NAMES else "secret:string")
                reply = once(node.port, *words, *extra, user="narrow")
                assert CANARY not in reply, f"{words}: {reply}"


def test_the_prompt_of_the_debugger_is_checked(node):
    with closing(Resp(node.port, "narrow")) as client:
        client.ask("SCRIPT", "DEBUG", "YES")
        client.ask("EVAL", "return 1", "0")
        assert '"v"' in client.ask("redis", "GET", "app:string")
        assert DENIED.search(client.ask("redis", "GET", "secret:string"))
        assert DENIED.search(client.ask("eval", "redis.pcall('GET', 'secret:string')"))


def test_sort_patterns_need_all_keys(node):
    node.admin.ask("RPUSH", "app:names", "string")
    options = ["GET secret:*", "BY secret:*", "BY x BY secret:*", "BY x GET # GET secret:*"]
    options += ["STORE by GET secret:*", "LIMIT 0 1 GET secret:* STORE app:new"]
    calls = [["SORT", "app:names", "ALPHA", *each.split()] for each in options]
    replies = by_resp(node, "narrow", [["MULTI"], *calls, ["EXEC"]])[-1].splitlines()[1:]
    assert all(reply.startswith("-NOPERM") for reply in replies), replies
    for name in set(ENTRY_POINTS) - {"MULTI", "EVAL_RO"}:
        for reply in ENTRY_POINTS[name](node, "narrow", calls):
            assert "option of SORT denied" in reply, f"{name}: {reply}"


def test_quorum_needs_its_redis_equivalents(node):
    for line, rules in commands.EQUIVALENTS.items():
        words = node.words(line.split())
        assert "NOPERM" not in once(node.port, *words, user="narrow"), line
        for rule in rules:
            set_user(node.admin, "limited", f"~* &* +@all {rule}")
            expect_denied(node, "limited", [words], ["RESP", "MULTI"])
            assert "permissions" in node.admin.ask("ACL", "DRYRUN", "limited", *words)
        # A rule that names the subcommand is enough, except to change users or options.
        set_user(node.admin, "limited", "+quorum")
        is_denied = "NOPERM" in once(node.port, *words, user="limited")
        assert is_denied == (words[1] in ("USERS", "SET")), line
    for rules in ("+@all -sync", "+@all -psync", "+@all -acl -sync -psync (+quorum|backup)"):
        set_user(node.admin, "limited", rules)
        assert "NOPERM" not in once(node.port, "QUORUM", "BACKUP", "END", user="limited")


def test_every_route_is_checked(node):
    for path, body, rules in commands.ROUTES:
        cases = [(f"~* &* +@all {rule}", "pw", 403) for rule in rules]
        for rule, password, status in [*cases, ("~* &* +@all", "wrong", 401)]:
            set_user(node.admin, "limited", rule)
            with closing(Http(node.http, "limited", password)) as client:
                assert client.begin(path, body).status == status, f"{path} with {rule}"


def test_changes_show_only_what_the_user_may_read(node):
    set_user(node.admin, "no-get", "~app:* +@pubsub")
    feeds = [Resp(node.port, user) for user in ("narrow", "no-get")]
    for feed in feeds:
        feed.ask("QUORUM", "CHANGES", "VALUES")
    tracker = Resp(node.port, "narrow")
    tracker.pipeline([["HELLO", "3"], ["CLIENT", "TRACKING", "ON", "BCAST"]])
    web = Http(node.http, "narrow")
    events = web.begin("/changes?values=true")
    node.admin.ask("MSET", "secret:x", CANARY, "writable:x", CANARY, "app:x", "public")
    lines = iter(events.readline, b"")
    event = next(line for line in lines if b'"key"' in line).decode()
    told = [feeds[0].receive(), event, feeds[1].receive(), tracker.receive()]
    for client in (*feeds, tracker, web):
        client.close()
    assert all("app:x" in text and not re.search("secret|writable", text) for text in told), told
    assert ["public" in text for text in told] == [True, True, False, False], told


def test_stored_replies_belong_to_their_user(node):
    set_user(node.admin, "root", "~* &* +@all")
    set_user(node.admin, "narrow", NARROW + " ~{secret:string}")  # it names the script's shard
    call = ["SET", "secret:string", CANARY, "GET"]
    script = ["EVAL", "return redis.call('GET', 'secret:string')", "1", "{secret:string}"]
    for i, words in enumerate([call, script]):
        session = [["CLIENT", "SESSION", f"s{i}", "1"], words]
        for user in ("root", "narrow"):
            with closing(Http(node.http, user)) as web:
                web.headers["Idempotency-Key"] = f"k{i}"
                replies = [by_resp(node, user, session)[1], web.ask("/cmd", words)[1]]
            assert [CANARY in reply for reply in replies] == [user == "root"] * 2, replies
