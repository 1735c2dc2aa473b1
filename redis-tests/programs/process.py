"""process.py -- a client program that runs beside a cluster, with its output in a file."""
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.cluster import DIES_WITH_PARENT  # noqa: E402


class Process(subprocess.Popen):
    def __init__(self, log: Path, command: list[str]) -> None:
        """The process gets a group of its own, because workers start other processes."""
        self.log = log
        with log.open("wb") as file:
            super().__init__([*DIES_WITH_PARENT, *command], stdin=subprocess.DEVNULL, stdout=file,
                             stderr=file, process_group=0)

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def check(self) -> bool:
        if self.poll() is not None:
            raise ChildProcessError(f"{self.log.name} has ended:\n{self.output()[-500:]}")
        return True
