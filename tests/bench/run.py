#!/usr/bin/env python3
"""run.py -- Quorum beside redis-server and etcd, on this machine, in one run.

    tests/bench/run.py BUILD OUT [--quick] [--only PHASE,...] [--rows REGEX] [--rounds N]
                                 [--seconds S] [--kills N]

BUILD is the directory with quorum, bench and bare-http; results go to OUT/bench.txt, bench.csv and
bench.svg, anew after every phase. The same work is given to each server, round after round and in
shuffled order, so that what else the machine does meets all alike. Figures are no tests: nothing
here fails for being slow. Data is kept under OUT while it runs, so on the disk of the checkout.
"""
import argparse
import math
import os
import platform
import random
import re
import shutil
import sys
import tempfile
import time

import archive
import cold
import cold_streams
import commands
import forwarding
import loads
import memory
import modules
import network
import pipelines
import saturation
import scaling
import search
import series
import servers
import shards
import spanning
import steady
import storage
import throughput
import untagged
import writes
from profiles import Profiles
from report import Results, Row, write_csv, write_svg, write_text

MILLION = 1000000
BARE_BODY = '{"ok":true,"value":"%s"}' % ("v" * loads.VALUE_BYTES)


class Plan:
    """What is measured, and for how long."""

    def __init__(self, options: argparse.Namespace) -> None:
        is_quick = options.quick
        self.rows = options.rows
        self.has_volatile_redis = not is_quick
        self.rounds = options.rounds or (3 if is_quick else 5)
        self.run_seconds = options.seconds or (0.5 if is_quick else 2)
        self.http_seconds = 1 if is_quick else 3
        self.resp_limit_s = math.inf if options.rounds else 60 if is_quick else 500
        self.http_limit_s = 25 if is_quick else 150
        self.restarts = 1 if is_quick else 5
        self.kills = options.kills or (8 if is_quick else 100)
        self.latency_rates = (2000,) if is_quick else (1000, 5000, 20000)
        self.latency_seconds = 3 if is_quick else 10
        self.overload_seconds = 3 if is_quick else 10
        self.phases = ["resp", "tls", "scripts", "http", "latency", "keys", "failover"]
        if not is_quick:
            self.phases += ["overload", "types", "growth", "nodes", "values", "dataset", "storage",
                            "amplification", "start", "containers", "snapshots", "network",
                            "pipelines", "writes", "memory", "shards", "forwarding", "spanning",
                            "untagged", "scaling", "archive", "modules", "search", "steady", "commands",
                            "series", "cold", "saturation"]


