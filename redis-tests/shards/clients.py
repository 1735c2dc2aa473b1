#!/usr/bin/python3
"""clients.py -- Redis's tools and cluster client libraries, unchanged, against three shards.

    redis-tests/shards/clients.py BUILD [--long]

The shards have one node each, and slots move only while the clients rest, so that the run is short
and does not depend on timing. With --long they have three nodes, slots also move while the clients
work, and the leader of each shard is killed. Ends in "N passed, N failed".

Each rounds_* program reads a number, increments its keys once, checks that they then have that
value, and prints the number. It repeats no command, so any error reply ends it.
"""
import contextlib
import itertools
import re
import subprocess
import sys
import threading
import time
import traceback
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1] / "tests"), str(HERE.parent / "finding")]
import finding  # noqa: E402
from lib.checks import Checks  # noqa: E402
from lib.cluster import PATIENCE_SECONDS, Client, Cluster, environment, eventually, free_port  # noqa: E402

THIRDS = ["0-5460", "5461-10921", "10922-16383"]  # "b", "c" and "a" hash to one each
PROGRAMS = {"python": "rounds_python.py", "node": "rounds_node.js", "php": "rounds_php.php",
            "ruby": "rounds_ruby.rb"}


class Shards(Cluster):
    """Every node has a TLS port and a Sentinel port too."""

    def __init__(self, build, size):
        super().__init__(build, 3, size, ["--cluster-enabled=yes"])
        self.tls_ports, self.sentinel_ports = {}, {}
        self.authority = str(self.directory / "ca.crt")
        subprocess.run(["bash", "-c", '. "$0" && make_authority ca && make_certificate node ca 9',
                        HERE.parents[1] / "tests/tls/certificates.sh"], cwd=self.directory, check=True)
        for node in self.nodes:
            self.tls_ports[node], self.sentinel_ports[node] = free_port(), free_port()
            node.options += [f"--tls-port={self.tls_ports[node]}", "--tls-auth-clients=no",
                             f"--tls-cert-file={self.directory}/node.crt",
                             f"--tls-key-file={self.directory}/node.key",
                             f"--sentinel-port={self.sentinel_ports[node]}"]

    def address(self):
        return f"127.0.0.1:{self.running(0).port}"

    def shuffle(self):
        """Moves nearly all slots of each shard to the next one, and back. Each shard keeps some,
        because redis-benchmark fails if a master that had no slots at its start gets any."""
        for step, number in itertools.product((1, 0), range(3)):
            self.move(f"{number * 5461 + 10}-{number * 5461 + 5460}", (number + step) % 3)

    @contextlib.contextmanager
    def moving(self):
        """Slots move all the time, and are back at the end."""
        is_over = threading.Event()
        rounds = []

        def run():
            while not is_over.is_set():
                self.shuffle()
                rounds.append(True)
            rounds.append(False)
        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield rounds
        finally:
            is_over.set()
            thread.join()
        assert rounds[-1:] == [False], "a move has failed"


def run(*words, status=0):
    done = subprocess.run(list(map(str, words)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env=environment(),
                          timeout=3 * PATIENCE_SECONDS, check=False)
    assert done.returncode == status, f"{words} ends with {done.returncode}:\n{done.stdout[-3000:]}"
    return done.stdout


def cli(*words, status=0):
    return run("redis-cli", *words, status=status)


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r}, got {actual!r}"


def expect_in(part, text):
    assert part in text, f"expected {part!r} in:\n{text[-3000:]}"


# ---- Tools ----

def redis_cli_follows_redirects(cluster):
    node = cluster.running(0)
    tls = ["--tls", "--cacert", cluster.authority, "-p", cluster.tls_ports[node]]
    for key in "abc":
        expect(cli("-c", "-p", node.port, "SET", key, key * 2), "OK\n")
        expect(cli("-c", *tls, "GET", key), key * 2 + "\n")
    expect(cli("-c", "-p", node.port, "MSET", "{a}1", 1, "{a}2", 2), "OK\n")
    expect_in("CROSSSLOT", cli("-c", "-p", node.port, "MGET", "b", "c"))


