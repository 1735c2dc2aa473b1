"""test_sidekiq.py -- Sidekiq with three queues and 300 threads runs every job through a rolling restart."""

import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from lib.cluster import environment, eventually, wait_until

JOBS = Path(__file__).with_name("sidekiq_queues.rb")
SIDEKIQ = shutil.which("sidekiq")
PROCESSES, THREADS = 3, 100


@pytest.mark.long
@pytest.mark.skipif(SIDEKIQ is None, reason="needs the package ruby-sidekiq")
def test_every_job_runs_through_a_rolling_restart(new_cluster, tmp_path):
    cluster = new_cluster(3)
    queues = [f"{{{cluster.key_in(shard)}}}" for shard in range(3)]
    record = tmp_path / "done"
    record.touch()

    def done():
        return {int(line) for line in record.read_text().split("\n")[:-1]}

    def await_more_jobs():
        before = len(done())
        wait_until("more jobs are done", lambda: len(done()) >= before + 200)

    with ExitStack() as stack:
        def ruby(node, *arguments, **streams):
            variables = environment(REDIS_URL=f"redis://127.0.0.1:{node.plain}", DONE=str(record))
            process = stack.enter_context(subprocess.Popen(["ruby", "-W0", *arguments], env=variables, **streams))
            stack.callback(process.kill)
            return process

        log = stack.enter_context((tmp_path / "sidekiq.log").open("w"))
        for node in cluster.nodes[::len(cluster.nodes) // PROCESSES]:
            ruby(node, SIDEKIQ, f"--concurrency={THREADS}", f"--require={JOBS}",
                 *(f"--queue={queue}" for queue in queues), stdout=log)
        eventually("all workers have started", lambda: cluster.running().ask("SCARD", "processes") == PROCESSES)
        producer = ruby(cluster.nodes[-1], JOBS, *queues, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        await_more_jobs()
        for node in cluster.nodes:
            node.restart()
            await_more_jobs()
        count = int(producer.communicate()[0])
        try:
            wait_until("every job is done", lambda: done() == set(range(count)))
        finally:
            print(f"{count} jobs; missing: {sorted(set(range(count)) - done())}")
