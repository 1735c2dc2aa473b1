"""test_import_json.py -- an import runs JSON commands as the source's version did, or fails.

The expected documents follow from RedisJSON's source code. No RedisJSON is run.
"""

import json
import re
import socketserver
import subprocess
import threading
from contextlib import contextmanager

import pytest

from inputs import YEAR_2100_MS, aof, document as stored_document, module, payload, rdb, text
from lib.cluster import Cluster, environment, released_build, wait_until
from lib.resp import encode
from test_import_files import Rig

DOUBT, UNREPEATABLE = "--json-version", "import an RDB file"
CREATION = "json-auto-create-deep-paths: import an RDB file"
TAGGED = [{"tags": [1]}, {"tags": [1, 2]}, {"tags": []}]
LARGE = 2**63 + 4096
SOURCES = ["7.4.2", "8.0.2", "8.2.2", "8.8.0", None]
# A document, commands for it, and for each of the SOURCES the result or a part of the error.
CASES = [
    ({"a": 1}, "JSON.DEL $.a", [{}, None, None, None, DOUBT]),
    ([1, 2], "JSON.FORGET $[?(@>0)]", [[], None, None, None, DOUBT]),
    ({"a": 1}, "JSON.DEL a; JSON.SET $ [2] NX", [{}, [2], [2], [2], DOUBT]),
    ({"a": [1], "b": 2}, "JSON.DEL $.b; JSON.DEL $.a[?(@==1)]", [{"a": []}] * 5),
    ([1], "JSON.ARRPOP $; JSON.DEL $[0]", [[]] * 5),
    ([1, [5]], "JSON.NUMINCRBY $..[?(@>4)] 1", [[1, [7]]] * 3 + [[1, [6]], DOUBT]),
    (TAGGED, "JSON.DEL $[?(@.tags[*]==1)]", [TAGGED[1:]] * 3 + [TAGGED[2:], DOUBT]),
    ([0] * 12, "JSON.DEL $[1:]", [DOUBT, [0] * 3, [0], [0], DOUBT]),
    ({"a": 0, "ab": 0}, "JSON.SET $.* 1", [DOUBT, {"a": 1, "ab": 0}] + [{"a": 1, "ab": 1}] * 2 + [DOUBT]),
    ([1, 2], "JSON.SET $[-100] 3", [[3, 2]] * 5),
    ([1], "JSON.NUMINCRBY $[0,0] 1", [[3]] * 5),
    ([1, 2, 3], "JSON.DEL $[0,0]", [UNREPEATABLE] * 5),
    ([LARGE, LARGE + 1, 0], f"JSON.DEL $[?(@=={LARGE})]", [[0]] * 5),
    ([[LARGE, LARGE + 1], [1, 1.0], []], "JSON.DEL $[?(@[0]==@[1])]", [[[LARGE, LARGE + 1], []]] * 5),
    ([True, False], "JSON.TOGGLE $[?(@>false)]", [[False, False]] * 5),
    ([[1], [2, 3]], "JSON.ARRPOP $..* 0", [[[], [3]]] * 5),
    ([[[1], [2]]], "JSON.ARRPOP $..*", [[[[]]]] * 5),
    ([[[1]]], "JSON.ARRINSERT $..* 0 7", [UNREPEATABLE] * 3 + [[[7, [7, 1]]], DOUBT]),
    (1, f"JSON.NUMINCRBY $ {LARGE}", [float(LARGE)] * 5),
    (LARGE, "JSON.NUMINCRBY $ 1", [UNREPEATABLE] * 5),
    ([2**63 - 1], "JSON.NUMINCRBY $[0] 1", ["numeric overflow"] * 5),
    ([2], "JSON.NUMPOWBY $[0] -1", [UNREPEATABLE] * 5),
    ([2, 2.0], "JSON.NUMPOWBY $[0] 2; JSON.NUMPOWBY $[1] -1", [[4, 0.5]] * 5),
    ({}, "JSON.MSET $.no.n 1 OTHER $ 1 KEY $.n 2", [{"n": 2}] * 4 + [CREATION]),
    ({"a": [1]}, "JSON.MSET $.a [] OTHER $ 1 KEY $.a[0] 2", [{"a": []}] * 5),
    ({"a": {"n": 1}}, 'JSON.MSET $.a {"n":2} OTHER $ 1 KEY $.a.n 3', [{"a": {"n": 3}}] * 5),
    ({}, "JSON.MSET $.a {} OTHER $ 1 KEY $.a.n 2", [UNREPEATABLE] * 5),
    ([1], "JSON.SET $[0] 2x", ["trailing characters"] * 5),
    ([[1], 2], "JSON.CLEAR $[?(false)]", [[[], 0]] * 4 + [DOUBT]),
    # The versions have different matches here, but the same result.
    ({"a": {"a": 1}, "b": 2}, "JSON.DEL $..a", [{"b": 2}] * 5),
    ({"a": {"a": 1}}, "JSON.SET $..a 2", [{"a": 2}] * 5),
    ({"a": 0, "ab": 1}, "JSON.SET $.* 1", [{"a": 1, "ab": 1}] * 5),
    ({"a": [[1]], "b": 1}, "JSON.ARRAPPEND $.*[?(@!=0)] 2", [{"a": [[1, 2]], "b": 1}] * 5),
    ([[[1]]], "JSON.ARRINSERT $..* 1 7", [[[[1, 7], 7]]] * 5),
    ([[[1, 2], 3, 4]], "JSON.ARRPOP $..* -2", [[[[2], 4]]] * 5),
    ([[0, [1]]], "JSON.ARRINSERT $..* 1 7", [UNREPEATABLE] * 3 + [[[0, 7, [1, 7]]], DOUBT]),
]
EMPTYING = ("JSON.SET d $ [1]", "JSON.DEL d $[0]")