class Bench:
    def __init__(self, build, out, plan):
        self.plan, self.build, self.out = plan, build, out
        self.directory = tempfile.mkdtemp(prefix="data-", dir=out)
        self.own = loads.OwnBench(f"{build}/bench", self.directory)
        self.rows, self.figures, self.texts = [], [], []
        self.compared: dict[throughput.Work, Row] = {}
        self.profiles = Profiles()
        self.running = []
        self.is_whole = True
        self.began = time.monotonic()

    # ---- Servers and results ----

    def place(self, name):
        return tempfile.mkdtemp(prefix=f"{name}-", dir=self.directory)

    def keep(self, server):
        self.running.append(server)
        return server

    def redis(self, is_durable, options=(), certificates=None):
        return self.keep(servers.Redis(self.place("redis"), is_durable, options, certificates))

    def quorum(self, nodes_count=3, certificates=None):
        return self.keep(servers.Quorum(self.place("quorum"), f"{self.build}/quorum", nodes_count,
                                        certificates))

    def end_phase(self):
        for server in self.running:
            server.kill()
        self.running = []
        shutil.rmtree(self.directory)
        os.mkdir(self.directory)

    def row(self, *arguments, **options):
        self.rows.append(Row(*arguments, **options))
        return self.rows[-1]

    def add(self, results: Results) -> None:
        self.rows += results.rows
        self.texts.append(results.text)

    def write(self):
        facts = [f"Quorum bench, {time.strftime('%Y-%m-%d %H:%M')}, {os.cpu_count()} cores, "
                 f"{platform.system()} {platform.release()}, load average "
                 f"{os.getloadavg()[0]:.1f}, {time.monotonic() - self.began:.0f} s",
                 f"The baseline, which some columns call Redis, is {servers.baseline_name()}."]
        write_text(f"{self.out}/bench.txt", facts, self.rows, self.figures,
                   throughput.texts(self.compared) + self.profiles.texts() + self.texts)
        write_csv(f"{self.out}/bench.csv", self.rows, self.figures)
        write_svg(f"{self.out}/bench.svg", self.rows)
        throughput.write_chart(f"{self.out}/throughput.svg", self.compared)

    # ---- Rounds ----

    def on(self, quorum, is_leader, measure):
        """Measures at the leader or at a follower, again if leadership moved meanwhile."""
        for _ in range(3):
            leader = quorum.leader()
            value = measure(leader if is_leader else quorum.follower())
            if quorum.leader() == leader:
                break
        return value

    def rounds(self, works, limit_s, count=None):
        """Works are lists of (row, column, measure): in each round, each once, in shuffled order."""
        end = time.monotonic() + limit_s
        for number in range(count or self.plan.rounds):
            if number > 0 and time.monotonic() > end:
                break
            for work in works:
                # A round counts as a whole, so that ratios are of neighbours.
                for row, column, measure in random.sample(work, len(work)):
                    row.add(column, measure())

    # ---- Phases ----

    def phase_resp(self):
        """Redis's protocol: lone servers, the leader, a follower."""
        self.compare_with_redis(throughput.RESP_WORKS)

    def phase_tls(self):
        """The same protocol over TLS, which redis-server speaks, too."""
        certificates = servers.Certificates(self.place("certificates"))
        b = self.redis(True, certificates=certificates)
        quorum = self.quorum(certificates=certificates)
        for port in (b.port, quorum.redis[quorum.leader()]):
            self.own.load(port)
        benchmark = loads.RedisBenchmark(self.plan.run_seconds, certificates.of_client,
                                         requests_min=20000)
        works = []
        for test, bars in (("set", (0.65, 0.9)), ("get", (0.9, 1.0))):
            row = self.row(f"{test.upper()} c=50 over TLS", "/s", "redis b", *bars)
            work = (test, 50, 1, loads.VALUE_BYTES, loads.KEYS)
            works.append([
                (row, "redis b", lambda w=work: benchmark.measure("b", b.tls_port, w)),
                (row, "quorum", lambda w=work: self.on(quorum, True, lambda node: benchmark.measure(
                    "leader", quorum.tls[node], w)))])
        self.rounds(works, self.plan.resp_limit_s)

    def phase_scripts(self):
        """Scripts by their digests."""
        self.compare_with_redis(throughput.SCRIPT_WORKS)

    def phase_types(self):
        """Values with elements."""
        self.compare_with_redis(throughput.TYPE_WORKS)

    def phase_values(self):
        """Values of 16 bytes to 1 MB, a hundred keys."""
        self.compare_with_redis(throughput.VALUE_WORKS)

    def phase_dataset(self) -> None:
        """Large values on so many keys that the data keeps growing."""
        self.compare_with_redis(throughput.DATASET_WORKS)

    def bare(self, work):
        """The bare majority that does the same."""
        place = self.place("bare")
        arguments = () if work.test == "get" else (place,)
        arguments += ("follower",) if work.way == "follower" else ()
        return self.keep(servers.Bare(place, f"{self.build}/bare-majority", *arguments))

    def compare_with_redis(self, works):
        works = [work for work in works if re.search(self.plan.rows, work.name())]
        if not works:
            return
        a, b, quorum, single = self.redis(False), self.redis(True), self.quorum(), self.quorum(1)
        c = self.keep(servers.ReplicatedRedis(self.place("replicated")))
        for port in (a.port, b.port, c.port, quorum.redis[quorum.leader()], single.redis[0]):
            self.own.load(port, max(work.keys for work in works))
            for text, *_ in loads.SCRIPTS.values():
                servers.load_script(port, text, quorum.processes + single.processes)
        c.wait_replicated()
        benchmark = loads.RedisBenchmark(self.plan.run_seconds)

        def sides(work):
            load = (work.test, work.connections, work.pipeline, work.value_bytes, work.keys)
            row = self.compared[work] = self.row(work.name(), "/s", "redis b", *work.bars)
            if work.replicated_bars:
                self.rows.append(throughput.replicated_row(work, row))

            def at(name, port):
                return benchmark.measure(name, port, load)

            def at_replicated() -> float:
                rate = at("c", c.port)
                c.wait_replicated()  # Otherwise the replicas would slow down the next server's run.
                return rate

            def at_node(node):
                if work.way == "lease":
                    return by_lease(quorum.redis[node], lambda port: at(work.way, port))
                if work.has_bare:
                    return self.profiles.measure(work.name(), quorum,
                                                 lambda: at(work.way, quorum.redis[node]))
                return at(work.way, quorum.redis[node])

            yield row, "redis b", lambda: at("b", b.port)
            yield row, "quorum", lambda: self.on(quorum, work.way != "follower", at_node)
            if work.way == "leader":
                yield row, "one node", lambda: at("single", single.redis[0])
                yield row, "redis c", at_replicated
                if self.plan.has_volatile_redis and work.value_bytes == loads.VALUE_BYTES:
                    yield row, "redis a", lambda: at("a", a.port)
            if work.has_bare:
                bare = self.bare(work)
                yield row, "bare", lambda: at(f"bare {work.way}", bare.port)

        self.rounds([list(sides(work)) for work in works], self.plan.resp_limit_s)

    def phase_http(self):
        """The HTTP API beside etcd's, and beside a loop that does nothing."""
        etcd, quorum = self.keep(servers.Etcd(self.place("etcd"))), self.quorum()
        bare = self.keep(servers.Bare(self.place("bare"), f"{self.build}/bare-http", BARE_BODY))
        self.own.load(quorum.redis[quorum.leader()])
        etcd_port = etcd.leader_port()
        works = []
        for kind, other, other_port, name, bars in (
                ("quorum-put", "etcd-put", etcd_port, "POST /put c=50, to etcd's put", (3, 5)),
                ("quorum-get", "etcd-get", etcd_port, "GET /get c=50, to etcd's range", (7, 10)),
                ("quorum-get-local", "quorum-get-local", bare.port,
                 "GET /get local c=50, to a bare evhttp", (0.7, 0.9))):
            row = self.row(name, "/s", "other", *bars)
            works.append([
                (row, "other", lambda k=other, p=other_port: loads.wrk(
                    p, k, self.plan.http_seconds)),
                (row, "quorum", lambda k=kind: self.on(quorum, True, lambda node: loads.wrk(
                    quorum.http[node], k, self.plan.http_seconds)))])
        self.rounds(works, self.plan.http_limit_s)

    def phase_latency(self):
        """Requests at a fixed rate, whatever became of those before."""
        b, quorum = self.redis(True), self.quorum()
        leader = quorum.leader()
        ports = {"redis (b)": b.port, "leader": quorum.redis[leader],
                 "follower": quorum.redis[quorum.follower()]}
        self.own.load(b.port)
        self.own.load(ports["leader"])
        for rate in self.plan.latency_rates:
            for test, is_reading in (("SET", 0), ("GET", 1)):
                for name, port in ports.items():
                    figures = self.own.figures(
                        "latency", self.plan.latency_seconds, PORT=port, RATE=rate,
                        SECONDS=self.plan.latency_seconds, READ=is_reading)
                    self.figures += [(f"{test} at {rate}/s, {name}: {what}", value, unit)
                                     for what, (value, unit) in figures.items()
                                     if what != "errors" or value > 0]

    def phase_overload(self):
        """Twice what the leader can take: throughput, memory, turns of the loop, elections."""
        for test, reading in (("SET", 0), ("SET and GET", 2)):
            quorum = self.quorum()
            port = quorum.redis[quorum.leader()]
            self.own.load(port)
            term = int(servers.redis_info(port)["raft_term"])
            with servers.Peak(lambda q=quorum: max(p.resident_bytes()
                                                   for p in q.processes)) as peak:
                figures = self.own.figures("overload", 10 * self.plan.overload_seconds, PORT=port,
                                           SECONDS=self.plan.overload_seconds, READ=reading)
            infos = [servers.redis_info(node) for node in quorum.redis]
            figures["largest node"] = (peak.peak_bytes / MILLION, "MB")
            figures["longest turn of a loop"] = (
                max(int(info["loop_turn_longest_us"]) for info in infos) / 1000, "ms")
            figures["elections"] = (max(int(info["raft_term"]) for info in infos) - term, "terms")
            self.figures += [(f"{test} overload: {name}", *figure)
                             for name, figure in figures.items()]
            quorum.kill()

    def phase_keys(self):
        """Memory and restart with a million keys; Redis reads its plain log of commands."""
        b, quorum = self.redis(True, ("--auto-aof-rewrite-percentage", "0")), self.quorum()
        leader = quorum.leader()
        sides = (("redis b", b.port, [b.process]), ("quorum", quorum.redis[leader],
                                                    quorum.processes))
        resident = self.row("memory a key, 10^6 keys", "bytes", "redis b", 1, 0.8, is_cost=True)
        for column, port, processes in sides:
            before = sum(p.resident_bytes() for p in processes)
            used = int(servers.redis_info(port)["used_memory"])
            self.own.load(port, MILLION)
            after = sum(p.resident_bytes() for p in processes)
            resident.add(column, (after - before) / len(processes) / MILLION)
            used = (int(servers.redis_info(port)["used_memory"]) - used) / MILLION
            self.figures.append((f"used_memory a key, 10^6 keys, {column}", used, "bytes"))
        restart = self.row("restart, 10^6 keys", "s", "redis b", 1, 0.3, is_cost=True)
        for _ in range(self.plan.restarts):
            restart.add("redis b", restarted(b.process, b.wait_served))
            node = quorum.follower()
            restart.add("quorum", restarted(quorum.processes[node],
                                            lambda n=node: quorum.wait_served(n, LAST_KEY)))

    def phase_failover(self):
        figures = self.own.figures("failover", 5 * self.plan.kills, f"{self.build}/quorum",
                                   KILLS=self.plan.kills)
        self.figures += [(name, *figure) for name, figure in figures.items()]

    def phase_growth(self):
        """Throughput with ten million keys beside that with a thousand."""
        small, large = self.quorum(), self.quorum()
        self.own.load(small.redis[small.leader()], 1000)
        began = time.monotonic()
        self.own.load(large.redis[large.leader()], 10 * MILLION, seconds=900)
        self.figures.append(("loading 10^7 keys", time.monotonic() - began, "s"))
        self.figures.append(("memory a key, 10^7 keys",
                             sum(p.resident_bytes() for p in large.processes) / 30 / MILLION,
                             "bytes"))
        benchmark = loads.RedisBenchmark(self.plan.run_seconds)
        works = []
        for test, pipeline in (("set", 32), ("get", 32), ("set", 1), ("get", 1)):
            name = f"{test.upper()} c=50" + (f" P={pipeline}" if pipeline > 1 else "")
            row = self.row(f"{name}, 10^7 keys, to 10^3", "/s", "other", 0.7, 0.9)
            works.append([(row, column, lambda s=server, k=keys, t=test, p=pipeline: self.on(
                s, True, lambda node: benchmark.measure(
                    str(k), s.redis[node], (t, 50, p, loads.VALUE_BYTES, k))))
                for column, server, keys in (("other", small, 1000),
                                             ("quorum", large, 10 * MILLION))])
        self.rounds(works, 120)

    def phase_nodes(self):
        """Five and seven nodes beside three."""
        clusters = {count: self.quorum(count) for count in (3, 5, 7)}
        benchmark = loads.RedisBenchmark(self.plan.run_seconds)
        works = []
        for test, pipeline in (("set", 32), ("set", 1), ("get", 1)):
            work = (test, 50, pipeline, loads.VALUE_BYTES, loads.KEYS)
            for count in (5, 7):
                row = self.row(f"{test.upper()} c=50 P={pipeline}, {count} nodes, to 3", "/s",
                               "other")
                works.append([(row, column, lambda s=clusters[n], n=n, w=work: self.on(
                    s, True, lambda node: benchmark.measure(str(n), s.redis[node], w)))
                    for column, n in (("other", 3), ("quorum", count))])
        self.rounds(works, 120, 3)

    def cost(self, name: str, unit: str, bars: tuple[float, float], value: float) -> Row:
        row = self.row(name, unit, None, *bars, is_cost=True)
        row.add("quorum", value)
        return row

    def phase_storage(self):
        """Bytes written, the size of the log, and the cost of a snapshot, with many small values."""
        keys, size = 5 * MILLION, 64
        count = 3 * keys  # enough for the changes to be merged into a new base
        quorum = self.quorum()
        self.own.load(quorum.redis[quorum.leader()], keys, 900, size)
        row = self.row("a save of 300,000 changed keys of 5,000,000: processor time", "s", None,
                       0.8, 0.5, is_cost=True)
        for _ in range(self.plan.rounds):  # 310,000 SETs find 300,000 different keys
            row.add("quorum", storage.save_seconds(quorum, 310000, size, keys))
        small = storage.written_by(quorum, lambda port: loads.sets(port, count, size, keys))
        self.cost("written for a byte of log, 5,000,000 keys", "bytes", (4, 3),
                  small.bytes / (count * (size + storage.SET_LOG_BYTES)))
        self.cost("files of the log, in snapshot intervals, 64 bytes", "times", (3, 2),
                  small.log_share)

    def phase_amplification(self) -> None:
        """Bytes that one node writes for large values, with its snapshots."""
        keys, size, count = 10000, 64000, 40000
        quorum = self.quorum(1)
        fresh_count = 200 * MILLION // size
        fresh = storage.written_by(quorum, lambda port: loads.sets(port, fresh_count, size, 1000 * MILLION))
        self.cost("written for a byte of value, one node, 200 MB of new keys", "bytes", (2.2, 2.0),
                  fresh.bytes / (fresh_count * size))
        quorum.kill()
        quorum = self.quorum(1)
        large = storage.written_by(quorum, lambda port: loads.sets(port, count, size, keys))
        row = self.cost("written for a byte of value, one node, 10,000 keys of 64000 bytes",
                        "bytes", (2.2, 2.0), large.bytes / (count * size))
        self.figures += [(f"written for a byte of value: {what}", part / (count * size), "bytes")
                         for what, part in (("saves and merges", large.state_bytes),
                                            ("the log", large.bytes - large.state_bytes))]
        self.cost("files of the log, in snapshot intervals, 64000 bytes", "times", (3, 2),
                  large.log_share)
        quorum.kill()
        place = self.place("bare")
        bare = self.keep(servers.Bare(place, f"{self.build}/bare-majority", place, "saves"))
        before = bare.process.usage().written
        loads.sets(bare.port, count, size, keys)
        row.add("bare", (bare.process.usage().written - before) / (count * size))

    def phase_start(self):
        """With ten million keys, which both have saved: Redis reads them in its quickest form."""
        keys = 10 * MILLION
        b, quorum = self.redis(True), self.quorum(1)
        for port in (b.port, quorum.redis[0]):
            self.own.load(port, keys, seconds=900)
        storage.save(quorum)
        b.rewrite_log()
        row = self.row("start, 10^7 keys", "s", "redis b", 0.7, 0.4, is_cost=True)
        self.rounds([[(row, "redis b", lambda: restarted(b.process, b.wait_served)),
                      (row, "quorum", lambda: restarted(quorum.processes[0],
                                                        lambda: quorum.wait_served(0)))]], 120, 3)

    def phase_containers(self):
        """The longest turn of the loop in the life of a value with a million elements, without the
        time in which it wrote the log. A lone node: three would wait for a processor here."""
        quorum = self.quorum(1)
        port = quorum.redis[quorum.leader()]

        def note(name, act, is_over=lambda info: True):
            for node in quorum.redis:
                servers.redis_call(node, "CONFIG", "RESETSTAT")
            act()
            infos = [servers.wait_until(
                lambda n=node: is_over(servers.redis_info(n)) and servers.redis_info(n),
                name, quorum.processes) for node in quorum.redis]
            self.figures.append((f"10^6 elements, {name}: longest turn of a loop", max(
                int(info["loop_work_longest_us"]) for info in infos) / 1000, "ms"))

        for words in CONTAINER_FILLS:
            command, key = words[0], words[1]
            note(f"grown by {command}", lambda w=words: loads.fill(port, w, MILLION))
            note(f"{key} saved", lambda: servers.redis_call(port, "BGSAVE"),
                 lambda info: info["rdb_bgsave_in_progress"] == "0")
            note(f"{key} expired", lambda k=key: servers.redis_call(port, "PEXPIRE", k, "1"),
                 lambda info: "keys" not in info.get("db0", "") and
                 info["lazyfree_pending_objects"] == "0")

    def phase_snapshots(self):
        self.texts.append(self.own.text("snapshots", 400, f"{self.build}/quorum", SECONDS=30,
                                        KEYS=MILLION, RATE=20000))

    def phase_network(self) -> None:
        self.add(network.run(self.build, f"{self.build}/quorum", self.directory))

    def phase_pipelines(self) -> None:
        self.add(pipelines.run(f"{self.build}/quorum", self.directory))

    def phase_writes(self) -> None:
        self.add(writes.run(self.redis(True), self.quorum()))

    def phase_memory(self) -> None:
        self.texts.append(memory.run(f"{self.build}/quorum", self.directory))

    def phase_shards(self) -> None:
        self.texts.append(shards.run(self.build, self.directory))

    def phase_forwarding(self) -> None:
        self.add(forwarding.run(self.build, self.directory, self.plan.rounds,
                                self.plan.run_seconds))

    def phase_spanning(self) -> None:
        self.texts.append(spanning.run(self.build, self.directory))

    def phase_untagged(self) -> None:
        self.texts.extend(untagged.run(self.build, self.directory))

    def phase_scaling(self) -> None:
        self.texts.extend(scaling.run(self.build, self.directory))

    def phase_archive(self) -> None:
        self.texts.append(archive.run(self.build, self.directory))

    def phase_modules(self) -> None:
        self.texts.append(modules.run(self.build, self.directory))

    def phase_search(self) -> None:
        self.texts.append(search.run(self.build, self.directory))

    def phase_series(self) -> None:
        self.texts.append(series.run(self.build, self.directory))

    def phase_steady(self) -> None:
        self.add(steady.run(self.build, self.directory, f"{self.out}/latency.svg"))

    def phase_commands(self) -> None:
        for results in commands.run(self.build, self.directory):
            self.add(results)

    def phase_cold(self) -> None:
        self.add(cold.run(self.build, self.directory))
        self.add(cold_streams.run(self.build, self.directory))

    def phase_saturation(self) -> None:
        self.add(saturation.run(self.build, self.directory, self.out))

    def run(self, phases):
        try:
            for phase in phases:
                print(f"bench: {phase}, after {time.monotonic() - self.began:.0f} s", flush=True)
                try:
                    getattr(self, f"phase_{phase}")()
                except (servers.ServerError, loads.LoadError, OSError) as error:
                    self.texts.append(f"phase {phase} broke off: {error}")
                    self.is_whole = False
                finally:
                    self.end_phase()
                self.write()
        finally:
            shutil.rmtree(self.directory, ignore_errors=True)


