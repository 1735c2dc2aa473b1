#!/usr/bin/python3
"""daily.py -- daily work with the console in headless Chromium, on any number of shards.

    tests/console/daily.py BUILD PICTURES SHARDS quick|long

The quick part uses each function once, with markup in all names and values. The long part has large data, cold
values, limited users and faults. With PICTURES=all in the environment, it saves screenshots in the directory
PICTURES. Ends in "N passed, N failed".
"""

import json
import os
import random
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from browser import Browser, run_steps  # noqa: E402
from lib.cluster import DIES_WITH_PARENT, Cluster, environment, fields, wait_until  # noqa: E402
from lib.own_network import enter_own_network  # noqa: E402

MARKUP = "<img src=x onerror=alert(1)>"
SEARCH = "Prefix or pattern"
LISTED = "[...document.querySelectorAll('.keys button')].map((key) => key.textContent)"
FACTS = "[...document.querySelectorAll('.facts')].map((cell) => [...cell.children].map((part) => part.textContent).join())"
FIRST_COLUMN = "[...[...document.querySelectorAll('.value tbody')].at(-1)?.rows ?? []].map((row) => row.cells[0].textContent)"


class Day:
    def __init__(self, cluster: Cluster, browser: Browser, pictures: Path) -> None:
        self.cluster, self.browser, self.pictures = cluster, browser, pictures
        self.client = cluster.client()
        self.ask = self.client.ask
        self.shards = len(cluster.shards)
        self.address = f"http://127.0.0.1:{cluster.running().http}/"
        browser.open(self.address)

    def keep(self, name: str) -> None:
        """Checks that markup has stayed text, and that nothing sticks out of a narrow window."""
        assert self.browser.evaluate("document.images.length") == 1, "only the logo is an image"
        for width, height in ((360, 1100), (1280, 900)):
            self.browser.look(width, height)
            self.browser.comes_true(f"innerWidth === {width} && document.documentElement.scrollWidth <= {width}")
            for scheme in ("dark", "light") if os.environ.get("PICTURES") == "all" else ():
                self.browser.look(width, height, dark=scheme == "dark")
                self.browser.picture(self.pictures / f"daily-{self.shards}-{name}-{width}-{scheme}.png")

    def becomes(self, expression: str, value: Any) -> None:
        self.browser.comes_true(f"JSON.stringify({expression}) === JSON.stringify({json.dumps(value)})")

    def begin(self, *commands: tuple[Any, ...]) -> None:
        """Replaces all data, and opens the Keys view from scratch."""
        self.ask("FLUSHALL")
        replies = self.client.pipeline(commands)
        assert not any(isinstance(reply, str) for reply in replies), replies
        self.browser.evaluate("location.hash = '#cluster'")
        self.browser.reads("This node in the last five minutes")
        self.browser.evaluate("location.hash = '#keys'")
        self.browser.reads("All keys")

    def search(self, text: str, label: str = SEARCH) -> None:
        self.browser.write(label, text)
        self.browser.enter()

    def calls(self, command: str) -> int:
        return int(re.search(r"\d+", self.client.info("commandstats").get(f"cmdstat_{command}", "0"))[0])

    def fill(self, *words: Any, items: list[Any]) -> None:
        self.client.pipeline((*words, *items[at:at + 2000]) for at in range(0, len(items), 2000))

    def preview(self, pattern: str, text: str) -> None:
        self.browser.write(SEARCH, pattern)
        self.browser.click("Delete matching keys")
        self.browser.reads(text)

    def start_archiver(self) -> subprocess.Popen[bytes]:
        """Runs the command that the Backup view shows."""
        _, *words = self.browser.evaluate("document.querySelector('.line code').textContent").split()
        archiver = self.cluster.cleanup.enter_context(subprocess.Popen(
            [*DIES_WITH_PARENT, self.cluster.build / "quorumctl", *words], cwd=self.cluster.directory, env=environment()))
        self.cluster.cleanup.callback(archiver.kill)
        return archiver

    # ---- The quick part ----

    def one_field_takes_prefixes_and_patterns(self) -> None:
        self.begin(*(("SET", key, 1) for key in ("user:1", "user:10:a", "user:2", "a[1]:x", "a1", "b*", "bc", r"App\Model")))
        for text, found in (("user:1*", ["user:1", "user:10:a"]), ("user:1", ["user:10:", "user:1"]), (r"b\*", ["b*"]),
                            (r"App\M*", [r"App\\Model"]), ("a[1]", ["a1"])):
            self.search(text)
            self.becomes(LISTED, found)
        self.browser.click("Take * ? [ literally")
        self.browser.click("a[1]:")
        self.browser.reads(r"a\[1]:")
        self.becomes(LISTED, ["a[1]:x"])

    def a_key_shows_its_size_and_is_renamed(self) -> None:
        old, taken, new = (self.cluster.key_in(shard, MARKUP) for shard in range(3))
        self.begin(("SET", old, "v" * 2500, "EX", 7200 + 1829), ("HSET", taken, "a", "b"))
        expiry, size = self.ask("PEXPIRETIME", old), self.ask("MEMORY", "USAGE", old)
        facts = [f"string,{size / 1024:.1f} KB,2 h 30 min left", f"hash,{self.ask('MEMORY', 'USAGE', taken)} bytes,no expiry"]
        self.becomes(FACTS, facts)
        self.browser.click(old)
        self.browser.click("Rename")
        self.search("", "New name")
        self.browser.reads("Enter a name.")
        self.search(taken, "New name")
        self.browser.reads("Another key has this name")
        self.keep("rename")
        assert self.ask("HGET", taken, "a") == b"b"
        self.search(new, "New name")
        self.becomes(LISTED, [taken, new])
        self.browser.shows(".value h2", new)
        assert (self.ask("EXISTS", old), self.ask("PEXPIRETIME", new), self.ask("STRLEN", new)) == (0, expiry, 2500)
        self.browser.click("Time to live")
        self.search("", "Seconds (leave empty for no expiry)")
        self.browser.comes_true(f"{FACTS}[1].endsWith('KB,no expiry')")

    def keys_are_deleted_after_a_preview(self) -> None:
        doomed = [b"old:\xff\x00", f"old:{MARKUP}", *(f"old:{i}" for i in range(1200))]
        self.begin(("MSET", *(word for key in doomed for word in (key, 1))), ("SET", "older", 1), ("SELECT", 1),
                   ("SET", "old:1", 1), ("SADD", f"old:{MARKUP}", 1), ("SADD", "old:2", 1), ("SELECT", 0))
        self.preview("old:", "1,202 keys match.")
        self.browser.reads("Pattern old:* in database 0.")
        self.browser.enter()  # Cancel has the focus.
        self.preview("old:*", "and 1,192 more")
        self.keep("preview")
        assert self.ask("DBSIZE") == 1203
        self.ask("SET", "old:late", 1)
        self.browser.click("Delete 1,202 keys")
        self.browser.reads("Deleted 1,202 of 1,202 keys.")
        self.browser.finish("Close")
        self.becomes(LISTED, ["old:late"])
        assert sorted(self.ask("KEYS", "*")) == [b"old:late", b"older"]

        self.browser.choose("Database", "1")
        self.browser.click("Delete matching keys")
        self.browser.reads("Pattern old:* in database 1.")
        self.browser.finish("Cancel")
        self.browser.choose("Key type", "set")
        self.preview("", f"2 keys match.\n\nold:2\nold:{MARKUP}")
        self.keep("preview-type")
        self.client.pipeline([("SELECT", 1), ("SET", "old:2", "no longer a set")])
        self.browser.click("Delete 2 keys")
        self.browser.reads("Deleted 1 of 2 keys.")
        self.browser.finish("Close")
        assert sorted(self.ask("KEYS", "*")) == [b"old:1", b"old:2"]
        self.ask("SELECT", 0)

    def a_dialog_that_closes_late_undoes_no_click_in_the_menu(self) -> None:
        """A busy browser can report the closing of a dialog between the click and the change of the view."""
        self.begin()
        self.preview("none*", "No key matches.")
        self.browser.evaluate("""{ const dialog = document.querySelector('dialog');
            dialog.close(); location.hash = '#backup'; dialog.dispatchEvent(new Event('close')); }""")
        self.browser.reads("No continuous archive is configured.")
        assert self.browser.evaluate("location.hash") == "#backup"

    def collections_are_searched(self) -> None:
        names = [f"item{i}" for i in range(1500)] + [MARKUP]
        self.begin(("HSET", "hash", *(word for name in names for word in (name, f"of {name}"))), ("RPUSH", "list", *names),
                   ("SADD", "set", *names), ("ZADD", "zset", *(word for name in names for word in (0.1, name))))
        for key, found in (("list", "1500"), ("set", MARKUP), ("hash", MARKUP), ("zset", MARKUP)):
            self.browser.click(key)
            self.browser.reads(f"{key}, no expiry")
            self.search("src=x", "Find elements")
            self.browser.reads("1 match among 1,501 elements")
            self.becomes(FIRST_COLUMN, [found])
            if key == "hash":
                self.browser.choose("Search in", "Value")
                self.search("of item14?[05]", "Find elements")
                self.browser.reads("20 matches among")
                self.keep("hash")
        self.browser.click(f"Edit {MARKUP}")
        self.browser.write("Score", "7")
        self.browser.finish("Save")
        self.browser.reads(f"1 match among 1,501 elements\nMember\tScore\tChange\n{MARKUP}\t7")

    def a_stream_shows_its_newest_entries_and_its_groups(self) -> None:
        browser, group, consumer = self.browser, f"g{MARKUP}", f"c{MARKUP}"
        ids = [f"{1767225600000 + i}-0" for i in range(150)]
        self.begin(*(("XADD", "jobs", id, MARKUP, f"job {i}.") for i, id in enumerate(ids)),
                   ("XGROUP", "CREATE", "jobs", group, 0), ("XGROUP", "CREATE", "jobs", "mail", "$"),
                   ("XREADGROUP", "GROUP", group, consumer, "COUNT", 120, "STREAMS", "jobs", ">"),
                   ("XACK", "jobs", group, *ids[:10]), ("XNACK", "jobs", group, "FAIL", "IDS", 1, ids[11]))
        newest = [f"{id}2026-01-01 00:00:00 UTC" for id in reversed(ids)]
        browser.click("jobs")
        self.becomes(FIRST_COLUMN, newest[:100])
        browser.reads(f"{group}\t30\t110\t1\t")
        self.keep("stream")
        browser.click("Show older entries")
        self.becomes(FIRST_COLUMN, newest)
        browser.click(group)
        for text in (f"{consumer}\t109\t", "The oldest 100 of 110 pending entries", "none\treleased\t1"):
            browser.reads(text)
        self.keep("group")
        browser.click("Show more pending entries")
        browser.reads("\n110 pending entries")
        browser.click("Hide")
        assert consumer not in browser.text()

    def hot_keys_are_measured(self) -> None:
        hot = self.cluster.key_in(2, MARKUP)
        self.begin(("SET", hot, "v" * 1000), ("SET", "cool", 1))
        self.browser.click("Activity")
        self.browser.choose("Duration", "10 min")
        self.browser.click("Start measuring")
        self.browser.reads("The measurement has run")
        for key in [hot] * 150 + ["cool"]:
            self.ask("GET", key)
        self.browser.click("Stop measuring")
        self.browser.reads("Measured for")
        traffic = fields(self.ask("HOTKEYS", "GET")[0])["by-net-bytes"][1]
        self.browser.reads(f"By network traffic\nKey\tTraffic\tShare\n{hot}\t{round(traffic / 1024)} KB")
        self.browser.reads("By CPU time\nKey\tTime\tShare\n")
        self.keep("hot-keys")
        self.browser.click(hot)
        self.browser.shows(".value pre", "vvv")

    def markup_stays_text_in_every_type_and_view(self) -> None:
        m, browser = MARKUP, self.browser
        types = {  # Each type has the command that creates a key, and a text of its view.
            "string": (("SET", m), m), "hash": (("HSET", m, m), f"{m}\t{m}"), "list": (("RPUSH", m), f"0\t{m}"),
            "set": (("SADD", m), f"Change\n{m}"), "zset": (("ZADD", 1, m), f"{m}\t1"),
            "stream": (("XADD", "1-1", m, m), f"{m}: {m}"), "JSON": (("JSON.SET", "$", json.dumps({m: m})), f'"{m}": "{m}"'),
            "Bloom filter": (("BF.ADD", m), "Capacity"), "cuckoo filter": (("CF.ADD", m), "Number of buckets"),
            "count-min sketch": (("CMS.INITBYDIM", 7, 3), "width\t7"), "top-k": (("TOPK.RESERVE", 5), "k\t5"),
            "t-digest": (("TDIGEST.CREATE",), "Compression"), "suggestions": (("FT.SUGADD", m, 1), "Suggestions\t1"),
            "time series": (("TS.ADD", 1, 2, "LABELS", "l" + m.replace("(1)", "").replace("=", " "), "<img>"), "\t<img>")}
        self.begin(*((command, f"{m}{name}", *words) for name, ((command, *words), _) in types.items()),
                   ("FT.CREATE", m, "SCHEMA", m, "TAG"), ("CLIENT", "SETNAME", "<img/src=x>"))
        self.becomes("[...document.querySelectorAll('[role=search] select')][0].length", len(types) + 1)
        self.becomes(f"{FACTS}.map((facts) => facts.split(',')[0])", sorted(types))
        for name, (_, text) in types.items():
            browser.click(f"{m}{name}")
            browser.reads(f"{name}, no expiry")
            browser.reads(text)
            assert browser.evaluate("document.querySelectorAll('img, .complaint').length") == 1, name
        self.keep("types")
        views = {"Cluster": "node-1 (this node)", "Indexes": f"{m} TAG", "Memory": "Largest keys", "Activity": "<img/src=x>",
                 "Backup": "No continuous archive is configured.", "Commands": "Command", "Keys": "14 keys",
                 **({"Shards": "Recent moves"} if self.shards > 1 else {})}
        self.becomes("[...document.querySelectorAll('nav a:not([hidden])')].map((a) => a.textContent).sort()", sorted(views))
        for view, text in views.items():
            browser.click(view)
            browser.reads(text)
            if view == "Commands":
                self.search(f'ECHO "echo {m}!"'.replace("!", r"\x21"), "Command")
                browser.reads(f"echo {m}!")
            self.keep(view.lower())
        self.ask("FT.DROPINDEX", m)

    def the_page_has_no_faults(self) -> None:
        assert not self.browser.complaints, self.browser.complaints

    # ---- The long part ----

    def the_page_matches_patterns_as_the_node_does(self) -> None:
        choose = random.Random(1).choices
        names = sorted({"".join(choose("ab-]^[*\\\n", k=1 + i % 4)) for i in range(400)})
        patterns = ["".join(choose("ab**?[[]]-^\\", k=1 + i % 7)) for i in range(1500)]
        self.begin(("SADD", "names", *names))
        found = self.browser.evaluate(f"""import('./console/pattern.js').then(({{matcherOf}}) =>
            {json.dumps(patterns)}.map((pattern) => {json.dumps(names)}.filter(matcherOf(pattern))))""")
        for pattern, matches in zip(patterns, found, strict=True):
            cursor, expected = self.ask("SSCAN", "names", 0, "MATCH", pattern, "COUNT", 100000)
            assert cursor == b"0" and matches == sorted(name.decode() for name in expected), pattern

    def the_list_is_batched_and_reads_no_cold_value(self) -> None:
        def total(field: str) -> int:
            return sum(int(node.info()[field]) for node in self.cluster.nodes)

        self.begin()
        self.client.pipeline(("SET", f"cold{i}", "v" * 20000) for i in range(30))
        for node in self.cluster.nodes:
            node.ask("CONFIG", "SET", "debug-value-memory", 1)
            node.ask("SAVE")
        wait_until("the values are cold", lambda: total("cold_bytes") >= 30 * 20000)
        reads, scripts = total("cold_reads"), self.calls("eval_ro")
        self.search("cold")
        self.becomes(FACTS, ["string,20.0 KB,no expiry"] * 30)
        assert (total("cold_reads"), self.calls("eval_ro") - scripts) == (reads, self.shards)
        self.browser.click("cold1")
        self.browser.shows(".value pre", "vvv")
        assert total("cold_reads") > reads
        for node in self.cluster.nodes:
            node.ask("CONFIG", "SET", "debug-value-memory", 0)

    def a_limited_user_sees_what_it_may(self) -> None:
        browser = self.browser
        self.begin(("SET", "mine1", 1), ("XADD", "mine2", "1-1", "a", "b"), ("SET", "theirs", 1),
                   ("ACL", "SETUSER", "ann", "on", ">hers", "~mine*", "+@read", "-memory", "-xinfo", "+unlink", "+acl|whoami"))
        browser.click("Log in")
        browser.write("User", "ann")
        browser.write("Password", "hers")
        browser.finish("Log in")
        self.becomes(FACTS, ["string,–,no expiry", "stream,–,no expiry", "–,–,–"])
        browser.click("mine2")
        browser.reads("'xinfo|groups'")
        browser.reads("a: b")
        browser.click("Rename")
        self.search("mine3", "New name")
        browser.reads("'renamenx'")
        browser.finish("Cancel")
        self.preview("th*", "1 key matches.")
        browser.click("Delete 1 key")
        browser.reads("The deletion failed. Deleted 0 of 1 key.\n\nNOPERM")
        browser.reads("Narrow the pattern")
        browser.finish("Close")
        assert self.ask("DBSIZE") == 3
        for view, text in (("Activity", "'hotkeys|get'"), ("Backup", "The state of the archive is unknown: NOPERM")):
            browser.click(view)
            browser.reads(text)
        browser.click("Log out")
        browser.reads("No continuous archive")

    def large_collections_are_searched_in_steps(self) -> None:
        self.begin()
        names = [f"item{i}" for i in range(100000)]
        self.fill("RPUSH", "list", items=names)
        self.fill("SADD", "set", items=names)
        self.fill("HSET", "hash", items=[word for name in names for word in (name, 1)])
        self.fill("ZADD", "zset", items=[word for i, name in enumerate(names) for word in (-i, name)])
        self.search("")
        for key, command in (("list", "lrange"), ("set", "sscan"), ("hash", "hscan"), ("zset", "zscan")):
            self.browser.click(key)
            self.browser.reads(f"{key}, no expiry")
            before = self.calls(command)
            self.search("m9999", "Find elements")
            self.browser.reads("11 matches among 100,000 elements")
            assert self.calls(command) - before >= 50, command
        self.becomes(FIRST_COLUMN, [f"item{i}" for i in (*range(99999, 99989, -1), 9999)])
        self.hold("ZSCAN", 3)
        self.search("none", "Find elements")
        self.browser.comes_true("isHeld")
        self.browser.click("Stop")
        self.browser.evaluate("release()")
        self.browser.reads("0 matches so far")
        self.browser.click("Show more")
        self.browser.reads("0 matches among")

    def hold(self, command: str, number: int) -> None:
        """Delays the page's request with this number until release() is called, as a slow network would."""
        self.browser.evaluate(f"""{{ const plain = window.fetch; let count = 0; window.isHeld = false;
            window.fetch = async (address, options) => {{
              if (options.body?.startsWith(`["${{btoa('{command}')}}"`) && ++count === {number}) {{
                await new Promise((release) => Object.assign(window, {{release, isHeld: true, fetch: plain}}));
              }}
              return plain(address, options);
            }}; }} true""")

    def a_large_deletion_shows_progress_and_can_be_stopped(self) -> None:
        browser = self.browser
        self.begin(("SET", "needle", 1))
        self.fill("MSET", items=[word for i in range(100000) for word in (b"tmp:\xfe%d" % i, 1)])
        self.hold("SCAN", 1)
        self.search("need*")
        browser.comes_true("isHeld")
        browser.click("Stop searching")
        browser.evaluate("release()")
        browser.click("Find more")
        browser.reads("\n1 key\n")
        self.preview("tmp:*", "100,000 keys match.")
        self.hold("UNLINK", 11)
        browser.click("Delete 100,000 keys")
        browser.reads("Deleted 5,000 of 100,000 keys\n")
        self.keep("progress")
        browser.click("Stop")
        browser.evaluate("release()")
        browser.reads("The deletion was stopped. Deleted 5,500 of 100,000 keys.")
        assert self.ask("DBSIZE") == 94501
        self.hold("UNLINK", 2)
        browser.click("Continue")
        browser.comes_true("isHeld")
        browser.press("Escape", 27)
        browser.comes_true("document.querySelector('dialog') === null")
        browser.evaluate("release()")
        browser.reads("The deletion was stopped. Deleted 6,500 of 100,000 keys.")
        self.preview("tmp:*", "93,500 keys match.")
        browser.click("Delete 93,500 keys")
        browser.reads("Deleted 93,500 of 93,500 keys.")
        browser.finish("Close")
        assert self.ask("KEYS", "*") == [b"needle"]

    def a_deletion_reports_a_shard_that_is_down(self) -> None:
        browser, lost = self.browser, self.cluster.nodes[-1]
        keys = [self.cluster.key_in(shard) for shard in range(3)]
        self.begin(*(("SET", key, 1) for key in keys))
        self.preview("key-", "3 keys match.")
        lost.kill()
        browser.click("Delete 3 keys")
        browser.reads("The deletion failed.")
        self.keep("deletion-failed")
        if self.shards == 1:
            browser.reads("The outcome of the last request is unknown, so up to 3 more keys may have been deleted.")
            lost.restart()
            browser.click("Continue")
            browser.reads("Deleted 3 of 3 keys.")
        else:
            browser.finish("Close")
            browser.reads("Shard 2 is down, so its keys are not listed.")
            self.ask("MSET", keys[0], 1, keys[1], 1)
            self.preview("key-", "2 keys match.")
            browser.reads("Shard 2 is down, so its keys are neither counted nor deleted.")
            browser.click("Delete 2 keys")
            browser.reads("Deleted 2 of 2 keys.")
            lost.restart()
        browser.finish("Close")
        self.cluster.settle()
        self.client = self.cluster.client()
        self.ask = self.client.ask
        assert self.ask("KEYS", "*") == [key.encode() for key in keys[2:self.shards]]

    def the_archive_has_a_row_for_each_shard(self) -> None:
        self.browser.click("Backup")
        self.browser.reads("No continuous archive is configured.")
        self.archiver = self.start_archiver()
        self.becomes("[...document.querySelectorAll('[data-column=Archives]')].map((cell) => cell.textContent)",
                     ["1"] * self.shards)
        self.keep("archive")

    def a_failing_and_a_stopped_archiver_are_reported(self) -> None:
        browser, archive = self.browser, self.cluster.directory / "archive"
        lags = "[...document.querySelectorAll('[data-column=Lag]')].map((cell) => cell.textContent)"
        browser.reads("The archiver is running.")
        self.becomes(lags, ["none"] * self.shards)
        self.keep("archive-running")
        moved = archive.rename(archive.with_name("moved"))
        archive.touch()  # The archiver cannot write below a file.
        self.ask("SET", self.cluster.key_in(2), 1)
        browser.reads("The archive is falling behind.", seconds=180)
        self.becomes(f"{lags}.at(-1)", "1 min")
        self.keep("archive-failing")
        self.archiver.kill()
        browser.reads("The archiver has stopped")
        archive.unlink()
        moved.rename(archive)
        self.start_archiver()
        browser.reads("The archiver is running.")
        self.becomes(lags, ["none"] * self.shards)
        self.cluster.nodes[-1].kill()
        browser.reads("2\tunknown\tunknown: no leader" if self.shards > 1 else "The state of the archive is unknown")
        self.keep("archive-unknown")

    def expected_archivers_are_missed(self) -> None:
        for archives, archivers, expected, text in ((0, 0, 1, "none has reported"), (1, 1, 2, "its standby is not"),
                                                    (1, -1, 1, "has an archive"), (0, 1, 1, "not every shard")):
            info = {"raft_leader_id": "a", "archives": archives, "archive_lag_ms": 0, "archivers": archivers,
                    "expected_archivers": expected}
            assert text in self.browser.evaluate(
                f"import('./console/archive.js').then(({{judgeArchive}}) => judgeArchive({json.dumps({'info': info})})[1])")


