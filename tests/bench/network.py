#!/usr/bin/env python3
"""network.py -- phase `network`: latency when the links between three nodes are delayed.

    tests/bench/network.py BUILD [--quorum BINARY] [--rtt MS,...] [--only REGEX] [--etcd]

BUILD is the directory with bench and delay-proxy. --only selects rows by name. Clients are not
delayed. Data is kept in the current directory while it runs.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import json
import re
import statistics
import tempfile
from typing import Iterator, NamedTuple, Optional, Sequence

import loads
import servers
from report import Results, Row, layout

ROUND_TRIPS_MS = (1, 20, 150)
DISTANT_MS = (300, 600)  # 600 is 300 ms each way
DISTANT_LOAD_S = 8
KEYS = 1000
IDLE_RATE = 100
KEY = "############"  # arrivals.c puts a number here; twelve digits are also valid base64
VALUE = "v" * loads.VALUE_BYTES
NOTE = """\
Requests arrive at random times, and latency counts from the intended send time. RTT is the median
time of a PING through the same proxy. etcd is reached through its HTTP gateway. Its heartbeat
interval is the round trip but at least its default of 100 ms, and its election timeout is ten times
that. Quorum has default options."""


class Request(NamedTuple):
    text: str
    replies: int  # 0: one HTTP response


def resp(*commands: str) -> Request:
    return Request("".join(loads.encode(command.split()) for command in commands), len(commands))


def etcd_request(route: str, **fields: str) -> Request:
    body = json.dumps(fields)
    return Request(f"POST /v3/kv/{route} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   f"Content-Length: {len(body)}\r\n\r\n{body}", 0)


REQUESTS = {
    "quorum": {"SET": resp(f"SET key:{KEY} {VALUE}"), "GET": resp(f"GET key:{KEY}"),
               "20 transactions": resp(*("MULTI", "INCR counter", "EXEC") * 20)},
    "etcd": {"SET": etcd_request("put", key=KEY, value=base64.b64encode(VALUE.encode()).decode()),
             "GET": etcd_request("range", key=KEY)},
}


class Case(NamedTuple):
    request: str
    node: str = "leader"
    rate: int = 1000
    writes_rate: int = 0  # of SETs that the leader gets at the same time

    def name(self) -> str:
        beside = f", beside {self.writes_rate} SET/s" if self.writes_rate else ""
        return f"{self.request} on the {self.node}, {self.rate}/s{beside}"


class Latency(NamedTuple):
    median_ms: float
    p99_ms: float


CASES = (Case("SET"), Case("SET", "follower"), Case("GET"), Case("GET", "follower"),
         Case("GET", writes_rate=1000), Case("20 transactions", rate=20))
# The bar and the aim at 20 ms, in round trips.
TARGETS = {Case("SET"): (1.1, 1.05), Case("SET", "follower"): (1.25, 1.25),
           Case("GET"): (1.15, 1.15), Case("GET", "follower"): (1.15, 1.15)}
# The bar and the aim at 1 ms, as multiples of the latency at IDLE_RATE.
LOADED_TARGETS = {Case("SET", rate=3000): (1.25, 1.1), Case("GET", rate=3000): (1.2, 1.2)}


def ports_of(cluster: servers.Quorum) -> dict[str, int]:
    return {"leader": cluster.redis[cluster.leader()],
            "follower": cluster.redis[cluster.follower()]}


class Network:
    """Clusters whose peer links have one round trip time."""

    def __init__(self, build: str, directory: str, round_trip_ms: float) -> None:
        self.directory = tempfile.mkdtemp(prefix="network-", dir=directory)
        self.delay = servers.Delay(f"{build}/delay-proxy", round_trip_ms)
        self.own = loads.OwnBench(f"{build}/bench", directory)

    def arrivals(self, port: int, request: Request, rate: int, seconds: float) -> Latency:
        connections = min(int(rate * self.delay.round_trip_ms * 4 / 1000) + 50, 900)
        figures = self.own.figures("arrivals", seconds, PORT=port, RATE=rate, KEYS=KEYS,
                                   MILLISECONDS=int(seconds * 1000), CONNECTIONS=connections,
                                   REQUEST=request.text, REPLIES=request.replies)
        if figures["errors"][0] > 0:
            raise loads.LoadError(f"{figures['errors'][0]:.0f} errors for {request.text[:40]!r}")
        return Latency(figures["p50"][0], figures["p99"][0])

    def real_round_trip_ms(self) -> float:
        with contextlib.ExitStack() as running:
            echo = servers.Redis(f"{self.directory}/echo", False)
            running.callback(echo.kill)
            proxy, ports = self.delay.start(f"{self.directory}/echo", [echo.port])
            running.callback(proxy.kill)
            return servers.ping_ms(ports[0], min(max(int(500 / self.delay.round_trip_ms), 3), 200))

    @contextlib.contextmanager
    def quorum(self, binary: str) -> Iterator[servers.Quorum]:
        cluster = servers.Quorum(f"{self.directory}/quorum", binary, delay=self.delay)
        try:
            cluster.wait_served(cluster.leader())
            self.own.load(cluster.redis[cluster.leader()], KEYS)
            yield cluster
        finally:
            cluster.kill()

    def measure(self, system: str, ports: dict[str, int], case: Case, seconds: float) -> Latency:
        requests = REQUESTS[system]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writes = case.writes_rate and pool.submit(
                self.arrivals, ports["leader"], requests["SET"], case.writes_rate, seconds)
            latency = self.arrivals(ports[case.node], requests[case.request], case.rate, seconds)
            if writes:
                writes.result()
        return latency

    def measure_all(self, system: str, ports: dict[str, int],
                    cases: Sequence[Case]) -> dict[Case, list[Latency]]:
        """Short round trips get several rounds, because the machine's noise matters there."""
        rounds, seconds = (3, 1) if self.delay.round_trip_ms < 10 else (1, 3)
        found: dict[Case, list[Latency]] = {
            case: [] for case in cases if case.request in REQUESTS[system]}
        for _ in range(rounds):
            for case, latencies in found.items():
                latencies.append(self.measure(system, ports, case, seconds))
        return found

    def measure_quorum(self, binary: str, cases: Sequence[Case]) -> dict[Case, list[Latency]]:
        with self.quorum(binary) as cluster:
            return self.measure_all("quorum", ports_of(cluster), cases)

    def measure_etcd(self, cases: Sequence[Case]) -> dict[Case, list[Latency]]:
        cluster = servers.Etcd(f"{self.directory}/etcd", self.delay)
        try:
            leader = cluster.leader_port()
            follower = next(port for port in cluster.clients if port != leader)
            return self.measure_all("etcd", {"leader": leader, "follower": follower}, cases)
        finally:
            cluster.kill()


