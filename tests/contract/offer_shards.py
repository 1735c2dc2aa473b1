"""offer_shards.py -- what versions from 0.3.0 on offer in a cluster of several shards."""

import json
import re
from pathlib import Path

from lib.cluster import Cluster
from offer_commands import plain
from offer_http import ask, fields
from offers import Offers

# On one connection to shard 0, which owns the key b. Shard 1 owns the key a.
CONVERSATION = [
    "MSET a 1 b 2", "MGET a b", "DBSIZE", "MULTI", "INCR a", "INCR b", "EXEC", "RENAME a b", "EXISTS a b",
    "QUORUM MOVE-SLOTS 1 9", "QUORUM MOVE-SLOTS x 1",
]
CONTROL = ["status", "shard drain 9", "shard remove 1", "shard drain 1", "shard remove 1"]


def list_views(offers: Offers, cluster: Cluster) -> None:
    node = cluster.running(0)
    view = node.shards()
    shard = view["shards"][1]
    for name, part in (("", view), (" shard", shard), (" node", shard["nodes"][0]), (" move", view["moves"][0])):
        offers.words(f"with shards, QUORUM SHARDS{name} fields", sorted(part))
    for command in ("CLUSTER INFO", "INFO"):
        text = cluster.running(1).ask(*command.split()).decode()
        offers.words(f"with shards, {command} fields", sorted(re.findall(r"(?m)^(\w*(?:cluster|shard)\w*):", text)))
    metrics = ask(node.http, "GET", "/metrics", "", {})[1].decode()
    offers.words("with shards, metrics", sorted(re.findall(r"(?m)^# TYPE (\w*shard\w*) ", metrics)))
    status = fields(json.loads(cluster.control("status", "--json").stdout))
    # Whether a value is null depends on the moment.
    offers.words("with shards, quorumctl status --json fields",
                 sorted({field.rpartition(":")[0] for field in status if ":" in field}))


def list_all(offers: Offers, build: Path) -> None:
    with Cluster(build) as cluster:
        client = cluster.client()
        cluster.add_shard(1, "--cluster-enabled=yes")
        cluster.move("8192-16383", 1)
        for line in CONVERSATION:
            offers.text(f"with shards, reply to {line}", str(plain(client.typed(*line.split()))))
        client.close()
        list_views(offers, cluster)
        for step, line in enumerate(CONTROL, 1):
            offers.text(f"with shards, step {step}, quorumctl {line}",
                        f"exit status {cluster.control(*line.split()).returncode}")
