"""step_operations.py -- the operations that steps.py measures, in Lua.

A body runs in a loop over i. It and its setup share the local variables x, s and t.
"""
from typing import NamedTuple


class Operation(NamedTuple):
    name: str
    body: str
    setup: str = ""
    count_min: int = 1  # repetitions, so that the first use of memory does not dominate


def text(size: int) -> str:
    return f"s = string.rep(string.rep('some word ', 10), {size // 100})"


def array(count: int, element: str = "i") -> str:
    return f"t = {{}} for i = 1, {count} do t[i] = {element} end"


def expressions(setup: str, *sources: str) -> list[Operation]:
    return [Operation(source, f"x = {source}", setup) for source in sources]


def commands(line: str) -> Operation:
    """Commands are separated by semicolons. The word TEXT stands for 100 kB."""
    calls = (", ".join("s" if word == "TEXT" else repr(word) for word in command.split())
             for command in line.split(";"))
    return Operation(line[:43], " ".join(f"redis.call({call})" for call in calls), text(100_000))


FILL = """for i = 1, 2000 do
    redis.call('SADD', 'set', 'm' .. i) redis.call('SADD', 'set2', 'm' .. 2 * i)
    redis.call('SADD', 'ints', i % 500) redis.call('ZADD', 'zset', i, 'm' .. i)
    redis.call('RPUSH', 'list', i) redis.call('HSET', 'hash', 'f' .. i, i)
    redis.call('HSET', 'small', 'f' .. i % 100, i) redis.call('SET', 'key' .. i, i)
    redis.call('XADD', 'stream', i, 'f', i) redis.call('GEOADD', 'geo', i / 1000, 10, 'm' .. i)
    redis.call('PFADD', 'dense', i, -i) redis.call('PFADD', 'sparse', i % 100)
end
redis.call('XGROUP', 'CREATE', 'stream', 'g', 0)
redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream', '>')
redis.call('MSET', 'long', string.rep('ab', 50000), 'line', string.rep('abcde', 100))
redis.call('SETBIT', 'zeros', 800000, 1)"""

RECORDS = array(100, "{id = i, name = 'name' .. i, tags = {'a', 'b'}}")

LUA = [
    Operation("empty loop", ""),
    Operation("moves", "x = i s = x t = s x = t"),
    Operation("arithmetic", "x = (i + 1) * 3 - i / 2"),
    Operation("array read", "x = t[i % 100 + 1]", array(100)),
    Operation("field write", "t.a = t.b", "t = {a = 1, b = 2}"),
    Operation("scattered read", "x = t[i * 7919 % 200000 + 1]", array(200_000)),
    Operation("array growth", array(1000)),
    Operation("new keys", "t = {} for k = 1, 1000 do t['k' .. k] = k end"),
    Operation("pairs", "for k in pairs(t) do end", array(1000)),
    Operation("ipairs", "for k in ipairs(t) do end", array(1000)),
    Operation("function call", "t(i)", "t = function(a) return a end"),
    Operation("garbage beside many objects", "x = {i}", array(70_000, "{}")),
    Operation("collect many objects", "collectgarbage()", array(70_000, "{}")),
    Operation("collect beside a long string", "collectgarbage()", text(1_000_000)),
    Operation("append lines", "x = '' for k = 1, 2000 do x = x .. s end", text(100)),
    *(Operation(f"concatenate {size} bytes", "x = s .. i", text(size), 200)
      for size in (100, 10_000, 100_000, 1_100_000)),
    *expressions("", "{}", "{a = i, b = i}", "function() return i end", "pcall(error, 'e')",
                 "coroutine.wrap(function() end)()", "loadstring('local a = 1 return a + 2')",
                 "i ^ 2", "i ^ 0.3", "math.floor(i)", "math.sqrt(i)", "math.exp(1.5)",
                 "math.log(i)", "math.sin(i)", "math.pow(i, 2)", "math.fmod(i, 7)", "math.random()",
                 "bit.bxor(i, 5)", "tostring(i)", "tostring(i / 7)", "tonumber('123.5')",
                 "string.format('%d %s', i, 'a')", "string.format('%.2f', i / 7)",
                 "struct.pack('>I4d', i, i)", "struct.unpack('>I4', 'abcd')",
                 "redis.log(redis.LOG_DEBUG, 'a')", "redis.acl_check_cmd('GET', 'k')"),
    *expressions(text(100_000) + " t = s .. 'a'", "s < t", "s:sub(2)", "s:sub(5, 9)", "s:upper()",
                 "s:reverse()", "s:rep(3)", "s:byte(1, 100)", "s:find('#', 1, true)",
                 "s:find('#end', 1, true)", "s:find('words', 1, true)", "s:find('%d')",
                 "s:match('.*')", "s:match('[%a ]*')", "s:match('^(.-)#')", "s:gsub('%a+', '<%0>')",
                 "s:gsub('o', '0')", "string.format('%s', s)", "string.format('%q', s)",
                 "table.concat({s, s})", "redis.sha1hex(s)", "cjson.encode(s)", "cmsgpack.pack(s)",
                 "struct.pack('c0', s)", "tonumber(s)"),
    Operation("gmatch", "for word in s:gmatch('%S+') do end", text(10_000)),
    *expressions(array(1000), "#t", "unpack(t)", "table.concat(t, ',')", "table.sort(t)",
                 "table.maxn(t)", "table.insert(t, table.remove(t))",
                 "table.insert(t, 1, table.remove(t, 1))"),
    *expressions(RECORDS + " s = cjson.encode(t)", "cjson.encode(t)", "cjson.decode(s)"),
    *expressions(RECORDS + " s = cmsgpack.pack(t)", "cmsgpack.pack(t)", "cmsgpack.unpack(s)"),
]

