"""test_openapi.py -- src/net/http/openapi.json describes the HTTP API completely and correctly.

Real replies are validated against the file. The sources are compared with it as well, which covers
the fields that only appear in rare states, such as quarantine.
"""

import base64
import json
import re

import pytest
from jsonschema import Draft202012Validator, ValidationError

import description
from description import COMPONENTS, PATHS, SOURCES, Node, operation
from lib.cluster import eventually, free_port, wait_until

JSON = {"Accept": "application/json"}
# A call that passes a member's name to the JSON writer, directly or through a helper.
WRITTEN_FIELD = re.compile(r'(?:jsonw|put|add)_\w+\([^()"]*json,\s+"(\w+)"')


# ---- The file and the sources ----


def test_the_schemas_and_examples_are_valid():
    for schema in COMPONENTS["schemas"].values():
        Draft202012Validator.check_schema(schema)
    for path in PATHS:
        for content in operation(path)[1].get("requestBody", {}).get("content", {}).values():
            description.validate(content["example"], content["schema"])


def test_an_undescribed_field_is_noticed():
    with pytest.raises(ValidationError):
        description.validate({"ok": True, "new": 1}, COMPONENTS["schemas"]["Ok"])


def routes():
    """Returns (path, method, access, handler) for each path in the router's table."""
    router = (SOURCES / "http_router.c").read_text()
    rows = re.findall(r'\{"(/[^"]*)",\s+(\w+)_ONLY,\s+HTTP_(\w+),[^}]*\s(\w+)\}', router)
    assert len(rows) == router.count('{"/'), "a row of the router's table was not understood"
    return rows


def test_every_route_is_described():
    served = {(path, method, access == "GUARDED") for path, method, access, _ in routes()}
    described = {(p, operation(p)[0], operation(p)[1].get("security") != []) for p in PATHS}
    assert served == described, f"the router and openapi.json differ in {served ^ described}"


def test_every_input_is_described():
    table = (SOURCES / "http_ignored.c").read_text()
    inputs = {
        handler: re.findall(r'"([^"]*)"', columns)
        for handler, columns in re.findall(r'\{(http_\w+),\s+("[^}]*)\}', table)
    }
    for path, _, _, handler in routes():
        members, *parameters = inputs.get(handler, [""])
        described = operation(path)[1]
        in_query = {p["name"] for p in described.get("parameters", []) if p["in"] == "query"}
        assert in_query == set(" ".join(parameters).split()), f"the parameters of {path}"
        in_body = description.property_names(described.get("requestBody"))
        assert in_body == set(members.split()), f"the body of {path}"


def test_every_field_in_the_sources_is_described():
    written = set()
    for source in SOURCES.glob("*.c"):
        written |= set(WRITTEN_FIELD.findall(source.read_text()))
    assert {"ok", "quarantine", "httpsAddr"} <= written, "the sources were not understood"
    missing = written - description.property_names([r["responses"] for p in PATHS.values()
                                                    for r in p.values()])
    assert not missing, f"openapi.json lacks the fields {missing}"


# ---- Real replies ----


def use_data(node):
    node.ask(200, "/put", {"key": "k", "value": "v", "ttl": 99.5})
    node.ask(200, "/put", {"key": "binary", "value": "/w==", "encoding": "base64"})
    node.ask(200, "/put?db=3", b'{"key": "a", "value": "1", "TTL": 5}')
    for query in ("k", "k&ttl=true", "binary&ttl=true", "k&local=true&index=1&unknown=1"):
        node.ask(200, f"/get?key={query}")
    node.ask(200, "/delete?key=a", b"unread")
    node.ask(200, "/cmd", ["HSET", "hash", "field", "value"])
    node.ask(200, "/cmd?unknown=1", ["HGETALL", "hash"])
    node.ask(200, "/cmd", ["GET", "binary"])
    node.ask(200, "/cmd", ["EVAL", "return string.rep('x', 100000)", "0"])  # streamed


def use_memory(node):
    """A node samples its own shard, which has the tag b."""
    node.ask(200, "/cmd", ["SET", "long:{b}" + "k" * 300, "v"])
    node.ask(200, "/cmd?encoding=base64", ["U0VU", "/zp7Yn0=", "dg=="])  # SET \xff:{b} v
    report = node.ask(200, "/memory?unknown=1")
    assert b"keyLength" in report and b'"prefix":"/zo=","encoding"' in report, report
    node.ask(200, "/memory?db=0&samples=1&prefix=long:&encoding=base64")
    node.ask(400, "/memory?samples=0")


def use_feed(node, start):
    node.ask(200, "/cmd?db=1", ["SET", "flushed", "v"])
    node.ask(200, "/cmd?encoding=base64", ["U0VU", "/w==", "/w=="])  # SET \xff \xff
    node.ask(200, "/cmd?db=1", ["FLUSHDB"])
    node.ask(200, f"/changes?after={start}")
    assert b"keyEncoding" in node.ask(200, f"/changes?after={start}&values=true")


