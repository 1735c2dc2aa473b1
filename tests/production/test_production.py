"""test_production.py -- follows docs/production.md word for word, on machines with systemd and ssh.

PACKAGE=FILE takes that Debian package instead of building one.
"""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from lib.cluster import wait_until
from lib.s3 import build_server
from machines import OPERATOR, ROOT, Machines, build_image, docker

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
PAGE = (ROOT / "docs/production.md").read_text()
AS_APP = "REDISCLI_AUTH=$password redis-cli -e --tls --cacert deployment/ca.crt --user app"


@pytest.fixture(scope="session")
def package() -> Path:
    if shutil.which("docker") is None or subprocess.run(["docker", "info"], capture_output=True, check=False).returncode != 0:
        pytest.skip("no Docker engine runs here; deps/install.sh tool installs one")
    if "PACKAGE" in os.environ:
        return Path(os.environ["PACKAGE"])
    place = ROOT / f"build/deb-production-{os.environ.get('PYTEST_XDIST_WORKER', 'main')}"
    subprocess.run([ROOT / "deps/install.sh", "build", "package"], check=True)
    subprocess.run([ROOT / "conf/debian/build.sh", place], check=True)
    return next(place.glob("quorum-server_*.deb"))


class Operator:
    """A machine with a built clone, and an S3 server for all machines."""

    def __init__(self, machines: Machines, shards: int) -> None:
        self.machines, self.shards = machines, shards
        self.unused = re.findall(r"```sh\n(.*?)```", PAGE, re.S)

    def prepare(self, build: Path, package: Path) -> None:
        self.machines.create(OPERATOR)
        self.run("mkdir -p build/deb")
        for source, target in ((package, "build/deb/"), (build_server(build, False), "s3-server")):
            docker("cp", source, f"{self.machines.name(OPERATOR)}:/home/ops/{target}")
        self.run(f"""dpkg-deb -x build/deb/*.deb unpacked && ln -s unpacked/usr/bin bin
            (sleep infinity | ./s3-server backups) >s3-port 2>&1 &
            until [ -s s3-port ]; do sleep 0.1; done
            socat TCP-LISTEN:9000,fork,reuseaddr TCP:127.0.0.1:$(cat s3-port) >/dev/null 2>&1 &
            AWS_ENDPOINT_URL=http://{OPERATOR}:9000 AWS_EC2_METADATA_DISABLED=true""")

    def run(self, script: str) -> str:
        # With errexit alone, a failure before && would go unnoticed.
        return self.machines.run(OPERATOR, script + "\n[ $? = 0 ]")

    def follow(self, heading: str, block: int = 0, hosts: str = "") -> str:
        section = PAGE.split(f"\n## {heading}")[1].split("\n## ")[0]
        script = re.findall(r"```sh\n(.*?)```", section, re.S)[block]
        self.unused = [other for other in self.unused if other != script]
        script = script.replace("shards 1", f"shards {self.shards}")
        if hosts:
            script = script.replace(" ".join(HOSTS), hosts)
        # A machine that has just started may still be catching up.
        return self.run(script.replace("quorumctl doctor", "for _ in $(seq 60); do quorumctl doctor && break; sleep 1; done; quorumctl doctor"))

    def change(self, task: str) -> None:
        """Runs a command of the page's table, and then the commands that it prints."""
        printed = self.run(re.findall(rf"\| {task}.*? \| `(.*?)` \|", PAGE)[0])
        self.run("\n".join(line for line in printed.splitlines() if line.startswith("    ") and "doctor" not in line))
        self.await_health()

    def replace_shard(self, lost: int, survivor: int) -> None:
        page = (ROOT / "docs/recovery.md").read_text()
        for host in HOSTS if lost == 0 else []:
            line = re.findall(r"`(shard-of .*?)` to", page)[0]
            self.machines.run(host, f"echo {line} | sudo tee -a /etc/quorum/0.conf")
        [script] = re.findall(r"production.py -->\n```sh\n(.*?)```", page, re.S)
        self.run(script.replace("lost=1 survivor=0", f"lost={lost} survivor={survivor}").replace("shard replace", "shard replace --yes"))
        self.await_health()
        self.expect_data()

    def eventually(self, script: str) -> str:
        return wait_until(script, lambda: self.run(script) or "done", AssertionError, 90)

    def await_health(self) -> None:
        self.eventually("quorumctl doctor")

    def expect_data(self, host: str = HOSTS[1]) -> None:
        assert self.eventually(f"{AS_APP} -h {host} MGET hello a b c").split() == ["world", "1", "2", "3"]

    def await_archived(self) -> None:
        self.eventually("rm -f rdb; quorumctl export rdb --from s3://backups/quorum --encryption-key deployment/secrets/archive.key"
                        " && grep -aq last-write rdb")


