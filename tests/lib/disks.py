"""disks.py -- gives a node a disk of a chosen size, which outlasts its restarts."""

import errno
import os
import shutil
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from .cluster import DIES_WITH_PARENT, Node


class Disk:
    """A tmpfs at the data directory of a node that has not started. It ends with the cluster.

    A helper process keeps the mount namespace, and 'path' leads into it.
    """

    def __init__(self, node: Node, megabytes: int) -> None:
        if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
            pytest.skip("a small disk cannot be mounted; run as root, and give a container --privileged")
        node.data.mkdir()
        mount = f'mount -t tmpfs -o size={megabytes}m,mode=700 disk "$0" && echo mounted && exec cat'
        keeper = node.cluster.cleanup.enter_context(subprocess.Popen(
            ["unshare", "-rm", "sh", "-c", mount, node.data], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert keeper.stdout and keeper.stdout.readline() == b"mounted\n"
        node.wrapper = ["nsenter", f"--target={keeper.pid}", "--user", "--mount", "--preserve-credentials",
                        *DIES_WITH_PARENT]
        self.path = Path(f"/proc/{keeper.pid}/root{node.data}")

    def free_bytes(self) -> int:
        return shutil.disk_usage(self.path).free

    def fill(self, left_bytes: int) -> Path:
        """Takes the free space as another program would, and returns the file.

        That includes the space of spare WALs, which the node would free as soon as it finds the disk low.
        """
        numbers = [int(file.suffix[1:]) for file in self.path.glob("raft.db.*") if file.suffix[1:].isdigit()]
        for number in range(1, min(numbers, default=0)):
            (self.path / f"raft.db.{number}-wal").unlink(missing_ok=True)
        with (self.path / "filler").open("ab") as filler:
            # The node's files may grow meanwhile, so each step measures again and takes only half.
            while (excess := self.free_bytes() - left_bytes) > 0:
                try:
                    os.posix_fallocate(filler.fileno(), filler.seek(0, os.SEEK_END), (excess + 1) // 2)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
        return self.path / "filler"

    def take_all(self) -> None:
        """Takes every free block, even while the node is writing."""
        with (self.path / "filler").open("ab", buffering=0) as filler, suppress(OSError):
            while True:
                filler.write(bytes(1 << 20))