def use_monitoring(node):
    for target in ("/status", "/health", "/version", "/metrics", "/cluster/members", "/livez",
                   "/readyz?verbose", "/status?unknown=1", "/cluster/shards"):
        node.ask(200, target)
    node.ask(200, "/livez", headers=JSON)
    node.ask(200, "/readyz", headers=JSON)
    wait_until("there is a sample", lambda: json.loads(node.ask(200, "/history"))["samples"])
    assert node.ask(200, "/openapi.json") == description.FILE.read_bytes(), "the build is stale"


def change_members(node):
    first, second = (f"127.0.0.1:{free_port()}" for _ in range(2))
    node.ask(200, "/cluster/add", {"nodeId": "new", "raftAddr": first, "learner": True})
    node.ask(409, "/cluster/add", {"nodeId": "new", "raftAddr": second})
    node.ask(200, "/cluster/members")
    node.ask(200, "/status")
    node.ask(409, "/cluster/promote", {"nodeId": "new"})
    node.ask(200, "/cluster/promote", {"nodeId": "node-1"})
    node.ask(200, "/cluster/demote", {"nodeId": "new"})
    node.ask(200, "/cluster/remove", {"nodeId": "new"})
    node.ask(404, "/cluster/remove", {"nodeId": "new"})


def make_mistakes(node):
    for path in PATHS:
        method, described = operation(path)
        node.ask(405, path, method="GET" if method == "POST" else "POST")
        node.ask(400, f"{path}?%zz")
        if "requestBody" in described:
            node.ask(400, path, b"{,")
            node.ask(400, path, b"{}")
            node.ask(413, path, headers={"Content-Length": str(1 << 40)})
            node.ask(415, path, b"{}", {"Content-Type": "text/plain"})
    node.ask(404, "/nothing", method="GET")
    node.ask(404, "/get?key=nothing&unknown=1")
    node.ask(409, "/get?key=hash")
    node.ask(409, "/cmd", ["GET", "hash"])
    node.ask(400, "/cmd", ["MULTI"])
    node.ask(400, "/changes?after=x")
    node.ask(200, "/put", {"key": "a", "value": "1"}, {"Idempotency-Key": "once"})
    node.ask(422, "/delete?key=a", headers={"Idempotency-Key": "once"})


def test_a_cluster_replies_as_described(new_cluster, shards):
    cluster = new_cluster((2, 1, 1), first_leads=True)
    leader, follower = (Node(node.http) for node in cluster.shards[0])
    for step in (use_data, use_memory, use_monitoring, change_members, make_mistakes):
        step(leader)
    use_feed(leader, cluster.client().ask("QUORUM", "CHANGES")[1].decode())
    leader.ask(200 if shards == 1 else 400, "/backup")  # only quorumctl backs up several shards
    use_monitoring(follower)
    follower.ask(307, "/get?key=b&redirect=true")
    follower.ask(307, "/put?redirect=true", {"key": "b"})
    assert set(PATHS) - leader.succeeded == (set() if shards == 1 else {"/backup"})
    leader.ask(200, "/cmd", ["CONFIG", "SET", "request-timeout", "500"])
    cluster.nodes[1].kill()
    leader.ask((503, 504), "/put", {"key": "b"})  # 503 if it has already stepped down
    wait_until("it steps down", lambda: not json.loads(leader.ask(200, "/status"))["isLeader"])
    leader.ask(503, "/get?key=b")
    leader.ask(503, "/readyz")
    leader.ask(503, "/readyz", headers=JSON)


def try_examples(node, name, following, leader):
    """The key b belongs to the shard of these nodes."""
    ok, value = b'{"ok":true}', b'{"ok":true,"value":"world"}'
    status = node.ask(200, "/status").decode()
    leads, state = ("true", "Leader") if node is leader else ("false", "Follower")
    assert f'{{"nodeId":"{name}","isLeader":{leads},"leader":"node-1"' in status
    assert f'"state":"{state}","peers":[' in status
    for key in ("hello", "foo", "b"):
        assert node.ask(200, "/put", {"key": key, "value": "world"}).rstrip() == ok
        assert following.ask(200, f"/get?key={key}").rstrip() == value
        assert node.ask(200, f"/get?key={key}&local=true").rstrip() == value
        assert node.ask(200, f"/delete?key={key}").rstrip() == ok
        assert following.ask(404, f"/get?key={key}").rstrip() == b'{"ok":false,"error":"key not found"}'
        assert node.ask(200, f"/delete?key={key}").rstrip() == ok
    reply = node.ask(404 if node is leader else 307, "/get?key=b&redirect=true").decode()
    if node is not leader:
        assert reply.startswith('{"ok":false,"error":"not leader","leader":"node-1"')
        assert '"redirect":"http://' in reply
        assert re.match(rf"http://.*:{leader.port}/get\?key=b", node.headers["Location"])
    assert node.ask(200, "/health").rstrip() == ok
    assert b'],"details":[{"id":"node-' in node.ask(200, "/cluster/members")


