"""shapes.py -- values of every type and of many sizes, and a script that writes them to a server."""

from dataclasses import dataclass

# Each is a Lua expression of the key's number k and the element's number e.
SHORT = "'field:' .. e"
TEXT = "string.format('text-%011d', k * e)"
LONG = "string.format('%s-%09d', string.rep('x', 290), k * e)"
SMALL_NUMBER = "e"
NUMBER = "1000000000 + k + e * 7919"
FRACTION = "k + e / 7"

# Roughly what the keys of one shape take. Below 1 MiB, quorumctl prints a size precisely enough.
SHAPE_BYTES = 150_000


@dataclass(frozen=True)
class Shape:
    name: str
    arguments: str  # of the command that adds one element to `key`
    elements: int
    element_bytes: int  # roughly; it only decides the number of keys
    expires: bool = False
    finish: str = ""  # Lua that runs when a key has all its elements

    def __str__(self) -> str:
        return f"{self.name} of {self.elements}" + (" with a TTL" if self.expires else "")

    @property
    def keys(self) -> int:
        """Three quarters of a power of two, so that the tables of keys have their average fill."""
        wanted = SHAPE_BYTES // (100 + self.elements * self.element_bytes)
        return max(1, 3 * 2 ** wanted.bit_length() // 4)

    def script(self) -> str:
        """Writes the keys key:1, key:2 and so on."""
        expire = "redis.call('EXPIRE', key, 100000)" if self.expires else ""
        return (f"for k = 1, {self.keys} do local key = 'key:' .. k "
                f"for e = 1, {self.elements} do redis.call({self.arguments}) end "
                f"{expire} {self.finish} end")


STRINGS = [
    ("number", f"'SET', key, {NUMBER}", 0),
    ("short string", f"'SET', key, {TEXT}", 16),
    ("long string", f"'SET', key, {LONG}", 300),
    ("huge string", "'SET', key, string.rep('x', 100000)", 100_000),
]
CONTAINERS = [
    ("hash of text", f"'HSET', key, {SHORT}, {TEXT}", 40),
    ("hash of numbers", f"'HSET', key, {SMALL_NUMBER}, {NUMBER}", 25),
    ("hash of long text", f"'HSET', key, {SHORT}, {LONG}", 330),
    ("set of text", f"'SADD', key, {TEXT}", 30),
    ("set of small numbers", f"'SADD', key, {SMALL_NUMBER}", 15),
    ("set of numbers", f"'SADD', key, {NUMBER}", 15),
    ("sorted set of text", f"'ZADD', key, {FRACTION}, {TEXT}", 50),
    ("sorted set of numbers", f"'ZADD', key, {SMALL_NUMBER}, {NUMBER}", 35),
    ("list of text", f"'RPUSH', key, {TEXT}", 20),
    ("list of numbers", f"'RPUSH', key, {NUMBER}", 15),
    ("list of long text", f"'RPUSH', key, {LONG}", 310),
    ("stream", f"'XADD', key, 1700000000000 + e * 50, 'name', {TEXT}, 'n', {SMALL_NUMBER}", 40),
]
DELIVER = ("redis.call('XGROUP', 'CREATE', key, 'group', 0) "
           "redis.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'STREAMS', key, '>')")
IDLE_CONSUMERS = ("redis.call('XGROUP', 'CREATE', key, 'group', 0) for c = 1, 30 do "
                  "redis.call('XGROUP', 'CREATECONSUMER', key, 'group', 'consumer' .. c) end")
BUSY_CONSUMERS = ("redis.call('XGROUP', 'CREATE', key, 'group', 0) for c = 1, 30 do "
                  "redis.call('XREADGROUP', 'GROUP', 'group', c, 'COUNT', 1, 'STREAMS', key, '>') end")
EMPTY_GROUPS = "for g = 1, 30 do redis.call('XGROUP', 'CREATE', key, 'group' .. g, 0) end"


def expiring_fields(sizes: list[int]) -> list[Shape]:
    """Redis 7.0 cannot write these."""
    arguments = f"'HSETEX', key, 'EX', 100000, 'FIELDS', 1, {SHORT}, 'value'"
    return [Shape("hash of expiring fields", arguments, elements, 80) for elements in sizes]


def shapes(sizes: list[int]) -> list[Shape]:
    """Strings, and containers of each of these sizes. Those of the first size have a TTL."""
    return [
        Shape(name, arguments, 1, size, expires)
        for name, arguments, size in STRINGS
        for expires in (False, True)
    ] + [
        Shape(name, arguments, elements, size, expires=elements == sizes[0])
        for name, arguments, size in CONTAINERS
        for elements in sizes
    ] + [
        Shape("stream with pending entries", CONTAINERS[-1][1], elements, 100, finish=DELIVER)
        for elements in sizes
    ] + [
        Shape("stream with idle consumers", CONTAINERS[-1][1], 1, 3000, finish=IDLE_CONSUMERS),
        Shape("stream with busy consumers", CONTAINERS[-1][1], 30, 300, finish=BUSY_CONSUMERS),
        Shape("stream with empty groups", CONTAINERS[-1][1], 1, 3000, finish=EMPTY_GROUPS),
    ]
