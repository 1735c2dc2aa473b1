#!/usr/bin/python3
"""programs.py -- locks and job queues that people run, while the leader is killed.

    redis-tests/programs/programs.py BUILD [--shards] [PROGRAM]...      all programs, or these

BUILD is the directory with quorum. A PROGRAM of "any" selects one at random. Each program works through a follower of three nodes: its client
gives jobs, some of them for later, its worker does them, and in the midst the leader gets kill -9.
No error may reach either; every job has to be acknowledged and to be done, once and not before its
time. With --shards the follower belongs to one of two shards, and forwards commands. A third shard
joins and takes slots during the jobs. Ends in "N passed, N failed".
"""
import os
import random
import re
import signal
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Callable, Collection, NamedTuple

sys.dont_write_bytecode = True  # before the next one: the sources stay as they are
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "tests"))
from lib.checks import Checks  # noqa: E402
from lib.cluster import SLOTS, Cluster, Node, slot_of, wait_until  # noqa: E402
from process import Process  # noqa: E402

# Of a program's jobs, those that are done when the leader dies: the client is still giving others then.
DONE_BEFORE = 1 / 4
# Adding a shard takes longer than a leader's death.
SHARDS_JOBS_FACTOR = 3
# For each step of a program: other tests may run beside it, and then rq needs seconds for a job.
PATIENCE_S = 180
# What would be done a second time is done within this.
SECOND_TIME_S = 0.5
# rq keeps the time of a job in whole seconds.
EARLY_S = 1
# How programs log errors, those that they get over as well.
ERROR = re.compile("error|exception|fatal|could not connect", re.IGNORECASE)


class Program(NamedTuple):
    """How client and worker are started, and what the worker logs when it is ready."""

    queue: str  # the key through which its jobs pass
    client: list[str]
    worker: list[str] = []
    ready: str = ""
    jobs: int = 200


# Debian's own interpreters: others would not see Debian's libraries. Without warnings: they are about
# celery as root, and at every look for a job about how sidekiq calls ruby-redis.
PYTHON = ["/usr/bin/python3", "-W", "ignore"]
RUBY = ["/usr/bin/ruby", "-W0"]
PROGRAMS = {
    "redis.lock": Program("lock", [*PYTHON, "locks.py"]),
    "rq": Program("rq:queue:default", [*PYTHON, "rq_jobs.py"],
                  [*PYTHON, "-m", "rq.cli", "worker", "--with-scheduler"], "Listening on default",
                  jobs=40),  # it starts a process for each
    "celery": Program("celery", [*PYTHON, "celery_jobs.py"],
                      [*PYTHON, "-m", "celery", "--app", "celery_jobs", "worker",
                       "--concurrency", "2", "--loglevel", "INFO"], " ready."),
    "sidekiq": Program("queue:default", [*RUBY, "sidekiq_jobs.rb"],
                       [*RUBY, "/usr/bin/sidekiq", "--config", "sidekiq.yml",
                        "--require", "./sidekiq_jobs.rb"], "Running in ruby"),
}


def check_none(checks: Checks, what: str, found: Collection[object]) -> None:
    """One check: nothing of the kind was found."""
    checks.count(not found, f"{what}: {found}", f"{what}: none")


def jobs_in(text: str) -> list[tuple[int, float]]:
    """Numbers and times, as jobs.py writes them; whatever else a program says is passed over."""
    return [(int(number), float(at)) for number, at in re.findall(r"^(\d+) (\d+\.\d+)$", text, re.M)]