@pytest.fixture(scope="module")
def old_cluster(build, shards):
    with Cluster(build, shards, options=["--max-feature-level=5"]) as shared:
        yield shared


@pytest.fixture(params=["cluster", "old_cluster"], ids=["level-6", "level-5"])
def rig(request, build, shards, tmp_path):
    return Rig(request.getfixturevalue(request.param), tmp_path)


@pytest.fixture
def old(old_cluster, tmp_path):
    return Rig(old_cluster, tmp_path)


def check(rig, version, document, line, wanted, note=""):
    """Imports one command for a document. wanted is the result, or a part of the error."""
    first = [] if document is None else [["JSON.SET", "d", "$", json.dumps(document)]]
    data = preamble(version) + aof(*first, line.replace(" ", " d ", 1))
    rig.empty()
    if isinstance(wanted, str):
        rig.load(data, 1, wanted)
    else:
        rig.load(data, 0, note)
        assert json.loads(rig("JSON.GET", "d") or "null") == wanted, (version, line)


def preamble(version: str | None, name: bytes = b"redis-ver") -> bytes:
    return b"" if version is None else rdb(b"\xfa" + text(name) + text(version.encode()))


@pytest.mark.parametrize("version", SOURCES)
def test_commands_have_the_results_of_their_version(rig, version):
    commands, wanted = [], {}
    for number, (document, lines, results) in enumerate(CASES):
        key = rig.cluster.key_in(1, f"case{number}-")
        wanted[key] = results[SOURCES.index(version)]
        commands.append(["JSON.SET", key, "$", json.dumps(document)])
        for line in lines.split("; "):
            line = line.replace("KEY", key).replace("OTHER", rig.cluster.key_in(2))
            commands.append(line.replace(" ", f" {key} ", 1))
        if isinstance(error := wanted[key], str):
            rig.load(preamble(version) + aof(*commands[-len(lines.split("; ")) - 1:]), 1, error)
            rig.empty()
            del commands[-len(lines.split("; ")) - 1:], wanted[key]
    rig.load(preamble(version) + aof(*commands))
    for key, result in wanted.items():
        assert json.dumps(json.loads(rig("JSON.GET", key) or "null")) == json.dumps(result), key


