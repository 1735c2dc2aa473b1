#!/usr/bin/python3
"""watch.py -- whether Prometheus reads what nodes tell, and what stands in conf/ for it is right.

    tests/metrics/watch.py BUILD PROGRAMS       the directories with quorum and with promtool

A Prometheus watches real clusters. Each alert has to fire for the one that has the trouble it is
for, and none for the healthy one, whose figures have to fill every panel of the dashboard.
"""

import os
import re
import subprocess
import sys
import time
import urllib.error
import urllib.request
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import dashboard
from clusters import (
    PASSWORD,
    RELEASE,
    Crowded,
    Cut,
    Distant,
    FullDisk,
    HalfUpgraded,
    Healthy,
    Incomplete,
    Restless,
    Sharded,
    SlowDisk,
    Tiered,
    Watched,
    WrongClock,
)
from lib import checks as counting
from lib.cluster import PATIENCE_SECONDS, released_build, wait_until
from prometheus import Prometheus

HERE = Path(__file__).resolve().parent
CONF = HERE.parents[1] / "conf"
KINDS = (Healthy, Incomplete, HalfUpgraded, Cut, Restless, Distant, SlowDisk, Tiered, WrongClock, FullDisk,
         Crowded, Sharded)
# Only alerts_test.yml makes these fire. Slots are frozen for milliseconds, so no test can stop their target
# just then. The others would each need another cluster or Prometheus.
ONLY_SIMULATED = {
    "QuorumSlotsFrozen", "QuorumLockOld", "QuorumNodeQuarantined", "QuorumSafeMemoryLimitNear",
    "QuorumSafeMemoryLimitReached", "QuorumCertificateExpiring", "QuorumCertificateExpiryImminent",
    "QuorumNoTargets", "QuorumVotersNotScraped", "QuorumShardNotScraped", "QuorumArchiveLags",
    "QuorumBackupOld", "QuorumNodeBehind", "QuorumStandbyLags",
}


class Checks(counting.Checks):
    def note(self, what: str, complaint: str = "") -> None:
        self.count(not complaint, f"{what}: {complaint}", what)

    def run(self, what: str, *command: str | Path, stdin: bytes = b"") -> None:
        """A command that has to succeed."""
        done = subprocess.run(command, input=stdin, capture_output=True)
        complaint = (done.stdout + done.stderr).decode()
        self.note(what, "" if done.returncode == 0 else complaint or "it ends with an error")


def choose_kinds(checks: Checks) -> list[type[Watched]]:
    skipped: dict[type[Watched], str] = {}
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        skipped[FullDisk] = "the full disk, because it cannot be mounted; run as root, and give a container --privileged"
    left_out = [HalfUpgraded] if os.environ.get("OLDER_RELEASES") == "no" else []
    if not left_out and released_build(RELEASE) is None:
        skipped[HalfUpgraded] = "the half-upgraded cluster, because this clone lacks the history"
    for reason in skipped.values():
        print(f"  skipped: {reason}")
    checks.skipped += len(skipped)
    return [kind for kind in KINDS if kind not in (*skipped, *left_out)]


def check_files(checks: Checks, promtool: Path) -> None:
    """What promtool finds by itself."""
    example, rules = CONF / "prometheus/prometheus.yml", CONF / "prometheus/alerts.yml"
    checks.run("the example configuration", promtool, "check", "config", example)
    checks.run("the alerts", promtool, "check", "rules", rules)
    tests = HERE / "alerts_test.yml"
    checks.run("when they fire, and what they say", promtool, "test", "rules", tests)
    reference = (HERE.parents[1] / "docs/reference/metrics.md").read_text()
    used = set(re.findall(r"\b(quorum_\w+?)(?:_bucket)?\b", rules.read_text()))
    checks.note("the metrics that they use exist", ", ".join(m for m in used if f"`{m}`" not in reference))


def ask(port: int, password: str) -> tuple[int, bytes]:
    url = f"http://127.0.0.1:{port}/metrics"
    request = urllib.request.Request(url, headers={"Authorization": f"Bearer {password}"})
    try:
        with urllib.request.urlopen(request) as reply:
            return reply.status, reply.read()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read()


def check_metrics(checks: Checks, promtool: Path, healthy: Watched) -> None:
    for node in healthy.nodes:
        text = ask(node.http, PASSWORD)[1]
        checks.run(f"the metrics of {node.name}", promtool, "check", "metrics", stdin=text)
    status, text = ask(healthy.nodes[0].http, "guessed")
    is_silent = status == 401 and b"quorum_" not in text
    checks.note("they are told for the password alone", "" if is_silent else text.decode())


def check_alerts(checks: Checks, prometheus: Prometheus, watched: list[Watched]) -> None:
    """Keeps the troubles coming until all have been noticed."""
    end = time.monotonic() + PATIENCE_SECONDS
    missing = {cluster.name: set(cluster.alerts) for cluster in watched}
    while any(missing.values()) and time.monotonic() < end:
        for cluster in watched:
            if missing[cluster.name] or not cluster.alerts:
                cluster.provoke()
            missing[cluster.name] -= prometheus.fired(cluster.name)
    for cluster in watched:
        for alert in sorted(cluster.alerts):
            complaint = "did not fire" if alert in missing[cluster.name] else ""
            checks.note(f"{alert} for the {cluster.name} cluster", complaint)


def main(build: Path, programs: Path) -> bool:
    checks = Checks()
    promtool = programs / "promtool"
    rules = (CONF / "prometheus/alerts.yml").read_text()
    check_files(checks, promtool)
    with ExitStack() as stack:
        watched = [stack.enter_context(kind(build)) for kind in choose_kinds(checks)]
        healthy = watched[0]
        prometheus = stack.enter_context(Prometheus(programs, rules, watched))
        check_alerts(checks, prometheus, watched)
        check_metrics(checks, promtool, healthy)
        dashboard.check(checks.note, prometheus, CONF / "grafana/quorum.json")
        of_a_busy_machine = {"QuorumCommitsSlow", "QuorumFsyncSlow", "QuorumPeerSlow"}
        # Without its waiting time, this alert fires until each target has been scraped once.
        at_the_start = "QuorumVotersNotScraped"
        false_alarms = prometheus.fired(healthy.name) - of_a_busy_machine - {at_the_start}
        wait_until("all voters of the healthy cluster are scraped", lambda: not prometheus.query(
            f'ALERTS{{alertname="{at_the_start}",cluster="{healthy.name}"}}'))
        checks.note("no alert for the healthy cluster", ", ".join(false_alarms))
    caused = ONLY_SIMULATED.union(*(kind.alerts for kind in KINDS))
    uncaused = set(re.findall(r"(?m)^ +- alert: (\w+)$", rules)) ^ caused
    checks.note("each alert has a cluster with its trouble", ", ".join(uncaused))
    return checks.end() == 0


if __name__ == "__main__":
    sys.exit(0 if main(Path(sys.argv[1]), Path(sys.argv[2])) else 1)
