"""test_search_text.py -- synonyms, sounds, Chinese, suggestions and FT.ADD on real nodes."""

import random

import pytest

from lib.cluster import Cluster, eventually, slot_of


@pytest.fixture
def client(cluster):
    with cluster.client(1) as connection:
        connection.ask("FLUSHALL")
        yield connection


def fill(client, definition, *texts):
    client.ask("FT.CREATE", "i", *definition.split())
    for number, text in enumerate(texts):
        client.ask("HSET", number, "t", text)


def found(client, query, *options):
    return sorted(map(int, client.ask("FT.SEARCH", "i", query, "NOCONTENT", *options)[1:]))


def highlighted(client, query):
    return client.ask("FT.SEARCH", "i", query, "HIGHLIGHT", "TAGS", "[", "]")[2][1].decode()


def test_synonyms_apply_at_once_on_every_shard(cluster, client):
    fill(client, "SCHEMA t TEXT", "a small boy", "the Child", "a goat", "kid")
    client.ask("FT.SYNUPDATE", "i", "people", "boy", "child", "kid")
    client.ask("FT.SYNUPDATE", "i", "animals", "goat", "kid")
    for node in cluster.nodes:
        assert [found(node, word) for word in ("boy", "goat", "kid", "-boy")] == [[0, 1, 3], [2, 3], [0, 1, 2, 3], [2]]
    assert found(client, "boy", "VERBATIM") == found(client, "small child", "SLOP", 0) == [0]
    assert highlighted(client, "small child") == "a [small] [boy]"


def test_words_are_found_by_their_sound(client):
    fill(client, "SCHEMA t TEXT PHONETIC dm:en u TEXT", "John Smith", "Jon", "Mary")
    client.ask("HSET", 3, "u", "John")
    assert found(client, "jon") == [0, 1]
    assert found(client, "jon=>{$phonetic:false}") == found(client, "jon", "VERBATIM") == [1]
    assert highlighted(client, "smyth") == "John [Smith]"
    assert "does not support phonetics" in client.text("FT.SEARCH", "i", "@u:jon=>{$phonetic:true}")


def test_an_added_field_has_sounds(client):
    fill(client, "SCHEMA u TEXT", "Smith")
    client.ask("HSET", 1, "u", "Smith")
    client.ask("FT.SYNUPDATE", "i", "g", "smith", "metalworker")
    assert found(client, "metalworker") == [1]
    client.ask(*"FT.ALTER i SCHEMA ADD t TEXT PHONETIC dm:en".split())
    assert (found(client, "smyth"), found(client, "metalworker")) == ([0], [0, 1])


def test_chinese_words_are_found_within_sentences(client):
    fill(client, "LANGUAGE chinese SCHEMA t TEXT", "数据库测试很重要", "测试Redis数据", "据说数学很难")
    assert [found(client, word) for word in ("数据库", "数据", "测试数据", "redis", "据数")] == [[0], [0, 1], [0, 1], [1], []]
    assert highlighted(client, "数据库") == "[数据库]测试很重要"


CHINESE = ["女 纯棉 运动鞋 白色", "这本书介绍猫的常见疾病", "价格￥199包邮", "手机｜Nova｜新品", "ＡＢＣ公司２０２４", "上海的数据库",
           "数据仓库", "好评❤️great😀", "维生素 Ａ", "运费 动物 鞋"]


