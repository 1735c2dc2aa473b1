#!/usr/bin/python3
"""pipelines.py -- deep pipelines of mixed commands to a redis-server and to a target, compared.

    ./pipelines.py --target-port 6380 --count 20000 --seed 1

Each pipeline has hundreds of commands (mixtures.py). It is sent on a new connection, in one write
or cut at random bytes. All replies and pushes must be equal and in the same order, and so must the
final data. A second connection serves some blocking commands, and first reads the data, which
shows whether later commands ran too early. A difference is reduced to a short pipeline.
"""

import argparse
import os
import random
import signal
import sys
import time
from collections.abc import Callable

import mixtures
import resp
from mixtures import Command
from side_by_side import flatten, reference_server, show, show_reply, shrink

GROUPS_MAX = 200
TIMEOUT_SECONDS = 15.0
END = b"end-of-pipeline"
INVALIDATION = b">2\r\n$10\r\ninvalidate\r\n"
PREPARE = mixtures.commands_of("FLUSHALL; SCRIPT FLUSH")
TAIL = mixtures.commands_of("CLIENT REPLY ON; CLIENT GETNAME; INCR k2; RESET") + mixtures.ALL_DATA
# The position of the first differing reply, and the replies of redis-server and of the target.
Difference = tuple[int, list[bytes], list[bytes]]


def read_to_end(connection: resp.Connection) -> list[bytes]:
    """Reads the replies before the final ECHO."""
    replies: list[bytes] = []
    try:
        while END not in (reply := connection.read()):
            replies.append(resp.mask_hello(reply))
    except OSError as error:
        replies.append(b"(%s)\r\n" % str(error).encode())
    return replies


def is_cut_short(replies: list[bytes]) -> bool:
    """Whether read_to_end met a closed connection or a timeout."""
    return any(reply.startswith(b"(") for reply in replies)


def encode(commands: list[Command]) -> bytes:
    return b"".join(resp.encode(command) for command in commands + [[b"ECHO", END]])


def converse(ports: tuple[int, int], commands: list[Command], cuts: list[float],
             disturb: Callable[[], None] | None) -> list[bytes]:
    """Returns the replies to a pipeline, followed by those of the second connection."""
    main, peer = (resp.Connection(port, 2, TIMEOUT_SECONDS) for port in ports)
    peer.ask(PREPARE)
    peer.socket.sendall(encode(mixtures.PEER_TURN * commands.count(mixtures.PEER_SIGNAL)))
    data = encode(commands)
    offsets = [0] + [int(cut * len(data)) for cut in cuts] + [len(data)]
    for part, (start, end) in enumerate(zip(offsets, offsets[1:])):
        main.socket.sendall(data[start:end])
        if disturb is not None and part == len(cuts) // 2:
            disturb()
        time.sleep(0.0005)
    replies = read_to_end(main) + read_to_end(peer)
    main.close()
    peer.close()
    return replies


class Pair:
    """Sends the same pipeline to redis-server and to the target."""

    def __init__(self, reference_port: int, target_ports: tuple[int, int], is_sharded: bool) -> None:
        self.is_sharded = is_sharded
        self.reference_port = reference_port
        self.target_ports = target_ports
        self.cuts: list[float] = []

    def run(self, commands: list[Command],
            disturb: Callable[[], None] | None = None) -> Difference | None:
        theirs = converse((self.reference_port, self.reference_port), commands, [], None)
        ours = converse(self.target_ports, commands, self.cuts, disturb)
        if self.is_sharded:  # another shard's invalidations travel apart from its replies
            theirs, ours = ([reply for reply in replies if not reply.startswith(INVALIDATION)]
                            for replies in (theirs, ours))
        if theirs == ours and not is_cut_short(theirs):
            return None
        return len(os.path.commonprefix([theirs, ours])), theirs, ours


def show_difference(difference: Difference) -> None:
    at, theirs, ours = difference
    for name, replies in (("redis-server", theirs), ("the target", ours)):
        print(f"# Replies of {name} around number {at + 1}:")
        for number in range(max(at - 4, 0), min(at + 3, len(replies))):
            print(f"{number + 1:6}", show_reply(replies[number]).replace("\n", " "), flush=True)


def report(pair: Pair, groups: list[list[Command]], difference: Difference) -> None:
    print("DIFFERENCE")
    show_difference(difference)
    if is_cut_short(difference[1] + difference[2]):
        return
    if pair.run(flatten(groups) + TAIL) is None:
        print("It did not occur a second time: it depends on timing or on the leader change.")
        return
    commands = flatten(shrink(pair, groups, TAIL))
    print("A shorter pipeline that shows a difference, from empty databases:")
    print("\n".join(show(command)[:200] for command in commands))
    show_difference(pair.run(commands + TAIL) or difference)


def raft_field(port: int, name: bytes) -> bytes:
    connection = resp.Connection(port, 2)
    info = connection.ask([[b"INFO", b"raft"]])[0]
    connection.close()
    return info.split(b"raft_%s:" % name)[1].split()[0]


def transfer_leadership(ports: list[int]) -> None:
    """Asks the leader to hand over. main checks that the term has changed."""
    for port in ports:
        if raft_field(port, b"role") == b"leader":
            connection = resp.Connection(port, 2)
            connection.ask([[b"QUORUM", b"TRANSFER"]])
            connection.close()
            return


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--target-port", type=int, required=True)
    parser.add_argument("--peer-port", type=int, help="the node for the second connection")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=5000, help="commands, at least")
    parser.add_argument("--transfer", type=int, nargs="+", metavar="PORT",
                        help="transfer leadership among these nodes during every pipeline")
    parser.add_argument("--kill", type=int, metavar="PID",
                        help="kill this process, the leader, during the first pipeline")
    parser.add_argument("--shards", action="store_true", help="the target has several shards")
    return parser.parse_args()


def compare(options: argparse.Namespace, pair: Pair) -> bool:
    generator = random.Random(options.seed)
    mixer = mixtures.Mixer(generator)
    done = 0
    while done < options.count:
        groups = mixer.pipeline(generator.randrange(GROUPS_MAX // 4, GROUPS_MAX))
        pair.cuts = sorted(generator.random() for _ in range(generator.choice([0, 0, 3, 40])))
        disturb = None
        if options.kill and done == 0:
            pair.cuts = pair.cuts or [0.4, 0.7]  # some commands certainly arrive after the kill
            disturb = lambda: os.kill(options.kill, signal.SIGKILL)
        elif options.transfer:
            disturb = lambda: transfer_leadership(options.transfer)
        commands = flatten(groups)
        difference = pair.run(commands + TAIL, disturb)
        if difference is not None:
            report(pair, groups, difference)
            return False
        done += len(commands)
    print(f"{done} commands, 0 differences")
    return True


def main() -> int:
    options = parse_arguments()
    print(f"SEED={options.seed}", flush=True)
    with reference_server() as reference:
        # Redis notices that a blocking command has timed out only hz times a second.
        resp.Connection(reference, 2).ask([[b"CONFIG", b"SET", b"hz", b"500"]])
        term = raft_field(options.target_port, b"term")
        ports = (options.target_port, options.peer_port or options.target_port)
        if not compare(options, Pair(reference, ports, options.shards)):
            return 1
        if (options.kill or options.transfer) and raft_field(options.target_port, b"term") == term:
            print("the leader never changed")
            return 1
        return 0


if __name__ == "__main__":
    sys.exit(main())
