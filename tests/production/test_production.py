"""test_production.py -- follows docs/production.md word for word, on machines with systemd and ssh.

It also upgrades a deployment, and installs one on a machine that already has a node.
"""

import json
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from deployment import AS_APP, BALANCER, HOSTS, Operator, members
from lib.cluster import released_build, wait_until
from machines import OPERATOR, Machines, build_image, docker

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


def test_the_page(build, package, shards):
    build_image(package)
    with Machines() as machines:
        operator = Operator(machines, shards)
        operator.prepare(build, package)
        machines.create(*HOSTS)
        operator.follow("1. Write")
        operator.follow("2. Install")
        assert members(operator) == [HOSTS] * shards
        assert operator.follow("3. Connect") == "OK\n"
        operator.write_data()
        operator.start_balancer()
        assert "NOPERM" in operator.run(f"! {AS_APP} -h 10.0.0.3 FLUSHALL 2>&1")
        assert machines.run(HOSTS[2], "sudo quorumctl status --brief").startswith("healthy")

        operator.follow("4. Monitor")
        operator.eventually("curl -s localhost:9090/api/v1/query -d 'query=sum(up{job=\"quorum\"})' | grep -F '\"%d\"'" % (3 * shards))
        assert "Quorum" in operator.run("curl -s localhost:9090/api/v1/rules")
        operator.await_archived()
        assert operator.follow("5. Test a restore").endswith("world\n")
        findings = json.loads(operator.run("quorumctl doctor --json"))["findings"]
        assert [finding for finding in findings if finding["grade"] != "ok" and "to flush the log" not in str(finding)] == []

        machines.destroy(HOSTS[0])
        operator.expect_data()
        assert operator.eventually("quorumctl status --brief").startswith("degraded")
        machines.create(HOSTS[0])
        operator.follow("2. Install", hosts=HOSTS[0])
        operator.expect_data(HOSTS[0])

        if shards > 1:
            operator.replace_shard(1, 0)

        operator.follow("When all machines", 0)
        for host in HOSTS:
            machines.run(host, f"""echo 'data "/var/lib/quorum/{shards - 1}/other disk"' | sudo tee -a /etc/quorum/{shards - 1}.conf""")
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


def with_programs(package: Path, programs: Path, place: Path) -> Path:
    """Returns a package with a lower version and these programs, which saves an optimized build of a release."""
    subprocess.run(["sh", "-ec", """dpkg-deb -R "$0" tree; cp "$1/quorum" "$1/quorumctl" tree/usr/bin
        sed -i 's/^Version: .*/Version: 0.0/' tree/DEBIAN/control
        dpkg-deb -Znone --root-owner-group -b tree quorum-server_0.0.deb""", package.resolve(), programs], cwd=place, check=True)
    return place / "quorum-server_0.0.deb"


@pytest.mark.one_topology(3, "each further shard only adds to the deployment")
def test_a_deployment_of_0_5_0_is_upgraded(build, package, shards, tmp_path):
    old = released_build("680aa60e") or pytest.skip("the history lacks version 0.5.0")
    build_image(package)
    with Machines() as machines:
        def levels() -> set[int]:
            return {int(level) for level in re.findall(r"raft_level:(\d+)", operator.run("\n".join(
                f"{AS_APP} -h {host} -p {6379 + shard} INFO raft" for host in HOSTS for shard in range(shards))))}

        operator = Operator(machines, shards)
        operator.prepare(build, with_programs(package, old, tmp_path))
        machines.create(*HOSTS)
        # The old install.sh leaves this data behind, which must not stop the new one.
        operator.run(f"scp build/deb/*.deb {HOSTS[2]}:")
        machines.run(HOSTS[2], "sudo apt install -y ./*.deb; until redis-cli -e SET left behind; do sleep 0.1; done")
        operator.replacements[f" --load-balancer {BALANCER}"] = ""
        for step in ("1. Write", "2. Install", "3. Connect"):
            operator.follow(step)
        operator.write_data()
        operator.await_archived()
        assert levels() == {6}
        secrets = operator.run("cat deployment/secrets/* deployment/ca.crt")
        old_point = re.findall(r"restorable +\S+ to (\S+Z)", operator.run(
            "quorumctl times s3://backups/quorum --encryption-key deployment/secrets/archive.key"))[-1]

        for count, host in enumerate(HOSTS, 1):
            docker("cp", package, f"{machines.name(host)}:/tmp/new.deb")
            machines.run(host, "sudo apt install -y /tmp/new.deb; sudo quorumctl ping --ready")
            operator.expect_data(host)
            assert operator.run(f"{AS_APP} -h {host} INCR upgraded") == f"{count}\n"
        wait_until("the level has risen", lambda: min(levels()) > 6)
        docker("cp", package, f"{machines.name(OPERATOR)}:/tmp/new.deb")
        operator.run("dpkg-deb -x /tmp/new.deb unpacked")
        operator.await_health()

        state = "systemctl show -p MainPID 'quorum@*' | sort; sudo sha256sum /etc/quorum-deployment/{node.crt,install.sh}"
        before = machines.run(HOSTS[2], state).split("\n")
        operator.apply(f"quorumctl init --load-balancer {BALANCER}")
        operator.start_balancer()
        operator.change("Renew")
        changed = [line.split("/")[-1] for line in machines.run(HOSTS[2], state).split("\n") if line not in before]
        assert changed == ["node.crt", "install.sh"]
        operator.change("Add a shard on the same")
        assert members(operator) == [HOSTS] * (shards + 1)
        assert operator.run("cat deployment/secrets/* deployment/ca.crt") == secrets

        operator.run(f"{AS_APP} -h 10.0.0.3 SET z after-the-upgrade")
        operator.await_archived("after-the-upgrade")
        operator.await_archived(options=f"--until {old_point}")
        operator.follow("When all machines", 0)
        operator.follow("When all machines", 1)
        operator.await_health()
        operator.expect_data()
        assert operator.run(f"{AS_APP} -h 10.0.0.1 MGET upgraded z").split() == ["3", "after-the-upgrade"]


