"""mixtures.py -- random groups of commands for deep pipelines (pipelines.py).

Every reply is the same on every run: there are no expiry times, random picks or unordered results.
A group leaves no transaction or subscription open. Watches, the database, the protocol, the reply
mode and tracking carry over to the following groups.
"""

import hashlib
import random
import re

Command = list[bytes]

SCRIPT = "return(redis.call('INCR',KEYS[1]))"
# In a command, {a|b} is a random choice. K, L, Z and X are keys for strings, lists, sorted sets and
# streams. N is a new number, and T is a very short timeout.
WRITES = [
    "SET K N", "SET K N", "INCR K", "INCR K", "SET K N {NX|XX|GET}", "DEL {K|L|Z}", "GETDEL K",
    "MSET K N K N", "{RPUSH|LPUSH} L N", "RPUSH L N N", "LPOP L", "ZADD Z N N", "XADD X N-1 f N",
    "{MOVE K|COPY K k0 DB} {0|1}", "RENAME K K", "INCR L", "PUBLISH channel N", "SPUBLISH shard N",
    f"EVAL {SCRIPT} 1 K", f"EVALSHA {hashlib.sha1(SCRIPT.encode()).hexdigest()} 1 K",
    f"SCRIPT LOAD {SCRIPT}", "EVAL return(redis.call('INCR',ARGV[1])) {0|1 K} K",
    "EVAL return(redis.call('RPUSH','l'..redis.call('INCR',KEYS[1])%2,ARGV[1])) 1 K {N|N|WIDE}",
    "EVAL return(redis.call(unpack(ARGV))) 0 {RPOPLPUSH L L|RENAME L L|MOVE K 1|DBSIZE}",
]
READS = [
    "GET K", "GET K", "MGET K K", "EXISTS K L", "LRANGE L 0 -1", "ZRANGE Z 0 -1 WITHSCORES", "DBSIZE",
    "GET L", "TYPE K", "XLEN X", "EVAL_RO return(redis.call('GET',KEYS[1])) 1 K",
]
CONNECTION = [
    "PING", "PING N", "ECHO N", "SELECT {0|1}", "SELECT {0|1}", "SELECT {16|-1|x}",
    "CLIENT SETNAME nameN", "CLIENT GETNAME", "UNWATCH", "CLIENT NO-EVICT {on|off|x}",
    "COMMAND GETKEYS GET K", "CONFIG GET databases", "PUBSUB NUMSUB channel",
]
BLOCKING = [
    "{BLPOP|BRPOP} L T", "BLPOP L L T", "BLMOVE L L LEFT RIGHT T", "BRPOPLPUSH L L T",
    "BLMPOP T 2 L L LEFT COUNT 2", "BZPOP{MIN|MAX} Z T", "BZMPOP T 1 Z MIN", "BLPOP K T",
    "BLPOP L {-1|x}", "XREAD COUNT 1 BLOCK 2 STREAMS X {0|$}",
]
REFUSED = ["NOSUCH N", "GET", "SET K", "PING a b", "SELECT", "CLIENT NOSUCH", "WATCH", "MULTI x"]
OUTSIDE_MULTI = [
    "WATCH K", "WATCH K L", "EXEC", "DISCARD", "HELLO {2|3|3|4}", "HELLO 3 SETNAME nameN", "RESET",
    "CLIENT REPLY {ON|ON|SKIP|SKIP|x}", "CLIENT TRACKING {on|on OPTIN|on OPTOUT|on NOLOOP|off}",
    "CLIENT CACHING {yes|no}", "CLIENT GETREDIR", "CLIENT TRACKINGINFO", "AUTH x", "WAIT_FOR_PEER",
    "{FLUSHDB|SCRIPT FLUSH|SWAPDB 0 1|PING|PING}",
]
# Groups of commands. A word in lower case is one command of that kind, and "some" is up to four.
GROUPS = [
    "write", "write", "write; read", "write; connection", "connection; write", "write; refused",
    "write; outside", "outside", "outside; read; write", "write; blocking; write", "some",
    "MULTI; some; EXEC", "write; MULTI; some; EXEC; read", "MULTI; read; read; EXEC",
    "MULTI; write; SELECT {0|1}; write; EXEC; write", "MULTI; some; DISCARD",
    "MULTI; some; {MULTI|WATCH K}; some; EXEC", "MULTI; some; refused; some; {EXEC|DISCARD}",
    "MULTI; blocking; some; EXEC", "MULTI; write; {RESET|EXEC x}; read",
    "write; WATCH K; read; MULTI; some; EXEC", "WATCH K L; some; MULTI; some; EXEC",
    "SET k0 N; WATCH k0; GET k0; MULTI; SET k0 N; EXEC",
    "WATCH k0; {SET k0 N|DEL k0}; MULTI; SELECT {0|1}; some; EXEC; write",
    "WATCH k0; MULTI; CLIENT SETNAME nameN; write; EXEC; CLIENT GETNAME",
    "WATCH k0; WAIT_FOR_PEER; MULTI; some; EXEC",
    "write; WAIT_FOR_PEER; WATCH k0; GET k0; MULTI; some; EXEC",
    "write; MULTI; write; {HELLO 2|HELLO 3|UNWATCH|CLIENT GETNAME}; read; EXEC; read; write",
    "WATCH K; MULTI; SELECT {0|1}; some; EXEC; MULTI; some; SELECT {0|1}; EXEC; connection; write",
    "XGROUP CREATE x0 group $ MKSTREAM; XADD X N-1 f N; XREADGROUP GROUP group c BLOCK 2 STREAMS X >"
    "; XREADGROUP GROUP group c BLOCK 2 STREAMS X >; XADD X N-1 f N",
    "write; XREAD BLOCK 2 STREAMS X $; XADD X N-1 f N; read",
    "ACL SETUSER mixed reset on nopass ~* &* +@all -incr; AUTH mixed x; INCR K; some; "
    "ACL SETUSER mixed +incr -ping; INCR K; PING; ACL WHOAMI; AUTH default x; ACL DELUSER mixed",
    "RPUSH l0 N; {BLPOP l0 T|WATCH k0|blocking}; SET large {N|N|N|LARGE}; MULTI; STRLEN large; EXEC",
    "RPUSH l0 N; BLPOP l0 0; write", "RPUSH l0 N N; BLPOP l0 0; BRPOP l0 0; read",
    "ZADD z0 N N; BZPOPMIN z0 0; some", "DEL l0; RPUSH l0 N; BLMOVE l0 l1 LEFT LEFT 0; BLPOP l1 0",
    "DEL l0; BLPOP l0 T; RPUSH l0 N; connection; LLEN l0",
    "DEL l0; BLPOP l0 T; {SELECT 1|CLIENT SETNAME nameN|WATCH k0}; MULTI; RPUSH l0 N; EXEC",
    "CLIENT REPLY OFF; some; blocking; MULTI; some; EXEC; CLIENT REPLY ON",
    "write; CLIENT REPLY SKIP; {write|read|connection|blocking|refused}; read",
    "CLIENT TRACKING on OPTIN; write; CLIENT CACHING yes; GET k0; GET k1; MSET k0 N k1 N",
    "CLIENT REPLY ON; write; SUBSCRIBE other; PING; UNSUBSCRIBE other; write",
]
KINDS = {"write": WRITES, "read": READS, "connection": CONNECTION, "blocking": BLOCKING,
         "refused": REFUSED, "outside": OUTSIDE_MULTI}

