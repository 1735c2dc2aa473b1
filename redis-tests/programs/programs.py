#!/usr/bin/python3
"""programs.py -- locks and job queues that people run, while the leader is killed.

    redis-tests/programs/programs.py BUILD [--shards] [PROGRAM]...      all programs, or these

BUILD is the directory with quorum. Each program works through a follower of three nodes: its client
gives jobs, some of them for later, its worker does them, and in the midst the leader gets kill -9.
No error may reach either; every job has to be acknowledged and to be done, once and not before its
time. With --shards the follower belongs to one of two shards, and forwards commands. A third shard
joins and takes slots during the jobs. Ends in "N passed, N failed".
"""
import os
import re
import signal
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Callable, Collection, NamedTuple

sys.dont_write_bytecode = True  # before the next one: the sources stay as they are
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "tests/bench"))
import servers  # noqa: E402
import shards  # noqa: E402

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


class Checks:
    """Counts what held and what did not, and goes on."""

    def __init__(self) -> None:
        self.passed = 0
        self.failed = 0

    def none(self, what: str, found: Collection[object]) -> None:
        """One check: nothing of the kind was found."""
        if found:
            self.failed += 1
            print(f"  FAILED: {what}: {found}", flush=True)
        else:
            self.passed += 1
            print(f"  ok: {what}: none", flush=True)


def log_of(process: servers.Process) -> str:
    return Path(process.log).read_text(errors="replace")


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
        self.workers: list[servers.Process] = []
        self.clients: list[servers.Process] = []
        url = f"redis://127.0.0.1:{port}"
        os.environ.update(REDIS_URL=url, RQ_REDIS_URL=url, DONE=str(self.done_file),
                          PYTHONDONTWRITEBYTECODE="1")

    def start(self) -> None:
        if self.program.worker:
            # In a group of its own, as it starts others.
            worker = servers.Process(str(self.directory / "worker"), ["setsid", *self.program.worker])
            self.workers.append(worker)
            self.wait_until(lambda: self.program.ready in log_of(worker), "the worker is ready")
        self.clients.append(servers.Process(str(self.directory / "client"),
                                            [*self.program.client, str(self.program.jobs)]))

    def wait_until(self, question: Callable[[], bool], what: str) -> None:
        """Raises servers.ServerError when a worker has ended, or the time is over."""
        servers.wait_until(question, what, self.workers, PATIENCE_S)

    def given(self) -> dict[int, float]:
        """The jobs that were acknowledged, each with the time from which on it may be done."""
        return dict(job for client in self.clients for job in jobs_in(log_of(client)))

    def done(self) -> list[tuple[int, float]]:
        return jobs_in(self.done_file.read_text())

    def is_over(self) -> bool:
        return (all(client.process.poll() is not None for client in self.clients) and
                self.given().keys() <= {number for number, _ in self.done()})

    def stop(self) -> None:
        """At once: celery's worker now and then waits for its own processes for ever."""
        for worker in self.workers:
            if worker.process.poll() is None:
                os.killpg(worker.process.pid, signal.SIGKILL)
        for process in self.workers + self.clients:
            process.kill()


class OneGroup:
    """Three nodes, whose leader is killed."""

    GIVING_S = 2

    def __init__(self, build: Path, directory: Path) -> None:
        self.group = servers.Quorum(str(directory), str(build / "quorum"))
        self.leader = self.group.leader()
        self.port = self.group.redis[self.group.follower()]

    def processes(self) -> list[servers.Process]:
        return self.group.processes

    def disturb(self) -> None:
        self.group.processes[self.leader].kill()


class GrowingShards:
    """Two shards of three nodes. A third one joins and takes half of the slots of each. Between
    these moves, the leader of the shard that has the program's queue is killed."""

    GIVING_S = 25

    def __init__(self, build: Path, directory: Path, queue: str) -> None:
        self.cluster = shards.plain_shards(str(build), str(directory), 2, 3)
        self.slot = shards.slot_of(queue)
        self.port = self.cluster.shards[1].redis[self.cluster.shards[1].follower()]

    def processes(self) -> list[servers.Process]:
        return self.cluster.processes()

    def disturb(self) -> None:
        quarters = shards.even_ranges(4)
        quarter = self.slot * 4 // shards.SLOTS
        self.cluster.add()
        self.cluster.move("{}-{}".format(*quarters[quarter]), 2)
        newest = self.cluster.shards[2]
        newest.processes[newest.leader()].kill()
        self.cluster.move("{}-{}".format(*quarters[quarter ^ 2]), 2)


def check(checks: Checks, program: Program, cluster: OneGroup | GrowingShards, directory: Path) -> None:
    """Has a program do its jobs while the cluster is disturbed."""
    os.environ["GIVING_S"] = str(cluster.GIVING_S)
    work = Work(program, cluster.port, directory)
    trouble = []
    try:
        work.start()
        work.wait_until(lambda: len(work.done()) >= DONE_BEFORE * program.jobs, "jobs are done")
        cluster.disturb()
        if len(work.done()) >= program.jobs:
            trouble.append("all jobs were done before the last fault")
        work.wait_until(work.is_over, "all jobs are done")
        time.sleep(SECOND_TIME_S)
    except servers.ServerError as error:
        trouble.append(str(error))
    finally:
        work.stop()
        for process in cluster.processes():
            process.kill()
    processes = work.clients + work.workers
    given = work.given()
    times = Counter(number for number, _ in work.done())
    failed_before = checks.failed
    checks.none("what kept it from its end", trouble)
    checks.none("errors that reached it",
                [line for process in processes for line in log_of(process).splitlines()
                 if ERROR.search(line)])
    checks.none("jobs not acknowledged", set(range(program.jobs)) - given.keys())
    checks.none("jobs acknowledged and not done", given.keys() - times.keys())
    checks.none("jobs done twice", {number for number in times if times[number] > 1})
    checks.none("jobs done before their time",
                {number for number, at in work.done() if at < given.get(number, 0) - EARLY_S})
    if checks.failed > failed_before:
        for process in processes + cluster.processes():
            print(f"---- {' '.join(process.arguments)}", *log_of(process).splitlines()[-30:], sep="\n")


def main() -> int:
    build = Path(sys.argv[1]).resolve()
    names = [name for name in sys.argv[2:] if name != "--shards"]
    os.chdir(HERE)  # where workers look for their jobs
    checks = Checks()
    for name in names or PROGRAMS:
        print(f"== {name}", flush=True)
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="quorum-programs-") as directory:
            program, place = PROGRAMS[name], Path(directory)
            if "--shards" in sys.argv:
                check(checks, program._replace(jobs=program.jobs * SHARDS_JOBS_FACTOR),
                      GrowingShards(build, place, program.queue), place)
            else:
                check(checks, program, OneGroup(build, place), place)
        print(f"  {time.monotonic() - began:.0f} s")
    print(f"{checks.passed} passed, {checks.failed} failed")
    return 1 if checks.failed or not checks.passed else 0


if __name__ == "__main__":
    sys.exit(main())
