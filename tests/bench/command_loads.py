"""command_loads.py -- the data and the commands that commands.py measures. "%" is a random number."""
from typing import Iterator, Sequence

KEYS = 100000
SCRIPTS = {
    "loop": "local sum = 0 for i = 1, 2000 do sum = sum + i % 7 end return sum",
    "text": "local words = {} for word in string.gmatch(ARGV[1], '%a+') do "
            "words[#words + 1] = string.format('%s:%d', word, #word) end "
            "table.sort(words) return table.concat(words, ',')",
    "cjson": "local job = cjson.decode(ARGV[1]) job.n = job.n + 1 return redis.call('SET', KEYS[1], cjson.encode(job))",
    "calls": "for i = 1, 20 do redis.call('HINCRBY', KEYS[1], 'f' .. i, 1) end return 1",
    "keys": "return redis.call('KEYS', ARGV[1])",
}
VALUE = "v" * 32
JOB = '{"n":1,"name":"job","args":[1,2,3],"options":{"retry":true,"queue":"default"}}'

# The number of requests in a run, and the commands that take about that long.
PLAIN_COSTS = {
    300000: ["GET s%", f"SET s% {VALUE}", f"SET e% {VALUE} EX 600", "INCR n%", "EXPIRE s% 6000", "HSET hash f% value",
             "HGET hash f%", "HINCRBY few-fields f50 1", "SISMEMBER set m%", "ZRANK zset m%", "PFADD hll %",
             "SETBIT bits 4000001 1", "PUBLISH channel message"],
    200000: ["APPEND a% abcdefgh", "HINCRBYFLOAT floats f 0.25", "ZADD zset % m%", "ZINCRBY few-scores 1.5 m50",
             "ZRANGEBYSCORE zset % +inf LIMIT 0 10", "LMOVE list list LEFT RIGHT", "GEOADD moving 13.4 52.5 p%",
             "XADD capped MAXLEN ~ 10000 * a % b text"],
    100000: ["SRANDMEMBER set 10", "LINDEX list 50000", "SETRANGE bits 500 abcd", "MGET" + " s%" * 20],
    30000: ["HGETALL few-fields", "LRANGE list 0 99", "ZRANGE zset 5000 5099 WITHSCORES"],
    10000: ["HSCAN hash 0 COUNT 100", "XRANGE stream - + COUNT 100", "SCAN 0 COUNT 100"],
    3000: ["SINTER left right", "PFCOUNT hll other-hll", "DUMP left", "BITCOUNT bits",
           "GEOSEARCH places FROMLONLAT 10.5 50.5 BYRADIUS 10 km ASC WITHDIST"],
    1000: ["SUNIONSTORE union left right", "ZUNIONSTORE scores 2 left right", "SORT left ALPHA"],
    200: ["LREM list 1 absent", "BITOP AND both bits bits"],
    20: ["KEYS s*77777"],
}
COSTS: dict[str, tuple[int, Sequence[str]]] = {
    **{line[:40]: (count, line.replace("%", "__rand_int__").split())
       for count, lines in PLAIN_COSTS.items() for line in lines},
    **{f"Lua {name}": (count, ["EVAL", SCRIPTS[name], *rest]) for name, count, *rest in (
        ("loop", 8000, "0"), ("text", 20000, "0", "the quick brown fox jumps over the lazy dog " * 3),
        ("cjson", 40000, "1", "job", JOB), ("calls", 15000, "1", "counters"), ("keys", 10, "0", "s*77777"))},
}


