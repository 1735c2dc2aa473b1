#!/usr/bin/python3
"""cluster_reshard.py -- stands in for redis-cli --cluster reshard in Redis's tests/cluster.

It takes redis-cli's arguments, and moves an equal part of --cluster-slots from each other shard to
the shard of --cluster-to. Then it appends "done" or "failed" to the file reshardings.
"""
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.cluster import Client, eventually, fields  # noqa: E402


def value_of(option: str) -> str:
    return sys.argv[sys.argv.index(option) + 1]


def reshard() -> None:
    first = Client(int(value_of("reshard").split(":")[1]))
    ranges = first.ask("CLUSTER", "SLOTS")
    port = next(node[1] for _, _, *nodes in ranges for node in nodes
                if node[2].decode() == value_of("--cluster-to"))
    target = fields(Client(port).ask("QUORUM", "SHARDS"))["shard"]

    def view(part: str) -> list[dict]:
        return [fields(row) for row in fields(first.ask("QUORUM", "SHARDS"))[part]]

    sources = [shard for shard in view("shards") if shard["shard"] != target]
    for source in sources:
        slots = [slot for part in source["slots"].split(",")
                 for slot in range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1)]
        chosen = slots[:int(value_of("--cluster-slots")) // len(sources)]
        first.ask("QUORUM", "MOVE-SLOTS", ",".join(map(str, chosen)), target)
        eventually("the move ends", lambda: all(move["outcome"] for move in view("moves")))
        assert max(view("moves"), key=lambda move: move["move"])["outcome"] == "done"


def main() -> None:
    outcome = "failed"
    try:
        reshard()
        outcome = "done"
    finally:
        with open("reshardings", "a", encoding="utf-8") as file:
            print(outcome, file=file)


if __name__ == "__main__":
    main()
