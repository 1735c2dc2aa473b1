#!/usr/bin/python3
"""commands.py -- every command of the released version, to a cluster of that and the present one.

Random commands go to the cluster and to a lone node of the released version, whichever version
leads and whichever is asked. The replies must mean the same (redis-tests/side_by_side/compare.py),
but for those that have been corrected since: then they are a redis-server's, started here. All
nodes must hold the same every time. What is left is asked of a node of each version (answers.py).

    ./commands.py --lone 6379 --released 6380 --present 6381 6382

The last line is "N passed, N failed".
"""

import argparse
import pathlib
import random
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "redis-tests/side_by_side"))
sys.path.append(str(pathlib.Path(__file__).parents[1]))
import answers  # noqa: E402
import compare  # noqa: E402
import generate  # noqa: E402
import payloads  # noqa: E402
import resp  # noqa: E402
import side_by_side  # noqa: E402
from lib.checks import Checks  # noqa: E402

Command = list[bytes]
EPISODE_STEPS = 500
CHUNK_COMMANDS = 100
COMMANDS_MAX = 100_000
# What makes strings longer, and places beyond proto-max-bulk-len.
LENGTHENING = {b"SETRANGE", b"SETBIT", b"BITFIELD"}
TOO_FAR = {b"536870912", b"600000000", b"4294967296", b"9223372036854775807"}
PATIENCE_SECONDS = 20


def names_of(command: Command) -> set[bytes]:
    """As COMMAND LIST has them: GET, and of a container CLIENT|ID, too."""
    words = [word.upper() for word in command[:2]]
    return {words[0], b"|".join(words)}


class Trial:
    """A redis-server, the lone released node and a node of the cluster, driven alike."""

    def __init__(self, ports: tuple[int, int, int], protocol: int):
        self.connections = [resp.Connection(port, protocol) for port in ports]
        self.same_payloads = payloads.Payloads(ports[0]).same
        self.asked: set[bytes] = set()

    def run(self, commands: list[Command]) -> str | None:
        """Runs commands from empty databases; tells of the first that is answered otherwise."""
        for connection in self.connections:
            connection.ask([[b"SELECT", b"0"], [b"FLUSHALL"]])
        lone, redis = [compare.Comparison(self.same_payloads) for _ in range(2)]
        for chunk in chunks_of(commands):
            if isinstance(chunk[0][0], float):
                time.sleep(chunk[0][0])
                continue
            begin = time.monotonic()
            replies = [connection.ask(chunk) for connection in self.connections]
            for comparison in (lone, redis):
                comparison.were_apart(time.monotonic() - begin)
            for command, theirs, before, now in zip(chunk, *replies):
                self.asked |= names_of(command)
                # Both are asked each time: they follow what was before.
                verdicts = [lone.same(command, now, before), redis.same(command, now, theirs)]
                if not any(verdicts):
                    return "\n".join([
                        side_by_side.show(command), "is answered by the released version:",
                        side_by_side.show_reply(before), "and by the cluster:",
                        side_by_side.show_reply(now)])
        return None


def chunks_of(commands: list[Command]) -> list[list[Command]]:
    """Commands that are sent at once; a wait stands for itself."""
    chunks: list[list[Command]] = []
    for command in commands:
        is_alone = isinstance(command[0], float) or (chunks and isinstance(chunks[-1][0][0], float))
        if is_alone or not chunks or len(chunks[-1]) == CHUNK_COMMANDS:
            chunks.append([])
        chunks[-1].append(command)
    return chunks


