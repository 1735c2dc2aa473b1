"""prometheus.py -- a Prometheus that watches clusters, once a second, and what it says of them."""

import json
import re
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any, Sequence

from clusters import PASSWORD, Watched
from lib.cluster import PATIENCE_SECONDS, free_port, wait_until

CONFIGURATION = """
global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: quorum
    basic_auth: {username: prometheus, password: "%s"}
    static_configs: %s
"""


def without_waiting(rules: str) -> str:
    """Alerts that fire as soon as their expression is true; it stays what it is."""
    return re.sub(r"(?m)^( +for| +interval): .*$", r"\1: 0s", rules)


class Prometheus:
    """For a 'with' block. The clusters are told apart by the label cluster."""

    def __init__(self, programs: Path, rules: str, watched: Sequence[Watched]) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="quorum-prometheus-")
        self.port = free_port()
        self.log = Path(self._directory.name) / "log"
        targets = [
            {
                "targets": [f"127.0.0.1:{port}" for port in ports],
                "labels": {"cluster": cluster.name, "shard": shard},  # an empty label is dropped
            }
            for cluster in watched
            for shard, ports in cluster.ports_by_shard().items()
        ]
        directory = Path(self._directory.name)
        (directory / "alerts.yml").write_text(without_waiting(rules))
        (directory / "prometheus.yml").write_text(CONFIGURATION % (PASSWORD, json.dumps(targets)))
        self._command = [
            str(programs / "prometheus"),
            f"--config.file={directory}/prometheus.yml",
            f"--storage.tsdb.path={directory}/data",
            f"--web.listen-address=127.0.0.1:{self.port}",
        ]

    def __enter__(self) -> "Prometheus":
        with self.log.open("wb") as log:
            self._process = subprocess.Popen(self._command, stdout=log, stderr=log)
        wait_until("Prometheus is ready", self._is_ready)
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        self._directory.cleanup()

    def _is_ready(self) -> bool:
        if self._process.poll() is not None:
            raise RuntimeError(f"Prometheus has ended:\n{self.log.read_text()}")
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/-/ready"):
                return True
        except OSError:
            return False

    def query(self, expression: str) -> list[dict[str, Any]]:
        """The samples that an expression gives now. ValueError: it is none."""
        query = urllib.parse.urlencode({"query": expression})
        url = f"http://127.0.0.1:{self.port}/api/v1/query?{query}"
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE_SECONDS) as reply:
                return json.load(reply)["data"]["result"]
        except urllib.error.HTTPError as refusal:
            raise ValueError(f"{expression}: {json.load(refusal)['error']}") from refusal

    def fired(self, cluster: str) -> set[str]:
        """The alerts that have ever fired for a cluster."""
        ever = f'last_over_time(ALERTS{{alertstate="firing",cluster="{cluster}"}}[1h])'
        return {sample["metric"]["alertname"] for sample in self.query(ever)}
