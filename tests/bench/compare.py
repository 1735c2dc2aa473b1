#!/usr/bin/env python3
"""compare.py -- the speed of one build of Quorum as a ratio to another.

    tests/bench/compare.py OLD_QUORUM NEW_QUORUM [ROUNDS]

Each round starts a new cluster of each build, in shuffled order, and gives both the same requests.
The table shows the medians over the rounds of the new build's rate and CPU time, each divided by
the old build's in the same round. Data is kept in the current directory while it runs.
"""
import random
import statistics
import sys
import tempfile

import loads
import servers

# test, pipeline, requests
WORKS = [("set", 1, 40_000), ("set", 32, 400_000), ("evalsha incr", 1, 40_000),
         ("evalsha limiter", 1, 40_000), ("evalsha incr", 32, 150_000),
         ("evalsha limiter", 32, 150_000)]
CONNECTIONS = 50


def measure(binary: str) -> list[tuple[float, float]]:
    """Requests a second, and the CPU seconds of all nodes, for each work."""
    results = []
    with tempfile.TemporaryDirectory(dir=".") as directory:
        cluster = servers.Quorum(directory, binary)
        try:
            port = cluster.redis[cluster.leader()]
            for text, *_ in loads.SCRIPTS.values():
                servers.wait_until(lambda: servers.redis_call(port, "SCRIPT", "LOAD", text)[0] != "-",
                                   "the cluster takes scripts", cluster.processes)
            for test, pipeline, requests in WORKS:
                work = (test, CONNECTIONS, pipeline, loads.VALUE_BYTES, loads.KEYS)
                before = cluster.usage_at_rest().processor_s
                rate = loads.RedisBenchmark(0).run_once(port, work, requests)
                results.append((rate, cluster.usage_at_rest().processor_s - before))
        finally:
            cluster.kill()
    return results


def main() -> None:
    old, new = sys.argv[1:3]
    rounds = []
    for _ in range(int(sys.argv[3]) if len(sys.argv) > 3 else 15):
        rounds.append({binary: measure(binary) for binary in random.sample([old, new], 2)})
    print(f"{'work':24} {'old':>10} {'rate':>6} {'quartiles':>12} {'CPU':>6}")
    for i, (test, pipeline, _) in enumerate(WORKS):
        rates = [each[new][i][0] / each[old][i][0] for each in rounds]
        low, middle, high = statistics.quantiles(rates)
        cpu = statistics.median(each[new][i][1] / each[old][i][1] for each in rounds)
        base = statistics.median(each[old][i][0] for each in rounds)
        print(f"{f'{test} P={pipeline}':24} {base:8.0f}/s {middle:6.3f} {low:6.3f} {high:5.3f} "
              f"{cpu:6.3f}")


if __name__ == "__main__":
    main()