def members(operator: Operator) -> list[list[str]]:
    status = json.loads(operator.run("quorumctl status --json"))
    return [sorted(node["id"] for node in shard["nodes"] if node["member"] == "voter") for shard in status.get("shards", [status])]


def test_the_page(build, package, shards):
    build_image(package)
    with Machines() as machines:
        operator = Operator(machines, shards)
        operator.prepare(build, package)
        for host in HOSTS:
            machines.create(host)
        operator.follow("1. Write")
        operator.follow("2. Install")
        assert members(operator) == [HOSTS] * shards
        assert '"value":"world"' in operator.follow("3. Connect")
        operator.run(f"{AS_APP} -h 10.0.0.3 MSET a 1 b 2 c 3 z last-write")
        assert "NOPERM" in operator.run(f"! {AS_APP} -h 10.0.0.3 FLUSHALL 2>&1")
        assert machines.run(HOSTS[2], "sudo quorumctl status --brief").startswith("healthy")

        operator.follow("4. Monitor")
        operator.eventually("curl -s localhost:9090/api/v1/query -d 'query=sum(up{job=\"quorum\"})' | grep -F '\"%d\"'" % (3 * shards))
        assert "Quorum" in operator.run("curl -s localhost:9090/api/v1/rules")
        operator.await_archived()
        assert operator.follow("5. Test a restore").endswith("world\n")
        findings = json.loads(operator.run("quorumctl doctor --json"))["findings"]
        assert [finding for finding in findings if finding["grade"] != "ok"] == []

        machines.destroy(HOSTS[0])
        operator.expect_data()
        assert operator.eventually("quorumctl status --brief").startswith("degraded")
        machines.create(HOSTS[0])
        operator.follow("2. Install", hosts=HOSTS[0])
        operator.expect_data(HOSTS[0])

        if shards > 1:
            operator.replace_shard(1, 0)

        operator.follow("When all machines", 0)
        operator.follow("When all machines", 1)
        operator.await_health()
        operator.expect_data()
        assert operator.unused == []
        operator.eventually(f"[ $(quorumctl status --brief | grep -cE 'leader|follower') = {3 * shards} ]")
        if shards > 1:
            operator.replace_shard(0, 1)

        serial = f"openssl s_client -connect {HOSTS[0]}:6379 </dev/null 2>/dev/null | openssl x509 -noout -serial"
        before = operator.run(serial)
        operator.run(f"cp -r deployment/machines/{HOSTS[0]} old")
        operator.change("Renew")
        assert "older than the installed" in operator.run(f"scp -r old {HOSTS[0]}: && ! ssh {HOSTS[0]} sudo old/install.sh 2>&1")
        assert operator.run(serial) != before
        machines.create("10.0.0.4")
        operator.run("scp build/deb/*.deb 10.0.0.4: && ssh 10.0.0.4 sudo apt install -y './*.deb'")
        operator.change("Add a machine")
        wait_until("the new nodes vote", lambda: members(operator) == [[*HOSTS, "10.0.0.4"]] * shards)
        operator.change("Remove a machine")
        machines.destroy(HOSTS[0])
        operator.change("Add a shard on the same")
        assert members(operator) == [[*HOSTS[1:], "10.0.0.4"]] * (shards + 1)
        operator.expect_data("10.0.0.4")
        operator.run(f"{AS_APP} -h 10.0.0.4 SET z after-the-changes")
        operator.eventually("sleep 1; quorumctl status --json | grep -E 'archive_lag_ms.: [0-9]{1,4},?$'")
