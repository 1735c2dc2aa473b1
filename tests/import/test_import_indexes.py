"""test_import_indexes.py -- definitions of search indexes move between Redis and Quorum."""

import pytest

from inputs import aof, module, rdb, string
from lib.cluster import Client

NONE = 2**64 - 1
RULE = (b"HASH\0", 1, b"doc:\0", 0, 0, 0, 0, 1.0, 0)
TITLE = (b"title\0", 0, 1, 0, NONE, 0, 1.0)
# This definition and the fields after it say the same.
DEFINITION = """idx ON JSON PREFIX 2 a: b: FILTER @n>1 LANGUAGE german SCORE 0.5 SCORE_FIELD $.s NOFREQS
    STOPWORDS 1 der SCHEMA $.t AS t TEXT WEIGHT 2 NOSTEM SORTABLE $.o AS o TEXT NOINDEX
    $.n AS n NUMERIC INDEXMISSING SORTABLE $.g GEO $.c AS c TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY
    $.v[*] AS v VECTOR HNSW 8 TYPE FLOAT64 DIM 3 DISTANCE_METRIC COSINE M 5
    $.f AS f VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC IP"""
SAVED = (
    b"idx\0", 0xC04B, 7,
    b"t\0", 1, b"$.t\0", 1, 0x23, 0, 0, 2.0,
    b"o\0", 1, b"$.o\0", 1, 0x4, NONE, 0xFFFF, 1.0,
    b"n\0", 1, b"$.n\0", 2, 0x221, 1,
    b"$.g\0", 0, 4, 0, NONE,
    b"c\0", 1, b"$.c\0", 8, 0x100, NONE, 3, b";",
    b"v\0", 1, b"$.v[*]\0", 16, 0, NONE, 24, 2, 1, 0, 1, 3, 2, 1, 1024, 5, 200, 10,
    b"f\0", 1, b"$.f\0", 16, 0, NONE, 4, 0, 3, 2, 1, 0, 1024, 1024,
    b"JSON\0", 2, b"a:\0", b"b:\0", 1, b"@n>1\0", 0, 1, b"$.s\0", 0, 0.5, 9,
    1, b"der", 2**64 - 1000, 1, b"alias\0",
)


def indexes(*each: tuple, version: int = 23) -> bytes:
    return b"\xf7" + module("ft_index0", version, 1, len(each), *(field for one in each for field in one))


def index(name: str, field: tuple = TITLE, flags: int = 0x53, rule: tuple = RULE, more: tuple = ()) -> tuple:
    return (name.encode() + b"\0", flags, 1, *field, *rule, *more, 0, 0)


def in_short_form(record: bytes) -> bytes:
    """inputs.py writes each number from 64 on with 8 bytes, and a server with as few as it can."""
    for number in 0xC04B, 0xFFFF, 0x221, 0x100, 1024, 200:
        short = (0x4000 | number).to_bytes(2) if number < 0x4000 else b"\x80" + number.to_bytes(4)
        record = record.replace(b"\x81" + number.to_bytes(8), short)
    return record


@pytest.fixture
def client(cluster):
    with cluster.client() as connection:
        connection.ask("FLUSHALL")
        yield connection


@pytest.fixture
def load(cluster, tmp_path):
    def run(data: bytes, *options: str, status: int = 0) -> str:
        (tmp_path / "input").write_bytes(data)
        done = cluster.control("import", tmp_path / "input", *options)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr
    return run


@pytest.fixture
def export(cluster, tmp_path):
    def run() -> bytes:
        done = cluster.control("export", tmp_path / "output", "--force")
        assert done.returncode == 0 and "Redis Stack" in done.stdout and "--omit indexes" in done.stdout, done.stderr
        return (tmp_path / "output").read_bytes()
    return run


def names(client: Client) -> str:
    return b" ".join(sorted(n if isinstance(n, bytes) else n.encode() for n in client.ask("FT._LIST"))).decode()


def attributes(client: Client) -> list:
    info = client.ask("FT.INFO", "idx")
    return next(value for name, value in zip(info[::2], info[1::2]) if name in ("attributes", b"attributes"))


def test_a_definition_survives_export_and_import(cluster, client, load, export):
    client.ask("FT.CREATE", *DEFINITION.split())
    client.ask("FT.ALIASADD", "alias", "idx")
    for number in range(20):
        client.ask("JSON.SET", f"a:{number}", "$", f'{{"t":"Haus","n":{number}}}')
    exported, record = export(), in_short_form(indexes(SAVED))
    assert exported.count(record) == 1 and exported.index(record) < exported.index(b"Haus")
    client.ask("FLUSHALL")
    client.ask("FT.CREATE", "old", "SCHEMA", "a", "TAG")
    assert "20 keys, 1 search indexes" in load(exported, "--force")
    assert names(client) == "idx" and record in export()
    assert client.ask("FT.SEARCH", "alias", "@t:haus", "LIMIT", 0, 0) == [18]


def test_synonyms_sounds_and_chinese_survive_export_and_import(client, load, export):
    client.ask(*"FT.CREATE idx LANGUAGE chinese SCHEMA t TEXT PHONETIC dm:en".split())
    client.ask("FT.SYNUPDATE", "idx", "people", "boy", "kid")
    client.ask("FT.SYNUPDATE", "idx", "animals", "goat", "kid")
    client.ask("HSET", "doc", "t", "Smith的boy在北京大学")
    synonyms, exported = client.ask("FT.SYNDUMP", "idx"), export()
    load(exported, "--force")
    assert client.ask("FT.SYNDUMP", "idx") == synonyms
    assert client.ask("FT.SEARCH", "idx", "smyth kid 北京", "NOCONTENT") == [1, b"doc"]


