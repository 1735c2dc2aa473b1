"""scattered.py -- further random steps for a sharded target.

The keys have no hash tags, so they are scattered over the shards. The steps here add what takes
other paths there: keys that a script finds in other keys, large values, and SORT with patterns.
"""

import re

import arguments
import generate
import others
import resp

Command = list[bytes]

# A shard lends a value of up to 8 KB whole, and a result above 256 KB travels in pieces.
LARGE_BYTES = 10_000
HUGE_BYTES = 300_000
# For each type: its keys, and the call that adds element i, with the text e, to the key k.
TYPES = [
    (arguments.KEYS[:4], b"'APPEND', k, e"),
    (arguments.BIT_KEYS, b"'APPEND', k, e"),
    (arguments.HASH_KEYS, b"'HSET', k, i, e"),
    (arguments.LIST_KEYS, b"'RPUSH', k, i % 7 == 0 and i % 4 or e"),
    (arguments.SET_KEYS, b"'SADD', k, e"),
    (arguments.ZSET_KEYS, b"'ZADD', k, i % 40 - 20, e"),
    (arguments.LEX_KEYS, b"'ZADD', k, 0, e"),
    (arguments.GEO_KEYS, b"'GEOADD', k, 13 + i / 97, 38 + i / 89, e"),
    (arguments.STREAM_KEYS, b"'XADD', k, i .. '-1', 'f', e"),
    (arguments.HLL_KEYS, b"'PFADD', k, unpack(numbers(i))"),
]
TYPE_WEIGHTS = [2, 1, 2, 6, 2, 2, 1, 1, 3, 1]  # lists have the most paths
FILL = b"""local k = KEYS[1] or ARGV[3]
local function numbers(i) local all = {} for j = 1, 50 do all[j] = i * 50 + j end return all end
redis.call('DEL', k)
for i = 1, tonumber(ARGV[1]) do
    local e = i .. string.rep('e', ARGV[2])
    redis.call(CALL)
end"""
COUNTERS = (b"shard_escapes", b"shard_script_rounds", b"shard_whole_cluster_locks")


def read_counters(port: int) -> dict[str, int]:
    """How often a node has taken each of the paths of scripts across shards."""
    connection = resp.Connection(port, 2)
    info = connection.ask([[b"INFO", b"all"]])[0]
    connection.close()
    return {name.decode(): int(count) for name, count in re.findall(rb"(\w+):(\d+)\r", info)
            if name in COUNTERS}


def has_used_all_paths(port: int, before: dict[str, int]) -> bool:
    """Prints how the counters have grown. A run in which one has not proves too little."""
    now = read_counters(port)
    growth = {name: now[name] - before[name] for name in map(bytes.decode, COUNTERS)}
    print(", ".join(f"{name} +{count}" for name, count in growth.items()))
    if not all(growth.values()):
        print("the run has not used every path of scripts across shards")
    return all(growth.values())


