"""mistakes.py -- expensive and careless requests, from a seeded generator.

Each mistake_ method returns commands that one connection sends at once.
"""

from random import Random

from generate import Generator

Command = list[bytes]

# These would end the connection, wait, or undo the large keys that the mistakes need.
LEFT_OUT = frozenset(b"FLUSHALL FLUSHDB SWAPDB SELECT QUIT RESET HELLO AUTH SHUTDOWN DEBUG CLIENT "
                     b"CONFIG MULTI WATCH SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE "
                     b"SUNSUBSCRIBE MONITOR WAIT".split())

FILLS = {
    "list": "for i = 1, 150000 do redis.call('RPUSH', KEYS[1], i) end",
    "set": "for i = 1, 20000 do redis.call('SADD', KEYS[1], 'm' .. i) end",
    "hash": "for i = 1, 20000 do redis.call('HSET', KEYS[1], i, i) end",
    "zset": "for i = 1, 20000 do redis.call('GEOADD', KEYS[1], i / 9999, 1, i) end",
    "stream": "for i = 1, 20000 do redis.call('XADD', KEYS[1], '*', 'f', i) end",
    "page": "redis.call('SET', KEYS[1], string.rep('x', 1000000))",
    "json": "redis.call('JSON.SET', KEYS[1], '$', '[' .. string.rep('{\"a\":[1]},', 20000) .. '1]')",
    "bloom": "redis.call('BF.RESERVE', KEYS[1], '0.001', 500000)",
    "digest": "for i = 0, 5000 do if i == 0 then redis.call('TDIGEST.CREATE', KEYS[1]) end"
              " redis.call('TDIGEST.ADD', KEYS[1], i) end",
    "series": "for i = 1, 20000 do redis.call('TS.ADD', KEYS[1], i * 1e7, i / 7, 'LABELS', 'size', 'big') end",
}

EXPENSIVE = [
    "LPOS big:list none", "LREM big:list 0 none", "LINSERT big:list BEFORE none x",
    "LRANGE big:list 0 -1", "SORT big:list LIMIT 0 1", "SORT big:set ALPHA STORE tmp",
    "SUNIONSTORE tmp big:set big:set", "SINTERCARD 2 big:set big:set", "SRANDMEMBER big:set -99999",
    "HGETALL big:hash", "HRANDFIELD big:hash 5", "ZUNIONSTORE tmp 2 big:zset big:set",
    "ZRANGE big:zset 0 -1 WITHSCORES", "GEOSEARCH big:zset FROMLONLAT 1 1 BYRADIUS 999 km COUNT 1",
    "XRANGE big:stream - +", "COPY big:hash tmp REPLACE", "DUMP big:zset", "BITCOUNT big:page",
    "BITOP XOR tmp big:page big:page", "GETEX big:page", "KEYS *x*x*x*", "PUBLISH news hello",
    "JSON.GET big:json $..*..*", "JSON.NUMINCRBY big:json $..a[0] 1", "COPY big:bloom tmp REPLACE",
    "BF.RESERVE tmp 0.000001 99999999999", "TDIGEST.MERGE tmp 2 big:digest big:digest OVERRIDE",
    "TS.RANGE big:series - +", "TS.RANGE big:series 0 9223372036854775807 AGGREGATION twa,last 1 EMPTY",
    "TS.REVRANGE big:series - + AGGREGATION avg 1 EMPTY", "TS.INFO big:series DEBUG", "TS.GET big:series LATEST",
    "TS.MRANGE - + AGGREGATION max 1 EMPTY FILTER size=big GROUPBY size REDUCE sum",
    "TS.MREVRANGE - + WITHLABELS FILTER size=big", "TS.MGET FILTER size=big", "TS.QUERYINDEX size=big",
    "TS.QUERYLABELS LABELS", "TS.ADD big:series 5 1 ON_DUPLICATE SUM", "TS.MADD big:series 7 1 big:series 6 1",
    "TS.INCRBY big:series 1", "TS.DECRBY big:series 1 TIMESTAMP 0", "TS.DEL big:series 0 50000000",
    "TS.CREATE tmp CHUNK_SIZE 1048576", "TS.ALTER big:series RETENTION 9223372036854775807",
    "TS.CREATERULE big:series tmp AGGREGATION twa 9223372036854775807", "TS.DELETERULE big:series tmp",
]

GROWING = [
    "'RPUSH', 'tmp', v", "'APPEND', 'tmp', v", "'HSET', 'tmp', i, v",
    "'XADD', 'tmp', '*', 'f', v", "'SADD', 'tmp', i .. v", "'SETRANGE', 'tmp' .. i % 9, i * 9e4, 1",
]

RUNAWAY_LUA = [
    "local t = {} t[1] = t t[2] = t return t",
    "local t = {string.rep('x', 1e6)} for i = 1, 30 do t = {t, t} end return t",
    "local t = {} t[1] = t t[2] = t return cmsgpack.pack(t)",
    "local t = {1} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
    "local s = string.rep('x', 1e6) while true do redis.sha1hex(s) end",
    "local function f() return f() + 1 end return f()",
    "while true do pcall(error, {}) end",
]