STEPS = {
    "quick": [
        Day.one_field_takes_prefixes_and_patterns,
        Day.a_key_shows_its_size_and_is_renamed,
        Day.keys_are_deleted_after_a_preview,
        Day.a_dialog_that_closes_late_undoes_no_click_in_the_menu,
        Day.collections_are_searched,
        Day.a_stream_shows_its_newest_entries_and_its_groups,
        Day.hot_keys_are_measured,
        Day.markup_stays_text_in_every_type_and_view,
        Day.the_page_has_no_faults,
    ],
    "long": [
        Day.the_page_matches_patterns_as_the_node_does,
        Day.the_list_is_batched_and_reads_no_cold_value,
        Day.a_limited_user_sees_what_it_may,
        Day.large_collections_are_searched_in_steps,
        Day.a_large_deletion_shows_progress_and_can_be_stopped,
        Day.a_deletion_reports_a_shard_that_is_down,
        Day.expected_archivers_are_missed,
        Day.the_archive_has_a_row_for_each_shard,
        Day.a_failing_and_a_stopped_archiver_are_reported,
        Day.the_page_has_no_faults,
    ],
}


def main() -> int:
    build, pictures, shards, part = sys.argv[1:]
    enter_own_network()
    Path(pictures).mkdir(parents=True, exist_ok=True)
    options = ["--maxdata=1gb"] if part == "long" else []
    with Cluster(build, int(shards), options=options) as cluster, Browser() as browser:
        return run_steps(Day(cluster, browser, Path(pictures)), STEPS[part])


if __name__ == "__main__":
    sys.exit(main())
