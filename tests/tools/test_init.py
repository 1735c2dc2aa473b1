"""test_init.py -- the files of quorumctl init, and a cluster that runs on them. tests/production installs them."""

import json
import random
import re
import shutil
import ssl
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from lib.cluster import DIES_WITH_PARENT, Cluster, environment, free_port, quorumctl, wait_until

HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
only_files = pytest.mark.one_topology(0, "it starts no node")


def init(build: Path, place: Path, *words: object, **variables: str) -> str:
    done = quorumctl(build, "init", "--to", place, *words, **variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def contents(place: Path, *patterns: str) -> dict[Path, bytes]:
    return {path: path.read_bytes() for pattern in patterns for path in place.glob(pattern) if path.is_file()}


def loopback_hosts() -> list[str]:
    network = ".".join(str(random.SystemRandom().randrange(1, 250)) for _ in range(2))
    return [f"127.{network}.{i}" for i in (1, 2, 3)]


@contextmanager
def started(build: Path, place: Path, hosts: list[str], shards: int, *options: str):
    """Yields the processes of a deployment. Each machine is a loopback address, so its nodes bind only that."""
    with ExitStack() as stack:
        nodes = []
        for host in hosts:
            for shard in range(shards):
                folder = place / "machines" / host
                text = (folder / f"{shard}.conf").read_text().replace("/etc/quorum-deployment", str(folder))
                (folder / f"{shard}.conf").write_text(text)
                nodes.append(stack.enter_context(subprocess.Popen(
                    [*DIES_WITH_PARENT, build / "quorum", folder / f"{shard}.conf", "--bind", host, "--disk-reserve=0",
                     "--data", folder / f"data-{shard}", *options], env=environment())))
                stack.callback(nodes[-1].kill)
        yield nodes


@contextmanager
def running(build: Path, place: Path, hosts: list[str], shards: int):
    with started(build, place, hosts, shards) as nodes:
        wait_until("the shards have slots",
                   lambda: quorumctl(build, "rebalance", "--wait-for-shards", shards, "--profile", place / "profile").returncode == 0)
        yield nodes


def test_a_cluster_runs_on_the_files_without_a_complaint(build, tmp_path, shards):
    hosts = loopback_hosts()
    init(build, tmp_path, *hosts, "--shards", shards, "--zones", "a,b,c")
    profile = {"QUORUMCTL_PROFILE": str(tmp_path / "profile")}
    with running(build, tmp_path, hosts, shards) as nodes:
        def complaints() -> list[str]:
            """Those about speed and this machine's kernel depend on where the test runs."""
            findings = json.loads(quorumctl(build, "doctor", "--json", **profile).stdout)["findings"]
            return [finding["text"] for finding in findings if finding["grade"] in ("warning", "problem")
                    and not any(word in finding["text"] for word in ("flush", "kernel", "files", "a write", "writes"))]
        wait_until("doctor is content", lambda: not complaints())

        def redis(user: str, *words: str, secure: bool = True) -> str:
            password = (tmp_path / f"secrets/{user}-password").read_text().strip()
            return subprocess.run(["redis-cli", "-h", hosts[2], *["--tls", "--cacert", tmp_path / "ca.crt"] * secure, "--user", user, *words],
                                  env=environment(REDISCLI_AUTH=password), capture_output=True, text=True, check=False).stdout
        assert redis("app", "MSET", "a", "1", "b", "2") == "OK\n"
        assert "OK" not in redis("app", "SET", "a", "1", secure=False)
        for user, command in (("app", "FLUSHALL"), ("app", "CONFIG GET requirepass"), ("app", "QUORUM REMOVE x"),
                              ("monitor", "GET a"), ("archiver", "SET a 2")):
            assert "NOPERM" in redis(user, *command.split())
        archiver = {"QUORUM_USER": "archiver", "REDISCLI_AUTH": (tmp_path / "secrets/archiver-password").read_text().strip()}
        assert quorumctl(build, "backup", tmp_path / "backup", **profile, **archiver).returncode == 0
        for node in nodes[:shards]:
            node.kill()
        wait_until("the profile leads to another machine",
                   lambda: quorumctl(build, "status", "--brief", **profile).stdout.startswith("degraded"))


@only_files
def test_later_runs_replace_no_secret(build, tmp_path):
    first = [*HOSTS, "--archive", "s3://b/q"]
    init(build, tmp_path, *first, AWS_ACCESS_KEY_ID="first", AWS_SECRET_ACCESS_KEY='a$b"c')
    kept = contents(tmp_path, "secrets/*", "ca.crt", "machines/*/node.key")
    certificates = contents(tmp_path, "machines/*/node.crt")
    for words in (first, [], ["add-machine", "db4.example"], ["add-shard", "fd00::1", "[fd00::2]"], ["--memory", "4GB"]):
        init(build, tmp_path, *words, AWS_ACCESS_KEY_ID="second")
        assert certificates.items() <= contents(tmp_path, "machines/*/node.crt").items()
    init(build, tmp_path, "renew")
    assert kept.items() <= contents(tmp_path, "**/*").items()
    for path in tmp_path.glob("machines/*/node.crt"):
        assert path.read_bytes() != certificates.get(path)
        check = "-verify_hostname" if path.parent.name.startswith("db") else "-verify_ip"
        subprocess.run(["openssl", "verify", "-x509_strict", "-CAfile", tmp_path / "ca.crt", check, path.parent.name, path], check=True)
    for path in tmp_path.glob("machines/*/*.conf"):
        subprocess.run([build / "quorum", "--print-config", path], check=True, stdout=subprocess.DEVNULL, env=environment())
    assert subprocess.check_output(["sh", "-c", ". ./archive.env; echo $AWS_SECRET_ACCESS_KEY"], text=True,
                                   cwd=tmp_path / "machines" / HOSTS[0]) == 'a$b"c\n'
    assert [path for path in tmp_path.rglob("*") if path.stat().st_mode & 0o77] == []


@only_files
@pytest.mark.parametrize("name", ["secrets/admin-password", "secrets/ca.key", "ca.crt"])
def test_a_lost_secret_is_not_made_again(build, tmp_path, name):
    init(build, tmp_path, *HOSTS)
    (tmp_path / name).unlink()
    before = contents(tmp_path, "**/*")
    done = quorumctl(build, "init", "--to", tmp_path, "add-machine", "10.0.0.4")
    assert done.returncode == 4 and name in done.stderr
    assert contents(tmp_path, "**/*") == before


@only_files
def test_files_may_be_saved_by_an_editor(build, tmp_path):
    init(build, tmp_path, *HOSTS)
    before = contents(tmp_path, "machines/*/*.conf")
    for path in (tmp_path / "plan", tmp_path / "secrets/cluster-secret", tmp_path / "secrets/ca.key"):
        path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes().replace(b"\n", b"\r\n"))
    init(build, tmp_path, "renew")
    assert contents(tmp_path, "machines/*/*.conf") == before