@pytest.mark.parametrize("version", ["6.2.6", "7.4.2", "8.8.0"])
def test_paths_that_the_source_may_have_read_differently_are_refused(rig, version):
    texts = ["3", "é", "a\\b", "€", "Жук"]
    # A document, a path, and the first version that is known to give the result that follows.
    for document, path, since, result in (
            (["مرحبا", "שלום ✓", "3"], r'$[?(@=~"^\\d+$")]', "7.4.2", ["مرحبا", "שלום ✓"]),
            (["٣™", "Bob"], '$[?(@=~"(?i)^b")]', "7.4.2", ["٣™"]),
            (["\u212a", "k"], '$[?(@=~"(?i)k")]', "never", None),
            ([{"a": "x"}, {"a": "y"}], r'$[?(@.a=="x" || @.a=="\u00e9")]', "6.2.6", [{"a": "y"}]),
            ([{"a": "x"}, 0], r'$[?(@.a=="x" || @.a=="\"")]', "6.2.6", [0]),
            ([{"a": "x"}, {"a": "\\n"}], r'$[?(@.a=="x" || @.a=="\n")]', "never", None),
            ([{"a\\": 1}, 0], r'$[?(@["a\\"]==1)]', "7.4.2", [0]),
            ([{"a": 1}, {"a": 2}, 0], "$[?(@.a==1)]", "6.2.6", [{"a": 2}, 0]),
            ([{"a": 1, "b": 0}, {"a": 2}], "$[?(@.a>0 && @.b)]", "6.2.6", [{"a": 2}]),
            ([1, 2, 3], "$[0,2]", "6.2.6", [2]),
            ([{"a": 1}, {"a": 1}, 0], "$[?(@.a>0 && @.a<2)]", "7.4.2", [0]),
            ([{"a": 1}, {"a": 2}, {}], "$[?(@.a!=1)]", "7.4.2", [{"a": 1}]),
            ([{"a": 1}, [{"a": 1}]], "$[?(@.a==1)]", "7.4.2", [[{"a": 1}]]),
            ([{"a": 1}, [{"a": 1}]], "$.*[?(@.a==1)]", "7.4.2", [{"a": 1}, []]),
            ([{"a": 1}, 0], "$[?(@.a>0 && @.a<2 && @.a)]", "7.4.2", [0]),
            (["3", "٣"], r'$[?(@=~"\\d")]', "never", None),
            (["ς"], '$[?(@=~"(?i)σ")]', "never", None),
            (["s"], '$[?(@=~"(?i)ſ")]', "never", None),
            (["a।"], r'$[?(@=~"a\\b")]', "never", None),
            ({"a\n": 1, "z": 0}, r'$["a\n"]', "never", None),
            (["é"], r'$[?(@=="\u00e9")]', "never", None),
            ({"a\\": 1, "z": 0}, r'$["a\\"]', "8.8.0", {"z": 0}),
            (['"', 0], r'$[?(@=="\"")]', "8.8.0", [0]),
            (["٣", "σ"], '$[?(@=~"[0-9σ]")]', "7.4.2", ["٣"]),
            (texts, r'$[?(@=~"^\\w+$" || @=="a\\b")]', "7.4.2", ["€"]),
            ([1, 2], "$[0]", "6.2.6", [2])):
        commands = aof(["JSON.SET", "d", "$", json.dumps(document)], ["JSON.DEL", "d", path])
        if version < since:
            rig.load(preamble(version) + commands, 1, UNREPEATABLE)
        else:
            rig.load(preamble(version) + commands)
            assert json.loads(rig("JSON.GET", "d")) == result, path
        rig.empty()


def test_clear_changes_the_scalars_that_its_version_changed(rig):
    mixed = [[1], 2, "a", True, None]
    # A document, a path, the results of 2.0.6, 2.0.7 and 2.0.9, and whether all that record it agree.
    for document, path, results, is_certain in (
            (mixed, "$.*", [[[], 2, "a", True, None], [[], 0, "", False, None], [[], 0, "a", True, None]], False),
            ([[1], 2], "$.*", [[[], 2], [[], 0], [[], 0]], False),
            ("a", "", ["a", "", "a"], False),
            (mixed, "$[1]", [mixed] + [[[1], 0, "a", True, None]] * 2, True),
            ([[1], 0, "", False], "$.*", [[[], 0, "", False]] * 3, True),
            (mixed, "", [[]] * 3, True)):
        commands = aof(["JSON.SET", "d", "$", json.dumps(document)], f"JSON.CLEAR d {path}".strip())
        rig.write("plain", commands)
        for version, result in zip(("2.0.6", "2.0.7", "2.0.9"), results):
            rig.run(f"import plain --force --json-version {version}")
            assert rig("JSON.GET", "d") == json.dumps(result, separators=",:").encode(), (version, path)
        for head, is_taken in ((preamble("6.2.6"), is_certain), (b"", is_certain), (preamble("7.2.4"), True)):
            rig.empty()
            rig.load(head + commands, *(() if is_taken else (1, DOUBT)))
            assert json.loads(rig("JSON.GET", "d")) == (results[-1] if is_taken else document), path
    rig.empty()
    rig.load(preamble("8.1.0", b"valkey-ver") + aof('JSON.SET d $ [true]', "JSON.CLEAR d $[0]"), 1, DOUBT)