@pytest.mark.one_topology(1, reason="the decoding does not depend on shards")
def test_each_version_is_read(client, load, export):
    vector = (b"v\0", 0, 16, 0, NONE, 8)
    graph = (0, 2, 0, 0, 1000, 7, 8, 9)
    saved = in_short_form(module("ft_index0", 23, *vector, 2, 1, 0, 0, 2, 0, 0, 1024, 7, 8, 9))[9:-1]
    for version, field, rule in (21, (*vector, 1, *graph), RULE), (24, (*vector, 2, 1, 0, *graph), (*RULE, 0)):
        client.ask("FT.CREATE", f"idx{version}", "SCHEMA", "replaced", "TAG")
        load(rdb(indexes(index(f"idx{version}", field, 0x8053, rule), version=version)))
    exported = export()
    assert exported.count(saved) == 2 and b"replaced" not in exported


@pytest.mark.one_topology(1, reason="the decoding does not depend on shards")
@pytest.mark.parametrize("version", [25, 26, 27])
def test_the_vector_fields_of_later_versions_are_read(client, load, version):
    rest = "TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP"
    graph = f"HNSW 14 {rest} M 7 EF_CONSTRUCTION 8 EF_RUNTIME 9 EPSILON 0.5"
    for saved, words in [((0, 0, 2, 1, 0), f"FLAT 6 {rest}"),
                         ((2, 1, 0, 0, 2, 1, 0, 7, 8, 9, 0.5, *[1] * (version >= 27)), graph),
                         ((2, 3, 1024, 0, 2, 1, 0, 4, 14, 8, 1, 9, 0.5), graph)]:
        client.ask("FT.CREATE", "idx", *f"PREFIX 1 doc: SCHEMA v VECTOR {words}".split())
        wanted = attributes(client)
        field = (b"v\0", 0, 16, 0, NONE, 8, *saved)
        output = load(rdb(indexes(index("idx", field, 0x8053, (*RULE, 0)), version=version)), "--force")
        assert "1 search indexes" in output and attributes(client) == wanted
        client.ask("FT.DROPINDEX", "idx")


@pytest.mark.one_topology(1, reason="the decoding does not depend on shards")
def test_the_indexes_of_valkey_are_reported_as_lost(client, load):
    def saved(*sections: bytes) -> bytes:
        record = module("Vk-Search", 1, 2, 0x10000, len(sections), *sections)
        return rdb(string(b"a"), b"\xf7" + record, header=b"VALKEY080")
    assert "create them with FT.CREATE" in load(saved(b"an index"), status=1) and client.ask("GET", "a") == b"v"
    load(saved())


@pytest.mark.one_topology(1, reason="the decoding does not depend on shards")
def test_unsupported_indexes_are_named(client, load):
    data = rdb(indexes(
        index("shapes", (b"s\0", 0, 32, 0, NONE, 1)),
        index("sounds", (b"t\0", 0, 1, 8, NONE, 0, 1.0)),
        index("bytes", (b"v\0", 0, 16, 0, NONE, 2, 0, 4, 2, 0, 0, 1, 1)),
        index("brief", flags=0x253),
        index("chinese", rule=(*RULE[:-1], 4)),
        index("taken"),
        index("synonyms", flags=0x153, more=(1, b"boy\0", 1, b"group\0")),
    ), string(b"a"))
    client.ask("FT.CREATE", "old", "SCHEMA", "a", "TAG")
    client.ask("FT.ALIASADD", "taken", "old")
    assert "--force removes nothing" in load(data, "--force", status=1)
    output = load(data, status=1)
    for cause in "GEOSHAPE", "TEMPORARY", "as an alias":
        assert cause in output
    assert names(client) == "bytes chinese old sounds synonyms" and client.ask("GET", "a") == b"v"
    assert client.ask("FT.SYNDUMP", "synonyms") == [b"boy", [b"group"]]
    assert "1 search indexes of version 28" in load(rdb(indexes(index("later"), version=28)), status=1)


def test_replicated_commands_are_translated(client, load):
    create = "FT._CREATEIFNX {} PREFIX 1 doc: SCHEMA a TAG".format
    output = load(aof(
        create("flushed"), "FLUSHALL", create("idx"), create("idx"), "HSET doc:1 a x b y", "HSET doc:2 b y",
        "FT._ALTERIFNX idx SKIPINITIALSCAN SCHEMA ADD b TAG", "FT._ALTERIFNX idx SCHEMA ADD b TAG",
        "FT._ALIASADDIFNX one idx", "FT._ALIASADDIFNX one idx", "FT.ALIASUPDATE two idx",
        "FT._ALIASDELIFX two", "FT._ALIASDELIFX two", "_" + create("b"), create("c"), create("d"),
        "SELECT 3", "FT._DROPINDEXIFX b _FORCEKEEPDOCS", "FT._DROPIFX c KEEPDOCS", "FT._DROPINDEXIFX d",
        "FT._DROPINDEXIFX d"))
    assert "not taken: 0" in output and names(client) == "idx"
    assert client.ask("FT.SEARCH", "one", "@b:{y}", "LIMIT", 0, 0) == [2]
    assert "no such index" in client.text("FT.SEARCH", "two", "*")
    refused = aof("FT._CREATEIFNX shapes SCHEMA s GEOSHAPE")
    assert "GEOSHAPE is not supported" in load(refused, "--force", status=1) and names(client) == "idx"

    dropping = aof(create("idx"), "HSET doc:1 a x", "SET other 1", "FT._DROPIFX idx")
    load(dropping, "--force")
    assert names(client) == "" and client.ask("KEYS", "*") == [b"other"]
