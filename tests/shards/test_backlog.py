"""Workers drain a long job queue through the plain port of three shards while leaders are killed.

The queue is reliable in the usual way: a script with declared keys moves a job to the worker's own
list in another shard and counts it as running, and another one acknowledges it. After an error or
a closed connection, a worker cannot know whether its command has taken effect. It therefore looks
at its own list again, so a job may be done twice, but Quorum must acknowledge it exactly once.

BACKLOG sets the number of jobs.
"""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from lib.cluster import Cluster, Error, eventually, wait_until

BACKLOG = int(os.environ.get("BACKLOG") or 100_000)
WORKERS = 6
BATCH = 500
FETCH = """
local job = redis.call('LINDEX', KEYS[2], 0)
if job then return job end
job = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
if job then redis.call('INCR', KEYS[3]) end
return job
"""
ACKNOWLEDGE = """
if redis.call('LREM', KEYS[1], 1, ARGV[1]) == 1 then
    redis.call('DECR', KEYS[2])
    redis.call('RPUSH', KEYS[3], ARGV[1])
end
"""


class Queue:
    def __init__(self, cluster):
        self.cluster = cluster
        self.waiting, self.running, self.finished = (
            cluster.key_in(shard, name) for shard, name in enumerate(("waiting", "running", "finished")))
        self.own = [cluster.key_in(1 + worker % 2, f"own{worker}") for worker in range(WORKERS)]
        self.done, self.errors = [], []
        self.is_over = False

    def ask(self, client, *words):
        if isinstance(reply := client(*words), Error):
            assert reply.startswith(("UNKNOWN ", "CLUSTERDOWN ", "TRYAGAIN ", "LOADING ")), reply
            raise ConnectionError(reply)
        return reply

    def work(self, worker):
        own = self.own[worker]
        while not self.is_over:
            try:
                with self.cluster.client(worker) as client:
                    while job := self.ask(client, "EVAL", FETCH, 3, self.waiting, own, self.running):
                        self.done.append(job)
                        self.ask(client, "EVAL", ACKNOWLEDGE, 3, own, self.running, self.finished, job)
                        if self.is_over:
                            break
                    return
            except OSError as error:
                self.errors.append(error)
                time.sleep(0.1)

    def await_done(self, count, workers):
        """Fails if the workers make no progress."""
        while (before := len(self.done)) < count and not all(worker.done() for worker in workers):
            wait_until("a job is done", lambda: len(self.done) > before or all(w.done() for w in workers))


@pytest.mark.one_topology(3, "the queue spans three shards")
def test_no_job_is_lost_while_leaders_are_killed(build):
    jobs = [b"%0120d" % number for number in range(BACKLOG)]
    with Cluster(build, shards=3, nodes=3) as cluster, ThreadPoolExecutor(WORKERS) as pool:
        queue = Queue(cluster)
        for first in range(0, BACKLOG, BATCH):
            cluster.running(1).ask("LPUSH", queue.waiting, *jobs[first:first + BATCH])
        workers = [pool.submit(queue.work, worker) for worker in range(WORKERS)]
        try:
            for shard in range(3):
                queue.await_done(BACKLOG * (shard + 1) // 5, workers)
                cluster.leader(shard).kill()
            queue.await_done(float("inf"), workers)
        finally:
            queue.is_over = True
        for worker in workers:
            worker.result()
        node = cluster.running()
        finished = eventually("the result is read", lambda: node.ask("LRANGE", queue.finished, 0, -1))
        print(f"\n{len(queue.done)} jobs done, {len(finished)} acknowledged, {len(queue.errors)} errors")
        assert sorted(finished) == jobs == sorted(set(queue.done))
        assert node.ask("EXISTS", queue.waiting, *queue.own) == 0
        assert node.ask("GET", queue.running) == b"0"