class Generator(generate.Generator):
    """Steps from one seed."""

    WEIGHTS = {**generate.Generator.WEIGHTS, "fill": 4, "one_type": 12, "pointers": 4,
               "scripts_in_multi": 3, "sort_by": 2}

    def single(self) -> Command:
        """Leaves out the rows of this class, which take long to draw and are never single."""
        while True:
            row = self.random.choice(self.rows)
            if row.__name__ not in vars(Generator):
                made = row()
                if not isinstance(made[0], list) and made[0] not in self.NOT_SINGLE:
                    return made

    def fill(self, keys: list[bytes], call: bytes) -> Command:
        """Replaces one of the keys with a large value."""
        count = self.random.choice([20, 70, 150])
        size = HUGE_BYTES if self.random.random() < 0.15 else LARGE_BYTES
        key, sizes = self.random.choice(keys), [b"%d" % count, b"%d" % (size // count)]
        words = self.random.choice([[b"1", key, *sizes], [b"0", *sizes, key]])
        return [b"EVAL", FILL.replace(b"CALL", call), *words]

    def command_on(self, keys: list[bytes]) -> Command:
        """A command for a script that uses one of the keys."""
        if self.random.random() < 0.1:
            source, target = self.random.choices(keys, k=2)
            return self.random.choice([[b"RENAME", source, target], [b"DUMP", source],
                                       [b"COPY", source, target, b"REPLACE"]])
        while True:
            command = self.scripted()
            if any(word in keys for word in command[1:3]):
                return command

    def row_fill(self) -> list[Command]:
        return [self.fill(*self.random.choice(TYPES)), [b"PING"]]

    def row_one_type(self) -> list[Command]:
        """Commands that depend on each other, because they share a few large values."""
        keys, call = self.random.choices(TYPES, TYPE_WEIGHTS)[0]
        few = self.random.sample(keys, 2)
        fills = [self.fill([key], call) for key in few if self.random.random() < 0.8]
        drawn = [self.command_on(keys) for _ in range(self.random.randint(3, 14))]
        # Keys of all shards keep a script from running on one of them.
        commands = [[b"EXISTS", b"a", b"b", b"c"]] + [
            [self.random.choice(few) if word in keys and at < 3 else word
             for at, word in enumerate(command)] for command in drawn]
        if self.random.random() < 0.25:
            return [*fills, [b"MULTI"], *commands, [b"EXEC"]]
        return fills + self.relay(commands)

    def point_to(self, word: bytes, step: list[Command]) -> bytes:
        """Adds commands that store a word, and returns the pointer to it (relays.py)."""
        kind = self.random.choice([b"string", b"hash", b"list"])
        pointer = b"->%s:%d" % (kind, len(step))
        padding = b"p" * self.random.choice([1, LARGE_BYTES])
        step.append({b"string": [b"SET", pointer, word],
                     b"hash": [b"HSET", pointer, b"next", word, b"padding", padding],
                     b"list": [b"LPUSH", pointer, padding, word]}[kind])
        return self.point_to(pointer, step) if self.random.random() < 0.3 else pointer

    def row_pointers(self) -> list[Command]:
        step: list[Command] = []
        commands = [self.scripted() for _ in range(self.random.randint(1, 4))]
        commands = [[self.point_to(word, step) if at > 0 and word in arguments.NAMED_KEYS else word
                     for at, word in enumerate(command)] for command in commands]
        pointers = [command[1] for command in step]
        return step + self.relay(commands) + [[b"DEL", b"none", *pointers]]

    def row_scripts_in_multi(self) -> list[Command]:
        rows = [self.row_relay, self.row_relay, lambda: [self.scripted()]]
        queued = [command for _ in range(self.random.randint(1, 3))
                  for command in self.random.choice(rows)()]
        return [[b"MULTI"], *queued, [b"EXEC"]]

    def row_sort_by(self) -> list[Command]:
        random = self.random
        ids = [b"%d" % random.randrange(8) for _ in range(random.choice([3, 6, 6, 200]))]
        step = [[b"DEL", b"ids"], [b"RPUSH", b"ids", *ids]]
        for each in ids[:random.randrange(5)]:
            weight, name = b"%d" % random.randrange(9), each * random.choice([2, 2, LARGE_BYTES])
            step.append(random.choice([[b"MSET", b"weight:" + each, weight, b"name:" + each, name],
                                       [b"HSET", b"object:" + each, b"weight", weight, b"name", name],
                                       [b"DEL", b"weight:" + each, b"object:" + each]]))
        command = [b"SORT", b"ids", b"BY", random.choice([b"weight:*", b"object:*->weight", b"no"])]
        for _ in range(random.randrange(3)):
            command += [b"GET", random.choice([b"#", b"name:*", b"object:*->name", b"k*", b"h*->1"])]
        command += random.choice([[], [b"DESC"], [b"LIMIT", b"1", b"40"]])
        command += random.choice([[], [b"STORE", self.of(arguments.LIST_KEYS)]])
        step += [others.CLEAR_ERRNO, command]
        return random.choice([step, [[b"MULTI"], *step, [b"EXEC"]], self.relay(step)])
