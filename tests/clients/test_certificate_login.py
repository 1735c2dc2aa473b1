"""test_certificate_login.py -- tls-auth-clients-user on the Redis ports, over HTTPS and in quorumctl."""

import http.client
import json
import ssl
import subprocess

import pytest

from lib.cluster import Client, Cluster, eventually, fields, free_port, quorumctl

CLUSTER = {"options": ["--requirepass=secret", "--request-timeout=30000"], "login": ["secret"]}
ALL = ("on", "~*", "&*", "+@all")


class Secured:
    """A CA, and the TLS options and ports of one node."""

    def __init__(self, directory):
        self.directory, self.port, self.https = directory, free_port(), free_port()
        self.ca = None
        self.ca = self.issue("ca")
        own = self.issue("service", "DNS:localhost,URI:spiffe://service")
        self.options = {"tls-cert-file": own, "tls-key-file": own, "tls-ca-cert-file": self.ca,
                        "tls-auth-clients": "optional", "tls-auth-clients-user": "cn",
                        "tls-port": self.port, "https": self.https}

    def issue(self, name, alternatives=""):
        path = self.directory / f"{name}.pem"
        path.write_bytes(subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-utf8",
             "-subj", f"/CN={name}", "-keyout", "-", *(["-CA", self.ca, "-CAkey", self.ca] if self.ca else []),
             *(["-addext", f"subjectAltName={alternatives}"] if alternatives else [])],
            check=True, capture_output=True).stdout)
        return path

    def context(self, *names):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        if names:
            context.load_cert_chain(self.directory / "service.pem" if names == ("service",) else self.issue(*names))
        return context

    def client(self, *names):
        return Client(self.port, tls=self.context(*names))

    def web(self, *names):
        connection = http.client.HTTPSConnection("localhost", self.https, context=self.context(*names), timeout=60)

        def status(path, body=None, **headers):
            connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
            response = connection.getresponse()
            print(response.read())
            return response.status
        return status

    def flags(self):
        return [f"--{name}={value}" for name, value in self.options.items()]


@pytest.fixture
def node(cluster):
    return cluster.running(1)


@pytest.fixture
def tls(node, tmp_path):
    secured = Secured(tmp_path)
    node.ask("CONFIG", "SET", *(word for pair in secured.options.items() for word in pair))
    node.ask("CONFIG", "RESETSTAT")
    return secured


def test_a_certificate_has_the_rights_of_its_user(cluster, node, tls, tmp_path):
    node.ask("CONFIG", "SET", "audit-log", tmp_path / "audit.log", "audit-log-events", "denied admin writes")
    assert node.ask("CONFIG", "GET", "tls-auth-clients-user")[1] == b"CN"
    cluster.client().ask("ACL", "SETUSER", "zoë", "on", "~app*", "+@all")
    keys = [cluster.key_in(shard, "app") for shard in range(3)]
    node.ask("CONFIG", "SET", "plain-port", plain := free_port())
    for port in (tls.port, plain):
        client = Client(port, tls=tls.context("zoë"))
        assert client.ask("MSET", *(word for key in keys for word in (key, "x" * 100000))) == b"OK"
        assert client.text("GET", "other").startswith("NOPERM")
        for key in keys:
            assert "can't access" in client.text("EVAL", f"return redis.call('GET', '{{{key}}}')", 1, key)
    assert client.text("AUTH", "wrong").startswith("WRONGPASS") and client.text("ACL", "WHOAMI") == "zoë"
    assert client.pipeline([("AUTH", "secret"), ("ACL", "WHOAMI")]) == [b"OK", b"default"]
    assert tls.client("zoë").pipeline([("RESET",), ("PING",)])[1].startswith("NOAUTH")
    assert fields(tls.client("zoë").ask("HELLO", 2))["proto"] == 2

    web = tls.web("zoë")
    assert web("/put", {"key": keys[0], "value": "v"}) == 200
    assert [web(f"/get?key={key}") for key in (*keys, "other")] == [200, 200, 200, 403]
    assert web("/get?key=other", Authorization="Bearer secret") in (200, 404)
    assert web("/status", Authorization="Bearer wrong") == 401
    node.ask("ACL", "SETUSER", "zoë", "off")
    assert web("/status") == 401
    eventually("the audit log names the user", lambda: {("login", "resp"), ("denied", "resp"), ("denied", "http")} <= {
        (line["event"], line["via"]) for line in map(json.loads, (tmp_path / "audit.log").read_text().split("\n")[:-1])
        if line["user"] == "zoë"})


