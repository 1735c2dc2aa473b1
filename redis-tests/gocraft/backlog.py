#!/usr/bin/python3
"""backlog.py -- gocraft/work drains a long queue on three shards while leaders are killed.

    redis-tests/gocraft/backlog.py BUILD PROGRAM [JOBS]

PROGRAM is built from main.go. A job whose fetch gets no reply stays in its pool's list of running
jobs, as it would with Redis. The library requeues it once that pool is dead, so a second pool
finishes the work.
"""
import contextlib
import subprocess
import sys
import threading
from pathlib import Path
from typing import Iterator

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.cluster import Cluster, eventually, wait_until  # noqa: E402

QUEUE = "work:jobs:send"
WORKERS = 4


@contextlib.contextmanager
def working(command: list[str], done: list[int]) -> Iterator[None]:
    """The library prints its errors between the lines of the jobs."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as pool:
        def read() -> None:
            for line in pool.stdout or ():
                if line.startswith("done "):
                    done.append(int(line.split()[1]))

        reader = threading.Thread(target=read)
        reader.start()
        try:
            yield
        finally:
            pool.kill()
            reader.join()


def waiting(cluster: Cluster) -> int:
    return int(eventually("the queue is read", lambda: [cluster.running().ask("LLEN", QUEUE)])[0])


def drain_to(cluster: Cluster, length: int) -> None:
    """Fails if the workers make no progress."""
    while (before := waiting(cluster)) > length:
        wait_until("jobs are taken", lambda: waiting(cluster) <= max(before - 100, length))


def main(build: str, program: str, jobs: int) -> None:
    done: list[int] = []
    with Cluster(build, shards=3, nodes=3) as cluster:
        addresses = [f"127.0.0.1:{node.port}" for node in cluster.nodes]
        subprocess.run([program, "enqueue", str(jobs), *addresses], check=True)
        assert waiting(cluster) == jobs
        work = [program, "work", str(WORKERS), *addresses]
        with working(work, done):
            for shard in range(3):
                drain_to(cluster, jobs * (4 - shard) // 5)
                cluster.leader(shard).kill()
            drain_to(cluster, 0)
        left = jobs - len(set(done))
        with working(work, done):
            # The library looks for dead pools once, ten seconds after it has started.
            wait_until("every job is done", lambda: len(set(done)) == jobs)
    assert set(done) == set(range(jobs))
    print(f"{jobs} jobs, of which {left} were requeued and {len(done) - jobs} were done twice")
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]) if sys.argv[3:] else 100_000)