def test_the_version_comes_from_the_base_or_the_option(rig):
    rig.write("parts/a.aof.1.base.rdb", preamble("8.2.2"))
    rig.write("parts/a.aof.1.incr.aof", aof(EMPTYING[0]))
    rig.write("parts/a.aof.2.incr.aof", aof(EMPTYING[1]))
    rig.write("plain", aof(*EMPTYING))
    rig.write("valkey", preamble("8.1.0", b"valkey-ver") + aof(*EMPTYING))
    for arguments, keys in (("parts/*", ""), ("plain --json-version 8.2.1", ""), ("valkey", "d"),
                            ("plain --json-version 2.8.9", "d"), ("parts/* --json-version 2.8.9", "d")):
        rig.run(f"import {arguments} --force")
        assert rig.keys() == keys, arguments
    rig.run("import parts/* plain --force", 1, DOUBT)
    rig.run("import plain --json-version new", 2, "such as 2.8.9")
    rig.empty()
    rig.load(preamble("7.4.2") + aof(EMPTYING[0], "JSON.DEL d $[?(@==1)]"), 0, "before 2.8.18")


def test_valkey_adds_the_last_member_to_every_object(rig):
    """The results follow Selector::traverseToObjectMember and processFilterResult of valkey-json."""
    head = preamble("8.1.0", b"valkey-ver") + aof('JSON.SET d $ [{"n":1},{"m":2},3]')
    for line, wanted in (("JSON.SET d $[*].n 5", [{"n": 5}, {"m": 2, "n": 5}, 3]),
                         ("JSON.SET d $[*].x 5 NX", [{"n": 1, "x": 5}, {"m": 2, "x": 5}, 3]),
                         ("JSON.SET d $[?(@.m==2)].n 5", [{"n": 1}, {"m": 2, "n": 5}, 3]),
                         ("JSON.MSET d $[*].n 5 d $[0].y 6", [{"n": 5, "y": 6}, {"m": 2, "n": 5}, 3]),
                         ("JSON.SET d $..n 5", [{"n": 5}, {"m": 2}, 3])):
        rig.empty()
        rig.load(head + aof(line))
        assert json.loads(rig("JSON.GET", "d")) == wanted, line
    rig.empty()
    rig.load(head + aof("JSON.SET d $[0][?(@.n==1)].n 5"), 1, DOUBT)


def test_a_command_fails_if_the_source_may_have_created_its_path(rig):
    some = {"p": {"n": 1}, "q": {}}
    for version in ("8.12.0", None):
        for document, line, wanted in (
                ({"a": {}}, "JSON.SET $.a.b.c 5", CREATION),
                ({}, 'JSON.MERGE a["b.c"] 5', CREATION),
                ({}, "JSON.MSET $.x 1 d .a.b 5", CREATION),
                (None, "JSON.SET $.a 5", CREATION),
                ({}, "JSON.NUMINCRBY $.a 5", CREATION),
                ([{}], 'JSON.STRAPPEND $[0].a "x"', CREATION),
                ({}, "JSON.ARRAPPEND $.a.b 5", CREATION),
                ({}, "JSON.ARRINSERT $.a 0 5", CREATION),
                (some, "JSON.SET $.*.n 5", CREATION),
                (some, "JSON.SET $.*.n 5 NX", CREATION),
                ({"p": {"n": 1}}, "JSON.NUMINCRBY $..n 5", CREATION),
                ({"n": {}}, "JSON.MERGE $..n {}", CREATION),
                ({"a": {}}, "JSON.SET $.a.b 5", {"a": {"b": 5}}),
                ({"a": 3}, "JSON.MSET $.a.b.c 5 d $.x 1", {"a": 3, "x": 1}),
                (some, "JSON.SET $.*.n 5 XX", {"p": {"n": 5}, "q": {}}),
                (some, "JSON.NUMMULTBY $.*.n 5", {"p": {"n": 5}, "q": {}}),
                ([{"n": [1]}, {}], "JSON.ARRINSERT $.*.n 1 5", [{"n": [1, 5]}, {}]),
                ([{"n": 1}, 2, {}], "JSON.NUMINCRBY $[:2].n 5", [{"n": 6}, 2, {}]),
                ([{"n": 1}, {}], "JSON.SET $[?(@.n==1)].n 5", [{"n": 5}, {}]),
                ({"n": 1, "p": {"n": 2}}, "JSON.NUMINCRBY ..n 1", {"n": 2, "p": {"n": 3}})):
            if version or wanted is not CREATION or not re.search(r"\*|\.\.", line):
                check(rig, version, document, line, wanted)
    check(rig, None, some, "JSON.SET $.*.n 5", {"p": {"n": 5}, "q": {}}, DOUBT)
    check(rig, "8.12.0", {"a": {"b": {"c": 1}}}, "JSON.MSET $.a {} d $.a.b.c 5", CREATION)
    check(rig, "255.255.255", some, "JSON.SET $.*.n 5", CREATION)
    check(rig, "8.10.0", some, "JSON.SET $.*.n 5", {"p": {"n": 5}, "q": {}})
    # Nothing is created within a value that is replaced.
    check(rig, "8.12.0", {"n": {"x": {}}}, "JSON.SET $..n 5", {"n": 5})
    check(rig, "8.12.0", {"n": {"x": {}}}, "JSON.MERGE $..n 5", {"n": 5})