def try_bad_requests(node):
    for request, body, status, error in (
        ("GET /nothing", None, 404, "not found"),
        ("GET /put", None, 405, "use POST"),
        ("GET /delete?key=k", None, 405, "use POST"),
        ("POST /get?key=k", {}, 405, "use GET"),
        ("POST /put", b'{"key":', 400, "invalid JSON.*"),
        ("POST /put", {"value": "v"}, 400, "missing key"),
        ("GET /get", None, 400, "missing key"),
        ("POST /delete", None, 400, "missing key"),
        ("GET /get?key=a&key=b", None, 400, "repeated key.*"),
        ("POST /cluster/add", {"nodeId": 4, "raftAddr": "localhost:9004"}, 400, "invalid JSON.*"),
        ("POST /cluster/add", {"nodeId": "node-4"}, 400, "nodeId and raftAddr required"),
        ("POST /cluster/remove", {"nodeId": "node-4"}, 404, "NOMEMBER .*"),
        ("POST /cluster/remove", {}, 400, "nodeId required"),
    ):
        method, target = request.split()
        reply = node.ask(status, target, body, method=method).decode().rstrip()
        start = '{"ok":false,"error":"' + error.removesuffix(".*")
        assert reply.startswith(start) if error.endswith(".*") else reply == start + '"}', (request, reply)
    node.ask(405, "/put", method="GET")
    assert node.headers["Allow"] == "POST"
    # H17: a page of another site, which a browser announces.
    node.ask(403, "/put", {"key": "forged", "value": "v"}, {"Origin": "http://example.org"})
    node.ask(404, "/get?key=forged")


def test_every_node_gives_the_documented_replies(new_cluster):
    cluster = new_cluster((3, 1, 1), first_leads=True)
    nodes = [Node(member.http) for member in cluster.shards[0]]
    for number, node in enumerate(nodes, 1):
        try_examples(node, f"node-{number}", nodes[number % 3], nodes[0])
        try_bad_requests(node)


def test_refusals_are_as_described(new_cluster):
    cluster = new_cluster()
    node = Node(cluster.nodes[-1].http)
    node.ask(409, "/cluster/remove", {"nodeId": "node-1"})
    node.ask(409, "/cluster/demote", {"nodeId": "node-1"})
    node.ask(200, "/cmd", ["ACL", "SETUSER", "idle", "on", ">secret"])
    node.ask(200, "/cmd", ["ACL", "SETUSER", "default", ">secret"])
    idle = {"Authorization": "Basic " + base64.b64encode(b"idle:secret").decode()}
    for path in PATHS:
        described = operation(path)[1]
        if described.get("security") == []:
            node.ask(200, path)
            continue
        body = described.get("requestBody", {}).get("content", {}).get("application/json", {})
        node.ask(401, f"{path}?key=k", body.get("example"))
        node.ask(403, f"{path}?key=k", body.get("example"), idle)


def a_removed_shard_names_the_owner(removed, first):
    owner = f"http://127.0.0.1:{first.port}"
    for target, body in (("/get?key=foo", None), ("/get?key=foo&ttl=true&local=true", None),
                         ("/put?", {"key": "foo"}), ("/delete?key=foo", None), ("/cmd?", ["INCR", "foo"])):
        reply = json.loads(removed.ask(421, target, body))
        assert (reply["slot"], reply["shard"], reply["owner"]) == (12182, 0, owner), reply
        target += "redirect=true" if target.endswith("?") else "&redirect=true"
        assert json.loads(removed.ask(307, target, body))["redirect"] == owner + target
    imitation = "return {err='WRONGSHARD slot 1 belongs to shard 1 at example.test:80'}"
    assert set(json.loads(first.ask(421, "/cmd?redirect=true", ["EVAL", imitation, "0"]))) == {"ok", "error"}


@pytest.mark.one_topology(1, "the test adds a shard and removes it")
def test_shards_reply_as_described(new_cluster):
    cluster = new_cluster(cluster_enabled=True)
    cluster.add_shard()
    first, second = (Node(node.http) for node in cluster.nodes)
    cluster.move("12182", 1)
    view = json.loads(second.ask(200, "/cluster/shards"))
    assert [(shard["slots"], shard["online"]) for shard in view["shards"]] == [
        ("0-12181,12183-16383", True), ("12182", True)], view
    assert (view["shard"], view["moves"][-1]["outcome"]) == (1, "done"), view
    assert json.loads(second.ask(200, "/status"))["shard"] == 1
    cluster.move("12182", 0)
    cluster.running(0).ask("QUORUM", "REMOVE-SHARD", 1)
    eventually("it knows of its removal", lambda: cluster.running(1).shards()["standing"] == "removed")
    assert b"shard was removed" in second.ask(503, "/readyz")
    assert json.loads(second.ask(200, "/status"))["shardStanding"] == "removed"
    a_removed_shard_names_the_owner(second, first)
