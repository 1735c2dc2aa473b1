"""test_spanning_scripts.py -- nodes notice scripts whose keys span slots, and quorumctl names them."""

import hashlib
import json

import pytest

from lib.cluster import slot_of, wait_until
from lib.resp import fields

CLUSTER = {"nodes": [2, 1, 1]}
READ_ARGUMENTS = "for _, key in ipairs(ARGV) do redis.call('exists', key) end return 1"
CALL_ARGUMENTS = "return redis.call(unpack(ARGV))"
QUEUE = "--[[\n  Adds a job.\n]]\nredis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])"


def digest(text):
    return hashlib.sha1(text.encode()).hexdigest()


def listed(node):
    rows = [fields(row) for row in node.ask("QUORUM", "SPANNING-SCRIPTS")]
    return {row["name"]: row for row in rows}


def examples(node):
    (row,) = node.ask("QUORUM", "SPANNING-SCRIPTS")
    return row[row.index(b"keys") + 1]


def counts(row):
    return row["calls"], row["examined"], row["spanning"]


def reset(cluster):
    for node in cluster.nodes:
        node.ask("CONFIG", "RESETSTAT")


def expect_sample(cluster, node, send, wanted):
    """A call with a slow command is examined too, so a busy machine may need several rounds."""
    def is_exact():
        reset(cluster)
        send()
        (found,) = map(counts, listed(node).values())
        assert found[0] == wanted[0] and found[1] >= wanted[1] and found[2] >= wanted[2]
        return found == wanted
    wait_until(f"a round has the counts {wanted}", is_exact)


@pytest.fixture
def node(cluster):
    reset(cluster)
    return cluster.running()


@pytest.mark.parametrize("owner", [0, 2], ids=["own", "other"])
@pytest.mark.parametrize("command", ["EVAL", "EVAL_RO", "MULTI"])
def test_an_undeclared_key_is_counted_once_on_the_clients_node(cluster, node, owner, command):
    declared, undeclared = cluster.key_in(owner, "declared"), cluster.key_in(owner, "other")
    script = (READ_ARGUMENTS, 1, declared, undeclared)
    client = node.client()
    for words in [("MULTI",), ("EVAL", *script), ("EXEC",)] if command == "MULTI" else [(command, *script)]:
        reply = client.ask(*words)
    assert reply in (1, [1])
    assert counts(listed(node)[digest(READ_ARGUMENTS)]) == (1, 1, 1)
    assert examples(node) == [declared.encode(), undeclared.encode()]
    assert not any(listed(other) for other in cluster.nodes if other is not node)


@pytest.mark.parametrize("owners", [[0, 0], [2, 2], [1, 2]], ids=["own", "other", "two"])
def test_later_calls_are_sampled(cluster, node, owners):
    keys = [cluster.key_in(shard, prefix) for shard, prefix in zip(owners, "ab")]
    client = node.client()
    client.ask("SCRIPT", "LOAD", QUEUE)

    def send(*more):
        for words in [("EVALSHA", digest(QUEUE))] * 130 + list(more):
            client.ask(*words, 2, *keys)
    expect_sample(cluster, node, send, (130, 18, 18))  # the first 16, and calls 62 and 123
    row = listed(node)[digest(QUEUE)]
    assert row["kind"] == "script" and row["text"] == " ".join(QUEUE.split())[:80]
    expect_sample(cluster, node, lambda: send(("EVAL", QUEUE), ("EVALSHA", digest(QUEUE).upper())), (132, 20, 20))
    node.ask("CONFIG", "RESETSTAT")
    assert listed(node) == {}


@pytest.mark.parametrize("owner", [0, 2])
def test_a_script_that_begins_to_span_slots_is_noticed(cluster, node, owner):
    first, second = cluster.key_in(owner, "a"), cluster.key_in(owner, "b")
    client = node.client()
    expect_sample(cluster, node, lambda: [client.ask("EVAL", READ_ARGUMENTS, 1, first, key)
                                          for key in [first] * 30 + [second] * 40], (70, 17, 1))


@pytest.mark.parametrize("keys, shown", [
    (["a:b:1", "a:b:2", "a:b:3"], [0, 1]),
    (["a:b:1", "a:b:2", "a:c", "z", "a:d"], [0, 1, 3]),
    (["{a}:1", "x{a}", "{a}:2", "{b}"], [0, 3, 1]),
])
def test_the_examples_have_the_common_prefix_of_all_keys(node, keys, shown):
    node.client().ask("EVAL", "return 1", len(keys), *keys)
    assert examples(node) == [keys[at].encode() for at in shown]


def test_one_slot_and_missing_code_are_not_listed(node):
    client = node.client()
    client.ask("EVAL", READ_ARGUMENTS, 2, "{q}:a", "{q}:b", "q", "x{q}")
    client.ask("EVAL", "return 1", 0)
    client.ask("EVAL", CALL_ARGUMENTS, 1, "{q}:a", "sort", "{q}:a", "by", "nosort", "get", "#", "get", "{q}:*")
    assert client("EVALSHA", "0" * 40, 2, "a", "b").startswith("NOSCRIPT")
    assert client("FCALL", "absent", 2, "a", "b").startswith("ERR Function not found")
    assert client("EVAL", "return 2", 3, "a", "b").startswith("ERR Number of keys")
    assert listed(node) == {}