def test_other_certificates_need_a_password(cluster, node, tls):
    node.ask("ACL", "SETUSER", "disabled", *ALL, "off")
    node.ask("CONFIG", "SET", "tls-peer-names", "peer-*")
    joined = cluster.start([cluster.prepare_member(len(cluster.shards) - 1)])[0]
    eventually("the node knows the new member", lambda: len(cluster.shards) == 1 or joined.name in str(node.shards()))
    of_nodes = [("service",), (node.name,), (joined.name,), ("peer-7",), ("host", "IP:127.0.0.1")]
    for names in of_nodes:
        node.ask("ACL", "SETUSER", names[0], *ALL)
    for names in [("unknown",), ("disabled",), *of_nodes]:
        client = tls.client(*names)
        assert client.text("PING").startswith("NOAUTH") and tls.web(*names)("/status") == 401
        client.ask("AUTH", "secret")
        entry = fields(client.ask("ACL", "LOG", 1)[0])
        assert (entry["reason"], entry["username"], entry["count"]) == ("tls-cert", names[0], 2)
    assert tls.client().text("PING").startswith("NOAUTH") and tls.client("host").ask("PING")
    node.ask("CONFIG", "SET", "tls-auth-clients-user", "off")
    assert tls.client("host").text("PING").startswith("NOAUTH")
    assert node.info("stats")["acl_access_denied_tls_cert"] == "14"


def test_the_first_uri_of_an_enabled_user_logs_in(node, tls):
    node.ask("CONFIG", "SET", "tls-auth-clients-user", "URI")
    for name, state in (("a", "off"), ("b", "on"), ("c", "on"), ("service", "on")):
        node.ask("ACL", "SETUSER", f"spiffe://{name}", *ALL, state)
    assert tls.client("x", ",".join(f"URI:spiffe://{name}" for name in "xabc")).text("ACL", "WHOAMI") == "spiffe://b"
    for name in ("service", "default"):
        assert tls.client(name).text("PING").startswith("NOAUTH")


def test_quorumctl_needs_no_password(build, cluster, tls, tmp_path):
    own = tls.issue("all", "IP:127.0.0.1")
    for each in cluster.nodes:
        options = {**tls.options, "tls-cert-file": own, "tls-key-file": own, "tls-port": free_port(), "https": 0}
        each.ask("CONFIG", "SET", *(word for pair in options.items() for word in pair))
    cluster.client().ask("ACL", "SETUSER", "operator", *ALL)
    pem = tls.issue("operator")
    login = ("-h", "127.0.0.1", "-p", options["tls-port"], "--tls", "--cacert", tls.ca, "--cert", pem, "--key", pem)
    for words in (("status",), ("backup", tmp_path / "backup")):
        eventually(words[0], lambda words=words: quorumctl(build, *words, *login).returncode == 0)


@pytest.mark.one_topology(1, "the first shard has no majority yet")
def test_a_login_waits_for_the_users(build, tmp_path):
    tls = Secured(tmp_path)
    (tmp_path / "users").write_text("user app on ~* +@all\n")
    with Cluster(build, 0, **CLUSTER) as cluster:
        first, second = cluster.prepare(2, f"--aclfile={tmp_path / 'users'}")
        first.start(*tls.flags())
        eventually("the node listens", lambda: first.ask("CONFIG", "SET", "request-timeout", 200))
        assert tls.client("app").pipeline([("AUTH", "secret"), ("PING",)]) == [b"OK", b"PONG"]
        refused = tls.client("app")
        assert refused.text("MULTI").startswith("LOADING") and tls.web("app")("/status") == 503
        with pytest.raises(OSError):
            refused("PING")
        first.ask("CONFIG", "SET", "request-timeout", 60000)
        waiting = tls.client("app")
        waiting.send("ACL", "WHOAMI")
        second.start()
        assert waiting.read() == b"app"


@pytest.mark.one_topology(1, "it adds the second shard itself")
def test_a_new_shard_does_not_take_a_user_for_unknown(new_cluster, tmp_path):
    tls, cluster = Secured(tmp_path), new_cluster()
    cluster.running().ask("ACL", "SETUSER", "app", *ALL)
    cluster.running().pause()
    [added] = cluster.prepare(1, *tls.flags())
    added.start()
    cluster.leader(1)
    assert tls.client("app").text("ACL", "WHOAMI").startswith("LOADING")
    cluster.running().resume()
    context = tls.context("app")
    assert eventually("the users arrive", lambda: Client(tls.port, tls=context).ask("ACL", "WHOAMI")) == b"app"
