#!/usr/bin/python3
"""reference.py -- the references of INFO fields, metrics and HTTP routes are up to date.

    tests/docs/reference.py BUILD            fails if a page is stale
    tests/docs/reference.py BUILD --write    writes the pages ('make reference')

The metrics come from a running leader, with their help lines. The INFO fields come from the table
in src/client/stats, which is compared with running nodes. The routes come from openapi.json
(http_reference.py). Ends in "N passed, N failed".
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from http_reference import http_page  # noqa: E402
from lib.cluster import Cluster, eventually  # noqa: E402
from pages import ROOT  # noqa: E402

STATS = ROOT / "src" / "client" / "stats"
NOTE = "<!-- 'make reference' generates this page from src/client/stats. Do not edit it. -->"
INFO_HEAD = f"""# INFO fields

{NOTE}

`INFO` returns the sections and fields of Redis, and the section `Raft`. The tables describe Quorum's
own fields, and those whose meaning differs from Redis's. Counters refer to the node that answers.
"""
METRICS_HEAD = f"""# Metrics

{NOTE}

Each node serves these metrics at `/metrics` in the Prometheus text format.
[Monitoring](../monitoring.md) covers the alerts and the dashboard.

| Metric | Type | Labels | Meaning |
|---|---|---|---|
"""


def read_fields():
    """For each section, its fields with their descriptions; None for a field of Redis."""
    sections = {}
    for line in (STATS / "info_fields.txt").read_text().splitlines():
        if line.startswith("["):
            fields = sections[line.strip("[]")] = {}
        elif line.startswith("="):
            fields.update(dict.fromkeys(line.split()[1:]))
        elif line and not line.startswith("#"):
            fields.update([line.split(": ", 1)])
    return sections


def info_page(sections):
    page = INFO_HEAD
    for title, fields in sections.items():
        page += f"\n## {title}\n"
        if rows := [f"| `{name}` | {text} |\n" for name, text in fields.items() if text]:
            page += "\n| Field | Meaning |\n|---|---|\n" + "".join(rows)
        if names := [f"`{name}`" for name, text in fields.items() if not text]:
            page += f"\nFields with Redis's names: {', '.join(names)}.\n"
    return page


def metrics_page(scraped):
    rows = []
    for name, text, kind in re.findall(r"(?m)^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$", scraped):
        sample = re.search(rf"(?m)^{name}(?:_count)?(\{{.*\}})? ", scraped)
        labels = ", ".join(f"`{label}`" for label in re.findall(r'(\w+)="', sample[1] or ""))
        rows.append(f"| `{name}` | {kind} | {labels} | {text} |\n")
    return METRICS_HEAD + "".join(rows)


def observe_shards(build):
    """Returns the section of INFO and the metrics that only a sharded cluster has."""
    with Cluster(build, 2, spread=False, cluster_enabled=True) as cluster:
        node = cluster.nodes[0]
        scraped = node.open("/metrics").read().decode()
        return node.ask("INFO", "cluster").decode(), scraped[scraped.index("# HELP quorum_shard"):]


def metrics_if_leading(node):
    """On a busy machine, a leader can step down for a while, and then lacks the metrics of its peers."""
    scraped = node.open("/metrics").read().decode()
    return scraped if "\nquorum_raft_is_leader 1\n" in scraped else None


def observe(build):
    """Returns INFO of a leader and a follower, and the leader's metrics."""
    with tempfile.TemporaryDirectory() as directory:
        pem = f"{directory}/node.pem"  # one metric and one field exist only with a certificate
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{pem}.key",
                        "-out", pem], check=True, capture_output=True)
        with Cluster(build, 1, 3, [f"--tls-cert-file={pem}", f"--tls-key-file={pem}.key",
                     f"--tls-ca-cert-file={pem}", "--tls-replication=required"], first_leads=True) as cluster:
            cluster.nodes[0].text("NOSUCH")  # gives quorum_errors_total a sample
            cluster.nodes[0].ask(*"FT.CREATE index SCHEMA text TEXT".split())
            cluster.nodes[0].ask("FT.INFO", "index")  # the metrics of indexes now have samples
            scraped = eventually("the first node leads", lambda: metrics_if_leading(cluster.nodes[0]))
            return "".join(node.text("INFO", "all") for node in cluster.nodes[:2]), scraped


def undescribed_fields(sections, info):
    for title, lines in re.findall(r"(?m)^# (\w+)\r\n((?:[^#\r].*\n)*)", info):
        known = "|".join(sections.get(title, {})).replace("<N>", r"\d+").replace("<NAME>", ".+")
        for name in re.findall(r"(?m)^(.*?):", lines):
            if not re.fullmatch(known, name):
                yield f"info_fields.txt lacks {name} in [{title}]"


def obsolete_fields(sections):
    code = "".join(path.read_text() for path in STATS.parent.rglob("*.c"))
    for name in (name for fields in sections.values() for name in fields):
        if not re.search(r'("|\\n)' + re.sub("<.*>", "%[us]", name) + ":", code):
            yield f"INFO no longer has the field {name} of info_fields.txt"


def unseen_metrics(scraped):
    for path in STATS.glob("metrics*.c"):
        for name in re.findall(r'"((?:quorum|process)_\w+)"', path.read_text()):
            if f"# HELP {name} " not in scraped:
                yield f"the test's cluster does not report {name}, so the page would lack it"


def stale(name, page):
    path = ROOT / "docs" / "reference" / name
    if sys.argv[2:] == ["--write"]:
        path.parent.mkdir(exist_ok=True)
        path.write_text(page)
    if not path.exists() or path.read_text() != page:
        yield f"docs/reference/{name} is stale: run 'make reference'"


def main():
    sections = read_fields()
    build = Path(sys.argv[1]).resolve()
    info, scraped = map("".join, zip(observe(build), observe_shards(build)))
    assert info.count("# Raft\r\n") == 2, info
    checks = [list(faults) for faults in (
        undescribed_fields(sections, info), obsolete_fields(sections), unseen_metrics(scraped),
        stale("info.md", info_page(sections)), stale("metrics.md", metrics_page(scraped)),
        stale("http.md", http_page()))]
    print("\n".join(fault for faults in checks for fault in faults))
    failed = sum(map(bool, checks))
    print(f"{len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