def test_functions_are_listed_by_name(node):
    code = "#!lua name=jobs\nredis.register_function('Move', function() return 1 end)"
    client = node.client()
    client.ask("FUNCTION", "LOAD", "REPLACE", code)
    client.ask("FCALL", "Move", 2, "a", "b")
    client.ask("FCALL", "MOVE", 2, "a", "b")
    row = listed(node)["move"]
    assert (row["kind"], row["text"], counts(row)) == ("function", code.replace("\n", " "), (2, 2, 2))


def test_commands_on_all_keys_span_slots_unless_their_pattern_has_a_tag(cluster, node):
    client = node.client()
    for words in [("keys", "{q}:*"), ("scan", 0, "count", 5, "match", "{q}:*")]:
        client.ask("EVAL", CALL_ARGUMENTS, 0, *words)
    assert listed(node) == {}
    for words, advice in [(("keys", "asgi:*"), 'as in "{asgi}:*"'), (("scan", 0), "SCAN locks every shard"),
                          (("flushdb",), "send it outside the script")]:
        client.ask("EVAL", CALL_ARGUMENTS, 0, *words)
        assert listed(node)[digest(CALL_ARGUMENTS)]["all-keys-command"] == words[0]
        assert advice in cluster.control("rebalance", "--dry-run").stdout


def test_sort_patterns_count_as_keys(node):
    node.client().ask("EVAL", CALL_ARGUMENTS, 1, "ids", "sort", "ids", "by", "weight:*")
    assert examples(node) == [b"ids", b"weight:*"]


def test_the_list_is_bounded_and_keeps_the_most_called(node):
    client = node.client()
    for number in [0, 0, *range(100), 1]:
        client.ask("EVAL", f"return {number}", 2, "a", "b")
    rows = listed(node)
    assert set(rows) == {digest(f"return {number}") for number in [0, 1, *range(38, 100)]}
    assert rows[digest("return 0")]["calls"] == 3
    lines = node.cluster.control("rebalance", "--dry-run").stdout.splitlines()
    named = [line for line in lines if line.startswith("hint: script ")]
    assert len(named) == 20 and digest("return 0") in named[0] and "only the 20 most called" in lines[-1]


def test_quorumctl_adds_up_all_nodes_and_suggests_a_tag(cluster, node):
    keys = ["bull:q:wait", "bull:q:17"]
    assert slot_of(keys[0]) != slot_of(keys[1])
    assert "hash slots" not in cluster.control("doctor").stdout + cluster.control("rebalance", "--dry-run").stdout
    for each in cluster.nodes:
        each.client().ask("EVAL", QUEUE, 2, *keys)
    node.client().ask("EVAL", "return 1", 2, "left", "right")
    calls = len(cluster.nodes)
    doctor, dry_run = cluster.control("doctor"), cluster.control("rebalance", "--dry-run")
    assert dry_run.returncode == 0
    findings = json.loads(cluster.control("doctor", "--json").stdout)["findings"]
    assert [finding["grade"] for finding in findings if "script" in finding["text"]] == ["hint"] * 3
    for text in doctor.stdout, dry_run.stdout, "\n".join("{text}; {remedy}".format(**row) for row in findings):
        assert "2 scripts use keys of several hash slots" in text and "several network round trips" in text
        assert f'script {digest(QUEUE)} ("--[[ Adds a job. ]] redis.call(' in text
        assert (f'in {calls} of {calls} examined calls ({calls} in all), with keys such as "bull:q:wait", '
                '"bull:q:17"; make the common prefix a hash tag, as in "{bull:q}:wait"') in text
        assert '"left", "right"; its keys have no common prefix' in text


def test_binary_and_long_keys_are_shown_safely(cluster, node):
    keys = [b"\x1b[2J\xff\x00\n" + b"\xfe" * 5000, b""]
    node.client().ask("EVAL", b"return 1 -- \x1b\xff", 2, *keys)
    assert examples(node) == [keys[0][:128] + b"... (4879 more bytes)", b""]
    findings = json.loads(cluster.control("doctor", "--json").stdout)["findings"]
    (text,) = [finding["text"] for finding in findings if "spans slots" in finding["text"]]
    assert text.isascii() and text.isprintable() and len(text) < 500
    assert r'"\x1b[2J\xff\x00\n\xfe' in text and text.endswith('"..., ""')


def test_only_administrators_see_the_list(cluster, node):
    node.client().ask("EVAL", "return 1", 2, "secret:a", "secret:b")
    node.ask("ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-@admin")
    client = node.client()
    client.ask("AUTH", "app", "p")
    assert client("QUORUM", "SPANNING-SCRIPTS").startswith("NOPERM")
    shown = cluster.control("doctor", "--user", "app", "-a", "p").stdout
    assert "+quorum|spanning-scripts" in shown and "secret:" not in shown
    node.ask("ACL", "SETUSER", "app", "+quorum|spanning-scripts")
    assert len(client.ask("QUORUM", "SPANNING-SCRIPTS")) == 1
