"""memory_shapes.py -- the values whose memory is measured by memory.py, and how they are built."""
from typing import Callable, Iterator, NamedTuple

Command = list[str]
Text = Callable[[int], str]  # from the number of an element
# The commands that take a key from one size to another: grow(key, first, numbers). The key's
# elements are numbered from `first`, and `numbers` are those of the elements to add.
Grow = Callable[[str, int, range], Iterator[Command]]

MILLION = 1_000_000
LONG_SIZE_MAX = 131_073  # for elements of 64 bytes and more, which would take too long beyond it
BATCH = 500  # elements in one command
EPOCH_S = 1_700_000_000
EPOCH_MS = 1000 * EPOCH_S


class Shape(NamedTuple):
    type: str
    name: str
    grow: Grow
    size_max: int = MILLION
    listpack_member: Text | None = None  # of a set that Redis 7.2 would keep in a listpack


LENGTH_COMMANDS = {"string": "STRLEN", "list": "LLEN", "hash": "HLEN", "set": "SCARD",
                   "zset": "ZCARD", "stream": "XLEN", "groups": "XLEN"}


def word(number: int) -> str:
    return f"m{number}"


def padded(size: int) -> Text:
    return lambda number: word(number).ljust(size, "x")


def digit(number: int) -> str:
    return str(number % 10)


def counted_from(start: int) -> Text:
    return lambda number: str(start + number)


def scattered(bits: int) -> Text:
    """Distinct integers in no order. The factor is odd, so no product comes twice."""
    return lambda number: str((number + 1) * 0x9E3779B97F4A7C15 % (1 << bits))


def fraction(number: int) -> str:
    return f"{number * 37 % 1000}.5"


def string(character: str) -> Grow:
    def grow(key: str, first: int, numbers: range) -> Iterator[Command]:
        yield ["SET", key, character * (numbers.stop - first)]
    return grow


def elements(command: str, *texts: Text) -> Grow:
    def grow(key: str, _: int, numbers: range) -> Iterator[Command]:
        for at in range(0, len(numbers), BATCH):
            yield [command, key, *(text(n) for n in numbers[at:at + BATCH] for text in texts)]
    return grow


def entries(values: list[Text], per_ms: int = 1, field: Text | None = None) -> Grow:
    """Entries with the same field names, unless `field` names them."""
    def grow(key: str, _: int, numbers: range) -> Iterator[Command]:
        for n in numbers:
            command = ["XADD", key, f"{EPOCH_MS + n // per_ms}-{n % per_ms}"]
            for i, value in enumerate(values):
                command += (field(n + i) if field else f"field{i}", value(n))
            yield command
    return grow


def delivered(groups: int, consumers: int, *options: str) -> Grow:
    """A stream whose entries every group has read. The consumers of a group take turns."""
    add = entries([word])

    def grow(key: str, first: int, numbers: range) -> Iterator[Command]:
        yield from add(key, first, numbers)
        count = min(BATCH, -(-len(numbers) // consumers))
        for group in (f"group{g}" for g in range(groups)):
            if numbers.start == first:
                yield ["XGROUP", "CREATE", key, group, "0"]
                for consumer in range(consumers):
                    yield ["XGROUP", "CREATECONSUMER", key, group, f"consumer{consumer}"]
            for turn in range(-(-len(numbers) // count)):
                yield ["XREADGROUP", "GROUP", group, f"consumer{turn % consumers}",
                       "COUNT", str(count), *options, "STREAMS", key, ">"]
    return grow


def text_set(name: str, member: Text, size_max: int = MILLION) -> Shape:
    return Shape("set", name, elements("SADD", member), size_max, member)


SHAPES = (
    Shape("string", "text", string("v")),
    Shape("string", "digits", string("7"), 20),

    Shape("list", "words", elements("RPUSH", word)),
    Shape("list", "digits", elements("RPUSH", digit)),
    Shape("list", "timestamps", elements("RPUSH", counted_from(EPOCH_S))),
    Shape("list", "63-bit integers", elements("LPUSH", scattered(63))),
    Shape("list", "100 bytes", elements("RPUSH", padded(100)), LONG_SIZE_MAX),

    Shape("hash", "words", elements("HSET", word, word)),
    Shape("hash", "integers", elements("HSET", str, digit)),
    Shape("hash", "words to timestamps", elements("HSET", word, counted_from(EPOCH_MS))),
    Shape("hash", "words to 64 bytes", elements("HSET", word, padded(64)), LONG_SIZE_MAX),
    Shape("hash", "words to 100 bytes", elements("HSET", word, padded(100)), LONG_SIZE_MAX),

    text_set("words", word),
    text_set("64 bytes", padded(64), LONG_SIZE_MAX),
    Shape("set", "100 bytes", elements("SADD", padded(100)), LONG_SIZE_MAX),
    Shape("set", "counted integers", elements("SADD", str)),
    Shape("set", "15-bit integers", elements("SADD", scattered(15)), 1 << 15),
    Shape("set", "31-bit integers", elements("SADD", scattered(31))),
    Shape("set", "63-bit integers", elements("SADD", scattered(63))),

    Shape("zset", "words by timestamp", elements("ZADD", counted_from(EPOCH_S), word)),
    Shape("zset", "words by fraction", elements("ZADD", fraction, word)),
    Shape("zset", "integers by digit", elements("ZADD", digit, str)),
    Shape("zset", "64 bytes by digit", elements("ZADD", digit, padded(64)), LONG_SIZE_MAX),
    Shape("zset", "100 bytes by digit", elements("ZADD", digit, padded(100)), LONG_SIZE_MAX),

    Shape("stream", "1 word", entries([word])),
    Shape("stream", "1 digit, 1000 a ms", entries([digit], per_ms=1000)),
    Shape("stream", "10 digits", entries([digit] * 10), LONG_SIZE_MAX),
    Shape("stream", "5 timestamps", entries([counted_from(EPOCH_MS)] * 5), LONG_SIZE_MAX),
    Shape("stream", "changing fields", entries([word, str], field=str), LONG_SIZE_MAX),
    Shape("stream", "100 bytes", entries([padded(100)]), LONG_SIZE_MAX),
    Shape("stream", "1000 bytes", entries([padded(1000)]), 1025),

    Shape("groups", "1 consumer, none pending", delivered(1, 1, "NOACK"), 1025),
    Shape("groups", "1 consumer, all pending", delivered(1, 1)),
    Shape("groups", "3 x 4 consumers, none pending", delivered(3, 4, "NOACK"), 1025),
    Shape("groups", "3 x 4 consumers, all pending", delivered(3, 4), 16_385),
)