def redis_cli_checks_the_cluster(cluster):
    text = cli("--cluster", "check", cluster.address())
    expect_in("All nodes agree about slots configuration", text)
    expect_in("All 16384 slots covered", text)
    keys = sum(cluster.running(number).ask("DBSIZE") for number in range(3))
    expect_in(f"{keys} keys in 3 masters", cli("--cluster", "info", cluster.address()))
    running = [node for node in cluster.nodes if node.is_running()]
    expect(cli("--cluster", "call", cluster.address(), "PING").count("PONG"), len(running))
    expect(len({node.ask("CLUSTER", "MYID")[:8] for node in running}), len(running))


def redis_cli_is_sent_to_quorumctl(cluster):
    first, second = (re.search(r"(\w+) \S+ (?:myself,)?master .* " + slots, cluster.running(0).ask(
        "CLUSTER", "NODES").decode()).group(1) for slots in THIRDS[:2])
    with Cluster(cluster.build, options=["--cluster-enabled=yes"]) as other:
        newcomer = f"127.0.0.1:{other.running().port}"
        for words in (["reshard", cluster.address(), "--cluster-from", first, "--cluster-to", second,
                       "--cluster-slots", 1, "--cluster-yes"],
                      ["rebalance", cluster.address(), "--cluster-weight", f"{first}=2"],
                      ["add-node", newcomer, cluster.address()]):
            expect_in("quorumctl rebalance", cli("--cluster", *words, status=1))


def redis_benchmark_uses_all_shards(cluster):
    before = [cluster.running(number).ask("DBSIZE") for number in range(3)]
    text = run("redis-benchmark", "--cluster", "-p", cluster.running(0).port, "-c", 6, "-P", 4, "-q",
               "-n", 300, "-r", 1000000, "-t", "set,get,lpush,mset")
    expect_in("Cluster has 3 master nodes", text)
    expect(text.count("requests per second"), 4)
    eventually("every shard has new keys", lambda: all(
        cluster.running(number).ask("DBSIZE") > before[number] for number in range(3)))


# ---- Commands ----

def slots_are_counted_by_their_owner(cluster):
    first, third = cluster.running(0), cluster.running(2)
    third.ask("MSET", "{foo}1", 1, "{foo}2", 2)
    count = third.ask("CLUSTER", "COUNTKEYSINSLOT", 12182)
    expect(len(third.ask("CLUSTER", "GETKEYSINSLOT", 12182, 1000)), count)
    assert count >= 2
    for owner, other, shard in ((first, third, 0), (third, first, 2)):
        cluster.move("12182", shard)
        expect(owner.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 12182, 12182),
               [[12182, [b"key-count", count]]])
        expect(other.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 12182, 12182), [])
        expect(other.ask("CLUSTER", "COUNTKEYSINSLOT", 12182), 0)
    rows = third.ask("CLUSTER", "SLOT-STATS", "ORDERBY", "KEY-COUNT")
    expect((len(rows), sum(row[1][1] for row in rows)), (5462, third.ask("DBSIZE")))


def a_sharded_channel_moves_with_its_slot(cluster):
    first, third = cluster.running(0), cluster.shards[2][-1]
    expect_in("MOVED 12182", first.text("SSUBSCRIBE", "foo"))
    subscriber = Client(third.port)
    subscriber.send("SSUBSCRIBE", "foo")
    expect(subscriber.read(), [b"ssubscribe", b"foo", 1])
    cluster.running(2).ask("SPUBLISH", "foo", "hello")
    expect(subscriber.read(), [b"smessage", b"foo", b"hello"])
    cluster.move("12182", 0)
    expect(subscriber.read(), [b"sunsubscribe", b"foo", 0])
    subscriber.close()
    cluster.move("12182", 2)


def a_shard_does_not_pass_for_the_whole(cluster):
    sentinel = Client(cluster.sentinel_ports[cluster.running(0)])
    for words in (["MASTERS"], ["GET-MASTER-ADDR-BY-NAME", "mymaster"], ["REPLICAS", "mymaster"]):
        expect_in("use a Redis Cluster client", sentinel.text("SENTINEL", *words))
    expect_in(b"sentinel_masters:0", sentinel.ask("INFO"))
    expect_in("'no-cluster' flag is set",
              cluster.running(0).text("EVAL", "#!lua flags=no-cluster\nreturn 1", 0))


