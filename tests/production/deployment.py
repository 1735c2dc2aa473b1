"""deployment.py -- an operator who follows docs/production.md, and an application that uses the result."""

import json
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lib.cluster import wait_until
from lib.s3 import build_server
from machines import OPERATOR, ROOT, Machines, build_image, docker

BALANCER = "10.0.0.10"
HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
PAGE = (ROOT / "docs/production.md").read_text()
AS_APP = "REDISCLI_AUTH=$password redis-cli -e --tls --cacert deployment/ca.crt --user app"
# Warnings about speed depend on where the test runs.
DOCTOR_WITHOUT_SPEED = """quorumctl doctor | awk '/^(warning|problem)/ && !/^warning.*to flush the log/ {
    print; bad = 1 } END { exit bad || NR == 0 }'"""


class Operator:
    """A machine with a built clone, and an S3 server for all machines."""

    def __init__(self, machines: Machines, shards: int) -> None:
        self.machines, self.shards = machines, shards
        self.doctor = DOCTOR_WITHOUT_SPEED
        self.replacements = {"shards 1": f"shards {shards}"}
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
        for old, new in self.replacements.items():
            script = script.replace(old, new)
        if hosts:
            script = script.replace(" ".join(HOSTS), hosts)
        # A machine that has just started may still be catching up.
        return self.run(script.replace("quorumctl doctor", f"for try in $(seq 60); do {self.doctor} && break; [ $try != 60 ] || exit; sleep 1; done"))

    def change(self, task: str) -> None:
        """Applies a command of the page's table."""
        self.apply(re.findall(rf"\| {task}.*? \| `(.*?)` \|", PAGE)[0])

    def apply(self, command: str) -> None:
        """Runs a command, and then the commands that it prints."""
        self.run_printed(self.run(command))

    def run_printed(self, printed: str) -> None:
        self.run("\n".join(line for line in printed.splitlines() if line.startswith("    ") and "doctor" not in line))
        self.await_health()

    def start_balancer(self) -> None:
        self.machines.create(BALANCER)
        assert '"value":"world"' in self.follow("3. Connect", 1)

    def write_data(self) -> None:
        self.run(f"{AS_APP} -h 10.0.0.3 MSET a 1 b 2 c 3 z last-write")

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
        def attempt() -> str:
            try:
                return self.run(script) or "done"
            except AssertionError:
                time.sleep(1)  # Each attempt takes CPU time from the machines.
                raise

        return wait_until(script, attempt, AssertionError, 90)

    def await_health(self) -> None:
        self.eventually(self.doctor)

    def expect_data(self, host: str = HOSTS[1]) -> None:
        assert self.eventually(f"{AS_APP} -h {host} MGET hello a b c").split() == ["world", "1", "2", "3"]

    def await_archived(self, value: str = "last-write", options: str = "") -> None:
        self.eventually("rm -f rdb; quorumctl export rdb --from s3://backups/quorum --encryption-key deployment/secrets/archive.key"
                        f" {options} && grep -aq {value} rdb")


def members(operator: Operator) -> list[list[str]]:
    status = json.loads(operator.run("quorumctl status --json"))
    return [sorted(node["id"] for node in shard["nodes"] if node["member"] == "voter") for shard in status.get("shards", [status])]


@contextmanager
def deploy(build: Path, package: Path, shards: int) -> Iterator[Operator]:
    """Follows the page until the load balancer works."""
    build_image(package)
    with Machines() as machines:
        operator = Operator(machines, shards)
        operator.prepare(build, package)
        machines.create(*HOSTS)
        for step in ("1. Write", "2. Install", "3. Connect"):
            operator.follow(step)
        operator.start_balancer()
        yield operator


class Application:
    """Runs application.py on the operator's machine, with the addresses that init prints."""

    def __init__(self, operator: Operator, kind: str = "url") -> None:
        self.operator, self.kind = operator, kind
        pattern = {"url": r"rediss://\S+", "sentinel": r"Sentinel +([\d.: ]+)", "cluster": r"Redis Cluster +(.+)"}[kind]
        [addresses] = re.findall(pattern, operator.run("quorumctl init"))
        docker("cp", Path(__file__).with_name("application.py"), f"{operator.machines.name(OPERATOR)}:/home/ops/")
        self.take_secrets()
        operator.run(f"touch {kind}.log; python3 application.py {kind} {addresses} >{kind}.log 2>{kind}.errors &")
        self.await_writes()

    def take_secrets(self) -> None:
        """Gives the application the deployment's present password and CA."""
        self.operator.run("""mkdir -p app; cp deployment/secrets/app-password app/new; mv app/new app/password
            cp deployment/ca.crt app/new; mv app/new app/ca.crt""")

    def lines(self) -> list[str]:
        return self.operator.run(f"cat {self.kind}.log").split("\n")[:-1]

    def await_writes(self) -> None:
        """Waits for an unbroken series of writes, which includes a new connection and all shards."""
        self.operator.eventually(f"""sleep 1; tail {self.kind}.log {self.kind}.errors
            [ $(tail -n +{len(self.lines()) + 2} {self.kind}.log | tail -n 21 | grep -c '^[0-9]') = 21 ]""")

    def check(self) -> list[str]:
        """Checks that each acknowledged write is stored, and returns the errors so far."""
        lines = self.lines()
        stored = self.operator.eventually(f"""password=$(cat deployment/secrets/app-password)
            for key in {self.kind}:{{0..7}}; do {AS_APP} -h {BALANCER} LRANGE $key 0 -1; done""").split()
        assert set(filter(str.isdigit, lines)) <= set(stored)
        return [line for line in lines if not line.isdigit()]
