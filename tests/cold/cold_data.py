"""cold_data.py -- clusters that hold six times as much data as their maxmemory."""

import os
import random
import re
import shlex
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

from lib.cluster import Cluster, Error, Node, eventually

KEYS = 12_000
VALUE_BYTES = 4000
MEMORY_BYTES = 8 << 20
TIERED = [f"--maxmemory={MEMORY_BYTES}", "--maxdata=1gb"]


@cache
def value_of(number: int) -> bytes:
    return random.Random(number).randbytes(VALUE_BYTES)


def figure(node: Node, name: str) -> int:
    return int(node.info("memory")[name])


def read_status(node, field: str) -> int:
    return int(re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{node.pid}/status").read_text())[1]) * 1024


def fill(cluster: Cluster, keys: int = KEYS) -> None:
    with cluster.client() as client:
        for first in range(0, keys, 200):
            replies = client.pipeline(("SET", f"key:{i}", value_of(i)) for i in range(first, first + 200))
            assert not [reply for reply in replies if isinstance(reply, Error)]


def await_cold(nodes: list[Node]) -> None:
    for node in nodes:
        eventually(f"{node.data.name} is within maxmemory", lambda: figure(node, "cold_keys") > 0
                   and figure(node, "used_memory") <= MEMORY_BYTES)


def check(node: Node, keys: int = KEYS) -> None:
    with node.client() as client:
        for first in range(0, keys, 200):
            numbers = range(first, first + 200)
            assert client.pipeline(("GET", f"key:{i}") for i in numbers) == [value_of(i) for i in numbers]


def filled(new_cluster, nodes: int = 1, *options: str) -> Cluster:
    cluster = new_cluster(nodes, [*TIERED, *options])
    fill(cluster)
    await_cold(cluster.nodes)
    return cluster


def mount_small_disk(node: Node) -> Path:
    """Restarts a node on a disk of its own, which ends with the process."""
    if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
        pytest.skip("a small disk cannot be mounted; run as root, and give a container --privileged")
    node.stop()
    data, saved = shlex.quote(str(node.data)), shlex.quote(str(node.data.rename(node.data.with_name("saved"))))
    node.data.mkdir()
    mount = f'mount -t tmpfs -o size=300m,mode=700 disk {data} && cp -a {saved}/. {data} && exec "$@"'
    node.wrapper = ["unshare", "-rm", "sh", "-c", mount, "sh"]
    node.restart()
    return Path(f"/proc/{node.pid}/root{node.data}")


def fill_disk(disk: Path, free_bytes: int) -> None:
    with (disk / "filler").open("ab") as filler:
        os.posix_fallocate(filler.fileno(), filler.tell(), max(1, shutil.disk_usage(disk).free - free_bytes))