def test_a_path_with_a_line_break_is_replayed_too(rig):
    rig.load(preamble("8.8.0") + aof(EMPTYING[0], ["JSON.DEL", "d", "$[?(@==1\n)]"]))
    assert rig("EXISTS", "d") == 0


def test_an_unknown_version_may_have_had_the_early_filters(rig):
    check(rig, None, [{"a": 1}, {"a": 2}, {}], "JSON.DEL $[?(@.a!=1)]", DOUBT)
    check(rig, None, [{"a": 1}, [{"a": 1}]], "JSON.DEL $[?(@.a==1)]", DOUBT)
    check(rig, None, [{"a": 1}, {"a": 2}], "JSON.DEL $[?(@.a!=1)]", [{"a": 1}])
    # The early filters select nothing here, so such a source would not have recorded the command.
    check(rig, None, {"x": {"a": 1}, "y": 2}, "JSON.DEL $[?(@.a==1)]", {"y": 2})
    check(rig, None, [1, 2], "JSON.DEL $[?(@>1)]", [1], "2.4.3 or later; name its version with --json-version")


def test_a_command_sees_the_earlier_commands_of_its_batch(rig):
    """The preamble's documents are in the cluster, and the commands are still on their way."""
    a, b, bump = "{k}a", "{k}b", "JSON.NUMINCRBY {k}a $[?(@>0)] 1"
    stored = rdb(b"\xfa" + text(b"redis-ver") + text(b"8.8.0"), stored_document(a.encode(), "[1]"),
                 stored_document(b.encode(), "[10]"), b"\xfe\1", stored_document(a.encode(), "[20]"))
    cases = [
        ([f"JSON.ARRAPPEND {a} $ 5"], "[2,6]"),
        ([f"JSON.ARRAPPEND {b} $ 5", f"RENAME {b} {a}"], "[11,6]"),
        ([bump, f"COPY {a} {b} REPLACE", bump, f"RENAME {b} {a}"], "[3]"),
        ([f"DEL {b} {a}", f"JSON.SET {a} $ [5] NX"], "[6]"),
        ([f"JSON.DEL {a} $[0]", f"JSON.SET {a} $ [5] NX"], "[6]"),
        ([f"JSON.MSET {b} $[0] 3 {a} $ [5]"], "[6]"),
        ([["RESTORE", a, 0, payload(b"\7" + module("ReJSON-RL", 3, b"[5]"), 11), "REPLACE"]], "[6]"),
        ([f"SUNIONSTORE {a} {{k}}none", f"JSON.SET {a} $ [5] NX"], "[6]"),
        ([f"SETNX {a} x", f"PEXPIREAT {a} 1", f"PERSIST {a}", f"SPUBLISH {a} x"], "[2]"),
        (["HSET {k}c f 1", f"RENAMENX {a} {{k}}c"], "[2]"),
        (["RPUSH {k}c 1", "LPOP {k}c", f"RENAMENX {a} {{k}}c", f"JSON.SET {a} $ [5] NX"], "[6]"),
        (["FLUSHALL", f"JSON.SET {a} $ [5] NX"], "[6]"),
        (["SELECT 1", bump, "SELECT 0"], "[2]"),
        ([f"DEL {a}", "SELECT 1", f"MOVE {a} 0", "SELECT 0"], "[21]"),
        ([f"COPY {b} {a} DB 1 REPLACE", "SELECT 1"], "[1]")]
    if len(rig.cluster.shards) == 1:
        cases += [(["SWAPDB 0 1"], "[21]"),
                  ([bump, ["EVAL", f"redis.call('JSON.ARRAPPEND', '{a}', '$', 5)", 0]], "[3,6]")]
    for commands, wanted in cases:
        rig.empty()
        rig.load(stored + aof(*commands, bump))
        assert rig("JSON.GET", a).decode() == wanted, commands
    rig.empty()
    rig.load(stored + aof(f"SET {a} x", bump), 1, "wrong Redis type")
    rig.empty()
    rig.load(stored + aof(f"LPOP {a}", bump), 1, "WRONGTYPE")
    assert rig("JSON.GET", a) == b"[2]"