class Work:
    """A program's worker and client at one node, and what became of the jobs."""

    def __init__(self, program: Program, port: int, directory: Path) -> None:
        self.program = program
        self.directory = directory
        self.done_file = directory / "done"
        self.done_file.touch()
        self.workers: list[Process] = []
        self.clients: list[Process] = []
        url = f"redis://127.0.0.1:{port}"
        os.environ.update(REDIS_URL=url, RQ_REDIS_URL=url, DONE=str(self.done_file),
                          PYTHONDONTWRITEBYTECODE="1")

    def start(self) -> None:
        if self.program.worker:
            worker = Process(self.directory / "worker", self.program.worker)
            self.workers.append(worker)
            self.wait_until(lambda: self.program.ready in worker.output(), "the worker is ready")
        self.clients.append(Process(self.directory / "client", [*self.program.client, str(self.program.jobs)]))

    def wait_until(self, question: Callable[[], bool], what: str) -> None:
        """Raises an OSError when a worker has ended, or the time is over."""
        wait_until(what, lambda: all(map(Process.check, self.workers)) and question(), seconds=PATIENCE_S)

    def given(self) -> dict[int, float]:
        """The jobs that were acknowledged, each with the time from which on it may be done."""
        return dict(job for client in self.clients for job in jobs_in(client.output()))

    def done(self) -> list[tuple[int, float]]:
        return jobs_in(self.done_file.read_text())

    def is_over(self) -> bool:
        return (all(client.poll() is not None for client in self.clients) and
                self.given().keys() <= {number for number, _ in self.done()})

    def stop(self) -> None:
        """At once: celery's worker now and then waits for its own processes for ever."""
        for process in self.workers + self.clients:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


def disturb(cluster: Cluster, leader: Node, queue: str) -> None:
    """Kills the leader. With shards, a third one first joins and takes half of the slots of each.
    Between these moves it has the program's queue, and its leader is the one that is killed."""
    if len(cluster.shards) == 1:
        leader.kill()
        return
    quarters = [f"{SLOTS * i // 4}-{SLOTS * (i + 1) // 4 - 1}" for i in range(4)]
    quarter = slot_of(queue) * 4 // SLOTS
    cluster.add_shard(3)
    cluster.move(quarters[quarter], 2)
    cluster.leader(2).kill()
    cluster.leader(2)
    cluster.move(quarters[quarter ^ 2], 2)


def check(checks: Checks, program: Program, cluster: Cluster) -> None:
    """Has a program do its jobs while the cluster is disturbed."""
    leader = cluster.leader(-1)
    follower = next(node for node in cluster.shards[-1] if node is not leader)
    work = Work(program, follower.port, cluster.directory)
    trouble = []
    try:
        work.start()
        work.wait_until(lambda: len(work.done()) >= DONE_BEFORE * program.jobs, "jobs are done")
        disturb(cluster, leader, program.queue)
        if len(work.done()) >= program.jobs:
            trouble.append("all jobs were done before the last fault")
        work.wait_until(work.is_over, "all jobs are done")
        time.sleep(SECOND_TIME_S)
    except OSError as error:
        trouble.append(str(error))
    finally:
        work.stop()
    processes = work.clients + work.workers
    given = work.given()
    times = Counter(number for number, _ in work.done())
    failed_before = checks.failed
    check_none(checks, "what kept it from its end", trouble)
    check_none(checks, "errors that reached it",
               [line for process in processes for line in process.output().splitlines()
                if ERROR.search(line)])
    check_none(checks, "jobs not acknowledged", set(range(program.jobs)) - given.keys())
    check_none(checks, "jobs acknowledged and not done", given.keys() - times.keys())
    check_none(checks, "jobs done twice", {number for number in times if times[number] > 1})
    check_none(checks, "jobs done before their time",
               {number for number, at in work.done() if at < given.get(number, 0) - EARLY_S})
    if checks.failed > failed_before:
        for process in processes:
            print(f"---- {process.log.name}", *process.output().splitlines()[-30:], sep="\n")
        print(cluster.last_log_lines())


def main() -> int:
    build = Path(sys.argv[1]).resolve()
    names = [name for name in sys.argv[2:] if name != "--shards"]
    names = [random.choice(list(PROGRAMS)) if name == "any" else name for name in names]
    is_sharded = "--shards" in sys.argv
    os.environ["GIVING_S"] = "25" if is_sharded else "2"  # how long a client gives jobs
    os.chdir(HERE)  # where workers look for their jobs
    checks = Checks()
    for name in names or PROGRAMS:
        print(f"== {name}", flush=True)
        began = time.monotonic()
        program = PROGRAMS[name]
        if is_sharded:
            program = program._replace(jobs=program.jobs * SHARDS_JOBS_FACTOR)
        with Cluster(build, 2 if is_sharded else 1, 3) as cluster:
            check(checks, program, cluster)
        print(f"  {time.monotonic() - began:.0f} s")
    return checks.end()


if __name__ == "__main__":
    sys.exit(main())