# ---- Libraries ----

@contextlib.contextmanager
def libraries(cluster, prefix):
    """Yields a function that lets all programs do one round."""
    node = cluster.running(0)
    arguments = {name: [name, node.port] for name in PROGRAMS}
    arguments["python-tls"] = ["python", cluster.tls_ports[node], cluster.authority]
    programs = {name: subprocess.Popen(
        [*finding.LANGUAGES[language][:-1], HERE / PROGRAMS[language], prefix + name, *map(str, more)],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        for name, (language, *more) in arguments.items()}
    numbers = itertools.count(1)

    def await_line(line):
        for name, program in programs.items():
            expect((name, program.stdout.readline()), (name, f"{line}\n"))

    def do_round():
        number = next(numbers)
        for program in programs.values():
            print(number, file=program.stdin)
        await_line(number)
    try:
        await_line("ready")
        yield do_round
    finally:
        for program in programs.values():
            program.kill()
            program.wait()


def libraries_follow_moved_slots(cluster):
    with libraries(cluster, "rest-") as do_round:
        do_round()
        for shard in (1, 2, 0):
            cluster.move("0-4000", shard)
            do_round()


# ---- Only with --long ----

def libraries_see_no_error_while_slots_move(cluster):
    with libraries(cluster, "moving-") as do_round, cluster.moving() as shuffles:
        end = time.monotonic() + PATIENCE_SECONDS
        while len(shuffles) < 3 and time.monotonic() < end:
            do_round()
        assert len(shuffles) >= 3


def tools_work_while_slots_move(cluster):
    cluster.running(1).ask("DEL", "{c}count")
    with cluster.moving() as shuffles:
        end = time.monotonic() + PATIENCE_SECONDS
        for number in itertools.takewhile(lambda _: len(shuffles) < 2 and time.monotonic() < end,
                                          itertools.count(1)):
            expect(cli("-c", "-p", cluster.running(0).port, "INCR", "{c}count"), f"{number}\n")
            expect_in("masters", cli("--cluster", "info", cluster.address()))
            run("redis-benchmark", "--cluster", "-p", cluster.running(0).port, "-c", 6, "-q", "-n", 300,
                "-r", 1000, "-t", "set,get")


def clients_outlive_the_leader_of_each_shard(cluster):
    ports = {"cluster": [node.port for node in cluster.nodes]}
    clients = [finding.Client(f"cluster {language}", cluster.directory, ports)
               for language in PROGRAMS]
    try:
        for shard in cluster.shards:
            finding.await_writes(clients, time.time())
            next(node for node in shard if node.ask("ROLE")[0] == b"master").kill()
        finding.await_writes(clients, time.time())
        cluster.shuffle()
        (cluster.directory / "stop").touch()
        for client in clients:
            client.wait(PATIENCE_SECONDS)
            assert client.finds_all(), f"{client.name}: {client.complaints()}"
    finally:
        for client in clients:
            client.kill()


def libraries_start_with_nodes_down(cluster):
    with libraries(cluster, "down-") as do_round:
        do_round()


TOOLS = [redis_cli_follows_redirects, redis_cli_checks_the_cluster, redis_benchmark_uses_all_shards]
SHORT = [*TOOLS, redis_cli_is_sent_to_quorumctl, slots_are_counted_by_their_owner,
         a_sharded_channel_moves_with_its_slot, a_shard_does_not_pass_for_the_whole,
         libraries_follow_moved_slots]
LONG = [*SHORT, libraries_see_no_error_while_slots_move, tools_work_while_slots_move,
        clients_outlive_the_leader_of_each_shard, *TOOLS, libraries_start_with_nodes_down]


def main():
    is_long = sys.argv[2:] == ["--long"]
    tests = LONG if is_long else SHORT
    checks = Checks()
    with Shards(sys.argv[1], 3 if is_long else 1) as cluster:
        for test in tests:
            name, problem = test.__name__.replace("_", " "), ""
            try:
                test(cluster)
            except Exception:
                problem = traceback.format_exc()
            checks.count(not problem, f"{name} {problem}", name)
    return checks.end()


if __name__ == "__main__":
    sys.exit(main())
