"""cgroup.py -- memory cgroups for nodes. Creating one needs root."""

import contextlib
import os
import pathlib
from typing import Iterator


@contextlib.contextmanager
def memory_cgroup(name: str, limit_bytes: int) -> Iterator[list[str]]:
    """Yields a command that runs another one in a new cgroup, of version 1 or 2."""
    is_first = os.path.isdir("/sys/fs/cgroup/memory")
    path = pathlib.Path("/sys/fs/cgroup/memory" if is_first else "/sys/fs/cgroup") / f"quorum-{os.getpid()}-{name}"
    path.mkdir()
    try:
        (path / ("memory.limit_in_bytes" if is_first else "memory.max")).write_text(str(limit_bytes))
        yield ["sh", "-c", f'echo $$ >{path}/cgroup.procs && exec "$@"', "sh"]
    finally:
        path.rmdir()
