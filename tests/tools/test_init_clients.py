"""test_init_clients.py -- what quorumctl init writes for applications. tests/production/test_failover.py lets them fail over."""

import re
import select
import shutil
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from lib.cluster import DIES_WITH_PARENT, environment, free_port, quorumctl, wait_until
from test_init import HOSTS, contents, init, loopback_hosts, only_files, running

ROOT = Path(__file__).parents[2]
HAPROXY = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
PYTHON, RUBY = "/usr/bin/python3 -W ignore", "/usr/bin/ruby -W0"
QUEUES = {"rq": (f"{PYTHON} rq_jobs.py", f"{PYTHON} -m rq.cli worker --with-scheduler"),
          "celery": (f"{PYTHON} celery_jobs.py", f"{PYTHON} -m celery --app celery_jobs worker --concurrency 1"),
          "sidekiq": (f"{RUBY} sidekiq_jobs.rb", f"{RUBY} /usr/bin/sidekiq --config sidekiq.yml --require ./sidekiq_jobs.rb")}
DJANGO = """import os; from django.conf import settings
settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"]}})
from django.core.cache import cache
with cache.lock("lock"): cache.set_many({"a": 1, "b": 2})
assert cache.incr("a") == 2 and cache.delete_pattern("b*") == 1 and cache.get_many(["a", "b"]) == {"a": 2}
"""


@pytest.mark.long
def test_the_user_app_runs_real_programs(build, tmp_path, shards):
    place, hosts = tmp_path / "deployment", loopback_hosts()[:1]
    [url] = re.findall(r"rediss://\S+", init(build, place, *hosts, "--shards", shards))
    url = url.replace("PASSWORD", (place / "secrets/app-password").read_text().strip()) + "?ssl_cert_reqs=required"
    [grant] = re.findall(r"test_init_clients.py -->\n```sh\n(.*?)```", (ROOT / "docs/discovery.md").read_text(), re.S)
    grant = grant.replace(HOSTS[0], hosts[0])
    done = tmp_path / "done"
    setting = {"cwd": ROOT / "redis-tests/programs", "env": environment(
        REDIS_URL=url, RQ_REDIS_URL=url, SSL_CERT_FILE=str(place / "ca.crt"), DONE=str(done), GIVING_S="0", PYTHONDONTWRITEBYTECODE="1")}
    with running(build, place, hosts, shards):
        for name, (client, worker) in QUEUES.items():
            done.write_text("")
            with subprocess.Popen([*DIES_WITH_PARENT, *worker.split()], **setting) as process:
                try:
                    subprocess.run([*client.split(), "5"], check=True, **setting)
                    wait_until(f"{name} has done its jobs", lambda: done.read_text().count("\n") == 5)
                finally:
                    process.terminate()
        subprocess.run([*PYTHON.split(), "-c", DJANGO], check=True, **setting)
        assert subprocess.check_output(["sh", "-c", re.sub("SETUSER.*", "LOG", grant)], cwd=tmp_path) == b"\n"
        subprocess.run(["sh", "-c", grant], cwd=tmp_path, check=True)
        subprocess.run([*PYTHON.split(), "-c", DJANGO + "assert cache.keys('*') == ['a']; cache.clear()"], check=True, **setting)


@only_files
def test_certificates_gain_and_keep_the_names_of_load_balancers(build, tmp_path):
    def names(host: str) -> list[str]:
        text = subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", tmp_path / f"machines/{host}/node.crt"], text=True)
        return sorted(re.findall(r"DNS:([\w.]+)", text))

    init(build, tmp_path, *HOSTS)
    assert "rediss://app:PASSWORD@[fd00::9]:6379" in init(build, tmp_path, "--load-balancer", "fd00::9,Old.example")
    for words in ["--load-balancer", "new.example"], ["add-machine", "10.0.0.4"], ["renew"]:
        init(build, tmp_path, *words)
    assert names(HOSTS[0]) == ["localhost", "new.example", "old.example"]
    assert names("10.0.0.4") == ["localhost", "new.example"]
    assert "10.0.0.4:7379" in (tmp_path / "haproxy/haproxy.cfg").read_text()


@only_files
@pytest.mark.skipif(not HAPROXY, reason="it needs HAProxy")
def test_the_load_balancer_retries_on_another_machine(build, tmp_path):
    """The first machine refuses connections, and no health check has noticed that yet."""
    init(build, tmp_path, *HOSTS, "--shards", 3, "--load-balancer", "10.0.0.9")
    text = (tmp_path / "haproxy/haproxy.cfg").read_text()
    front, closed = free_port(), free_port()
    with ExitStack() as stack:
        nodes = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        text = text[text.index("defaults"):text.index("listen https")].replace(":::6379 v4v6", f"127.0.0.1:{front}")
        text = re.sub(r"(\S+):\d+ check .*", lambda found: f"127.0.0.1:{closed if found[1] == HOSTS[0] else nodes.getsockname()[1]}", text)
        (tmp_path / "test.cfg").write_text(text)
        stack.callback(stack.enter_context(subprocess.Popen([*DIES_WITH_PARENT, HAPROXY, "-db", "-n", "99", "-f", tmp_path / "test.cfg"])).kill)
        for _ in range(20):
            client = stack.enter_context(socket.socket())
            wait_until("HAProxy listens", lambda: client.connect_ex(("127.0.0.1", front)) == 0)
            assert select.select([nodes, client], [], [])[0] == [nodes]
            stack.enter_context(nodes.accept()[0])


@only_files
def test_a_removed_shard_stays_away_until_its_number_is_used_again(build, tmp_path):
    def shards() -> list[str]:
        return sorted(path.stem for path in tmp_path.glob(f"machines/{HOSTS[0]}/[0-9].conf"))

    for words in [*HOSTS, "--shards", 3], ["remove-shard", 1], ["add-machine", "10.0.0.4"]:
        init(build, tmp_path, *words)
    assert shards() == ["0", "2"]
    before = contents(tmp_path, "**/*")
    for line in ("remove-shard 0", "remove-shard 1", "remove-shard 3", "remove-shard", "add-machine e --shard 1",
                 "--clients sentinel", "--clients redis", "--load-balancer lb:6379", "--load-balancer a,,b", "--load-balancer 10.0.0.4"):
        assert quorumctl(build, "init", "--to", tmp_path, *line.split()).returncode == 2, line
    assert contents(tmp_path, "**/*") == before
    init(build, tmp_path, "add-shard", "--shards", 2)
    assert shards() == ["0", "1", "2", "3"]
