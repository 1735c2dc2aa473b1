"""test_health.py -- causes the condition of each health rule, and follows the printed remedy."""

import json
import math
import re
import resource
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from lib.cluster import (
    DIES_WITH_PARENT,
    Cluster,
    Node,
    environment,
    eventually,
    free_port,
    quorumctl,
    released_build,
    wait_until,
)
from lib.disks import Disk
from quarantine.test_quarantine import Cluster as Supervised
from routine.test_certificates import issue, postdate

ROOT = Path(__file__).parents[2]
RULES = {row.split(",")[0]: row for row in (ROOT / "src/health/rule_table.h").read_text().split("\nRULE(")[1:]}
CAUSED: set[str] = set()
MB = 1 << 20
one_shard = pytest.mark.one_topology(1, "the rule is about one shard")
sharded = pytest.mark.one_topology(3, "the rule is about other shards")


def served(node: Node) -> dict[str, str]:
    """The node's findings with their remedies, by rule."""
    info = node.info("health")
    return {info[f"health_rule{i}"]: f"{info[f'health_text{i}']}; {info[f'health_remedy{i}']}" for i in range(len(info) // 4)}


def printed(node: Node, command: str) -> dict[str, str]:
    login = ["-a", *node.cluster.login] if node.cluster.login else []
    report = json.loads(node.cluster.control(command, "--json", "-p", node.port, *login).stdout or "{}")
    return {found.get("rule"): f"{found['text']}; {found['remedy']}"
            for part in report.get("shards", [report]) for found in part.get("findings", [])}


class Health:
    def __init__(self) -> None:
        self.seen: set[str] = set()
        self.cured: set[str] = set()

    def shows(self, node: Node, rule: str, pattern: str, only_quorumctl: bool = False) -> re.Match:
        """Waits until INFO, the metrics, status and doctor report the rule with a matching text."""
        sources = [] if only_quorumctl else [lambda: served(node)]
        if "ADVICE" in RULES[rule]:
            sources = [lambda: printed(node, "doctor")]
        elif "SECOND_HAND" not in RULES[rule]:
            sources += [lambda: printed(node, "status"), lambda: printed(node, "doctor")]
        for source in sources:
            found = wait_until(f"{rule} says '{pattern}'", lambda source=source: re.search(pattern, source().get(rule, "")),
                               OSError, seconds=120 if rule == "archive_lags" else 60)
        if not only_quorumctl and re.search("WARNING|PROBLEM", RULES[rule]):
            login = {"Authorization": f"Bearer {node.cluster.login[0]}"} if node.cluster.login else {}
            eventually("the metric counts it", lambda: re.search(
                f'quorum_health_findings{{rule="{rule}"}} [1-9]', node.open("/metrics", **login).read().decode()))
        self.seen.add(rule)
        return found

    def clears(self, node: Node, *rules: str) -> None:
        command = "doctor" if "ADVICE" in RULES[rules[0]] else "status"
        eventually(f"{rules} end", lambda: not served(node).keys() & rules and not printed(node, command).keys() & rules)
        self.cured |= self.seen & set(rules)


@pytest.fixture
def health(request):
    watcher = Health()
    yield watcher
    assert watcher.cured == request.function.rules, "the test must see each of its rules begin and end"


def causes(*rules: str):
    def mark(test):
        CAUSED.update(rules)
        test.rules = set(rules)
        return pytest.mark.usefixtures("health")(test)
    return mark


@pytest.mark.one_topology(0, "it starts no node")
def test_each_rule_has_a_test_and_an_alert():
    assert set(RULES) == CAUSED
    alerts = {text.split()[0]: text for text in (ROOT / "conf/prometheus/alerts.yml").read_text().split("- alert:")[1:]}
    selected = {name: "|".join(re.findall(r'rule=~?"(.*?)"', text)).split("|") for name, text in alerts.items() if "rule=" in text}
    assert set().union(*selected.values()) <= set(RULES)
    fields = set(re.findall(r"\w+", (ROOT / "src/client/stats/info_fields.txt").read_text()))
    for rule, row in RULES.items():
        [(kind, name)] = re.findall(r'\.(alert|no_alert) = "(.+?)"', row)
        assert kind == "no_alert" or (name in alerts and rule in selected.get(name, [rule])), rule
        assert set(re.findall(r"Quorum[A-Z]\w+", name)) <= set(alerts), rule
        assert set(re.findall(r"{(\w+)}", row)) <= fields | {"1", "2", "node"}, rule


@pytest.mark.one_topology(0, "it starts no node")
@pytest.mark.parametrize(("alert", "noticed_after"), [("QuorumDeploymentIncomplete", 20), ("QuorumExpectedMemberDown", 5)])
def test_the_delays_of_an_alert_add_up_to_less_than_a_minute(build, tmp_path, alert, noticed_after):
    assert quorumctl(build, "init", "--to", tmp_path, "a").returncode == 0
    settings = (tmp_path / "prometheus/prometheus.yml").read_text()
    before, after = (tmp_path / "prometheus/alerts.yml").read_text().split(f"alert: {alert}")
    scrape, *_, evaluation = map(int, re.findall(r"interval: (\d+)s", settings + before.split("- name:")[-1]))
    pending = int(re.search("for: (.*)", after)[1].removesuffix("s"))
    assert noticed_after + scrape + evaluation * (1 + math.ceil(pending / evaluation)) < 60


# ---- Members ----

@one_shard
@pytest.mark.long
@causes("one_voter", "member_missing", "no_tolerance", "tolerance", "member_down", "no_leader", "roles_differ")
def test_members(new_cluster, health):
    cluster = new_cluster(1, ["--expected-members=node-1,node-2,node-3"])
    [first] = cluster.nodes
    assert first.text("CONFIG", "SET", "expected-members", "a\r\nb").startswith("ERR")
    health.shows(first, "one_voter", "add two nodes .*--join")
    health.shows(first, "member_missing", "members: node-2, node-3; start them")
    [second] = cluster.start([cluster.prepare_member()])
    health.shows(first, "no_tolerance", "add a third voter")
    [third] = cluster.start([cluster.prepare_member()])
    health.shows(first, "tolerance", "one failure")
    health.clears(first, "one_voter", "member_missing", "no_tolerance")
    eventually("it is demoted", lambda: cluster.control("demote", "node-2").returncode == 0)
    health.shows(first, "roles_differ", "learners are node-2; .*quorumctl promote")
    eventually("it is promoted", lambda: cluster.control("promote", "node-2").returncode == 0)
    health.clears(first, "roles_differ", "no_tolerance")
    third.kill()
    second.kill()
    health.shows(first, "no_leader", "start the nodes that are down")
    second.start()
    health.clears(first, "no_leader", "tolerance")
    words = health.shows(second, "member_down", "lost, run quorumctl (remove node-3)")[1].split()
    eventually("it is removed", lambda: cluster.control(*words).returncode == 0)
    health.clears(second, "member_down")


def recover(survivor: Node) -> None:
    for node in survivor.cluster.shards[survivor.shard]:
        node.stop()
    done = survivor.cluster.control("recover", survivor.data, "--yes")
    assert done.returncode == 0, done
    survivor.restart("--peers=")


@causes("majority_empty")
@pytest.mark.parametrize("survivor_leads", [False, True])
def test_two_machines_are_replaced(new_cluster, shards, health, survivor_leads):
    """A surviving leader has the time to refill the others before it steps down."""
    cluster = new_cluster([1, 1, 3][-shards:], ["--bootstrap-needs-all=yes", "--election-timeout-min=1500", "--election-timeout-max=2000"])
    nodes = cluster.shards[-1]
    survivor = next(node for node in nodes if (node.info()["raft_role"] == "leader") == survivor_leads)
    lost = [node for node in nodes if node is not survivor]
    key = cluster.key_in(shards - 1)
    eventually("it has the key", lambda: survivor.ask("SET", key, 1) and survivor.ask("GET", key))
    for node in lost:
        node.kill()
        shutil.rmtree(node.data)
    for node in lost:
        node.start()
    for node in nodes:
        health.shows(node, "majority_empty", rf"\({lost[0].name}, {lost[1].name}\).*recover on the data directory of {survivor.name},")
    assert f"directory of {survivor.name}" in cluster.control("status", "-p", survivor.port).stdout
    recover(survivor)
    health.clears(survivor, "majority_empty")
    assert survivor.ask("GET", key) == b"1"


@one_shard
@causes("quarantined", "all_quarantined")
def test_quarantine(build, health):
    with Supervised(build, [build / "quorum-fatal"]) as cluster:
        [node] = cluster.nodes
        cluster.ask(0, "APPEND bad abort")
        cluster.await_quarantine(0)
        health.shows(node, "all_quarantined", "until the quarantine ends")
        cluster.control(*health.shows(node, "quarantined", r"run quorumctl (skip \d+)")[1].split())
        health.clears(node, "quarantined", "all_quarantined")


@one_shard
@pytest.mark.long
@causes("state_lost")
def test_the_only_voter_with_data_is_down(build, health):
    with Supervised(build, [build / "quorum-fatal", build / "quorum", build / "quorum"]) as cluster:
        first, second, _ = cluster.nodes
        cluster.ask(1, "APPEND bad abort")
        index = cluster.await_quarantine(0)
        wait_until("a write succeeds", lambda: cluster.ask(1, "APPEND worse abort")[:1] == ":")
        second.ask("SAVE")
        wait_until("it is forced", lambda: cluster.control_at(2, "skip", index, "-f")[0] == 0)
        wait_until("the first node dies", lambda: not first.is_running())
        health.shows(second, "state_lost", "start the voters that are down", only_quorumctl=True)
        first.binary = build / "quorum"
        first.restart()
        second.wait_ready()
        health.clears(second, "state_lost")


@one_shard
@pytest.mark.long
@causes("versions_differ", "level_held_back", "disk_full")
def test_an_older_node(build, health):
    cluster = Cluster(build, 1, 2)
    new, old = cluster.nodes
    old.binary = (released_build("680aa60e") or pytest.skip("this clone has no history")) / "quorum"
    with cluster:
        health.shows(new, "versions_differ", "node-2 runs 0.5.0.*finish the upgrade")
        health.shows(new, "level_held_back", "node-2; upgrade")
        old.ask("CONFIG", "SET", "disk-free-min", "1000gb")
        health.shows(old, "disk_full", "node-2", only_quorumctl=True)
        old.binary = new.binary
        old.restart()
        health.clears(new, "versions_differ", "level_held_back", "disk_full")


@one_shard
@causes("options_differ")
def test_options_differ(new_cluster, health):
    first, second = new_cluster(2, ["--requirepass=secret"], login=["secret"]).nodes
    second.restart("--requirepass=")
    health.shows(first, "options_differ", "requirepass .*set it on all nodes")
    second.ask("CONFIG", "SET", "requirepass", "secret")
    health.clears(first, "options_differ")


# ---- Deployments and archives ----

@one_shard
def test_a_running_node_gains_the_expectations_of_init(build, tmp_path):
    assert quorumctl(build, "init", "--to", tmp_path, "10.0.0.1", "10.0.0.2", "10.0.0.3", "--shards=3",
                     "--archive=/srv/archive").returncode == 0
    lines = re.findall("(?m)^#.*\n", (tmp_path / "machines/10.0.0.1/0.conf").read_text())
    (file := tmp_path / "node.conf").write_text("timeout 0\n")
    cluster = Cluster(build)
    [node] = cluster.nodes
    node.wrapper = ["sh", "-c", f'exec "$0" {file} "$@"']
    with cluster:
        file.write_text("".join(lines) + "#if-supported a-later-option 1\n#if-supported\n")
        node.signal(signal.SIGHUP)
        eventually("all are missing", lambda: served(node).keys() >= {"member_missing", "shard_missing", "archiver_missing"})
        assert node.info()["expected_archivers"] == "2"


def start_archiver(cluster: Cluster) -> subprocess.Popen:
    archiver = cluster.cleanup.enter_context(subprocess.Popen(
        [*DIES_WITH_PARENT, cluster.build / "quorumctl", "backup", "--follow", "--to", cluster.directory / "archive",
         "-p", str(cluster.running().port)], env=environment()))
    cluster.cleanup.callback(archiver.kill)
    return archiver


@causes("archiver_missing")
def test_an_archiver_that_never_started(new_cluster, health):
    cluster = new_cluster(1, ["--expected-archivers=1"])
    health.shows(cluster.nodes[-1], "archiver_missing", "start it")
    assert "no archiver is running" in cluster.control("status").stdout
    assert cluster.control("status", "--brief").stdout.startswith("degraded")
    start_archiver(cluster)
    health.clears(cluster.nodes[-1], "archiver_missing")


def test_doctor_waits_for_the_archiver_of_a_new_cluster(new_cluster):
    cluster = new_cluster(1, ["--expected-archivers=1"])
    first = cluster.nodes[0]
    with ThreadPoolExecutor() as pool:
        doctor = pool.submit(lambda: (printed(first, "doctor"), first.info()["archivers"]))
        wait([doctor], timeout=1)
        start_archiver(cluster)
        findings, count = doctor.result()
    assert "one_voter" in findings
    assert "archiver_missing" not in findings or count != "-1", "the leader had not counted the archivers yet"


@pytest.mark.long
@causes("standby_archiver_missing", "archiver_missing", "archive_lags")
def test_archivers_that_stop(new_cluster, health):
    cluster = new_cluster(2, ["--expected-archivers=2"], first_leads=True)
    follower = cluster.nodes[-1]
    active = start_archiver(cluster)
    health.shows(follower, "standby_archiver_missing", "start the one that has stopped")
    standby = start_archiver(cluster)
    health.clears(follower, "standby_archiver_missing")
    standby.kill()
    health.shows(follower, "standby_archiver_missing", "no standby")
    active.kill()
    eventually("a key is written", lambda: follower.ask("SET", cluster.key_in(follower.shard), 1))
    health.shows(follower, "archiver_missing", "start it")
    health.shows(follower, "archive_lags", "restart it")
    start_archiver(cluster)
    health.clears(follower, "archiver_missing", "archive_lags")


# ---- Resources ----

@one_shard
@pytest.mark.long
@causes("address_limit_low", "memory_small", "disk_small", "disk_slow")
def test_a_modest_machine(build, tmp_path, health):
    cluster = Cluster(build, options=["--disk-reserve=0", "--maxmemory=32mb", "--maxdata=1gb"])
    [node] = cluster.nodes
    Disk(node, 800)
    node.environment = {"LD_PRELOAD": str(build / "disk_faults_preload.so"), "DISK_FAULTS": f"{tmp_path}/delay-"}
    with cluster:
        for rule, kind, low, remedy, enough in (("address_limit_low", resource.RLIMIT_AS, 1800, "2 GB", 2048),
                                                ("memory_small", resource.RLIMIT_DATA, 400, "512 MB", 512)):
            resource.prlimit(node.pid, kind, (low * MB, resource.RLIM_INFINITY))
            health.shows(node, rule, remedy)
            resource.prlimit(node.pid, kind, (enough * MB, resource.RLIM_INFINITY))
            health.clears(node, rule)
        node.ask("CONFIG", "SET", "maxdata", health.shows(node, "disk_small", r"maxdata to (\d+)", only_quorumctl=True)[1] + "mb")
        (delay := tmp_path / f"delay-{node.pid}").write_text("600")
        node.ask("SET", "key", 1)
        health.shows(node, "disk_slow", "dedicated disk", only_quorumctl=True)
        delay.unlink()
        for _ in range(200):
            node.ask("SET", "key", 1)
        health.clears(node, "disk_small", "disk_slow")


@one_shard
@causes("memory_nearly_full", "data_nearly_full", "pinned_nearly_full", "clients_near_limit")
def test_configured_limits(new_cluster, health):
    [node] = new_cluster(1, ["--maxclients=50"]).nodes

    def follow(rule: str, value: int) -> None:
        node.ask("CONFIG", "SET", health.shows(node, rule, r"raise (\w+)")[1], value)
        health.clears(node, rule)

    idle = [node.client() for _ in range(46)]
    follow("clients_near_limit", 100)
    idle[0].pipeline([("SET", f"{i:4000}", 1) for i in range(4000)])
    node.ask("CONFIG", "SET", "maxmemory", 16 * MB)
    follow("memory_nearly_full", 100 * MB)
    node.ask("CONFIG", "SET", "maxmemory", 12 * MB, "maxdata", 16 * MB)
    follow("data_nearly_full", 200 * MB)
    follow("pinned_nearly_full", 100 * MB)


@one_shard
@pytest.mark.long
@causes("maxmemory_too_high", "safe_limit_near", "safe_limit_reached", "safe_limit_evicts")
def test_the_safe_memory_limit(new_cluster, health):
    [node] = new_cluster(1, ["--maxmemory=1gb"]).nodes

    def give(megabytes: int) -> None:
        resource.prlimit(node.pid, resource.RLIMIT_DATA, (megabytes * MB, resource.RLIM_INFINITY))

    give(400)
    health.shows(node, "maxmemory_too_high", "lower maxmemory")
    node.ask("CONFIG", "SET", "maxmemory", 0)
    health.clears(node, "maxmemory_too_high")
    while "safe_limit_near" not in served(node):
        node.ask("SETRANGE", node.ask("DBSIZE"), MB // 2, "x")
    health.shows(node, "safe_limit_near", "give node-1 more memory")
    give(330)
    health.shows(node, "safe_limit_reached", "give node-1 more memory")
    give(800)
    health.clears(node, "safe_limit_near", "safe_limit_reached")
    node.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "evict-at-safe-limit", "yes")
    give(330)
    health.shows(node, "safe_limit_evicts", "give node-1 more memory")
    give(800)
    health.clears(node, "safe_limit_evicts")


@one_shard
@pytest.mark.long
@causes("disk_full", "disk_short", "snapshot_failed")
def test_a_full_disk(build, health):
    cluster = Cluster(build, options=["--disk-reserve=0", "--disk-free-min=16mb"])
    [node] = cluster.nodes
    disk = Disk(node, 400)
    with cluster:
        node.ask("SETRANGE", "large", 20 * MB, "x")
        filler = disk.fill(5 * MB)
        node.text("BGSAVE")
        health.shows(node, "disk_full", "free up space")
        health.shows(node, "disk_short", "free up disk space")
        command = health.shows(node, "snapshot_failed", r"a full disk.* run (\w+)")[1]
        filler.unlink()
        health.clears(node, "disk_full", "disk_short")
        node.text(command)
        health.clears(node, "snapshot_failed")


@one_shard
@pytest.mark.long
@causes("certificate_early", "certificate_rejected", "certificate_expiring", "certificate_expired")
def test_certificates(build, tmp_path, health):
    files, clock = issue(tmp_path / "tls"), tmp_path / "clock"
    cluster = Cluster(build, options=[f"--tls-port={free_port()}", f"--tls-cert-file={files}/node.crt",
                                      f"--tls-key-file={files}/node.key", f"--tls-ca-cert-file={files}/ca.crt"])
    [node] = cluster.nodes
    node.environment = {"LD_PRELOAD": str(build / "wall_clock_preload.so"), "WALL_CLOCK_FILE": str(clock)}

    def renew(days: int) -> None:
        subprocess.run(["bash", "-c", f'. "$0" && make_certificate node ca {days}', ROOT / "tests/tls/certificates.sh"],
                       cwd=files, check=True)

    postdate(files, 3600)
    with cluster:
        health.shows(node, "certificate_early", "a certificate that is valid")
        renew(5)
        health.shows(node, "certificate_expiring", "replace its file")
        clock.write_text(str(8 * 86400))
        health.shows(node, "certificate_expired", "3 days ago.*replace its file")
        (files / "node.crt").write_text("damaged")
        health.shows(node, "certificate_rejected", "correct the files")
        renew(90)
        health.clears(node, *health.seen)


# ---- Shards ----

@sharded
@causes("shard_missing", "shard_not_joined", "not_ready", "shard_removed")
def test_a_shard_joins_and_leaves(build, health):
    with Cluster(build, options=["--expected-shards=2"]) as cluster:
        [first], [second] = cluster.nodes, cluster.prepare()
        health.shows(first, "shard_missing", "1 of 2 .*start all nodes")
        second.start(f"--shard-of=127.0.0.1:{free_port()}")
        health.shows(second, "shard_not_joined", "shard-of is the Raft address of a running node")
        health.shows(second, "not_ready", "shard-of")
        second.restart()
        health.clears(second, "shard_not_joined", "not_ready", "shard_missing")
        eventually("it is removed", lambda: cluster.control("shard", "remove", 1).returncode == 0)
        health.shows(second, "shard_removed", "stop its nodes, and send clients to another shard")
        second.stop()
        first.ask("CONFIG", "SET", health.shows(first, "shard_missing", r"lower (\S+)")[1], 1)
        health.clears(first, "shard_removed", "shard_missing")


@sharded
@pytest.mark.long
@causes("shard_unreachable", "lock_old", "shard_nearly_full")
def test_other_shards(new_cluster, health):
    cluster = new_cluster()
    home, holder, slow = cluster.nodes
    keys = [cluster.key_in(shard) for shard in range(3)]
    client = home.client()
    slow.pause()
    client.send("MSET", keys[0], 1, keys[1], 1, keys[2], 1)
    wait_until("shard 1 has a lock", lambda: holder.info("cluster")["shard_locks"] == "1")
    home.kill()
    slow.resume()
    health.shows(holder, "shard_unreachable", "shard 0 is .*a majority of its nodes")
    health.shows(holder, "lock_old", "shard 0 must decide it")
    home.restart()
    health.clears(holder, "shard_unreachable", "lock_old")
    eventually("shard 2 has data", lambda: slow.ask("SETRANGE", keys[2], 16 * MB, "x"))
    home.ask("CONFIG", "SET", "maxmemory", 16 * MB)
    health.shows(holder, "shard_nearly_full", "shard 2 .*delete keys")
    slow.ask("DEL", keys[2])
    health.clears(holder, "shard_nearly_full")