def cases_at(round_trip_ms: float, only: str) -> list[Case]:
    cases = [case for case in CASES if re.search(only, case.name())]
    for case in LOADED_TARGETS:
        if round_trip_ms == 1 and re.search(only, case.name()):
            cases += [case._replace(rate=IDLE_RATE), case]
    return cases


def cells_of(latencies: Optional[list[Latency]], real_ms: float) -> list[str]:
    if not latencies:
        return ["-"] * 4
    times_ms = [statistics.median(column) for column in zip(*latencies)]
    return [f"{time_ms / unit:.2f}" for unit in (1, real_ms) for time_ms in times_ms]


def rows_of(round_trip_ms: float, real_ms: float,
            found: dict[str, dict[Case, list[Latency]]]) -> Iterator[Row]:
    """The rows that have a target. found has the latencies for each column of the report."""
    for case in found["quorum"]:
        name = f"{case.name()}, RTT {round_trip_ms:g} ms"
        if round_trip_ms == 20 and case in TARGETS:
            row = Row(name, "RTT", None, *TARGETS[case], is_cost=True)
            for column, latencies in found.items():
                for latency in latencies[case]:
                    row.add(column, latency.median_ms / real_ms)
            yield row
        if case in LOADED_TARGETS:
            row = Row(f"{name}, to idle", "times", None, *LOADED_TARGETS[case], is_cost=True)
            for column, latencies in found.items():
                for loaded, idle in zip(latencies[case], latencies[case._replace(rate=IDLE_RATE)]):
                    row.add(column, loaded.median_ms / idle.median_ms)
            yield row


def elections_row(network: Network, binary: str) -> Row:
    """Starts a cluster with default options, and counts its elections under reads and writes."""
    row = Row(f"elections under load, default options, RTT {network.delay.round_trip_ms:g} ms",
              "terms", None, 0, 0, is_cost=True)
    with network.quorum(binary) as cluster:
        def term() -> int:
            return max(int(servers.redis_info(port)["raft_term"]) for port in cluster.redis)

        before = term()
        network.measure("quorum", ports_of(cluster), Case("GET", "follower", 300, 1000),
                        DISTANT_LOAD_S)
        row.add("quorum", term() - before)
    return row


class Selection(NamedTuple):
    round_trips_ms: Sequence[float] = (*ROUND_TRIPS_MS, *DISTANT_MS)
    only: str = ""
    has_etcd: bool = True


def run(build: str, binary: str, directory: str, selection: Selection = Selection()) -> Results:
    rows: list[Row] = []
    cells = [["latency with delayed peer links", "RTT ms", "p50 ms", "p99 ms", "p50 RTT", "p99 RTT",
              "etcd p50 ms", "p99 ms", "p50 RTT", "p99 RTT"]]
    for round_trip_ms in selection.round_trips_ms:
        network = Network(build, directory, round_trip_ms)
        if round_trip_ms in DISTANT_MS:
            rows.append(elections_row(network, binary))
            continue
        cases = cases_at(round_trip_ms, selection.only)
        real_ms = network.real_round_trip_ms()
        found = {"quorum": network.measure_quorum(binary, cases)}
        if selection.has_etcd:
            found["other"] = network.measure_etcd(cases)
        rows += rows_of(round_trip_ms, real_ms, found)
        cells += [[case.name(), f"{real_ms:.2f}", *cells_of(found["quorum"][case], real_ms),
                   *cells_of(found.get("other", {}).get(case), real_ms)] for case in cases]
    return Results(rows, "\n".join([*layout(cells), NOTE]))


def main() -> None:
    parser = argparse.ArgumentParser(description="Latency with delayed peer links")
    parser.add_argument("build")
    parser.add_argument("--quorum", help="the binary to measure (default: BUILD/quorum)")
    parser.add_argument("--rtt", default=",".join(map(str, Selection().round_trips_ms)),
                        help="round trips in ms; at 300 and 600, only elections are counted")
    parser.add_argument("--only", default="", help="a regular expression for the names of rows")
    parser.add_argument("--etcd", action="store_true", help="measure etcd too")
    options = parser.parse_args()
    round_trips_ms = [float(ms) for ms in options.rtt.split(",")]
    with tempfile.TemporaryDirectory(dir=".") as directory:
        print(run(options.build, options.quorum or f"{options.build}/quorum", directory,
                  Selection(round_trips_ms, options.only, options.etcd)))


if __name__ == "__main__":
    main()
