"""test_system_libraries.py -- writes give the same results, whichever libraries a node's system has."""

import ctypes
import hashlib
import struct

import pytest

from lib.cluster import eventually

ONE_NODE = pytest.mark.one_topology(1, "one node computes the result")
TINY = "0x2.8000000000001p-1074"


def test_another_stemmer_is_reported_and_changes_no_data(new_cluster, build, shards):
    cluster = new_cluster(3 if shards == 1 else 1)
    usual, odd = cluster.nodes[0], cluster.nodes[-1]
    assert "raft_difference0" not in usual.info("raft")
    odd.environment = {"LD_PRELOAD": str(build / "no_stems_preload.so")}
    odd.restart()
    for node in (usual, odd):
        eventually("the difference is reported", lambda: "libstemmer" in node.info("raft").get("raft_difference0", ""))
    cluster.settle()
    with odd.client() as client:
        key = cluster.key_in(2)
        client.ask("FT.CREATE", "books", "SCHEMA", "title", "TEXT")
        query = ["FT.SEARCH", "books", "walks", "NOCONTENT"]
        assert client.pipeline([["MULTI"], ["HSET", key, "title", "walking"], query, ["EXEC"]])[-1] == [1, [0]]
        assert "search" in client.text("EVAL", "redis.call('SET', 'n', redis.call(unpack(ARGV))[1])", 0, *query)
        assert client.ask("GET", "n") is None
    odd.environment = {}
    odd.restart()
    eventually("the difference is gone", lambda: "raft_difference0" not in usual.info("raft"))
    assert eventually("the index is built", lambda: usual.ask(*query)) == [1, key.encode()]


@ONE_NODE
def test_digests_need_no_provider_of_openssl(new_cluster, tmp_path):
    config = tmp_path / "openssl.cnf"
    config.write_text("openssl_conf = init\n[init]\nalg_section = rules\n[rules]\ndefault_properties = fips=yes\n")
    node = new_cluster().nodes[0]
    node.environment = {"OPENSSL_CONF": str(config)}
    node.restart()
    assert node.text("EVAL", "return redis.sha1hex('abc')", 0) == hashlib.sha1(b"abc").hexdigest()
    node.ask("ACL", "SETUSER", "ann", ">abc")
    assert [hashlib.sha256(b"abc").hexdigest().encode()] in node.ask("ACL", "GETUSER", "ann")


def parse(node, expression):
    return struct.unpack("<d", node.ask("EVAL", f"return struct.pack('<d', {expression})", 0))[0]


@ONE_NODE
def test_scripts_read_numbers_alike_with_every_c_library(cluster):
    node = cluster.running()
    assert parse(node, f"tonumber(' {TINY} ')") == float.fromhex(TINY)
    for text in (f"{(5 * 2**51 + 1) * 5**1126}e-1126", f"-{(2**53 + 1) * 5**1128}e-1128", "-0.0", "1e-999", "3e-310"):
        for expression in (f"tonumber('{text}')", f"cjson.decode('[{text}]')[1]", f"'{text}' * 1"):
            assert parse(node, expression).hex() == float(text).hex()
    assert node.ask("EVAL", "return {tonumber('11', 2), tonumber('0b11', 2) or -1, tonumber('-') or -1}", 0) == [3, -1, -1]


@ONE_NODE
def test_below_level_7_scripts_round_as_earlier_releases_do(new_cluster):
    strtod = ctypes.CDLL(None).strtod
    strtod.restype = ctypes.c_double
    assert parse(new_cluster(1, ["--max-feature-level=6"]).running(), f"tonumber('{TINY}')") == strtod(TINY.encode(), None)