# The connection blocks until a second connection has looked at the data and changed a key.
PEER_SIGNAL = [b"RPUSH", b"ready", b"x"]
WAIT_FOR_PEER = [[b"SELECT", b"0"], PEER_SIGNAL, [b"BLPOP", b"wake", b"0"]]


def commands_of(text: str) -> list[Command]:
    return [command.encode().split() for command in text.split(";")]


ALL_DATA = commands_of("; ".join(
    f"SELECT {database}; DBSIZE; MGET k0 k1 k2; LRANGE l0 0 -1; LRANGE l1 0 -1; "
    "ZRANGE z0 0 -1 WITHSCORES; XRANGE x0 - +" for database in (1, 0)))
PEER_TURN = (commands_of("BLPOP ready 0; BLPOP nothing 0.003") + ALL_DATA +
             commands_of("INCR k0; RPUSH wake x"))


class Mixer:
    """Draws groups of commands."""

    def __init__(self, generator: random.Random) -> None:
        self.random = generator
        self.number = 0

    def pipeline(self, size: int) -> list[list[Command]]:
        """Returns at most this many groups."""
        groups = [self._expand(self.random.choice(GROUPS)) for _ in range(size)]
        # With tracking, Quorum differs from Redis in three ways. SWAPDB invalidates all keys. A
        # client that turns tracking off and on again is not notified of the keys that it read
        # before. The invalidation for a client's own XADD comes before the reply, not after it.
        excluded = self.random.choice([rb"TRACKING on", rb"TRACKING off|RESET|SWAPDB|XADD"])
        return [group for group in groups
                if not any(re.search(excluded, b" ".join(command)) for command in group)]

    def _expand(self, text: str) -> list[Command]:
        text = re.sub(r"\{(.*?)\}", lambda match: self.random.choice(match[1].split("|")), text)
        commands = []
        for part in text.split("; "):
            if part == "some":
                for _ in range(self.random.randrange(5)):
                    commands += self._expand(self.random.choice(["write", "read", "connection"]))
            elif part in KINDS:
                commands += self._expand(self.random.choice(KINDS[part]))
            elif part == "WAIT_FOR_PEER":
                commands += WAIT_FOR_PEER
            else:
                commands.append([self._word(word).encode() for word in part.split()])
        return commands

    def _word(self, word: str) -> str:
        if word == "LARGE":  # so that a pipeline does not fit into one batch
            return "x" * self.random.randrange(1500000)
        if word == "WIDE":  # so that a shard does not lend the value whole
            return "w" * 9000
        if word in ("N", "N-1", "nameN"):
            self.number += 1
            return word.replace("N", str(self.number))
        choices = {"K": ["k0", "k1", "k2"], "L": ["l0", "l1"], "Z": ["z0"], "X": ["x0"],
                   "T": ["0.002", "0.005"]}
        return self.random.choice(choices.get(word, [word]))