@only_files
@pytest.mark.parametrize(("line", "remedy"), [
    ("", "Name the hosts"), ("renew", "--to DIR"), ("a:6379 b c", "without a user, an ID or a port"), ("root@a b c", "without a user"),
    ("a b A", "listed twice"), ("a b ../c", "only a host name"), ("10.0.0.256", "neither a host name"), ("localhost b c", "make cluster"),
    ("a b c --zones x,y", "one zone for each"), ("a b --zones x,y,z", "one zone for each"), ("a b c --memory 16", "with a unit"), ("ad-machine d", "add-machine"),
    ("fd00::1 fd00:0::1", "listed twice"), ("a b c --archive /home/me/a", "/srv"),
    ("a b c --load-balancer lb,B", "uses the nodes' ports"), ("fd00::1 --load-balancer [fd00:0::1]", "uses the nodes' ports"),
    ("a b c --memory 1.5gb", "1500mb"), ("a b c --archive backups", "absolute path"), ("a b c --shards 65", "64 shards")])
def test_a_mistake_writes_nothing(build, tmp_path, line, remedy):
    done = quorumctl(build, "init", "--to", tmp_path / "new", *line.split())
    assert done.returncode == 2 and remedy in done.stderr
    assert not (tmp_path / "new").exists()


@only_files
def test_other_content_of_the_directory_is_left_alone(build, tmp_path):
    init(build, tmp_path / "first", *HOSTS)
    before = contents(tmp_path, "**/*")
    assert "add-machine" in quorumctl(build, "init", "--to", tmp_path / "first", "a", "b", "c").stderr
    assert "not empty" in quorumctl(build, "init", "--to", tmp_path, *HOSTS).stderr
    assert contents(tmp_path, "**/*") == before