def test_chinese_queries_with_short_words_symbols_and_full_width(client):
    fill(client, "LANGUAGE chinese SCHEMA t TEXT k TAG", *CHINESE)
    expected = {"运动鞋女": [0], "白色女运动鞋": [0], "运动鞋": [0], "运动鞋男": [], "猫疾病": [1], "199": [2], "１９９": [2], "￥199": [2],
                "nova": [3], '"手机 nova"': [3], "手机｜nova": [3], "手机 ｜ 新品": [3], "abc": [4], "ＡＢ*": [4], "2024": [4],
                '"ａｂｃ公司"': [4], '"数据库"': [5], "%数据库%": [5, 6], "%数剧库%": [5], "%%上每的数剧库%%": [5], "%上每的数剧库%": [],
                "%nove新品%": [3], "great": [7], "😀": [7], "维生素 Ａ": [8]}
    assert {query: found(client, query) for query in expected} == expected
    assert client.ask("FT.SEARCH", "i", "数据库", "NOCONTENT", "SCORER", "DISMAX") == [2, b"5", b"6"]
    assert (highlighted(client, "abc"), highlighted(client, "199")) == ("[ＡＢＣ]公司２０２４", "价格￥[199]包邮")
    client.ask("HSET", 20, "k", "ＡＢ")
    assert (found(client, "@k:{ＡＢ}"), found(client, "@k:{ab}")) == ([20], [])


def test_other_languages_keep_their_symbols_and_widths(client):
    fill(client, "SCHEMA t TEXT", "€199", "ＡＢＣ")
    assert [found(client, word) for word in ("199", "€199", "abc", "ａｂｃ")] == [[], [0], [], [1]]


def test_curly_apostrophes_in_fuzzy_and_wildcard_terms(client):
    fill(client, "SCHEMA t TEXT", "O’Brien", "Brown")
    assert found(client, "%o’brian%", "DIALECT", 2) == found(client, "w'o’br?en'", "DIALECT", 2) == [0]


def test_the_default_dialect_holds_on_every_shard(cluster, client):
    fill(client, "SCHEMA t TEXT", *["x y", "y", "z"] * 3)
    try:
        client.ask("FT.CONFIG", "SET", "DEFAULT_DIALECT", 2)
        assert [found(node, "-x y") for node in cluster.nodes] == [[1, 4, 7]] * len(cluster.nodes)
    finally:
        client.ask("FT.CONFIG", "SET", "DEFAULT_DIALECT", 1)
    assert found(client, "-x y") == [1, 2, 4, 5, 7, 8]


def test_transactions_and_scripts_span_shards(cluster, client):
    fill(client, "SCHEMA t TEXT")
    keys = [cluster.key_in(shard) for shard in range(3)]
    additions = [("FT.ADD", "i", key, 1, "FIELDS", "t", "x") for key in keys]
    assert client.pipeline([["MULTI"], *additions, ["EXEC"]])[-1] == [b"OK"] * 3
    assert client.ask("FT.MGET", "i", *keys, "none") == [[b"t", b"x"]] * 3 + [None]
    script = """for _, key in ipairs(KEYS) do
        redis.call('FT.DEL', 'i', key)
        redis.call('FT.SUGADD', key, 'Lima', 1)
        redis.call('FT.SUGADD', key, 'Lille', 2) end"""
    client.ask("EVAL", script, 3, *keys)
    assert client.ask("FT.SEARCH", "i", "x") == [0]
    script = "redis.call('FT.SUGADD', KEYS[1], 'Lima', 5, 'INCR') redis.call('FT.SUGDEL', KEYS[2], 'Lima') " \
             "return {redis.call('FT.SUGGET', KEYS[1], 'li'), redis.call('FT.SUGGET', KEYS[2], 'li')}"
    assert client.ask("EVAL", script, 2, *keys[:2]) == [[b"Lima", b"Lille"], [b"Lille"]]