class Test:
    """The cluster, and what was found out of it."""

    def __init__(self, options: argparse.Namespace, redis_port: int):
        self.options = options
        self.nodes = [options.released] + options.present
        self.redis_port = redis_port
        self.checks = Checks()
        self.asked: set[bytes] = set()
        released, redis = (set(map(bytes.upper, compare.leaves(resp.parse(
            answers.ask(port, [b"COMMAND", b"LIST"]))))) for port in (options.lone, redis_port))
        self.names = released
        listed = [*answers.all_commands(released), *answers.module_commands(released)]
        self.drawn = released - {name for each in listed for name in names_of(each)}
        self.generator = generate.Generator(random.Random(options.seed), redis - released)

    def check(self, what: str, problem: str | None) -> None:
        """Counts a check."""
        self.checks.count(problem is None, f"{what}\n{problem}", what)

    def make_lead(self, port: int) -> str | None:
        """Hands leadership on until it is there."""
        for _ in range(PATIENCE_SECONDS * 2):
            if b"raft_role:leader" in answers.ask(port, [b"INFO", b"raft"]):
                return None
            answers.ask(port, [b"QUORUM", b"TRANSFER"])
            time.sleep(0.5)
        return "it does not come to lead"

    def agree(self) -> str | None:
        """Waits until all nodes hold the same."""
        for _ in range(PATIENCE_SECONDS * 10):
            digests = {answers.ask(port, [b"DEBUG", b"DIGEST"]) for port in self.nodes}
            if len(digests) == 1 and digests.pop().startswith(b"+"):
                return None
            time.sleep(0.1)
        return "they do not"

    def step(self) -> list[Command]:
        """Commands that belong together; none that makes a string too large, for which the released
        version has another limit."""
        while True:
            step = self.generator.step()
            words = {word.upper() for each in step for word in each if isinstance(word, bytes)}
            if not words & LENGTHENING or not words & TOO_FAR:
                return step

    def compare_with_lone(self, asked: int, protocol: int, every: bool) -> str | None:
        """Random commands on new connections, until every one has been asked if so wanted."""
        trial = Trial((self.redis_port, self.options.lone, asked), protocol)
        done = 0
        problem = None
        while problem is None and (done < self.options.count or (
                every and self.drawn - self.asked - trial.asked and done < COMMANDS_MAX)):
            commands = side_by_side.flatten(self.step() for _ in range(EPISODE_STEPS))
            problem = trial.run(commands + side_by_side.look_around())
            done += len(commands)
        self.asked |= trial.asked
        return problem

    def run(self) -> None:
        """All of it. In the end a node of the present version leads."""
        released, present = self.options.released, self.options.present
        for number, (leader, name) in enumerate([(released, "released"), (present[0], "present")]):
            self.check(f"the {name} version leads", self.make_lead(leader))
            self.check("a node of the released version is asked",
                       self.compare_with_lone(released, 2 + number, False))
            self.check("all nodes hold the same", self.agree())
            self.check("a node of the present version is asked",
                       self.compare_with_lone(present[1], 3 - number, number == 1))
            self.check("all nodes hold the same", self.agree())
        for command in answers.all_commands(self.names):
            self.asked |= names_of(command)
            before, now = (answers.ask(port, command) for port in (released, present[1]))
            if not answers.keeps_form(command, before, now):
                self.check(side_by_side.show(command), f"{before!r}\nis now\n{now!r}")
        commands = list(answers.module_commands(self.names))
        replies = [[answers.ask(port, command) for command in commands] for port in (released, present[1])]
        for command, before, now in zip(commands, *replies):
            self.asked |= names_of(command)
            self.check(side_by_side.show(command), None if before == now else f"{before!r}\nis now\n{now!r}")
        never = b" ".join(sorted(self.names - self.asked)).decode()
        self.check("every command was asked, and none has another form", never or None)
        self.check("all nodes hold the same", self.agree())


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("--lone", type=int, required=True, help="port of a released node by itself")
    parser.add_argument("--released", type=int, required=True, help="port of one in the cluster")
    parser.add_argument("--present", type=int, nargs=2, required=True, help="ports of the others")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--count", type=int, default=2000, help="random commands each time")
    options = parser.parse_args()
    print(f"SEED={options.seed}", flush=True)
    with side_by_side.reference_server() as reference:
        test = Test(options, reference)
        test.run()
    return test.checks.end()


if __name__ == "__main__":
    sys.exit(main())
