"""offer_since_0_4.py -- what versions from 0.4.0 on offer in addition, on one shard and on three:
replies of JSON, search and the sketches, and the continuous archive."""

import re
import shlex
import subprocess
from pathlib import Path

from lib.cluster import DIES_WITH_PARENT, Cluster, environment, eventually, quorumctl
from offer_commands import plain
from offers import Offers

# On one connection, in this order.
CONVERSATION = [
    "FT.CREATE books ON JSON PREFIX 1 book- SCHEMA $.title AS title TEXT $.year AS year NUMERIC SORTABLE",
    """JSON.SET book-1 $ '{"title":"Running","year":1982,"rows":[{"n":1},{"n":2},{"n":3}]}'""",
    """JSON.MSET book-2 $ '{"title":"Walking","year":1979}' book-1 $.sold true""",
    "JSON.GET book-1", "JSON.GET book-1 .year", "JSON.GET book-1 $.rows[?(@.n>1)].n $.none",
    "JSON.MGET book-1 book-2 none $.year", "JSON.TYPE book-1 $.*", "JSON.OBJKEYS book-1",
    "JSON.SET book-1 $.year 1 NX", "JSON.SET book-1 $.no.parent 1", "JSON.SET none $.a 1",
    "JSON.NUMINCRBY book-1 $.rows[*].n 1.5", "JSON.TOGGLE book-1 $.sold", "JSON.ARRPOP book-1 $.rows",
    "JSON.ARRAPPEND book-1 $.rows 7 8", "JSON.ARRINDEX book-1 $.rows 8", "JSON.ARRTRIM book-1 $.rows 0 2",
    """JSON.MERGE book-1 $ '{"sold":null}'""", "JSON.DEL book-1 $.rows[0]", "JSON.CLEAR book-1 $.rows",
    "FT.SEARCH books run", "FT.SEARCH books * SORTBY year RETURN 1 year", "FT.SEARCH none *",
    "FT.AGGREGATE books * GROUPBY 0 REDUCE SUM 1 @year AS sum", "FT._LIST",
    "BF.MADD bloom a b a", "BF.EXISTS bloom c", "BF.INFO bloom",
    "CF.ADD cuckoo a", "CF.DEL cuckoo a", "CF.DEL cuckoo a", "CF.INFO cuckoo",
    "CMS.INITBYDIM counts 100 4", "CMS.INCRBY counts a 3", "CMS.INFO counts",
    "TOPK.RESERVE top 2", "TOPK.ADD top a a b", "TOPK.LIST top WITHCOUNT",
    "TDIGEST.CREATE digest", "TDIGEST.ADD digest 1 2 3", "TDIGEST.QUANTILE digest 0.5",
    "SET accident value",
]
RESTORES = ["", "--until 2000-01-01T00:00:00Z", "--until @4102444800", "--cluster ffff", "--shard 0/2"]


def alike(text: str) -> str:
    """Replaces what differs from run to run."""
    text = re.sub(r"\d{4}-\d\d-\d\d[T ][\d:.]+Z", "TIME", text)
    text = re.sub(r"\b([0-9a-f]{16}){1,2}\b", "HEX", text)
    return re.sub(r"\s+", " ", re.sub(r"\b\d+\b", "N", text)).strip()


def list_archive(offers: Offers, where: str, cluster: Cluster) -> None:
    location = str(cluster.directory / "archive")

    def accidents() -> list[str]:
        output = quorumctl(cluster.build, "log", location, "--key", "accident").stdout
        return [alike(line) for line in output.splitlines() if '"DEL"' in line]

    def has_point() -> bool:
        return "restorable" in quorumctl(cluster.build, "verify", location).stdout

    command = [cluster.build / "quorumctl", "backup", "--to", location, "--follow", "-p", str(cluster.running().port)]
    with subprocess.Popen([*DIES_WITH_PARENT, *command], env=environment(), stdout=subprocess.DEVNULL) as archiver:
        try:
            eventually("the archive has a point", has_point)
            cluster.running().ask("DEL", "accident")
            offers.text(f"{where}, quorumctl log ARCHIVE --key", *eventually("the log is archived", accidents))
            fields = cluster.leader().info("persistence")
            offers.words(f"{where}, INFO fields of an archive", sorted(f for f in fields if f.startswith("archive")))
        finally:
            archiver.terminate()
    offers.text(f"{where}, the archiver after SIGTERM", f"exit status {archiver.returncode}")
    done = quorumctl(cluster.build, "verify", location, "--full")
    lines = [alike(line.replace(location, "ARCHIVE")) for line in done.stdout.splitlines()]
    offers.text(f"{where}, quorumctl verify ARCHIVE --full", f"exit status {done.returncode}",
                *(line for line in lines if re.match(r"cluster|restorable|ARCHIVE", line)))
    for number, options in enumerate(RESTORES):
        done = quorumctl(cluster.build, "restore", location, cluster.directory / f"restored-{number}", "--id", "a",
                         *options.split())
        offers.text(f"{where}, quorumctl restore ARCHIVE {options}".rstrip(), f"exit status {done.returncode}")


def list_replies(offers: Offers, where: str, cluster: Cluster, conversation: list[str]) -> None:
    with cluster.client() as client:
        eventually("all shards have JSON", lambda: client.ask("JSON.MGET", "a", "b", "c", "$"))
        for step, line in enumerate(conversation, 1):
            words = shlex.split(line)
            offers.text(f"{where}, step {step}, reply to {' '.join(words[:3])}", str(plain(client.typed(*words))))


def list_all(offers: Offers, build: Path) -> None:
    for shards, where in ((1, "on one shard"), (3, "on three shards")):
        with Cluster(build, shards) as cluster:
            list_replies(offers, where, cluster, CONVERSATION)
            list_archive(offers, where, cluster)