def test_install_replaces_no_node_that_has_data(package, shards):
    host = HOSTS[0]
    install = f"deployment/machines/{host}/install.sh"
    build_image(package)
    with Machines() as machines:
        def run(script: str) -> str:
            return machines.run(host, "sudo bash -ec " + shlex.quote(script + "\n[ $? = 0 ]"))

        def begin(service: str = "quorum", options: str = "", flags: str = "") -> None:
            """Starts over with one node that has a key."""
            run(f"""systemctl stop quorum 'quorum@*'; systemctl reset-failed
                rm -rf /etc/quorum-deployment /etc/quorum/*.conf /var/lib/quorum/*
                {{ cat quorum.conf; printf '{options}'; }} >/etc/quorum/{service.removeprefix("quorum@")}.conf
                systemctl start {service}
                until redis-cli -e {flags} -n 5 SET order paid; do sleep 0.1; done""")

        def refusal(cause: str, script: str = install) -> str:
            state = "find /etc /tmp -mindepth 1 -printf '%p %T@\\n'; ls /var/lib/quorum; systemctl show -p MainPID quorum quorum@0 quorum@old"
            before, output = run(state), run(f"! {script} 2>&1")
            assert cause in output and run(state) == before, output
            return output

        def move(output: str) -> None:
            run("\n".join(line for line in output.splitlines() if line.startswith("    ")))
            run(install)
            assert run(f"password=$(cat deployment/secrets/app-password); {AS_APP} -h {host} -n 5 GET order") == "paid\n"

        machines.create(host)
        docker("cp", package, f"{machines.name(host)}:/tmp/quorum.deb")
        run(f"apt install -y /tmp/quorum.deb; cp /etc/quorum/quorum.conf .; quorumctl init {host} --shards {shards}")
        begin()
        refusal("the service quorum has data", f"{install} --restore")
        move(refusal("the service quorum has data"))
        run(f"quorumctl init {host} --shards {shards} --to other")
        refusal("quorumctl export", f"other/machines/{host}/install.sh")
        move(f"""
            quorumctl export keys.rdb; systemctl stop 'quorum@*'; mv /etc/quorum-deployment /var/lib/quorum /srv
            rm -r deployment; mv other deployment; {install}
            quorumctl rebalance --wait-for-shards {shards}; quorumctl import keys.rdb; rm /etc/quorum/0.conf""")

        begin(options='redis 7000\nrequirepass secret\ndata "/var/lib/quorum/my data"\n', flags="-p 7000 -a secret")
        run("systemctl stop quorum")
        move(refusal("/var/lib/quorum/my data"))
        for name in ("old", "0"):
            begin(f"quorum@{name}", f"data /var/lib/quorum/{name}\n")
            move(refusal(f"the service quorum@{name} has data"))

        begin()
        run("systemctl stop quorum; echo mistyped 1 >>/etc/quorum/quorum.conf")
        refusal("Correct that file")
        run("rm /etc/quorum/quorum.conf")
        refusal("a node has data in /var/lib/quorum")
        run("""mv /var/lib/quorum /srv/data; mkdir /var/lib/quorum; chown -R root: /srv/data
            systemd-run --unit by-hand quorum --data /srv/data --peers ''; until quorumctl ping --ready; do sleep 0.1; done""")
        refusal("a node has data in /srv/data")
        run("systemctl stop by-hand")

        begin(options="requirepass secret\n", flags="-a secret")
        run("redis-cli -e -a secret FLUSHALL; redis-cli -e -a secret FT.CREATE index SCHEMA name TAG")
        refusal("the service quorum has data")
        # On some file systems, each copy changes the mtime of the file "applying".
        run(f"""printf '#!/bin/sh\\ntouch -c applying; exec /bin/cp "$@"' | install /dev/stdin /usr/local/bin/cp
            redis-cli -e -a secret FT.DROPINDEX index; {install}; {install}""")
        begin("quorum@old", "data /var/lib/quorum/old\nredis 7000\nport 7001\nhttp 7002\n", "-p 7000")
        assert run(f"{install}; redis-cli -p 7000 -n 5 GET order").endswith("paid\n")