def test_a_document_keeps_its_numbers_order_and_expiry(rig):
    numbers = f"[1.0,-0.0,0.30000000000000004,5e-324,1.7976931348623157e308,{2**64 - 1},{-2**63}]"
    # The name with a backslash makes an import at level 5 send the whole document.
    for name in ("a", "", "a\n'\u00e9", 'a"', "a\\"):
        members = f'"z":{numbers},{json.dumps(name)}:{{"n":1,"x":0,"m":2,"l":3}}'
        rig.empty()
        rig.load(preamble("8.8.0") + aof(["JSON.SET", "d", "$", f"{{{members}}}"],
                                         f"PEXPIREAT d {YEAR_2100_MS}"))
        wanted = rig("JSON.GET", "d").replace(b'"n":1,"x":0,"m":2,"l":3', b'"n":1.1,"l":3,"m":2')
        rig.write("log", preamble("8.8.0") + aof(["RESTORE", "d", YEAR_2100_MS, rig("DUMP", "d"), "ABSTTL"],
                                                 "JSON.NUMINCRBY d $..n 0.1", "JSON.DEL d $..x"))
        rig.run("import log --force", 0, "3 changes")
        assert (rig("JSON.GET", "d"), rig("PEXPIRETIME", "d")) == (wanted, YEAR_2100_MS), name


def count_calls(rig, verb):
    return sum(int(re.match(r"calls=(\d+)", node.info().get(f"cmdstat_{verb}", "calls=0"))[1])
               for node in rig.cluster.nodes)


def test_level_5_reads_a_document_once_for_a_batch_and_needs_no_scripts(old):
    old("ACL", "SETUSER", "mover", "reset", "on", ">word", "~*", "+@all", "-@scripting")
    start = preamble("8.8.0") + aof('JSON.SET d $ {"a":{"b":0}}')
    for line, reads, wanted in (("JSON.SET d $.a.b 7", 0, b"7"), ("JSON.NUMINCRBY d $[?(@.b>=0)].b 1", 2, b"3000")):
        old.write("log", start + aof(*[line] * 3000, "JSON.SET e $ [1]"))
        before = count_calls(old, "json.get")
        old.run("import log --force --user mover -a word", 0, "3002 changes")
        assert count_calls(old, "json.get") - before == reads and old("JSON.GET", "d", ".a.b") == wanted
    old.write("log", preamble("8.8.0") + aof(*EMPTYING))
    old.run("import log --force --user mover -a word")
    old.fill()
    old("ACL", "SETUSER", "mover", "-json.get")
    old.refuses("import log --user mover -a word", "NOPERM")


def test_level_5_sends_no_effects_of_trials(old):
    """The possible versions have different matches, so the command runs once for each of them."""
    padding = "x" * 1000  # so that the effects are shorter than the document
    check(old, None, [{"a": [[1], 2, 3]}, padding], "JSON.DEL $[0].a..[0]", [{"a": [2, 3]}, padding])


def test_level_5_refuses_a_command_whose_document_it_cannot_read(old):
    old("CONFIG", "SET", "command-max-steps", 1000000)
    stored = rdb(stored_document(b"d", json.dumps(["x" * 100000] * 100)))
    old.load(stored + aof("JSON.DEL d $[0]"), 1, "command-max-steps")
    assert old("JSON.ARRLEN", "d") == 100