@only_files
@pytest.mark.parametrize("copied", [["node.crt"], ["node.key"], ["node.crt", "node.key"]])
def test_a_certificate_of_another_machine_is_replaced(build, tmp_path, copied):
    init(build, tmp_path, *HOSTS)
    source, target = (tmp_path / "machines" / host for host in HOSTS[:2])
    for name in copied:
        (target / name).write_bytes((source / name).read_bytes())
    init(build, tmp_path)
    subprocess.run(["openssl", "verify", "-CAfile", tmp_path / "ca.crt", "-verify_ip", HOSTS[1], target / "node.crt"], check=True)
    ssl.create_default_context().load_cert_chain(target / "node.crt", target / "node.key")


@only_files
@pytest.mark.parametrize(("zones", "is_noted"), [("a,b,c", False), ("a,b,b", True), ("b,b,b", True)])
def test_a_zone_with_half_of_a_shard_is_noted(build, tmp_path, zones, is_noted):
    assert ("loss of zone b stops shard 0" in init(build, tmp_path, *HOSTS, "--zones", zones)) == is_noted


@only_files
def test_standby_machines_vote_only_after_a_change_of_roles(build, tmp_path):
    def membership(host: str) -> list[str]:
        lines = (tmp_path / f"machines/{host}/1.conf").read_text().splitlines()
        return [line for line in lines if line.startswith(("peers", "join", "learner"))]

    def refusal(*words: str) -> str:
        done = quorumctl(build, "init", "--to", tmp_path, *words)
        assert done.returncode == 2
        return done.stderr

    init(build, tmp_path, "a", "--shards", 2)
    assert "cannot also be a standby" in refusal("add-standby", "a")
    assert "some shards have no standby" in init(build, tmp_path, "add-standby", "s", "--shard", 0)
    assert "every shard needs a standby" in refusal("fail-over")
    init(build, tmp_path, "add-standby", "s", "--shard", 1)
    assert "only standby machines" in refusal("remove-machine", "a")
    init(build, tmp_path, "add-machine", "b")
    assert membership("b") == ["peers a=a:9002,b=b:9002"]
    assert membership("s") == ["learner yes", "join a:9002,b:9002"]
    printed = init(build, tmp_path, "switch-over")
    assert printed.index("promote s -h s -p 6380") < printed.index("demote a -h s -p 6380")
    assert membership("a") == ["learner yes", "join s:9002"]
    init(build, tmp_path, "fail-over")
    assert membership("a") == ["peers a=a:9002,b=b:9002"]
    assert "s:6379" not in (tmp_path / "profile").read_text()


@only_files
def test_an_old_copy_stays_older_than_a_change_of_secrets(build, tmp_path):
    def revision(name: str) -> int:
        return int((tmp_path / name / f"machines/{HOSTS[0]}/machine.env").read_text().split("REVISION=")[1].split()[0])

    init(build, tmp_path / "new", *HOSTS)
    shutil.copytree(tmp_path / "new", tmp_path / "old")
    init(build, tmp_path / "new", "change-ca")
    for _ in range(2):
        init(build, tmp_path / "old")
    assert revision("old") < revision("new")


