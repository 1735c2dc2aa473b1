#!/usr/bin/python3
"""run.py -- go-redis's own specs for commands, JSON, search, sketches and time series, against real nodes.

    redis-tests/go_redis/run.py BUILD PROGRAM [--target follower|shards|one] [--labels EXPRESSION]

PROGRAM is go-redis's test binary; `make test-go-redis` builds it. The specs flush their server, and
go-redis's other tests use fixed ports. So only the selected specs run, in a network namespace.
"""
import argparse
import collections
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.cluster import Cluster, Node, environment  # noqa: E402
from lib.own_network import enter_own_network  # noqa: E402

FILES = "/(commands|bitmap_commands|hotkeys_commands|json|probabilistic|search.*|timeseries_.*)_test.go$"
# Each run has a value of redis-compat, a version of Redis, and labels. The suite skips the specs of later versions.
RUNS = [("7.0", "7.4", "(json || search || probabilistic) && !fthybrid"), ("7.0", "8.6", "fthybrid"), ("8", "8.12", "")]
LEFT_OUT = {  # the features that Quorum refuses by name, and the specs that use them
    "FT.SPELLCHECK": ["should FTSpellCheck", "should spellcheck using builder", "should handle FTSpellCheck with RESP3"],
    "FT.DICTADD": ["should FTDict opreations", "should manage dictionary using DictBuilder"],
    "GEOSHAPE": ["should FTCreate GeoShape", "should test geoshapes query intersects and disjoint",
                 "should test geoshapes query contains and within"],
    "expiring set members": ["member expiration .*"],
    "FPHA": ["should JSONSetWithArgs with FPHA.*"],
    "CELL_SIZE": ["should report CMSInfo cell size", "should CMSInitBy(Dim|Prob)CellSize"],
    "compressed HNSW": ["should FTCreate VECTOR with HNSW compression and read it back from FTInfo",
                        "should read HNSW compression back from FTInfo with RESP3"],
    "TS.NRANGE": ["should TSN(Rev)?Range, TSN(Rev)?RangeWithArgs", "should TSNRange (preserve|support) .*"],
    "TS.READ": ["should TSRead and TSReadWithArgs"],
    "REPLICAOF": ["should SlaveOf", "should ReplicaOf"],
    "MODULE LOADEX": ["should fail module loadex"],
}
EXCLUDED = {name: f"it needs {feature}, which is left out" for feature, names in LEFT_OUT.items() for name in names}
EXCLUDED |= {
    "should FTSynUpdate": "it expects that a synonym misses an earlier document, but queries expand synonyms",
    "should FTSynDump": "it expects the order of RediSearch's hash table, but Quorum sorts the words",
    "should Wait(AOF| with a sub-millisecond timeout)?": "it expects a server without replicas or an append-only file",
    "should ConfigRewrite": "the test's nodes have no configuration file",
    "should Config(Get|Set|Get with) Modules": "it needs tuning options of Redis's modules, such as search-timeout",
    "should Info(Map)? Modules": "it needs the INFO sections of Redis's search module",
    "should stop processing and return an error when a timeout occurs": "it needs the option search-workers",
    "returns the command argument count": "SLOWLOG GET keeps the six fields that released clients expect",
}
TARGETS = {"follower": (1, 3), "shards": (3, 1), "one": (1, 1)}  # shards, and nodes in each


def run_specs(program: Path, node: Node, labels: str, version: str) -> list[dict[str, Any]]:
    """Returns Ginkgo's report of each spec that has the labels."""
    directory = node.cluster.directory
    endpoints, report = directory / "endpoints.json", directory / "report.json"
    endpoints.write_text(json.dumps({"quorum": {"endpoints": [f"redis://127.0.0.1:{node.plain}"]}}))
    report.unlink(missing_ok=True)
    done = subprocess.run(
        [program, "-test.run=^TestGinkgoSuite$", f"-ginkgo.label-filter={labels}", f"-ginkgo.focus-file={FILES}",
         *(f"-ginkgo.skip={name}$" for name in EXCLUDED),
         f"-ginkgo.json-report={report}", "-ginkgo.no-color", "-ginkgo.timeout=10m"],
        env=environment(RE_CLUSTER="true", RE_DB_NAME="quorum", REDIS_VERSION=version,
                        REDIS_ENDPOINTS_CONFIG_PATH=str(endpoints)),
        cwd=directory, capture_output=True, text=True, check=False)
    if not report.exists():
        sys.exit(f"the suite wrote no report:\n{done.stdout}{done.stderr}")
    specs = json.loads(report.read_text())[0]["SpecReports"]
    for spec in specs:
        name = " ".join([*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"]])
        for pattern, reason in EXCLUDED.items():
            if version == RUNS[-1][1] and re.search(f"{pattern}$", name) and re.search(FILES, spec["LeafNodeLocation"]["FileName"]):
                spec["Failure"] = {"Message": reason, "Location": spec["LeafNodeLocation"]}
    # A spec that the labels leave out is skipped without a message.
    return [spec for spec in specs
            if "Failure" in spec or (spec["LeafNodeType"] == "It" and spec["State"] != "skipped")]


def summarize(specs: list[dict[str, Any]]) -> int:
    """Prints what did not pass, and returns the exit status."""
    counts: collections.Counter[str] = collections.Counter()
    for spec in specs:
        state = {"passed": "passed", "skipped": "excluded"}.get(spec["State"], "failed")
        counts[state] += 1
        if state != "passed":
            name = " / ".join([*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"]])
            failure = spec.get("Failure", {"Message": spec["State"], "Location": spec["LeafNodeLocation"]})
            place = f"{Path(failure['Location']['FileName']).name}:{failure['Location']['LineNumber']}"
            print(f"{state}: {name} ({place}): {failure['Message']}")
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['excluded']} skipped")
    return 0 if counts["passed"] > 0 and counts["failed"] == 0 else 1


def main() -> int:
    parser = argparse.ArgumentParser(description="Runs go-redis's specs against real nodes.")
    parser.add_argument("build")
    parser.add_argument("program", type=Path)
    parser.add_argument("--target", choices=TARGETS, default="follower")
    parser.add_argument("--labels", default="", help="such as 'bloom || cms'")
    options = parser.parse_args()
    enter_own_network()
    shards, nodes = TARGETS[options.target]
    with Cluster(options.build, shards, nodes, first_leads=nodes > 1) as cluster:
        node = cluster.nodes[-1]
        assert nodes == 1 or node is not cluster.leader()
        node.ask("CONFIG", "SET", "plain-port", 6379)  # Some specs ignore the endpoint.
        specs = []
        for compat, version, labels in RUNS:
            node.ask("CONFIG", "SET", "redis-compat", compat)
            expression = " && ".join(f"({part})" for part in (options.labels, labels) if part)
            specs += run_specs(options.program.resolve(), node, expression, version)
        assert all(node.is_running() for node in cluster.nodes), "a node has exited"
    return summarize(specs)


if __name__ == "__main__":
    sys.exit(main())