def test_a_transaction_with_ft_add_is_never_applied_in_part(cluster, client):
    fill(client, "SCHEMA t TEXT")
    keys = [cluster.key_in(shard) for shard in range(3)]
    additions = [("FT.ADD", "i", key, 1, "FIELDS", "t", "x") for key in keys]
    reply = client.pipeline([["MULTI"], *additions, ["FT.DROPINDEX", "i"], ["EXEC"]])[-1]
    assert reply == [b"OK"] * 4
    client("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
    script = "redis.call('FT.DEL', 'i', KEYS[1]) redis.call('FLUSHALL') " \
             "return redis.pcall('FT.ADD', 'i', KEYS[1], 1, 'FIELDS', 't', 'x')"
    assert "Unknown index name" in client.text("EVAL", script, 3, *keys)
    assert client.ask("DBSIZE") == 0


def begins_within_one_edit(text, prefix):
    return any(text.startswith(prefix[:i] + letter + prefix[i + skipped:])
               for i in range(len(prefix)) for letter in ("", *"abcä") for skipped in (0, 1))


def test_suggestions_agree_with_a_scan_after_a_move_and_a_restore(cluster, client, shards):
    draw = random.Random(1)
    texts = {"".join(draw.choices("abcä", k=draw.randint(1, 7))) for _ in range(1500)}
    key = cluster.key_in(0)
    client.pipeline(("FT.SUGADD", key, text, 1) for text in texts)
    if shards > 1:
        cluster.move(slot_of(key), 1)
    client.ask("RESTORE", "copy", 0, client.ask("DUMP", key))
    for prefix in draw.sample(sorted(texts), 12):
        exact = client.ask("FT.SUGGET", key, prefix, "MAX", 2000)
        fuzzy = client.ask("FT.SUGGET", "copy", prefix, "MAX", 2000, "FUZZY")
        assert sorted(exact) == sorted(text.encode() for text in texts if text.startswith(prefix))
        assert sorted(fuzzy) == sorted(text.encode() for text in texts if begins_within_one_edit(text, prefix))
    if shards > 1:
        cluster.move(slot_of(key), 0)


def test_a_backup_has_synonyms_and_suggestions(cluster, client):
    fill(client, "SCHEMA t TEXT", "boy")
    client.ask("FT.SYNUPDATE", "i", "people", "boy", "child")
    client.ask("FT.SUGADD", "s", "Lima", 1, "PAYLOAD", "Peru")
    backup, restored = cluster.directory / "backup", Cluster(cluster.build)
    node = restored.nodes[0]
    eventually("there is a backup", lambda: cluster.control("backup", backup).returncode == 0)
    done = cluster.control("restore", backup, node.data, "--id", node.name, "--raft", f"127.0.0.1:{node.raft}")
    assert done.returncode == 0, done.stderr
    with restored:
        assert node.ask("FT.SUGGET", "s", "l", "WITHPAYLOADS") == [b"Lima", b"Peru"]
        assert eventually("the index is built", lambda: found(node, "child")) == [0]


def test_the_features_wait_for_level_6_and_then_obey_earlier_rules(new_cluster):
    cluster = new_cluster(1, ["--max-feature-level=5"])
    node = cluster.running()
    node.ask("CONFIG", "SET", "json-and-search", "yes")
    node.ask("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all", "-@write")
    node.ask("ACL", "SETUSER", "searcher", "on", ">pw", "~*", "+@search")
    node.ask("FT.CREATE", "i", "SCHEMA", "t", "TEXT")
    lines = ["FT.SUGADD s a 1", "FT.ADD i d 1 FIELDS t a", "FT.SYNUPDATE i g a", "FT.CONFIG SET DEFAULT_DIALECT 2"]
    for line in lines:
        assert "not supported by all nodes yet" in node.text(*line.split())
    refusal = node.text(*"FT.ALTER i SCHEMA ADD p TEXT PHONETIC dm:en".split())
    assert "PHONETIC is not supported" in refusal.replace("'", "")
    script = "redis.call('SET', 'e', '') return redis.pcall('FT.SEARCH', 'i', '*').err"
    assert node.text("EVAL", script, 0).endswith("pass the keys to a separate script")  # as in 0.4.0
    for each in cluster.nodes:
        each.ask("CONFIG", "SET", "max-feature-level", 0)
    eventually("the level rises", lambda: node.text("FT.SUGLEN", "s") == "0")
    for line in lines:
        assert "no permissions" in node.text("ACL", "DRYRUN", "reader", *line.split())
        assert node.text("ACL", "DRYRUN", "searcher", *line.split()) == "OK"