@only_files
def test_only_remove_shard_leaves_a_shard_without_machines(build, tmp_path):
    init(build, tmp_path, "a")
    init(build, tmp_path, "add-shard", "b")
    for host in "ab":
        assert "would have no machine" in quorumctl(build, "init", "--to", tmp_path, "remove-machine", host).stderr
    with (tmp_path / "plan").open("a") as plan:
        plan.write("shard\n")
    assert "shard HOST" in quorumctl(build, "init", "--to", tmp_path).stderr


@only_files
@pytest.mark.parametrize(("line", "clashes"), [("redis 7379", True), ("redis 26379", True), ("sentinel-port 26379", True), ("redis 7380", False)])
def test_the_installation_finds_another_node_on_a_port_for_clients(build, tmp_path, line, clashes):
    """Runs only that check of install.sh, with the test's directory in place of /etc."""
    init(build, tmp_path, "a", "--clients", "sentinel,cluster")
    script, settings = tmp_path / "machines/a/install.sh", tmp_path / "etc/quorum"
    functions, _ = script.read_text().replace("/etc/", f"{tmp_path}/etc/").split("\naction=")
    script.write_text(f"""{functions}
        quorumctl={build.resolve()}/quorumctl settings={settings}
        find_other_directories() {{ :; }}
        is_empty() {{ echo "$1"; }}
        check_other_nodes""")
    settings.mkdir(parents=True)
    (settings / "other.conf").write_text(f"data {tmp_path}/other\nport 5001\nhttp 5002\nredis 5003\n{line}\n")
    assert subprocess.check_output(["sh", script], text=True) == f"{tmp_path}/other\n" * clashes


