"""test_failover.py -- applications that are set up as init prints it keep writing while machines and shards come and go."""

import pytest

from deployment import DOCTOR_WITHOUT_SPEED, HOSTS, Application, deploy, members
from lib.cluster import wait_until
from machines import docker

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


def test_each_machine_is_frozen_and_killed(build, package, shards):
    kinds = ["sentinel", "cluster"] if shards == 1 else ["cluster"]
    with deploy(build, package, shards) as operator:
        applications = [Application(operator)]
        operator.apply(f"quorumctl init --clients {','.join(kinds)}")
        applications += [Application(operator, kind) for kind in kinds]
        for host in HOSTS:
            for fault, repair in ("pause", "unpause"), ("kill", "start"):
                docker(fault, operator.machines.name(host))
                for application in applications:
                    application.await_writes()
                docker(repair, operator.machines.name(host))
                operator.eventually("quorumctl status --brief | grep ^healthy")
        for application in applications:
            application.check()


@pytest.mark.one_topology(3, "a shard in the middle is removed")
def test_a_shard_and_a_machine_are_removed_and_added_again(build, package, shards):
    with deploy(build, package, shards) as operator:
        application = Application(operator)
        printed = operator.run("quorumctl init remove-shard 1")
        operator.machines.run(HOSTS[2], "sudo systemctl stop quorum@1")
        refusals = operator.run(f"""(for host in {HOSTS[1]} {HOSTS[2]}; do
            scp deployment/retire-shard.sh $host: && ssh $host 'sudo ./retire-shard.sh 1 || sudo ls /var/lib/quorum/1/raft.db' 2>&1 &
            done; wait)""")
        assert refusals.count("may still be in use") == refusals.splitlines().count("/var/lib/quorum/1/raft.db") == 2
        operator.run_printed(printed)
        assert members(operator) == [HOSTS] * 2
        operator.run(f"! ssh {HOSTS[0]} systemctl is-enabled quorum@1")
        operator.change("Add a shard on the same")
        operator.doctor += " || quorumctl doctor | grep 'add a third voter'"
        operator.change("Remove a machine")
        operator.doctor = DOCTOR_WITHOUT_SPEED
        operator.apply(f"quorumctl init add-machine {HOSTS[0]}")
        wait_until("all nodes vote", lambda: members(operator) == [HOSTS] * 3)
        application.await_writes()
        application.check()


@pytest.mark.one_topology(3, "a shard in the middle is removed")
def test_a_deployment_without_one_of_its_shards_is_restored(build, package, shards):
    with deploy(build, package, shards) as operator:
        operator.change("Remove a shard")
        operator.write_data()
        operator.await_archived()
        operator.follow("When all machines", 0)
        operator.follow("When all machines", 1)
        operator.await_health()
        operator.apply("quorumctl init remove-shard 2")  # The restore has made it shard 1.
        assert members(operator) == [HOSTS]
        operator.expect_data()
