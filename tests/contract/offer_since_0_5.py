"""offer_since_0_5.py -- what versions from 0.5.0 on offer in addition: maxdata, more of JSON and
search, and the files of quorumctl init."""

import re
import tempfile
from pathlib import Path

from lib.cluster import Cluster, eventually, quorumctl
from offer_since_0_4 import list_replies
from offers import Offers

# These commands run on one connection, in this order.
CONVERSATION = [
    "CONFIG GET maxdata", "TYPE cold-0", "STRLEN cold-1", "APPEND cold-2 !", "RENAME cold-3 warm",
    "MULTI", "EXPIRE cold-4 1000", "GETRANGE cold-5 0 3", "DEL cold-6", "EXEC",
    """JSON.SET rows $ '[{"n":"a"},{"n":"bc"},{"n":"D"}]'""", "JSON.GET rows $[::-1].n",
    "JSON.GET rows $[?length(@.n)>1]", """JSON.GET rows '$[?match(@.n,"[a-z]+")].n'""",
    "FT.CREATE names PREFIX 1 name- SCHEMA name TEXT PHONETIC dm:en", "FT.SYNUPDATE names 1 bob robert",
    "HSET name-1 name robert", "HSET name-2 name john", "FT.SEARCH names bob", "FT.SEARCH names jon",
    "FT.SUGADD words hello 1", "FT.SUGGET words hal FUZZY", "FT.SUGDEL words hello", "FT.SUGLEN words",
]
# quorumctl init only writes files. It neither resolves nor contacts these hosts.
INIT_RUNS = [
    "a.example b.example c.example --shards 2 --zones a,b,c --memory 4gb --archive /srv/quorum",
    "add-machine d.example --zones a", "remove-machine c.example", "add-shard", "renew", "",
]


def list_maxdata(offers: Offers, where: str, cluster: Cluster) -> None:
    with cluster.client() as client:
        for i in range(50 * len(cluster.shards)):
            client.ask("SET", f"cold-{i}", "v" * 200_000)
    eventually("values leave memory", lambda: cluster.running().info("memory")["cold_keys"] != "0")
    offers.words(f"{where}, INFO memory", sorted(cluster.running().info("memory")))
    list_replies(offers, where, cluster, CONVERSATION)


def list_deployment(offers: Offers, build: Path, deployment: Path) -> None:
    for line in INIT_RUNS:
        done = quorumctl(build, "init", *line.split(), "--to", deployment)
        offers.text(f"quorumctl init {line}".rstrip(), f"exit status {done.returncode}")
    files = sorted(str(path.relative_to(deployment)) for path in deployment.rglob("*") if path.is_file())
    offers.words("files of a deployment", files)
    for name in files:
        if "a.example" in name and name.endswith(".conf"):
            text = re.sub(r"\b[0-9a-f]{32,}\b", "SECRET", (deployment / name).read_text())
            offers.text(f"{name} of a deployment", *sorted(re.findall(r"(?m)^\w.*", text)))


def list_all(offers: Offers, build: Path) -> None:
    with tempfile.TemporaryDirectory() as directory:
        list_deployment(offers, build, Path(directory, "deployment"))
    for shards, where in ((1, "with maxdata on one shard"), (3, "with maxdata on three shards")):
        with Cluster(build, shards, 1, ["--maxmemory=4mb", "--maxdata=1gb"]) as cluster:
            list_maxdata(offers, where, cluster)
