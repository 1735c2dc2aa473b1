"""test_init_secrets.py -- passwords, CAs and AWS settings in the files of quorumctl init. tests/production installs them."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from lib.cluster import PATIENT, environment, released_build, wait_until

only_files = pytest.mark.one_topology(0, "it starts no node")
KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
COMPANY = f"""openssl req -x509 {KEY} -subj /CN=root -keyout root.key -out root.crt -addext keyUsage=keyCertSign
    openssl req -x509 {KEY} -subj /CN=team -CA root.crt -CAkey root.key -keyout team.key -out team.crt -addext keyUsage=keyCertSign \
        -addext 'nameConstraints=permitted;DNS:test'
    cat root.crt team.crt | sed 's/$/\\r/' >chain.crt"""
SIGN = "for csr in deployment/requests/*.csr; do openssl x509 -req -in $csr -out ${csr%.csr}.crt -CA team.crt -CAkey team.key OPTIONS; done"


class Shell:
    def __init__(self, build: Path, place: Path) -> None:
        self.build, self.place = build.resolve(), place

    def __call__(self, script: str, status: int = 0, **variables: str) -> str:
        done = subprocess.run(["sh", "-ec", script], cwd=self.place, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              env={"PATH": f"{self.build}:{environment()['PATH']}", **variables})
        assert done.returncode == status, done.stdout
        return done.stdout

    def files(self, folder: str = "deployment") -> dict[str, str]:
        return {str(path.relative_to(self.place / folder)): path.read_text() for path in (self.place / folder).rglob("*") if path.is_file()}

    def refuses(self, words: str, cause: str, status: int = 4, folder: str = "deployment") -> None:
        before = self.files(folder)
        assert cause in self(f"quorumctl init {words}", status)
        assert self.files(folder) == before

    def verify(self, trusted: str, host: str = "a.test", status: int = 0) -> None:
        node = f"deployment/machines/{host}/node"
        self(f"""openssl verify -x509_strict -CAfile {trusted} -untrusted {node}.crt -verify_hostname {host} {node}.crt
            [ "$(openssl pkey -in {node}.key -pubout)" = "$(openssl x509 -in {node}.crt -noout -pubkey)" ]""", status)

    def archiver_variables(self) -> dict[str, str]:
        return dict(re.findall(r"^(AWS_\w+)=(.*)", self("set -a; . deployment/machines/a.test/archive.env; env"), re.M))


@pytest.fixture
def sh(build, tmp_path) -> Shell:
    return Shell(build, tmp_path)


@only_files
def test_the_ca_changes_without_its_key_and_keeps_appended_ones(sh):
    sh(f"{COMPANY}; quorumctl init a.test b.test; cp -r deployment old; rm deployment/secrets/ca.key; cat root.crt >>deployment/ca.crt")
    sh.refuses("renew", "change-ca")
    sh.refuses("switch-ca", "the order is", 2)
    sh("quorumctl init remove-machine b.test; quorumctl init change-ca; cp deployment/ca.crt both.crt; quorumctl init change-ca")
    sh.refuses("finish-ca", "the order is", 2)
    for trusted in ("old/ca.crt", "both.crt"):
        sh.verify(trusted)
    sh("quorumctl init switch-ca; cmp both.crt deployment/machines/a.test/ca.crt")
    sh.verify("both.crt")
    sh.verify("old/ca.crt", status=2)
    sh("quorumctl init finish-ca; quorumctl init add-machine b.test")
    sh.verify("deployment/ca.crt", "b.test")
    old, new = sh.files("old"), sh.files()
    assert new["ca.crt"] == sh("cat root.crt deployment/ca-issuer.crt")
    assert new["machines/a.test/node.key"] != old["machines/a.test/node.key"] and new["id"] == old["id"]


@only_files
def test_an_intermediate_signs_with_its_key(sh):
    sh(f"{COMPANY}; quorumctl init a.test; head -c -40 chain.crt >cut.crt")
    for words, cause in (("team.crt team.key", "of its root"), ("chain.crt root.key", "is not the key"), ("team.key", "no certificate"),
                         ("cut.crt", "damaged"), ("deployment/machines/a.test/node.crt", "not a CA's"), ("missing", "No such file")):
        sh.refuses(f"change-ca {words}", cause)
    sh("for step in 'change-ca chain.crt team.key' switch-ca finish-ca renew; do quorumctl init $step; done; cmp root.crt deployment/ca.crt")
    sh.verify("root.crt")
    sh.refuses("add-machine b.example", "permitted subtree")


@only_files
@pytest.mark.parametrize("key", [KEY, "-newkey rsa:2048 -nodes", "-newkey ed25519 -nodes"], ids=["ec", "rsa", "ed25519"])
def test_an_unsuitable_ca_is_refused_in_the_first_step(sh, key):
    sh(f"quorumctl init a.test b.test --load-balancer all.example; openssl req -x509 {key} -subj /CN=root -keyout root.key -out root.crt")
    restrict = "openssl req -x509 -key root.key -subj /CN=root -out root.crt -addext "
    for extension, cause in (("extendedKeyUsage=serverAuth", "purpose"), ("extendedKeyUsage=clientAuth", "purpose"),
                             ("nameConstraints=excluded;DNS:b.test", "b.test: excluded"), ("nameConstraints=permitted;DNS:test", "subtree")):
        sh(f"{restrict} '{extension}'")
        for files in ("root.crt", "root.crt root.key"):
            sh.refuses(f"change-ca {files}", cause)
    sh(f"{restrict} extendedKeyUsage=serverAuth,clientAuth; quorumctl init change-ca root.crt")


@only_files
def test_a_ca_without_its_key_gets_requests(sh):
    sh(f"{COMPANY}; quorumctl init a.test b.test --load-balancer all.test; quorumctl init change-ca chain.crt")
    sh.refuses("switch-ca", "requests/HOST.csr", folder="deployment/machines")
    sh("echo extendedKeyUsage=serverAuth >server.ext")
    for options, cause in (("", "lacks one of its names"), ("-copy_extensions copy -extfile server.ext", "purpose"),
                           ("-copy_extensions copy -CA old.crt -CAkey deployment/secrets/ca.key", "issuer")):
        sh("cp deployment/ca.crt old.crt; " + SIGN.replace("OPTIONS", options))
        sh.refuses("switch-ca", cause, folder="deployment/machines")
    sh("rm deployment/requests/*.crt; echo authorityKeyIdentifier=keyid >good.ext")
    for words, form in (("switch-ca", "PEM"), ("renew", "DER"), ("add-machine c.test", "PEM")):
        sh.refuses(words, "requests/HOST.csr", folder="deployment/machines")
        sh(SIGN.replace("OPTIONS", f"-copy_extensions copy -extfile good.ext -outform {form}") + f"; quorumctl init {words}; quorumctl init")
        sh.verify("root.crt")
    sh.verify("root.crt", "c.test")
    assert "secrets/ca.key" not in sh.files() and sh.files("deployment/requests") == {}


@only_files
def test_a_password_is_not_lost_by_a_mistake(sh):
    sh(r"quorumctl init a.test; echo short >short; printf '\357\273\277a-password-of-my-own\r\n' >own")
    sh.refuses("change-password nobody", "app, archiver", 2)
    sh.refuses("change-password app short", "16 to 128")
    sh.refuses("change-password app deployment/secrets/app-password", "name another file")
    old = sh.files()["secrets/app-password"]
    sh("quorumctl init change-password app own")
    assert f"app a-password-of-my-own {old}" in sh.files()["machines/a.test/passwords"]
    sh.refuses("change-password app", "two passwords")
    assert "finish-password app" in sh("quorumctl init")
    sh("quorumctl init finish-password app")
    assert old.strip() not in str(sh.files())
    assert "passwords default" in sh("cp own deployment/secrets/admin-password; quorumctl init")


def test_rotate_changes_only_passwords(tmp_path, new_cluster):
    cluster = new_cluster(1, PATIENT)

    def rotate(lines: str, *user: str) -> subprocess.CompletedProcess:
        (tmp_path / "passwords").write_text(lines)
        return cluster.control("rotate", "passwords", tmp_path / "passwords", *user)

    def redis(*words: str) -> str:
        return subprocess.run(["redis-cli", "-p", str(cluster.shards[-1][0].port), *words], env=environment(),
                              capture_output=True, text=True, check=False).stdout

    def accepted() -> list[str]:
        return [word for word in ("old", "own", "new") if redis("AUTH", "app", word) == "OK\n"]

    assert redis("ACL", "SETUSER", "app", "on", ">old", ">own", "~only:*", "+get") == "OK\n"
    assert rotate("app new old\n", "app").returncode == 0 and accepted() == ["old", "own", "new"]
    assert rotate("gone x\r\napp new\r\n", "app").returncode == 0 and accepted() == ["new"]
    assert rotate("app new\n").returncode == 2
    assert rotate("app old\nwrong\n", "app").returncode == 2 and accepted() == ["new"]
    assert "does not exist" in rotate("gone x\n", "gone").stderr
    assert "gone" not in redis("ACL", "USERS") and "~only:*" in redis("ACL", "GETUSER", "app")


@pytest.mark.parametrize("place, admin", [("0/1", "nopass"), ("1/2", ">old")])
def test_a_restored_node_starts_with_the_given_passwords(sh, new_cluster, place, admin):
    cluster = new_cluster(1, PATIENT)
    for rules in ("app on >old >older ~#* +get (~b +set)", "open on nopass", "other on >old +@all", f"default {admin}"):
        cluster.running().ask("ACL", "SETUSER", *rules.split())
    [node] = cluster.prepare(1, "--requirepass", "own", joins=False)
    restore = f"quorumctl restore backup {node.data} --id {node.name} --shard {place} --passwords passwords"
    sh(f"quorumctl backup backup -p {cluster.running().port} --user default -a old")
    assert "cannot read" in sh(restore, 4)
    output = sh(rf"printf 'app new second\nopen new\ndefault new\ngone new\n' >passwords; {restore}")
    assert re.findall(r"warning: the restored data has no user (\w+)", output) == ["gone"]
    node.start()
    cli = f"redis-cli -p {node.port}"
    rules = wait_until("the node responds", lambda: sh(f"{cli} -e --user other --pass old ACL LIST"), AssertionError)
    assert "~#* resetchannels -@all +get (~b " in rules
    accepted = {user: [word for word in ("old", "new", "second") if sh(f"{cli} AUTH {user} {word}") == "OK\n"]
                for user in ("app", "open", "default")}
    assert accepted == {"app": ["new", "second"], "open": ["new"], "default": [] if admin == "nopass" else ["new"]}
    assert "user gone" not in rules


@pytest.mark.one_topology(1, "the backup of several shards is rewritten in any case")
@pytest.mark.parametrize("options", [[], ["--maxmemory=64mb", "--maxdata=1gb"]], ids=["rows", "packed"])
def test_passwords_change_nothing_else_in_a_restore(sh, new_cluster, options):
    cluster = new_cluster(1, [*PATIENT, *options])
    old = cluster.running()
    # These users are too long for their rows, and the parts of the list are stored after them.
    for user, patterns in (("app", 3000), ("monitor", 30)):
        old.ask("ACL", "SETUSER", user, "on", ">old", *(f"~key:{i}" for i in range(patterns)))
    old.ask("SET", "text", "t" * 10000)
    old.ask("RPUSH", "list", *(f"{i:0100}" for i in range(5000)))
    [node] = cluster.prepare(1, joins=False)
    sh(rf"quorumctl backup backup -p {old.port}; printf 'default new\napp new\nmonitor new\n' >passwords")
    restore = f"quorumctl restore backup {node.data} --id {node.name}"
    plain, changed = (re.sub(r"new cluster \w+", "", sh(command)) for command in (f"{restore}; rm -r {node.data}", f"{restore} --passwords passwords"))
    assert changed == plain and "data as of index" in plain and "Old cluster" in plain
    assert (b"TABLE chunks" in (sh.place / "backup").read_bytes()) == bool(options)
    node.start()
    wait_until("the node has the data", lambda: sh(f"redis-cli -p {node.port} STRLEN text") == "10000\n", AssertionError)
    assert node.ask("LRANGE", "list", 0, -1) == old.ask("LRANGE", "list", 0, -1)
    assert sh(f"for user in app monitor; do redis-cli -p {node.port} AUTH $user new; done") == "OK\nOK\n"


@only_files
@pytest.mark.parametrize("version", ["present", pytest.param("680aa60e", marks=pytest.mark.long)])
def test_the_directory_is_rebuilt_from_the_machines(sh, version):
    first = sh if version == "present" else Shell(released_build(version) or pytest.skip("the history lacks version 0.5.0"), sh.place)
    first("""echo bundle >bundle; quorumctl init b.test a.test fd00::1 --zones x,y,z --shards 2 --memory 4gb --archive s3://b/q
        cp -r deployment/machines/b.test stale; quorumctl init add-shard d.test --zones x""",
          AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY='a$b"c', AWS_CA_BUNDLE="bundle")
    if version == "present":
        sh("quorumctl init change-password admin")
    sh("""for host in $(ls deployment/machines); do
            mkdir -p copies/$host/quorum; cp -r deployment/machines/$host copies/$host/quorum-deployment
        done; cp stale/* copies/b.test/quorum-deployment; quorumctl init; rm deployment/secrets/ca.key""")
    sh.refuses("rebuild copies", "already has secrets")
    sh.refuses("rebuild stale --to rebuilt", "docs/secrets.md", folder="rebuilt")
    sh("quorumctl init rebuild copies --to rebuilt")
    assert sh.files("rebuilt") == sh.files()

    shutil.rmtree(sh.place / "deployment")
    assert "no copy of a.test" in sh("""rm -r copies/a.test; echo cluster-secret the-rotated-secret >copies/fd00::1/quorum/0.conf
        for step in 'rebuild copies' change-ca switch-ca finish-ca; do quorumctl init $step; done""")
    sh.verify("deployment/ca.crt")
    assert sh.files()["secrets/cluster-secret"] == "the-rotated-secret\n"


@only_files
@pytest.mark.parametrize("newer", ["a.test", "b.test"])
def test_a_rebuild_does_not_undo_a_change_that_one_machine_has(sh, newer):
    def copy(*hosts: str) -> None:
        for host in hosts:
            shutil.copytree(sh.place / "deployment/machines" / host, sh.place / f"copies/{host}/quorum-deployment", dirs_exist_ok=True)

    sh("quorumctl init a.test b.test; quorumctl init add-shard c.test")
    copy("a.test", "b.test", "c.test")
    sh("quorumctl init change-password app")
    copy("c.test")
    sh.refuses("rebuild copies --to rebuilt", "c.test has newer files", folder="rebuilt")
    copy(newer)
    sh("quorumctl init rebuild copies --to rebuilt; cmp rebuilt/secrets/app-password deployment/secrets/app-password")


@only_files
def test_every_aws_variable_of_the_archiver_is_kept(sh):
    sources = "".join(path.read_text() for path in (Path(__file__).parents[2] / "src/cli/store").glob("*.c"))
    names = set(re.findall(r'"(AWS_\w+)"', sources)) - {"AWS_SESSION_TOKEN"}
    sh("echo content >value; quorumctl init a.test --archive s3://b/q", AWS_BEARER_TOKEN_BEDROCK="other", **dict.fromkeys(names, "value"))
    saved = sh.archiver_variables()
    copied = {name: sh.files()[path.replace("/etc/quorum-deployment", "machines/a.test")] for name, path in saved.items() if path != "value"}
    assert set(saved) == names
    assert copied == dict.fromkeys(("AWS_CA_BUNDLE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"), "content\n")


@only_files
def test_aws_variables_that_would_not_work_are_named(sh):
    dropped = {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b", "AWS_PROFILE": "mine", "AWS_CA_BUNDLE": "missing"}
    printed = sh("quorumctl init a.test --archive s3://b/q", AWS_SESSION_TOKEN="c", **dropped)
    assert set(re.findall(r"(\w+) is not saved", printed)) == set(dropped) and "AWS_EC2_METADATA_DISABLED=false" in printed
    assert sh.archiver_variables() == {}


@only_files
def test_aws_env_may_be_written_for_a_shell(sh):
    sh("quorumctl init a.test --archive s3://b/q")
    settings = sh.place / "deployment/secrets/aws.env"
    settings.write_text("\ufeff# it's ours\r\n  export AWS_A='a$b\\'  AWS_B=\"c\\\"d\" # e\r\n\r\nAWS_C = f+/#g= \r\nAWS_D=\r\nAWS_CA_BUNDLE=/etc/my ca")
    sh("quorumctl init")
    assert sh.archiver_variables() == {"AWS_A": "a$b\\", "AWS_B": 'c"d', "AWS_C": "f+/#g=", "AWS_D": "", "AWS_CA_BUNDLE": "/etc/my ca"}
    assert "export" not in sh.files()["machines/a.test/archive.env"]
    settings.write_text('AWS_A=a\nAWS_B="b\n')
    sh.refuses("", "line 2: a quote is not closed")


@only_files
def test_a_dry_run_tries_the_archive(sh):
    sh("quorumctl backup --follow --dry-run --to archive; touch file")
    assert sh.files("archive") == {}
    assert "file/archive" in sh("quorumctl backup --follow --dry-run --to file/archive", 4)
    assert "requires --follow" in sh("quorumctl backup --dry-run copy", 2)
