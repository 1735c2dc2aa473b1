"""scripts.py -- random scripts: EVAL and its kin, and functions.

Some run commands that come with them, whose replies are compared one by one (relays.py). The others are
random programs (programs.py), whose replies have to be equal byte for byte.
"""

import programs
from arguments import NAMED_KEYS, mixed_case
from relays import LIBRARY, RELAY, RELAY_RESP3, digest

# About one node, and so refused in a script that writes; redis-server answers.
OF_A_NODE = ((b"PUBSUB",), (b"OBJECT", b"IDLETIME"), (b"OBJECT", b"FREQ"), (b"MEMORY", b"USAGE"))


def is_of_a_node(command: list[bytes]) -> bool:
    words = tuple(word.upper() for word in command[:2])
    return words[:1] in OF_A_NODE or words in OF_A_NODE


class Scripts:
    """The rows of scripts."""

    def scripted(self) -> list[bytes]:
        """A command for a script."""
        while True:
            command = self.single()
            if not is_of_a_node(command) and command[0].upper() not in self.left_out:
                return command

    def keys_to_declare(self, commands: list[list[bytes]]) -> list[bytes]:
        """None, some or all of the keys of a script's commands, or one that it may not use."""
        keys = [word for command in commands for word in command[1:] if word in NAMED_KEYS]
        return self.random.choice([[], keys[:1], keys[-2:], keys, [self.any_key()]])

    def row_relay(self) -> list:
        return self.relay([self.scripted() for _ in range(self.random.randint(1, 6))])

    def relay(self, commands: list[list[bytes]]) -> list[list[bytes]]:
        """The step of a script that runs these commands."""
        random = self.random
        keys = self.keys_to_declare(commands)
        words = [b"%d" % len(keys)] + keys
        for command in commands:
            words += [b"%d" % len(command), mixed_case(random, command[0])] + command[1:]
        # Maps that become arrays for the client would come in any order.
        relay = random.choice([RELAY, RELAY_RESP3 if self.protocol == 3 else RELAY])
        way = random.random()
        if way < 0.6:
            # Two commands, so that no argument is spoiled.
            return [[random.choice([b"EVAL", b"EVAL", b"EVAL", b"EVAL_RO"]), relay] + words, [b"PING"]]
        if way < 0.8:
            return [[b"SCRIPT", b"LOAD", relay],
                    [random.choice([b"EVALSHA", b"EVALSHA", b"EVALSHA_RO"]), digest(relay)] + words]
        call = random.choice([[b"FCALL", b"relay"], [b"FCALL", b"relay_ro"], [b"FCALL_RO", b"relay_ro"],
                              [b"FCALL_RO", b"relay"]])
        return [[b"FUNCTION", b"LOAD", b"REPLACE", LIBRARY], call + words]

    def row_program(self) -> list:
        program = programs.Program(self.random, self.scripted)
        text = program.text
        keys = program.keys + self.keys_to_declare(program.commands)
        words = [b"%d" % len(keys)] + keys + program.arguments
        way = self.random.random()
        if way < 0.8:
            return [self.random.choice([b"EVAL"] * 7 + [b"EVAL_RO"]), text] + words
        if way < 0.9:
            # Twice: the second time it is known already.
            return [[b"EVAL", text] + words, [b"EVALSHA", digest(text)] + words]
        return [[b"FUNCTION", b"LOAD", b"REPLACE", programs.as_library(text)],
                [b"FCALL", b"program"] + words]