# Each gives the key after the command one element more.
CONTAINER_FILLS = (
    ("HSET", "hash", "field:__rand_int__", "value"),
    ("SADD", "set", "member:__rand_int__"),
    ("ZADD", "zset", "__rand_int__", "member:__rand_int__"),
    ("RPUSH", "list", "element:__rand_int__"),
    ("XADD", "stream", "*", "field", "value:__rand_int__"),
)

LAST_KEY = f"key:{MILLION - 1:012d}"


def by_lease(port, measure):
    """What is measured at a leader that trusts its clock for so long."""
    servers.redis_call(port, "CONFIG", "SET", "reads", "lease")
    try:
        return measure(port)
    finally:
        servers.redis_call(port, "CONFIG", "SET", "reads", "quorum")


def restarted(process, wait_served):
    """Seconds from the start to the first answer, after a kill -9."""
    process.kill()
    began = time.monotonic()
    process.start()
    wait_served()
    return time.monotonic() - began


def main():
    parser = argparse.ArgumentParser(description="Quorum beside redis-server and etcd")
    parser.add_argument("build")
    parser.add_argument("out")
    parser.add_argument("--quick", action="store_true", help="the main phases, with fewer and shorter runs")
    parser.add_argument("--only", help="phases, with commas between")
    parser.add_argument("--rows", default="",
                        help="a regular expression for the rows of the throughput table")
    parser.add_argument("--rounds", type=int, help="default: 5, or 3 with --quick")
    parser.add_argument("--seconds", type=float, help="of each run; default: 2, or 0.5 with --quick")
    parser.add_argument("--kills", type=int, help="of phase failover; default: 100, or 8 with --quick")
    options = parser.parse_args()
    plan = Plan(options)
    os.makedirs(options.out, exist_ok=True)
    bench = Bench(options.build, os.path.abspath(options.out), plan)
    bench.run(options.only.split(",") if options.only else plan.phases)
    with open(f"{options.out}/bench.txt") as text:
        print(text.read(), end="")
    sys.exit(0 if bench.is_whole else 1)


if __name__ == "__main__":
    main()