def test_level_5_replaces_a_document_that_exceeds_one_argument(old):
    for node in old.cluster.nodes:
        node.ask("CONFIG", "SET", "proto-max-bulk-len", "1mb")
    wanted = {"a\\": {"n": 2}, "long": ["x" * 300000] * 5}
    stored = rdb(stored_document(b"d", json.dumps(wanted | {"a\\": {"n": 1}})))
    old.load(stored + aof("JSON.NUMINCRBY d $..n 1"))
    assert json.loads(old("JSON.GET", "d")) == wanted
    for node in old.cluster.nodes:
        node.ask("CONFIG", "SET", "proto-max-bulk-len", "512mb")


@pytest.mark.one_topology(1, "the import does not depend on the version of other shards")
@pytest.mark.long
def test_nodes_of_version_0_4_0_get_the_same_documents(build, shards, tmp_path):
    with Cluster(released_build("b946359b") or pytest.skip("this clone has no history")) as cluster:
        cluster.build = build  # for quorumctl
        rig = Rig(cluster, tmp_path)
        test_commands_have_the_results_of_their_version(rig, "8.0.2")
        test_a_document_keeps_its_numbers_order_and_expiry(rig)


class Source(socketserver.StreamRequestHandler):
    """Plays Redis 7.4.2 with the server's version of RedisJSON, and replicates its commands."""

    def handle(self) -> None:
        dump = preamble("7.4.2")
        info = f"role:master\r\nmodule:name=ReJSON,ver={self.server.version},api=1\r\n"
        while line := self.rfile.readline():
            words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
            if words[0] == b"PSYNC":
                self.server.feed = self.wfile
                self.wfile.write(b"+FULLRESYNC %s 0\r\n$%d\r\n%s%s" % (b"1" * 40, len(dump), dump, self.server.commands))
            elif words[0] == b"CONFIG" and words[2].startswith(b"json"):
                self.wfile.write(encode(words[2], "no"))
            elif words[:2] != [b"REPLCONF", b"ACK"]:
                self.wfile.write(encode(info)[4:] if words[0] == b"INFO" else b"+OK\r\n")


@contextmanager
def following(rig, version, commands):
    """Runs a live import, and yields its source."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Source) as server:
        server.version, server.commands, server.daemon_threads = version, commands, True
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        process = subprocess.Popen(
            [rig.cluster.build / "quorumctl", "import", f"redis://127.0.0.1:{server.server_address[1]}",
             "-p", str(rig.cluster.nodes[-1].port)], stdin=subprocess.DEVNULL, env=environment())
        try:
            yield server
        finally:
            process.terminate()
            process.wait()
            server.shutdown()


@pytest.mark.parametrize("version, wanted", [(20808, [b"[]", b"[[7]]"]), (20819, [b"[]", b"[[6]]"]),
                                             (80201, [None, b"[[7]]"]), (81200, [None, b"[[6]]"])])
def test_a_running_source_reports_its_module(rig, version, wanted):
    with following(rig, version, aof(*EMPTYING, "JSON.SET n $ [[5]]", "JSON.NUMINCRBY n $..[?(@>4)] 1",
                                     'JSON.SET m $ [{"a":1},{}]', "JSON.SET m $.*.a 2")):
        wait_until("the changes arrive",
                   lambda: rig("JSON.MGET", "d", "n", "m", ".") == [*wanted, b'[{"a":2},{}]'])


def test_a_transaction_stays_whole_and_the_level_may_rise(new_cluster, tmp_path):
    rig = Rig(new_cluster(options=["--max-feature-level=5"]), tmp_path)
    twice = "JSON.NUMINCRBY {k}n $..[?(@>4)] 1"  # only the old filters match twice
    with following(rig, 20808, aof("JSON.SET {k}m $ [[5]]")) as source:
        wait_until("the document arrives", lambda: rig("EXISTS", "{k}m"))
        before = count_calls(rig, "exec")
        source.feed.write(aof("MULTI", "RENAME {k}m {k}n", twice, twice, "EXEC"))
        wait_until("the transaction arrives", lambda: rig("JSON.GET", "{k}n") == b"[[9]]")
        assert count_calls(rig, "exec") == before + 1
        for node in rig.cluster.nodes:
            node.ask("CONFIG", "SET", "max-feature-level", 6)
        wait_until("the level rises", lambda: all(n.info()["raft_level"] == "6" for n in rig.cluster.nodes))
        source.feed.write(aof(twice))
        wait_until("the change arrives", lambda: rig("JSON.GET", "{k}n") == b"[[11]]")
