#!/usr/bin/python3
"""console.py -- the console at "/" as a person uses it, in headless Chromium.

    tests/console/console.py BUILD PICTURES      the directory with quorum; one for pictures, made

Three nodes: keys are made, changed and deleted, a password is asked for, then one node after the
other dies, and the page has to say so. Each view is left as a picture; with PICTURES=all in the environment,
on a phone and a wide screen, by day and at night. Ends in "N passed, N failed".
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import traceback
import urllib.request
from pathlib import Path
from typing import Callable

sys.dont_write_bytecode = True  # before the next ones: the sources stay as they are
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
from browser import PATIENCE_SECONDS, Browser  # noqa: E402
from lib.cluster import Client, Cluster, wait_until  # noqa: E402
from lib.own_network import enter_own_network  # noqa: E402

ALL_PICTURES = os.environ.get("PICTURES") == "all"
PHONE = (360, 740)
WIDE = (1920, 1000)


class Person:
    """At a follower's page, which node-1 leads."""

    def __init__(self, cluster: Cluster, browser: Browser, build: Path, pictures: Path) -> None:
        self.build = build
        self.cluster = cluster
        self.browser = browser
        self.pictures = pictures
        # These stay logged in when a password is set.
        self.clients = [node.client() for node in cluster.nodes]
        self.node = self.clients[1]

    def keep(self, name: str) -> None:
        """Pictures of the smallest and a wide screen, by day and at night if all are asked for."""
        for size, screen in (("phone", PHONE), ("wide", WIDE)):
            self.browser.look(*screen)
            # Nothing sticks out.
            self.browser.comes_true(f"document.documentElement.scrollWidth <= {screen[0]}")
            for scheme in ("light", "dark") if ALL_PICTURES else ():
                self.browser.look(*screen, dark=scheme == "dark")
                self.browser.picture(self.pictures / f"{name}-{size}-{scheme}.png")
        self.browser.look()
        if not ALL_PICTURES:
            self.browser.picture(self.pictures / f"{name}.png")

    def sees_that_all_is_well(self) -> None:
        self.browser.open(f"http://localhost:{self.cluster.nodes[1].http}/")
        self.browser.reads("Healthy: the cluster tolerates one failure.")
        self.browser.reads("node-2 (this node)")
        self.browser.reads("5-minute peak: ")
        self.keep("well")

    def makes_and_changes_a_key(self) -> None:
        browser = self.browser
        browser.click("Keys")
        browser.click("New key")
        browser.write("Key", "user:1:name")
        browser.write("Value", "Ann <b>&amp;")
        browser.finish("Create")
        browser.reads("string, no expiry")
        assert self.node.text("GET", "user:1:name") == "Ann <b>&amp;"
        browser.click("Edit")
        browser.write("Value", "Zoë")
        browser.finish("Save")
        assert self.node.text("GET", "user:1:name") == "Zoë"
        browser.click("Time to live")
        browser.write("Seconds (leave empty for no expiry)", "1000")
        browser.finish("Save")
        browser.reads("string, 17 min left")

    def overwrites_no_change_of_others(self) -> None:
        browser = self.browser
        browser.click("Edit")
        browser.write("Value", "mine")
        self.node.text("SET", "user:1:name", "theirs")
        browser.click("Save")
        browser.reads("Another client has changed this value")
        assert self.node.text("GET", "user:1:name") == "theirs"
        browser.finish("Cancel")
        browser.reads("theirs")

    def goes_through_keys_of_all_types(self) -> None:
        browser = self.browser
        ask = self.node.text
        ask("HSET", b"user:\xff\x00", "mail", "a@example", "bytes", b"\x00\xfe")
        ask("RPUSH", "queue", "first", "second")
        ask("SADD", "tags", "red")
        ask("ZADD", "score", "1.5", "ann")
        ask("XADD", "events", "1-1", "what", "began")
        browser.click("Keys")
        browser.click("Search")
        browser.reads("stream")
        self.keep("keys")
        browser.click("user:")
        browser.reads("hash")
        browser.click("user:\\xff\\x00")
        browser.reads("\\x00\\xfe")
        browser.click("Edit mail")
        browser.write("Value", "b@example")
        browser.finish("Save")
        browser.reads("b@example")
        assert self.node.text("HGET", b"user:\xff\x00", "mail") == "b@example"
        self.keep("hash")
        for key, row in (("score", "ann"), ("events", "1-1"), ("tags", "red"), ("queue", "0")):
            browser.click("All keys")
            browser.click(key)
            browser.click(f"Delete {row}")
            browser.finish("Delete")
        assert self.node("LRANGE", "queue", "0", "-1") == [b"second"]
        assert self.node.text("EXISTS", "score", "tags") == "0"

    def explores_a_document(self) -> None:
        browser = self.browser
        odd = json.dumps('<img src=x>"\\\n,]')
        self.node.ask("JSON.SET", "order", "$", '{"2":9007199254740993,"1":3.0,%s:{"to":"\u202e,<b>"},'
                      '"none":[],"long":"%s","ids":%s,"wide":%s}' % (odd, "x" * 300_000, list(range(20_000)),
                      json.dumps({f"k{i}": i for i in range(5001)})))
        # This records the replies to all commands except INFO, which the page polls.
        browser.evaluate("""{ const plain = window.fetch; window.largestReply = 0;
            window.stopRecording = () => { window.fetch = plain; return largestReply; };
            window.fetch = async (address, options) => {
              const reply = await plain(address, options);
              if (String(address).includes('cmd?') && !options.body.includes(`"${btoa('INFO')}"`)) {
                const {size} = await reply.clone().blob();
                largestReply = Math.max(largestReply, size);
              }
              return reply;
            }; } true""")
        browser.choose("Key type", "JSON")
        browser.reads("\n1 key\n")
        browser.click("order")
        browser.reads('"2": 9007199254740993\n"1": 3.0\n')
        browser.reads('"none": []')
        browser.evaluate("document.querySelector('.tree li summary').focus()")
        browser.enter()
        browser.reads(r'"to": "\u202e,<b>"')
        assert browser.evaluate("document.querySelector('main img, main b')") is None
        for branch in ('"ids": array, 20,000 elements', "10000 … 19999", "19900 … 19999",
                       '"wide": object, 5,001 members', "5000 … 5000"):
            browser.click(branch)
        browser.reads("19999: 19999")
        browser.reads('"k5000": 5000')
        assert 0 < browser.evaluate("stopRecording()") < 10_000
        browser.click('"long": string, 293 KB')
        browser.reads("xxx …")
        browser.click("Edit")
        browser.reads("the editor takes up to 256 KB")
        assert browser.evaluate("document.querySelector('dialog')") is None
        self.keep("document")
        self.node.ask("DEL", "order")

    def sees_a_key_from_far_down_the_list(self) -> None:
        browser = self.browser
        names = [f"item{i}" for i in range(100, 200)]
        self.node.ask("MSET", *(word for name in names for word in (name, f"value of {name}" + "\nmore" * 99)))
        menu = "JSON.stringify([...document.querySelectorAll('nav a')].map((a) => a.getBoundingClientRect()))"
        for screen in ((1280, 700), PHONE):
            browser.look(*screen)
            browser.click("Backup")
            browser.reads("Download a backup")
            browser.comes_true(f"innerWidth === {screen[0]}")
            place = browser.evaluate(menu)
            browser.click("Keys")
            for name in ("item160", "item199"):
                browser.click(name)
                browser.shows(".value pre", f"value of {name}")
                browser.shows(".value h2", name)
                if screen == PHONE:
                    browser.click("Back to keys")
                browser.shows(".keys button", name)
                assert browser.evaluate("scrollY") > 0
                assert browser.evaluate(menu) == place
        browser.look()
        self.node.ask("DEL", *names)

    def edits_a_document(self) -> None:
        browser, ask = self.browser, self.node.text
        stored = '{"2":18446744073709551615,"1":[3.0,-0.0,0.1,1e300],"</textarea><b>":"\u202e\x7f\\n","state":"new"}'
        ask("JSON.SET", "draft", "$", stored)
        ask("PEXPIREAT", "draft", 4_000_000_000_000)
        browser.open(f"http://localhost:{self.cluster.nodes[1].http}/#keys/0/draft")
        browser.reads('"state": "new"')
        browser.click("Edit")
        browser.reads("Edit draft")
        text = browser.evaluate("document.querySelector('textarea').value")
        browser.write("JSON", text.replace('"new"', "paid"))
        browser.click("Save")
        browser.reads("expected value at line 10 column 12")
        browser.reads('"state": paid')
        self.keep("editor")
        browser.write("JSON", text.replace("new", "paid"))
        browser.finish("Save")
        browser.reads('"state": "paid"')
        assert ask("JSON.GET", "draft") == stored.replace("new", "paid")
        assert ask("PEXPIRETIME", "draft") == "4000000000000"

        browser.click("Edit")
        browser.write("JSON", '"mine"')
        ask("JSON.SET", "draft", "$.state", '"theirs"')
        browser.click("Save")
        browser.reads("Another client has changed this value")
        browser.finish("Cancel")
        browser.reads('"state": "theirs"')

        browser.click("Edit")
        browser.write("JSON", '"mine"')
        ask("ACL", "SETUSER", "default", "-json.set")
        browser.click("Save")
        browser.reads("can't run this command")
        ask("ACL", "SETUSER", "default", "+@all")
        assert ask("JSON.GET", "draft") == stored.replace("new", "theirs")
        browser.finish("Cancel")
        ask("DEL", "draft")
        browser.click("Keys")

    def sees_what_sketches_hold(self) -> None:
        browser = self.browser
        for command, kind, shown in (("BF.RESERVE seen 0.01 321", "Bloom filter", "Capacity\t321"),
                                     ("CF.RESERVE coupons 64", "cuckoo filter", "Number of buckets\t32"),
                                     ("CMS.INITBYDIM views 77 3", "count-min sketch", "width\t77"),
                                     ("TOPK.RESERVE searches 5", "top-k", "decay\t0.9"),
                                     ("TDIGEST.CREATE delays", "t-digest", "Compression\t100")):
            key = command.split()[1]  # a new name, so that no earlier list of keys has it
            self.node.ask(*command.split())
            browser.click("Memory")
            browser.reads(kind)
            browser.click("Keys")
            browser.click(key)
            browser.reads(f"{kind}, no expiry")
            browser.reads(shown)
            self.node.ask("DEL", key)
        self.keep("sketch")

    def draws_a_series(self) -> None:
        browser, ask = self.browser, self.node.ask
        line = "document.querySelector('.series path[fill]').getAttribute('d')"
        ask("TS.CREATE", "heat", "LABELS", "<b>room</b>", "<img src=x>")
        ask("TS.CREATE", "<i>hourly")
        ask("TS.CREATERULE", "heat", "<i>hourly", "AGGREGATION", "max", 3600000)
        ask("TS.MADD", *(word for i in range(3000) for word in (  # a sample a minute from 2026 on
            "heat", 1767225600000 + i * 60000, "nan" if 1000 <= i < 1200 else 99 if i == 2000 else i % 700 / 10 - 20)))
        browser.click("Memory")
        browser.click("Keys")
        browser.click("heat")
        for text in ("3,000 samples, averaged over 10 min", "-20 to 99", "<b>room</b>\t<img src=x>", "<i>hourly\tmax\t1 h"):
            browser.reads(text)
        assert browser.evaluate(line).count("M") == 2 and 250 < browser.evaluate(line).count("L") < 300
        self.keep("series")
        browser.choose("Range", "Last h")
        browser.reads("no samples in this range")
        for start, end, shown in (("2026-01-01", "2026-01-01 00:09", "-20 to -19.1"), ("5", "4", "ends before it begins"),
                                  ("2026-02-31", "2026-04-01", "is not a time"),
                                  ("yesterday", "4", "is not a time"), ("0", "4", "no samples in this range"),
                                  ("2026-01-01 17:00", "2026-01-01 18:00", "no values"),
                                  ("0", str(2**63 - 1), "3,000 samples, averaged")):
            browser.write("From (UTC)", start)
            browser.write("To (UTC)", end)
            browser.click("Draw")
            browser.reads(shown)
        now = int(ask("TIME")[0]) * 1000
        ask("TS.MADD", *(word for i, minutes in enumerate((59, 58, 57, 2, 1))
                         for word in ("heat", now - minutes * 60000, f"1000000.{i + 1}")))
        browser.choose("Range", "Last h")
        browser.reads("1000000.1 to 1000000.5")
        assert browser.evaluate(line).count("M") == 2, "a long pause interrupts the line"
        browser.click("<i>hourly")
        browser.reads("Compacted from\theat")
        ask("UNLINK", "heat", "<i>hourly")

    def queries_an_index(self) -> None:
        browser = self.browser
        browser.click("Indexes")
        browser.reads("There are no indexes.")
        for i in range(12):
            self.node.ask("HSET", f"book:{i:02}", "title", f"Tales of <b>Zoë</b>, part {i}", "year", 1900 + i)
        self.node.ask("HSET", "book:odd", "year", "soon")
        self.node.ask(*"FT.CREATE books PREFIX 1 book: SCHEMA title TEXT year NUMERIC".split())
        browser.reads("title TEXT, year NUMERIC\t12\t")
        browser.reads("Ready")
        browser.click("1")
        browser.reads("book:odd: ")
        browser.write("Query", "zoë")
        browser.click("Search")
        browser.reads("12 documents match.")
        browser.click("Next")
        browser.reads("11 to 12")
        browser.reads("Key\tScore\ttitle\tyear")
        browser.reads("Tales of <b>Zoë</b>, part 11")
        self.keep("indexes")
        browser.write("Query", "@year:[1900")
        browser.click("Search")
        browser.reads("Syntax error at offset")
        self.node.ask("FT.DROPINDEX", "books", "DD")
        browser.reads("There are no indexes.")
        browser.click("Keys")

    def follows_search_results_to_their_keys(self) -> None:
        browser, ask = self.browser, self.node.ask
        vector = "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
        ask("HSET", b"h:\xff/%41 #", "text", "word " * 999, "v", bytes(8))
        ask("JSON.SET", "j:1", "$", '{"2":9007199254740993,"1":"<b>\\",:}","in":{"a":[3.0]},"v":[0.5,1.0]}')
        ask(*f"FT.CREATE hashes PREFIX 1 h: SCHEMA text TEXT v {vector}".split())
        ask(*f"FT.CREATE json ON JSON PREFIX 1 j: SCHEMA $.v AS v {vector}".split())
        rows = "[...document.querySelectorAll('.results tr')].map((row) => [...row.cells].slice(2).map((cell) => cell.textContent))"
        for index, key, kind, expected in (
                ("hashes", r"h:\xff/%41 #", "hash", [["text", "v"], ["word " * 24 + " …", "binary, 8 bytes"]]),
                ("json", "j:1", "JSON", [["2", "1", "in", "v"], ["9007199254740993", '<b>",:}', '{"a":[3.0]}', "[0.5,1.0]"]])):
            browser.click("Indexes")
            browser.comes_true("document.body.innerText.split('Ready').length === 3")
            browser.choose("Index", index)
            browser.click("Search")
            browser.reads(key)
            assert browser.evaluate(rows) == expected, browser.evaluate(rows)
            self.keep(f"results-{index}")
            browser.click(key)
            browser.reads(f"{kind}, no expiry")
            browser.shows(".value h2", key)
        browser.evaluate("history.back()")
        browser.reads("1 document matches.")
        for index in ("hashes", "json"):
            ask("FT.DROPINDEX", index, "DD")
        browser.click("Keys")

    def tells_similar_names_apart(self) -> None:
        browser = self.browser
        names = {"odd:a b": "odd:a b", "odd:a  b": r"odd:a\x20\x20b", "odd:a b ": r"odd:a b\x20",
                 "odd:a\u00a0b": r"odd:a\u{a0}b", "odd:a\u200b b": r"odd:a\u{200b} b",
                 "odd:a\tb": r"odd:a\tb", "odd:a\\tb": r"odd:a\\tb", "odd:\u00e9": "odd:\u00e9",
                 "odd:e\u0301": r"odd:e\u{301}", "odd:\u202etxt.exe": r"odd:\u{202e}txt.exe"}
        for number, key in enumerate(names):
            self.node.text("SET", key, f"value {number}.")
        browser.click("All keys")
        browser.click("odd:")
        for number, shown in enumerate(names.values()):
            browser.click(shown)
            browser.reads(f"value {number}.")
        self.keep("names")
        browser.write("Prefix or pattern", r"odd:a\x20\x20")
        browser.enter()
        browser.reads("\n1 key\n")

    def sees_invisible_characters_in_values(self) -> None:
        browser = self.browser
        self.node.text("SET", "text", "pay\n\u202e001")
        self.node.text("SET", "json", '{"to":"\\u2066ann"}')
        self.node.text("HSET", "fields", " f", "a\u200fb")
        self.node.text("XADD", "entries", "1-1", "Zoë", "日本\u202d")
        for key, shown in (("json", r'"to": "\u2066ann"'), ("fields", r"\x20f"),
                           ("fields", r"a\u{200f}b"), ("entries", r"Zoë: 日本\u{202d}"),
                           ("text", "pay\n\\u{202e}001")):
            browser.click("All keys")
            browser.click(key)
            browser.reads(shown)
        browser.click("Edit")
        browser.reads(r"pay\n\u{202e}001")
        browser.finish("Save")
        assert self.node.text("GET", "text") == "pay\n\u202e001"
        browser.click("Commands")
        for line, shown in ((r'KEYS "odd:\u{202e}*"', r'1) "odd:\u{202e}txt.exe"'),
                            ('KEYS "odd:* "', r'1) "odd:a b\x20"'),
                            ("NOSUCH \u202eabc", r"'\u{202e}abc'")):
            browser.write("Command", line)
            browser.enter()
            browser.reads(shown)
        assert "\u202e" not in browser.text()

    def searches_by_pattern(self) -> None:
        browser = self.browser
        self.node.text("MSET", "cart:7:sum", "1", "cart:8:sum", "2", "cart:8:note", "3", "star*", "4")
        browser.click("Keys")
        for pattern, found in ((r"*\*", ["star*"]), (r"*\u{202e}*", [r"odd:\u{202e}txt.exe"]),
                               ("none*", []), ("c?rt:[7-9]:s*", ["cart:7:sum", "cart:8:sum"])):
            browser.write("Prefix or pattern", pattern)
            browser.enter()
            browser.comes_true("JSON.stringify([...document.querySelectorAll('.keys button')].map((key) => "
                               f"key.textContent)) === JSON.stringify({json.dumps(found)})")
        self.keep("pattern")

    def sees_where_memory_goes(self) -> None:
        browser = self.browser
        markup = "<img src=x onerror=alert(1)>:"
        self.node.text("SET", markup + "<b>", "v" * 300_000)
        self.node.text("SET", b"\xff%&:deep:" + b"k" * 1000, "v" * 100_000)
        browser.click("Memory")
        browser.reads(f"This is an estimate from all {self.node.text('DBSIZE')} keys.")
        browser.reads(markup + "<b>\t0\tstring\t29")
        assert browser.evaluate("document.querySelector('main img, main b')") is None
        self.keep("memory")
        browser.click(r"\xff%&:")
        browser.reads(" KB in 1 key.")
        browser.click(r"\xff%&:deep:")
        browser.reads("(no further prefix)")
        browser.reads("kkk …")
        browser.choose("Database", "7")
        browser.reads("No keys were found.")

    def finds_the_charts_filled_on_a_new_page(self) -> None:
        """The clients came and went while no page was open, so only the node can have counted them."""
        self.browser.open("about:blank")
        crowd = [Client(self.cluster.nodes[1].port) for _ in range(40)]
        address = f"http://localhost:{self.cluster.nodes[1].http}/"

        def last_counts() -> list[int]:
            with urllib.request.urlopen(address + "history") as answer:
                return [sample["connected_clients"] for sample in json.load(answer)["samples"][-1:]]

        wait_until("the node has counted them", lambda: last_counts() == [41])
        for client in crowd:
            client.close()
        wait_until("the node has seen them leave", lambda: last_counts() == [1])
        self.browser.open(address)
        self.browser.reads("5-minute peak: 41\n")
        self.keep("history")

    def runs_commands(self) -> None:
        browser = self.browser
        browser.click("Commands")
        browser.write("Command", "INCRBY visits 9007199254740993")
        browser.reads("Adds")
        browser.enter()
        browser.reads("\n9007199254740993")
        browser.write("Command", "FLUSHALL")
        browser.enter()
        browser.reads("This command can affect the whole cluster")
        browser.click("Cancel")
        browser.write("Command", 'HGETALL "user:\\xff\\x00"')
        browser.enter()
        browser.reads("mail: b@example")
        self.keep("command")
        assert self.node.text("EXISTS", "visits") == "1"

    def sees_who_is_there(self) -> None:
        self.browser.click("Activity")
        self.browser.reads("Last command")
        self.keep("activity")
        self.browser.click("Backup")
        self.browser.reads(f"-p {self.cluster.nodes[1].port}")

    def downloads_a_backup(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            self.browser.download_to(Path(directory))
            self.browser.click("Download a backup")
            self.browser.reads("is in your downloads")
            self.keep("backup")
            end = time.monotonic() + PATIENCE_SECONDS
            while not (files := list(Path(directory).glob("quorum-*.db"))):
                assert time.monotonic() < end, "nothing was downloaded"
                time.sleep(0.05)
            verified = subprocess.run([self.build / "quorumctl", "verify", files[0]], text=True,
                                      capture_output=True, check=False)
            assert verified.returncode == 0, verified.stdout + verified.stderr

    def logs_in(self) -> None:
        browser = self.browser
        for client in self.clients:
            client.text("CONFIG", "SET", "requirepass", "right one")
        browser.reads("This node requires a password.")
        browser.click("Log in")
        browser.write("Password", "wrong")
        browser.click("Log in")
        browser.reads("wrong password")
        self.keep("login")
        browser.write("Password", "right one")
        browser.finish("Log in")
        browser.reads("Healthy")
        browser.click("default: show permissions")
        browser.reads("commands: +@all")
        browser.finish("Close")

    def learns_what_a_user_may_not(self) -> None:
        browser = self.browser
        self.node.text("ACL", "SETUSER", "ann", "on", ">hers", "~*", "+get", "+acl|whoami")
        for name, password, read in (("ann", "hers", "This user is not allowed to see the cluster status."),
                                     ("", "right one", "Healthy")):
            browser.click("Log out")
            browser.write("User", name)
            browser.write("Password", password)
            browser.finish("Log in")
            browser.reads(read)

    def sees_that_a_disk_is_full(self) -> None:
        self.browser.click("Cluster")
        far = self.clients[2]
        before = far.ask("CONFIG", "GET", "disk-free-min")[1].decode()
        said = far.text("CONFIG", "SET", "disk-free-min", "1000gb")  # more than it has
        assert said == "OK", said
        seconds = self.browser.reads("The disk of node-3 is nearly full: it refuses writes.")
        print(f"       {seconds:.1f} s after it became so")
        self.keep("disk")
        far.text("CONFIG", "SET", "disk-free-min", before)
        self.browser.reads("Healthy")

    def sees_that_a_node_is_missing(self) -> None:
        self.cluster.nodes[2].kill()
        seconds = self.browser.reads("node-3 is not responding: one more node failure will stop the cluster.")
        print(f"       {seconds:.1f} s after it died")
        self.browser.reads("quorumctl remove node-3")
        self.keep("missing")

    def sees_that_there_is_no_leader(self) -> None:
        self.cluster.nodes[0].kill()
        self.browser.reads("No leader: reads and writes are refused.")
        for text in ("Start the nodes that are down", "node-1 is not responding.", "node-3 is not responding."):
            self.browser.reads(text)
        self.keep("no-leader")
        self.browser.click("Keys")
        self.browser.click("queue")  # what this node has itself can be read
        self.browser.reads("second")

    def sees_that_the_node_itself_is_gone(self) -> None:
        self.cluster.nodes[1].kill()
        self.browser.reads("is not responding.")
        self.keep("gone")

    def has_met_no_fault_of_the_page(self) -> None:
        assert not self.browser.complaints, self.browser.complaints


STEPS: list[Callable[[Person], None]] = [
    Person.sees_that_all_is_well,
    Person.makes_and_changes_a_key,
    Person.overwrites_no_change_of_others,
    Person.goes_through_keys_of_all_types,
    Person.explores_a_document,
    Person.sees_a_key_from_far_down_the_list,
    Person.edits_a_document,
    Person.sees_what_sketches_hold,
    Person.draws_a_series,
    Person.queries_an_index,
    Person.follows_search_results_to_their_keys,
    Person.tells_similar_names_apart,
    Person.sees_invisible_characters_in_values,
    Person.searches_by_pattern,
    Person.sees_where_memory_goes,
    Person.finds_the_charts_filled_on_a_new_page,
    Person.runs_commands,
    Person.sees_who_is_there,
    Person.downloads_a_backup,
    Person.logs_in,
    Person.learns_what_a_user_may_not,
    Person.sees_that_a_disk_is_full,
    Person.sees_that_a_node_is_missing,
    Person.sees_that_there_is_no_leader,
    Person.sees_that_the_node_itself_is_gone,
    Person.has_met_no_fault_of_the_page,
]


def main() -> int:
    build, pictures = map(Path, sys.argv[1:])
    enter_own_network()
    pictures.mkdir(parents=True, exist_ok=True)
    passed = 0
    with Cluster(build, 1, 3, first_leads=True) as cluster, Browser() as browser:
        cluster.nodes[0].ask("SET", "ready", "yes")
        person = Person(cluster, browser, build, pictures)
        for step in STEPS:
            name = step.__name__.replace("_", " ")
            begin = time.monotonic()
            try:
                step(person)
            except (AssertionError, RuntimeError, TimeoutError):
                browser.picture(pictures / "failed.png")
                print(f"FAILED a person {name}\n{traceback.format_exc()}")
                break  # the next steps go on from here
            passed += 1
            print(f"ok     a person {name} ({time.monotonic() - begin:.1f} s)", flush=True)
    print(f"{passed} passed, {len(STEPS) - passed} failed")
    return 0 if passed == len(STEPS) else 1


if __name__ == "__main__":
    sys.exit(main())
