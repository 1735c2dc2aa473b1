#!/usr/bin/python3
"""shards.py -- the console of a cluster that grows to three shards, in headless Chromium.

    tests/console/shards.py BUILD PICTURES      the directory with quorum; one for screenshots

Ends in "N passed, N failed".
"""

import json
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from browser import Browser, run_steps  # noqa: E402
from lib.cluster import Cluster, slot_of  # noqa: E402
from lib.own_network import enter_own_network  # noqa: E402


class Visit:
    def __init__(self, cluster: Cluster, browser: Browser, pictures: Path) -> None:
        self.cluster = cluster
        self.browser = browser
        self.pictures = pictures

    def keep(self, name: str) -> None:
        self.browser.look(390, 1500)
        self.browser.comes_true("document.documentElement.scrollWidth <= 390")
        self.browser.picture(self.pictures / f"{name}-phone.png")
        self.browser.look(dark=True)
        self.browser.picture(self.pictures / f"{name}-dark.png")
        self.browser.look()
        self.browser.picture(self.pictures / f"{name}.png")

    def the_view_appears_with_the_second_shard(self) -> None:
        node = self.cluster.running()
        self.browser.open(f"http://127.0.0.1:{node.http}/")
        self.browser.reads("node-1 (this node)")
        assert "shard" not in self.browser.text().lower(), self.browser.text()
        self.cluster.add_shard()
        self.browser.click("Shards")
        self.browser.reads("16,384 (0-16383)")

    def the_map_follows_a_move(self) -> None:
        self.cluster.running(0).ask("SET", "foo", "on the second shard")  # slot 12182
        self.cluster.move("100,10000-16383", 1)
        self.browser.reads("shard 0 to 1\t6,385 (100, 10000-16383)\tcompleted")
        self.browser.comes_true("document.querySelector('.map').ariaLabel === "
                                "'Of 16,384 slots, shard 0 has 9,999, shard 1 has 6,385.'")
        assert self.browser.evaluate("""document.querySelector('[title="Slots 10000-16383: shard 1"]')
            .style.width""").startswith("55.8")  # 2,288 of the row's 4,096 slots

    def a_foreign_key_is_forwarded(self) -> None:
        self.browser.click("Keys")
        self.browser.reads("1 key")
        self.browser.click("Commands")
        self.browser.reads("Other commands run on this node of shard 0")
        self.browser.write("Command", "GET foo")
        self.browser.enter()
        self.browser.reads("on the second shard")
        self.browser.write("Command", 'MSET bar here foo "on the second shard"')
        self.browser.enter()
        self.browser.click("See all shards")
        self.browser.reads("1\t0\t0\t0\tnone")  # transactions, conflicts, locks, waiting, the oldest
        self.browser.click("node-1 of shard 1")
        self.browser.reads("the nodes of shard 1")
        self.browser.click("See all shards")
        self.browser.click("node-1 of shard 0")
        self.browser.reads("the nodes of shard 0")

    def the_backup_command_replaces_the_download(self) -> None:
        self.browser.open("about:blank")  # the view must also be right when it is the first
        self.browser.open(f"http://127.0.0.1:{self.cluster.running(0).http}/#backup")
        self.browser.reads("To back up all shards")
        assert "Download" not in self.browser.text(), self.browser.text()
        _, *words, _ = self.browser.evaluate("document.querySelectorAll('.line code')[1].textContent").split()
        file = self.cluster.directory / "all.backup"
        subprocess.run([self.cluster.build / "quorumctl", *words, file], check=True, capture_output=True)
        assert file.exists()

    def another_shard_that_is_nearly_full_is_flagged(self) -> None:
        first, second = self.cluster.running(0), self.cluster.running(1)
        second.ask("SETRANGE", "{foo}large", 16 << 20, "x")
        first.ask("CONFIG", "SET", "maxmemory", 16 << 20)
        self.browser.click("Cluster")
        self.browser.reads("Shard 1 uses ")
        self.browser.click("Shards")
        self.browser.comes_true("[...document.querySelectorAll('tbody strong.problem')].length === 1")
        self.browser.reads(" %)")
        first.ask("CONFIG", "SET", "maxmemory", 0)
        self.browser.comes_true("!document.body.innerText.includes('of its memory limit')")

    def a_lost_node_of_another_shard_is_flagged(self) -> None:
        learner = self.cluster.prepare_member(1, "--learner")
        self.cluster.start([learner])
        self.browser.comes_true(f"document.body.innerText.includes('{learner.name}') && !document.body.innerText.includes('not serving')")
        learner.kill()
        self.browser.reads(f"Node {learner.name} of shard 1 is not serving.")

    def an_outage_comes_before_other_problems(self) -> None:
        info = {f"health_{part}{i}": value for i, rule in enumerate(["archiver_missing", "shard_unreachable"])
                for part, value in (("rule", rule), ("severity", "problem"))}
        assert self.browser.evaluate(f"""import(new URL('verdict.js', document.querySelector('script').src))
            .then((verdict) => verdict.judge({json.dumps({"info": info})})[0].rule)""") == "shard_unreachable"

    def only_a_scan_can_skip_shards(self) -> None:
        for shards, words, reply in (("1", ["DBSIZE"], "only to SCAN"), ("1,", ["SCAN", "0"], "shard numbers"),
                                     ("64", ["SCAN", "0"], "shard numbers"), ("0,1", ["SCAN", "0"], '"foo"')):
            text = self.browser.evaluate(f"""fetch('cmd?skipShards={shards}', {{method: 'POST',
                headers: {{'Content-Type': 'application/json'}}, body: '{json.dumps(words)}'}}).then((r) => r.text())""")
            assert reply in text, text

    def keys_of_healthy_shards_are_listed(self) -> None:
        self.cluster.add_shard()
        self.cluster.move(slot_of("third"), 2)
        self.cluster.running(2).ask("SET", "third", "on the third shard")
        self.browser.click("Keys")
        self.browser.reads("\n4 keys\n")
        self.cluster.running(1).kill()
        self.browser.reads("Shard 1 is down, so its keys are not listed.")
        self.browser.reads("\n2 keys\n")
        self.browser.click("bar")
        self.browser.shows(".value pre", "here")
        self.browser.click("third")
        self.browser.shows(".value pre", "on the third shard")
        self.keep("keys-without-a-shard")

    def a_lost_shard_and_its_move_are_shown(self) -> None:
        self.browser.click("Shards")
        self.browser.reads("Shard 1 is unreachable: its keys may be unavailable.")
        self.browser.reads("\tunreachable\t")
        # Its source is down, so this move cannot end.
        self.cluster.running(0).ask("QUORUM", "MOVE-SLOTS", "15000-16383", 0)
        self.browser.reads("shard 1 to 0\t1,384 (15000-16383)\twaiting to start")
        self.keep("shards")

    def the_page_has_no_faults(self) -> None:
        assert not self.browser.complaints, self.browser.complaints


STEPS = [
    Visit.the_view_appears_with_the_second_shard,
    Visit.the_map_follows_a_move,
    Visit.a_foreign_key_is_forwarded,
    Visit.the_backup_command_replaces_the_download,
    Visit.another_shard_that_is_nearly_full_is_flagged,
    Visit.a_lost_node_of_another_shard_is_flagged,
    Visit.an_outage_comes_before_other_problems,
    Visit.only_a_scan_can_skip_shards,
    Visit.keys_of_healthy_shards_are_listed,
    Visit.a_lost_shard_and_its_move_are_shown,
    Visit.the_page_has_no_faults,
]


def main() -> int:
    build, pictures = map(Path, sys.argv[1:])
    enter_own_network()
    pictures.mkdir(parents=True, exist_ok=True)
    with Cluster(build, cluster_enabled=True) as cluster, Browser() as browser:
        return run_steps(Visit(cluster, browser, pictures), STEPS)


if __name__ == "__main__":
    sys.exit(main())