COMMANDS = [
    "PING", "GET key1", "SET k v", "INCR n", "INCRBYFLOAT f 0.1", "GET long", "SET k TEXT",
    "DEL k; APPEND k TEXT", "SETRANGE long 0 TEXT", "DEL k; SETRANGE k 100000 a", "BITCOUNT long",
    "BITPOS zeros 1", "BITOP XOR k long zeros", "BITFIELD b INCRBY u8 0 1", "LCS line line LEN",
    "KEYS *none", "SCAN 0 COUNT 100", "RANDOMKEY", "DUMP long", "DUMP hash", "DUMP list",
    *(f"COPY {key} k REPLACE" for key in "long list ints small hash zset stream".split()),
    "RPUSH q a; LPOP q", "LRANGE list 0 -1", "LINDEX list 1000", "LPOS list none",
    "LREM list 0 none", "LINSERT list BEFORE none a", "SORT list LIMIT 0 1",
    "SORT set ALPHA STORE k", "SORT list BY key*", "HSET hash f1 1", "HGET small f99",
    "HGETALL hash", "HRANDFIELD hash 100", "SADD set a; SREM set a", "SMEMBERS set",
    "SINTERCARD 2 set set2", "SUNIONSTORE k set set2", "SUNIONSTORE k ints", "SDIFF set set2",
    "ZADD zset 5 a; ZREM zset a", "ZRANK zset m500", "ZRANGE zset 0 -1 WITHSCORES",
    "ZUNIONSTORE k 2 zset set", "ZINTERCARD 2 zset set", "ZRANGESTORE k zset 0 -1",
    "GEODIST geo m1 m2", "GEOPOS geo m1", "GEOSEARCH geo FROMMEMBER m9 BYRADIUS 50 km",
    "PFADD dense a", "PFADD sparse 1", "PFCOUNT dense", "PFCOUNT dense sparse", "PFMERGE p dense",
    "XADD x MAXLEN 100 * f v", "XRANGE stream - +", "XREAD COUNT 1 STREAMS stream 0",
    "XDEL stream 0-1", "XPENDING stream g - + 100", "XCLAIM stream g c 0 1",
    "XAUTOCLAIM stream g c 0 0", "XINFO STREAM stream", "PUBLISH channel a",
]

# Quorum copies these values more slowly than Redis. Their prices also cover fresh pages, without
# which an endless loop of such commands could run for minutes.
SLOW_COPIES = {"DEL k; APPEND k TEXT", "DEL k; SETRANGE k 100000 a", "BITOP XOR k long zeros",
               *(f"COPY {key} k REPLACE" for key in ("long", "list", "ints", "small"))}

OPERATIONS = [*LUA, *map(commands, COMMANDS)]