def run_installation_step(build: Path, folder: Path, step: str, is_active: bool) -> subprocess.CompletedProcess[str]:
    """Runs one function of install.sh, as if the folder were installed."""
    functions, _ = (folder / "install.sh").read_text().split("\naction=")
    script = f"""{functions}
        quorumctl={build.resolve()}/quorumctl settings=$source target=$source
        systemctl() {{ return {int(not is_active)}; }}
        {step}"""
    return subprocess.run(["sh", "-c", script, folder / "install.sh"], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("count", [1, 2])
def test_voters_bootstrap_only_beside_an_empty_standby(build, tmp_path, shards, count):
    standby, *voters = loopback_hosts()[:count + 1]
    init(build, tmp_path, *voters, "--shards", shards)
    init(build, tmp_path, "add-standby", standby)
    log = tmp_path / "log"
    log.touch()

    def control(*words: object) -> subprocess.CompletedProcess[str]:
        return quorumctl(build, *words, "--profile", tmp_path / "profile")

    def await_decision(text: str) -> None:
        wait_until("the voters decide", lambda: log.read_text().count(text) >= count * shards or "became leader" in log.read_text())
        assert "became leader" not in log.read_text()

    with running(build, tmp_path, [*voters, standby], shards) as nodes:
        for shard in range(shards):
            wait_until("the standby has joined", lambda: control("ping", "--ready", "-h", standby, "-p", 6379 + shard).returncode == 0)
        for node in nodes[-shards:]:  # A learner is ready before it has stored its log, so a kill could leave it empty.
            node.terminate()
            assert node.wait() == 0
    for data in list(tmp_path.glob("machines/*/data-*")):
        if data.parent.name == standby:
            assert quorumctl(build, "recover", data, "--yes").returncode == 0
        else:
            shutil.rmtree(data)
    with started(build, tmp_path, voters, shards, f"--logfile={log}"):
        await_decision(f"the standby {standby} is not responding")
        assert f"not members: {standby}; the voters have no data" in " ".join(control("doctor").stdout.split())
        with started(build, tmp_path, [standby], shards):
            await_decision(f"the standby {standby} has data")


@only_files
@pytest.mark.parametrize(("words", "stopped"), [("", ["-archive", "@0", "@1", "@2"]), ("2 1", ["@1", "@2"]), ("12", []), ("1 all", None)])
def test_only_the_named_shards_are_set_aside(build, tmp_path, words, stopped):
    init(build, tmp_path, "a", "--shards", 3)
    folder = tmp_path / "machines/a"
    stubs = "".join(f"{name}() {{ :; }}\n" for name in ("check_machine", "check_folder", "is_deployed", "read_options", "data_of", "move_aside"))
    main = (folder / "install.sh").read_text().split("\naction=")[1].split("check_nodes")[0]
    done = run_installation_step(build, folder, f"{stubs}disable() {{ echo $1; }}; set -- --set-aside {words}; action={main}", is_active=True)
    assert (done.returncode, re.findall("quorum(.+)", done.stdout)) == (int(stopped is None), stopped or []), done


@pytest.mark.one_topology(1, "it checks one data directory")
def test_the_installation_tells_unfinished_files_from_damaged_ones(build, tmp_path):
    init(build, tmp_path, "a")

    def is_empty(data: Path, name: str) -> bool:
        """The copy runs as the test's user, on free ports."""
        step = f"""chown() {{ :; }}
            unshare() {{ shift 7; exec "$@" --bind 127.0.0.1 --port {free_port()} --redis 0 --http 0; }}
            is_empty {data} {name}"""
        return run_installation_step(build, tmp_path / "machines/a", step, is_active=False).returncode == 0

    with Cluster(build, 1) as cluster:
        [node] = cluster.nodes
        node.ask("SET", "key", 1)
        node.kill()
        for flush in (1, 2, 5, 7):  # These interrupt the creation of state.db, raft.db and its tables.
            [new] = cluster.prepare(joins=False)
            new.name = "custom"
            new.wrapper = ["strace", "-fo/dev/null", f"--inject=fdatasync:signal=KILL:when={flush}"]
            new.start("--peers", "")
            wait_until("the node is killed", lambda: not new.is_running())
            assert (new.data / "state.db").exists() and is_empty(new.data, new.name), flush
        assert not is_empty(node.data, node.name)
        (node.data / "raft.db").write_bytes(b"damage" * 1000)
        assert not is_empty(node.data, node.name)
        (node.data / "raft.db").write_bytes(b"")
        assert not is_empty(node.data, node.name)
        (node.data / "raft.db").unlink()
        assert not is_empty(node.data, node.name)


def test_a_restore_can_be_repeated_on_machines_that_follow_the_first(build, tmp_path, shards):
    hosts = loopback_hosts()[:2]
    init(build, tmp_path, *hosts, "--shards", shards, "--archive", "/srv/unused")

    def restore(host: str) -> subprocess.CompletedProcess[str]:
        return run_installation_step(build, tmp_path / "machines" / host, "restore", is_active=True)
    with running(build, tmp_path, hosts, shards) as nodes:
        assert "already has the restored data" in restore(hosts[0]).stderr
        assert restore(hosts[1]).returncode == 0
        nodes[0].kill()
        nodes[0].wait()
        assert "--set-aside" in restore(hosts[1]).stderr


@only_files
def test_the_plan_keeps_redis_compat(build, tmp_path):
    init(build, tmp_path, "a", "--redis-compat", "7.4")
    init(build, tmp_path, "add-shard")
    files = [text for text in contents(tmp_path, "machines/a/**/*.conf").values() if b"cluster-secret" in text]
    assert [b"\nredis-compat 7.4\n" in text for text in files] == [True, True]
    assert "7.0, 7.4 or 8" in quorumctl(build, "init", "--to", tmp_path, "--redis-compat", "9").stderr
