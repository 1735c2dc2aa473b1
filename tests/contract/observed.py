"""observed.py -- a cluster whose replies are listed, and compared from run to run."""

import re
from pathlib import Path

from lib.cluster import Cluster, wait_until


class Observed(Cluster):
    """Node 0 leads. The lists of the releases quote its addresses and the key "ready"."""

    def __init__(self, build: Path, size: int, *options: str) -> None:
        super().__init__(build, 1, size, options, first_leads=True)
        peers = ",".join(f"{node.name}=localhost:{node.raft}" for node in self.nodes)
        for node in self.nodes:
            node.options.append(f"--peers={peers if size > 1 else ''}")

    def __enter__(self) -> "Observed":
        super().__enter__()
        self.clients = [node.client() for node in self.nodes]
        for client in self.clients:
            client.ask("SET", "ready", "yes")
        wait_until("the leader lists all followers",
                   lambda: len(self.clients[0].ask("ROLE")[2]) == len(self.nodes) - 1)
        return self

    def alike(self, text: str) -> str:
        """The text with all that differs from run to run replaced by what it is."""
        text = text.replace(str(self.directory), "DIR")
        text = re.sub(r"^\d+(?=:\S \d+ )|(?<=process )\d+", "N", text)  # a process ID can equal a port
        for node in self.nodes:
            for port, name in ((node.raft, "RAFT"), (node.http, "HTTP"), (node.port, "REDIS")):
                text = re.sub(rf"\b{port}\b", name, text)
        text = re.sub(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+Z", "TIME", text)
        text = re.sub(r"\b\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ-\d+", "TIME-INDEX", text)
        text = re.sub(r"(?<=\d )[A-Z][a-z]{2}(?= \d{4} )", "MONTH", text)
        text = re.sub(r"\bsha=\S+", "sha=COMMIT", text)
        text = re.sub(r"\b([0-9a-f]{32}|[0-9a-f]{16})\b", "HEX", text)
        text = re.sub(r"\b\d+\.\d+\.\d+(\+[\w.-]+)?", "VERSION", text)
        return re.sub(r"(?<![\w.-])\d+(\.\d+)?(?![\w.])", "N", text)
