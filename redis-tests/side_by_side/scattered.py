"""scattered.py -- adapts the random commands to the stated limits of a sharded cluster.

The keys have no hash tags, so they are scattered over the shards. docs/sharding.md lists the limits:
a script must declare its keys and shard channels, stay in its database, and use no command for all keys.
SORT cannot use a pattern without a hash tag. A transaction cannot combine a command for all keys with one
that copies values between shards.
"""

import generate
import mixtures
import resp
from arguments import KEYS, LEX_KEYS, TYPED_KEYS

Command = list[bytes]

NAMED_KEYS = set(KEYS + TYPED_KEYS + LEX_KEYS)
OF_ALL_KEYS = {b"KEYS", b"SCAN", b"DBSIZE", b"RANDOMKEY", b"FLUSHDB", b"FLUSHALL", b"SWAPDB"}

COPYING = {b"RENAME", b"COPY", b"BLPOP", b"BLMOVE", b"BRPOPLPUSH", b"BLMPOP"}  # of mixtures.py


class Mixer(mixtures.Mixer):
    """Draws groups of commands for pipelines."""

    def pipeline(self, size: int) -> list[list[Command]]:
        return [group for group in super().pipeline(size) if self._is_supported(group)]

    @staticmethod
    def _is_supported(group: list[Command]) -> bool:
        names = {command[0] for command in group}
        return b"MULTI" not in names or not (
            b"SCRIPT" in names or (names & OF_ALL_KEYS and names & COPYING))


class Generator(generate.Generator):
    """Asks the redis-server at reference_port for the keys of the commands in scripts."""

    def __init__(self, reference_port: int, *arguments: object) -> None:
        super().__init__(*arguments)
        self.reference = resp.Connection(reference_port, 2)

    def scripted(self) -> Command:
        while True:
            command = super().scripted()
            name = command[0].upper()
            uses_other_database = name in (b"MOVE", b"SELECT") or (name == b"COPY" and len(command) > 4)
            if name not in OF_ALL_KEYS and not uses_other_database:
                return command

    def spoil(self, command: Command) -> Command:
        """A spoiled list of keys would leave a key undeclared."""
        return command if command[0].startswith(b"EVAL") else super().spoil(command)

    def row_multi(self) -> list[Command]:
        while True:
            step = super().row_multi()
            queued = step[step.index([b"MULTI"]):]
            if (not any(command[0] in OF_ALL_KEYS for command in queued) or
                    all(len(self.keys_to_declare([command])) < 2 for command in queued)):
                return step

    def row_lcs(self) -> list[Command]:
        """Two long strings would take more steps than a command across shards may."""
        command = super().row_lcs()
        text = bytes(self.random.choices(b"ab", k=self.random.randrange(40)))
        return [[b"SET", command[1], text], command]

    def row_program(self) -> list:
        step = super().row_program()
        if isinstance(step[0], list) and step[-1][0] == b"FCALL":
            # If the program does not compile, the previous one must not run with these keys.
            step.insert(0, [b"FUNCTION", b"DELETE", b"programs"])
        return step

    def sort_of_copy(self, make: Command, command: Command) -> list[Command]:
        return super().sort_of_copy(make, [b"#" if b"*" in word else word for word in command])

    def keys_to_declare(self, commands: list[Command]) -> list[bytes]:
        keys = []
        replies = self.reference.ask([[b"COMMAND", b"GETKEYS", *command] for command in commands])
        for command, (kind, found) in zip(commands, map(resp.parse, replies)):
            if command[0].upper() == b"SPUBLISH":
                keys += command[1:2]
            elif kind == b"*":
                keys += [key for _, key in found]
            else:  # a malformed command may look at a key before it fails
                keys += [word for word in command[1:] if word in NAMED_KEYS]
        return list(dict.fromkeys(keys))