# Stores what a command replied, so that a reply which depends on the node changes the state.
REMEMBER = b"""
local function show(value)
  if type(value) ~= 'table' then return tostring(value) end
  local parts = {value.err or value.ok or ''}
  for _, element in ipairs(value) do parts[#parts + 1] = show(element) end
  return table.concat(parts, ' ')
end
return redis.call('SET', 'seen', redis.sha1hex(show(redis.pcall(unpack(ARGV)))))"""

LAYOUTS = ["SSCAN big:set 0", "HSCAN big:hash 77", "SCAN 0 COUNT 20", "KEYS *", "RANDOMKEY",
           "XINFO STREAM big:stream", "OBJECT ENCODING big:list", "DUMP big:stream", "DBSIZE",
           "MEMORY USAGE big:list", "OBJECT IDLETIME big:set", "TIME", "PUBLISH news hello"]

BY_IDLE_TIME = b"""#!lua flags=no-writes
local idle = redis.pcall('OBJECT', 'IDLETIME', KEYS[1])
for i = 1, type(idle) == 'number' and idle or 0 do redis.call('RANDOMKEY') end"""
EMPTY_TEXT_DUMP = b"\x00\x00\n\x00]\x9b\\@\x0f\x7f\xa2\xda"


def words(text: str) -> Command:
    return text.encode().split()


def script(text: str | bytes, *arguments: bytes, name: bytes = b"EVAL") -> Command:
    """The declared key takes the script to the shard of the keys that it uses."""
    return [name, text.encode() if isinstance(text, str) else text, b"1", b"runs", *arguments]


def transaction(commands: list[Command]) -> list[Command]:
    return [[b"MULTI"], *commands, [b"EXEC"]]


class Mistakes:
    def __init__(self, random: Random) -> None:
        self.random = random
        self.generator = Generator(random, LEFT_OUT)
        self.kinds = [name for name in dir(self) if name.startswith("mistake_")]

    def ordinary(self) -> Command:
        """Any command that does not wait."""
        while True:
            command = self.generator.single()
            name = command[0].upper()
            if name not in LEFT_OUT and not name.startswith((b"BL", b"BR", b"BZ", b"XREAD")):
                return command

    def expensive(self) -> Command:
        return words(self.random.choice(EXPENSIVE))

    def mistake_endless_search(self) -> list[Command]:
        return [script("redis.call('INCR', 'runs') "
                       "while not redis.call('LPOS', 'big:list', 'done') do end")]

    def mistake_endless_calls(self) -> list[Command]:
        name = self.random.choice([b"EVAL", b"EVAL", b"EVAL_RO"])
        return [script("while true do redis.pcall(unpack(ARGV)) end", *self.expensive(), name=name),
                script("for i = 1, 3000 do redis.pcall(unpack(ARGV)) end", *self.ordinary())]

    def mistake_endless_growth(self) -> list[Command]:
        size = self.random.choice([10_000, 1_000_000])
        return [script(f"local v = string.rep('v', {size}) "
                       f"for i = 1, 1e9 do redis.call({self.random.choice(GROWING)}) end")]

    def mistake_huge_values(self) -> list[Command]:
        form = self.random.choice(["SETRANGE tmp{} 99999999 x", "SETBIT tmp{} 799999999 1",
                                   "SORT big:list BY nosort GET big:page* STORE tmp{}"])
        commands = [words(form.format(i)) for i in range(9)]
        return transaction(commands) if self.random.random() < 0.5 else commands

    def mistake_cyclic_result(self) -> list[Command]:
        return [script(RUNAWAY_LUA[0])]

    def mistake_runaway_lua(self) -> list[Command]:
        return [script(self.random.choice(RUNAWAY_LUA[1:]))]

    def mistake_huge_reply(self) -> list[Command]:
        pages = [b"MGET"] + [b"big:page"] * 2000
        return transaction([words("INCR views"), pages, words("SRANDMEMBER big:set -9999"),
                            *[words("GETEX big:page")] * 900, words("SPOP big:set")])

    def mistake_long_transaction(self) -> list[Command]:
        return transaction([self.random.choice([self.expensive, self.ordinary])()
                            for _ in range(60)])

    def mistake_long_pipeline(self) -> list[Command]:
        name = self.random.choice([b"EVAL", b"EVAL_RO"])
        return [script("for i = 1, 4e6 do end return redis.call('GET', 'runs')", name=name)] * 12

    def mistake_idle_time(self) -> list[Command]:
        """The key is idle on all nodes, but for the one whose client reads it."""
        return [[b"RESTORE", b"idle", b"0", EMPTY_TEXT_DUMP, b"REPLACE", b"IDLETIME", b"9"],
                words("PING"), words("GET idle"), words("PING"),
                [b"EVAL", BY_IDLE_TIME, b"1", b"idle"], words("SPOP big:set")]

    def mistake_remembering(self) -> list[Command]:
        commands = [words(text) for text in LAYOUTS] + [self.ordinary() for _ in range(150)]
        return [script(REMEMBER, *command) for command in commands]
