"""module_values.py -- the types of modules, and indexes, for the tests that save and load data."""

import json

from .cluster import Cluster, eventually
from .resp import Client

HOLD_LEVEL = "--max-feature-level=4"


def write_module_values(client: Client, prefix: str, has_series: bool = True) -> list[str]:
    """Writes a small value of each type, and one that is stored in parts. Returns their keys."""
    keys = []
    for size in (10, 20000):
        document = json.dumps({"rows": [f"{i:0100}" for i in range(size // 10)]})
        for create, change in ((("JSON.SET", "$", document), ("JSON.ARRINSERT", "$.rows", 0, 1.5)),
                               (("BF.RESERVE", 0.01, 5 * size), ("BF.MADD", *range(100))),
                               (("CF.RESERVE", 5 * size), ("CF.INSERT", "ITEMS", *range(100))),
                               (("CMS.INITBYDIM", size, 2), ("CMS.INCRBY", *range(1, 101))),
                               (("TOPK.RESERVE", 3, size, 1, 0.9), ("TOPK.ADD", *range(100))),
                               (("TDIGEST.CREATE", "COMPRESSION", size), ("TDIGEST.ADD", *range(size // 4)))):
            keys.append(f"{prefix}{create[0]}-{size}")
            for name, *arguments in (create, change):
                client.ask(name, keys[-1], *arguments)
        if has_series:
            keys.append(f"{prefix}TS.CREATE-{size}")
            client.ask("TS.CREATE", keys[-1], "LABELS", "size", size)
            client.ask("TS.MADD", *(word for i in range(size // 10) for word in (keys[-1], i, i / 7)))
    return keys


def found_keys(client: Client, index: str) -> set[bytes]:
    """Returns the keys of an index. Its node may still be building it."""
    return set(eventually("the index answers", lambda: client.ask(
        "FT.SEARCH", index, "*", "NOCONTENT", "LIMIT", 0, 1000))[1:])


def define_index(client: Client) -> None:
    """Defines an index with an alias. It covers the hashes that are written from now on."""
    client.ask("FT.CREATE", "index", "PREFIX", 1, "indexed:", "SKIPINITIALSCAN", "SCHEMA", "n", "NUMERIC")
    client.ask("FT.ALIASADD", "alias", "index")


def write_indexed(client: Client, count: int = 20) -> set[bytes]:
    """Writes hashes for that index into all shards, and returns their keys."""
    for i in range(count):
        client.ask("HSET", f"indexed:{i}", "n", i)
    return {f"indexed:{i}".encode() for i in range(count)}


def finish_upgrade(cluster: Cluster) -> None:
    """Lifts the HOLD_LEVEL of a cluster. As after an upgrade, json-and-search is then unset."""
    cluster.options.remove(HOLD_LEVEL)
    for node in cluster.nodes:
        node.ask("CONFIG", "SET", "max-feature-level", 0)
    for node in cluster.nodes:
        eventually("all shards have the level", lambda n=node: n.ask("BF.EXISTS", "absent", 1) == 0)


def json_option(client: Client) -> str:
    """Returns json-and-search as a program detects it: yes, no or unset."""
    modules = tuple(module[1] for module in client.ask("MODULE", "LIST"))
    option = {(b"ReJSON", b"search", b"bf"): "yes", (b"bf",): "no", (): "unset"}[modules]
    assert client.text("JSON.GET").startswith("ERR wrong number" if option == "yes" else "ERR unknown command")
    return option