def cost_data() -> Iterator[Sequence[object]]:
    yield "SET", "bits", b"\x55" * (1 << 20)
    for i in range(KEYS):
        yield from (("SET", f"s{i:012d}", VALUE), ("HSET", "hash", f"f{i:012d}", "value"), ("RPUSH", "list", f"item{i}"),
                    ("SADD", "set", f"m{i:012d}"), ("ZADD", "zset", i * 1.25, f"m{i:012d}"))
    for i in range(10000):
        yield from (("XADD", "stream", "*", "a", i, "b", "text"), ("PFADD", "hll", i), ("PFADD", "other-hll", -i),
                    ("GEOADD", "places", 10 + i % 100 / 100, 50 + i // 100 / 100, f"p{i}"))
    for i in range(1000):
        yield from (("SADD", "left", f"m{i}"), ("SADD", "right", f"m{i + 500}"))
    for i in range(100):
        yield from (("HSET", "few-fields", f"f{i}", i), ("ZADD", "few-scores", i, f"m{i}"))


# Their documented cost is constant or logarithmic. Commands joined by ";" keep the value's size.
GROWTH = """SRANDMEMBER set 10|SRANDMEMBER set -10|SRANDMEMBER numbers 10|SPOP set 2;SADD set a% b%|SSCAN set 0
SINTER set few|SDIFF few set|SINTERCARD 2 set set LIMIT 3|SADD numbers -%;SREM numbers -%|MEMORY USAGE set
HRANDFIELD hash 10 WITHVALUES|HSCAN hash 0|HDEL hash f%;HSET hash f% v|ZRANDMEMBER zset 10|ZCOUNT zset 100 +inf
ZREVRANK zset m%|ZRANGE zset % +inf BYSCORE LIMIT 0 3|ZPOPMIN zset;ZADD zset % a%|ZINTER 2 zset few|ZDIFF 2 few zset
LPUSH list a;LTRIM list 0 -2|LRANGE list -3 -1|LSET list -1 z|LREM list -1 y;RPUSH list y|XRANGE stream % + COUNT 2
XINFO STREAM stream|XINFO STREAM stream FULL COUNT 2|XINFO GROUPS stream|XPENDING stream g|XACK stream g %-1
XAUTOCLAIM stream g c 0 % COUNT 2 JUSTID|XDEL stream %-1|XADD stream * a b|GETRANGE text % 5|SETRANGE text % ab
APPEND text a|BITFIELD text INCRBY u8 % 1|EXPIRE text 9999;PERSIST text|RENAME zset z;RENAME z zset"""
# Redis 7.0 lacks these. FT.SUGGET ranks all matches, so its prefix has few.
OWN_GROWTH = """HEXPIRE hash 9999 FIELDS 1 f%|HTTL hash FIELDS 1 f%|HGETDEL hash FIELDS 1 f%
JSON.GET array $[%]|JSON.SET array $[%] 7|JSON.NUMINCRBY array $[%] 1|JSON.ARRLEN array $|JSON.TYPE array $
JSON.ARRAPPEND array $ 1;JSON.ARRPOP array $|JSON.ARRINDEX array $ 1|JSON.GET array $[2:5]|JSON.MGET array $[%]
JSON.GET object $.f%|JSON.SET object $.f% 7|JSON.OBJLEN object $|JSON.DEL object $.f%;JSON.SET object $.f% 1
JSON.MERGE object $ {"f%":2}|JSON.MSET object $.f% 3|JSON.STRLEN string $|JSON.TOGGLE object $.flag
BF.ADD bloom x%|BF.EXISTS bloom %|BF.INFO bloom|BF.CARD bloom|CF.ADD cuckoo x%|CF.COUNT cuckoo %|CF.INFO cuckoo
CF.ADD cuckoo y;CF.DEL cuckoo y|CMS.INCRBY counts % 1|CMS.QUERY counts %|CMS.INFO counts|TOPK.ADD top %
TOPK.QUERY top %|TOPK.LIST top|TDIGEST.ADD digest %|TDIGEST.QUANTILE digest 0.9|TDIGEST.RANK digest %
FT.SUGGET words w% MAX 3|FT.SUGADD words w% 1|FT.SUGLEN words
TS.GET series|TS.INFO series|TS.RANGE series % + COUNT 2|TS.REVRANGE series - % COUNT 2|TS.DEL series % %;TS.ADD series % 1
TS.MADD series % 2|TS.INCRBY series 1|TS.DECRBY series 1|TS.ALTER series RETENTION 0|TS.CREATE new;DEL new
TS.CREATERULE series sums AGGREGATION sum 10;TS.DELETERULE series sums|TS.MGET FILTER a=b|TS.QUERYINDEX a=b
TS.MRANGE % + COUNT 2 FILTER a=b|TS.MREVRANGE - % COUNT 2 FILTER a=b|TS.QUERYLABELS LABELS"""


def growth_data(size: int, has_own: bool) -> Iterator[Sequence[object]]:
    yield "FLUSHALL",
    if has_own:
        yield from (("BF.RESERVE", "bloom", 0.01, 2 * size), ("CF.RESERVE", "cuckoo", 2 * size),
                    ("CMS.INITBYDIM", "counts", size, 4), ("TOPK.RESERVE", "top", 10, size, 4, 0.9),
                    ("TDIGEST.CREATE", "digest"), ("JSON.SET", "array", "$", str(list(range(size)))),
                    ("TS.CREATE", "series", "DUPLICATE_POLICY", "LAST", "LABELS", "a", "b"), ("TS.CREATE", "sums"),
                    ("JSON.SET", "string", "$", '"' + "x" * size + '"'),
                    ("JSON.SET", "object", "$", "{" + "".join(f'"f{i}":1,' for i in range(size)) + '"flag":true}'))
    for first in range(1, size, 500):
        part = range(first, first + 500)
        yield from (("SADD", "set", *(f"m{i}" for i in part)), ("SADD", "numbers", *part), ("RPUSH", "list", *part),
                    ("HSET", "hash", *(word for i in part for word in (f"f{i}", "v"))), ("APPEND", "text", "x" * 5000),
                    ("ZADD", "zset", *(word for i in part for word in (i, f"m{i}"))))
        yield from (("XADD", "stream", f"{i}-1", "a", "b") for i in part)
        if has_own:
            yield from (("BF.MADD", "bloom", *part), ("CF.INSERT", "cuckoo", "ITEMS", *part),
                        ("TOPK.ADD", "top", *part), ("TDIGEST.ADD", "digest", *part))
            yield ("TS.MADD", *(word for i in part for word in ("series", i, i / 7)))
            yield from (("FT.SUGADD", "words", f"w{i}", 1) for i in part[::10])
    yield from (("SADD", "few", "m1", "m2", "other"), ("XGROUP", "CREATE", "stream", "g", 0))
    yield from [("XREADGROUP", "GROUP", "g", "c", "COUNT", 5000, "STREAMS", "stream", ">")] * (size // 5000)


SIBLING_DATA = [
    "FLUSHALL", "RPUSH list a b c", "SET bits abcdefgh", "XGROUP CREATE stream g 0 MKSTREAM",
    *(f"XADD stream 1-{i} f v" for i in range(1, 21)), "XREADGROUP GROUP g c STREAMS stream >",
    *(line for i in range(20) for line in (f"SADD one m{i}", f"SADD two m{i + 10}", f"ZADD scores {i} m{i}"))]
ADDED = "MAXLEN ~ 1000 * f __rand_int__"
SIBLINGS = {
    "INCREX count UBOUND 1000000000": "INCR count",
    "INCREX limit UBOUND 1000000000 EX 600 ENX": "INCR limit",
    "LMOVEM list list LEFT RIGHT COUNT 1 BULK": "LMOVE list list LEFT RIGHT",
    "SUNIONCARD 2 one two": "SINTERCARD 2 one two",
    "SDIFFCARD 2 one two": "SINTERCARD 2 one two",
    "ZINTER 2 scores one AGGREGATE COUNT": "ZINTER 2 scores one AGGREGATE SUM",
    "ZSCAN scores 0 NOSCORES": "ZSCAN scores 0",
    "BITCOUNT bits 1": "BITCOUNT bits 1 -1",
    f"XADD named IDMP p __rand_int__ {ADDED}": f"XADD plain {ADDED}",
    f"XADD hashed IDMPAUTO p {ADDED}": f"XADD plain {ADDED}",
    "XNACK stream g FAIL IDS 1 1-1": "XCLAIM stream g c 0 1-2 JUSTID",
    "XREAD MAXCOUNT 10 STREAMS stream 0": "XREAD COUNT 10 STREAMS stream 0",
}
