"""dashboard.py -- whether a dashboard for Grafana fits the metrics that there are."""

import json
from pathlib import Path
from typing import Any, Callable

from prometheus import Prometheus

WIDTH = 24
# What Grafana puts in the place of its variables.
VALUES = {
    "$shard": ".*",
    "$instance": ".*",
    "$__rate_interval": "1m",
}


def filled(text: str, cluster: str) -> str:
    for name, value in {"$cluster": cluster, **VALUES}.items():
        text = text.replace(name, value)
    return text


def find_overlap(panels: list[dict[str, Any]]) -> str:
    """Each panel has a place of its own."""
    taken: dict[tuple[int, int], str] = {}
    for panel in panels:
        at = panel["gridPos"]
        if at["x"] + at["w"] > WIDTH:
            return f"{panel['title']} is beyond the right edge"
        for x in range(at["x"], at["x"] + at["w"]):
            for y in range(at["y"], at["y"] + at["h"]):
                other = taken.setdefault((x, y), panel["title"])
                if other != panel["title"]:
                    return f"{panel['title']} lies on {other}"
    return ""


def find_fault(prometheus: Prometheus, expression: str, cluster: str = "healthy") -> str:
    try:
        samples = prometheus.query(filled(expression, cluster))
    except ValueError as error:
        return str(error)
    return "" if samples else f"no figures: {expression}"


def check(note: Callable[[str, str], None], prometheus: Prometheus, path: Path) -> None:
    """Each expression of each panel gives something, as do the variables."""
    board = json.loads(path.read_text())
    of_shards = next(row["panels"] for row in board["panels"] if row["title"] == "Shards")
    panels = board["panels"] + of_shards
    note("the dashboard's panels have places of their own", find_overlap(panels))
    ids = [panel["id"] for panel in panels]
    note("and numbers", "" if len(ids) == len(set(ids)) else "one is there twice")
    for panel in panels:
        cluster = "sharded" if panel in of_shards else "healthy"
        faults = [find_fault(prometheus, target["expr"], cluster) for target in panel.get("targets", [])]
        if panel["type"] != "row":
            what = "" if faults else "it asks for nothing"
            note(f"panel {panel['title']}", "; ".join(filter(None, faults)) or what)
    for variable in board["templating"]["list"]:
        if variable["type"] == "query":
            metric = variable["definition"].removeprefix("label_values(").rsplit(",", 1)[0]
            note(f"variable {variable['name']}", find_fault(prometheus, metric))
