"""test_disasters.py -- follows docs/standby.md, and the steps of docs/recovery.md for a deployment, on machines with systemd."""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from deployment import AS_APP, HOSTS, Operator, members
from lib.cluster import wait_until
from machines import OPERATOR, ROOT, Machines, build_image, docker

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
FIRST = HOSTS[:1]  # The first region is lost as a whole, so one machine stands for it.
STANDBY = ["10.0.0.4", "10.0.0.5", "10.0.0.6"]


def steps(operator: Operator, page: str, heading: str, block: int = 0) -> str:
    section = (ROOT / f"docs/{page}.md").read_text().split(f"# {heading}\n")[1]
    script = re.findall(r"```sh\n(.*?)```", section, re.S)[block]
    for old, new in operator.replacements.items():
        script = script.replace(old, new)
    numbers = " ".join(map(str, range(operator.shards)))
    return script.replace('shards="0"', f'shards="{numbers}"').replace("quorumctl doctor", "")  # await_voters runs it.


def create(operator: Operator, hosts: list[str]) -> None:
    def create_one(host: str) -> None:
        operator.machines.create(host)
        docker("exec", "-u", "ops", "-w", "/home/ops", operator.machines.name(OPERATOR), "sh", "-c",
               f"scp build/deb/*.deb {host}: && ssh {host} sudo dpkg -i './*.deb'")

    with ThreadPoolExecutor() as pool:
        list(pool.map(create_one, hosts))


def await_voters(operator: Operator, hosts: list[str]) -> None:
    wait_until(f"{hosts} vote", lambda: members(operator) == [hosts] * operator.shards, AssertionError)
    operator.await_health()


@pytest.fixture
def operator(build, package, shards) -> Iterator[Operator]:
    build_image(package)
    with Machines() as machines:
        operator = Operator(machines, shards)
        operator.prepare(build, package)
        yield operator


def install(operator: Operator, hosts: list[str], spares: list[str]) -> None:
    create(operator, hosts + spares)
    operator.follow("1. Write")
    operator.follow("2. Install")
    operator.run(f"password=$(cat deployment/secrets/app-password); {AS_APP} -h 10.0.0.1 MSET hello world a 1 b 2 c 3")


def test_lost_keys_and_two_lost_machines(operator):
    install(operator, HOSTS, [])
    app = f"{AS_APP} -h 10.0.0.3"
    carts = r"""cart:1 cart:2 cart:3 $'cart:"a b\n\xff'"""
    operator.run(f"for key in {carts}; do {app} SET \"$key\" apples EX 9000; done; {app} SET z last-write")
    operator.await_archived()
    operator.run(f"BEFORE=$(date -u +%FT%T.%3NZ); {app} DEL {carts}; {app} SET z later-write")
    operator.await_archived("later-write")
    assert operator.run(steps(operator, "recovery", "Copy lost keys back")).split()[-2:] == ["4", "OK"]
    assert operator.run(f"{app} MGET {carts} z").split() == ["apples"] * 4 + ["later-write"]
    assert 0 < int(operator.run(f"{app} TTL cart:1")) <= 9000

    for host in HOSTS[:2]:
        operator.machines.destroy(host)
    create(operator, HOSTS[:2])
    installation = re.findall(r"for host.*?done", (ROOT / "docs/production.md").read_text(), re.S)[0]
    operator.run("quorumctl init\n" + installation.replace(" 10.0.0.3", ""))
    operator.run(steps(operator, "recovery", "Two of three machines are lost"))
    operator.run(steps(operator, "recovery", "Rebuild from one machine"))
    await_voters(operator, HOSTS)
    operator.machines.destroy(HOSTS[2])
    operator.expect_data()


def test_failover_and_back(operator):
    machines = operator.machines
    operator.replacements[" ".join(HOSTS)] = FIRST[0]
    install(operator, FIRST, STANDBY)
    operator.apply(steps(operator, "standby", "Set it up"))
    operator.eventually(f"printf 'SET kept 1\\nWAIT 3 1000\\n' | {AS_APP} -h 10.0.0.1 | grep -x 3")
    await_voters(operator, FIRST)

    operator.run(f"{AS_APP} -h 10.0.0.1 -r -1 -i 0.01 MSET a 1 b 2 c 3 >load.log 2>&1 & load=$!")
    for host in FIRST:
        docker("network", "disconnect", machines.network, machines.name(host))
    operator.run("kill $load || true")
    assert operator.run(steps(operator, "standby", "Fail over")).count("raft.db: node") == 3 * operator.shards
    operator.run(steps(operator, "standby", "Fail over", 1))
    operator.run(steps(operator, "recovery", "Rebuild from one machine"))
    await_voters(operator, STANDBY)
    operator.expect_data(STANDBY[1])
    assert operator.run(f"{AS_APP} -h {STANDBY[2]} INCR kept") == "2\n"

    for host in FIRST:
        docker("network", "connect", "--ip", host, machines.network, machines.name(host))
    operator.apply(steps(operator, "standby", "Go back"))
    await_voters(operator, STANDBY)
    operator.run(f"(until [ -e stop ]; do {AS_APP} -h 10.0.0.5 -r 20 -i 0.05 INCR count || true; done; rm stop) >load.log 2>&1 &")
    operator.apply(steps(operator, "standby", "Go back", 1))
    await_voters(operator, FIRST)
    replies = operator.run("touch stop; while [ -e stop ]; do sleep 0.1; done; cat load.log").splitlines()
    assert replies == [str(count + 1) for count in range(len(replies))]
    assert operator.run(f"{AS_APP} -h 10.0.0.1 MGET kept count").split() == ["2", replies[-1]]
    archivers = [host for host in FIRST + STANDBY if machines.run(host, "systemctl is-active quorum-archive || true") == "active\n"]
    assert archivers == (FIRST + STANDBY)[:2]


@pytest.mark.one_topology(1, reason="the test adds a shard")
def test_new_shard_and_empty_start_with_a_standby(operator):
    machines, standby = operator.machines, STANDBY[0]
    installer = "sudo /etc/quorum-deployment/install.sh"
    operator.replacements[" ".join(STANDBY)] = standby
    install(operator, HOSTS, [standby])
    operator.apply(steps(operator, "standby", "Set it up"))
    operator.change("Add a shard on the same machines")
    operator.shards, operator.replacements["shards 1"] = 2, "shards 2"

    states = machines.run(standby, f"{installer} --set-aside 1; systemctl is-active quorum@0 quorum@1 || true")
    assert states.split()[-2:] == ["active", "inactive"] and "/1/replaced-" in states
    machines.run(standby, installer)
    await_voters(operator, HOSTS)
    operator.expect_data(standby)

    for is_standby_lost in (False, True):
        for host in HOSTS:
            machines.run(host, f"{installer} --set-aside")
        for host in HOSTS:
            machines.run(host, installer)
        operator.eventually("quorumctl doctor | grep 'the voters have no data.*--set-aside SHARD on the voters'")
        if is_standby_lost:
            machines.destroy(standby)
            operator.run(f"quorumctl init remove-machine {standby}")
            operator.replacements[" ".join(STANDBY)] = ""
        operator.run(steps(operator, "standby", "Start empty"))
        await_voters(operator, HOSTS)
        assert operator.run(f"{AS_APP} -h 10.0.0.2 MSETNX hello world a 1 b 2 c 3") == "1\n"
