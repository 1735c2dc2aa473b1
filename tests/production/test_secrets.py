"""test_secrets.py -- follows docs/secrets.md on machines with systemd, while an application writes."""

import re

import pytest

from deployment import AS_APP, HOSTS, Application, Operator, deploy
from machines import ROOT

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]
SECRETS = (ROOT / "docs/secrets.md").read_text()
COMPANY = """key='-newkey rsa:2048 -nodes -days 900'
    openssl req -x509 $key -subj /CN=root -keyout root.key -out root.crt
    openssl req -x509 $key -subj /CN=team -CA root.crt -CAkey root.key -keyout team.key -out team.crt
    cat team.crt root.crt >chain.crt"""


def password(operator: Operator, user: str) -> str:
    return operator.run(f"cat deployment/secrets/{user.replace('default', 'admin')}-password").strip()


def logins(operator: Operator, user: str, word: str) -> set[str]:
    """Returns the replies of all nodes."""
    return set(operator.run("\n".join(f"redis-cli --tls --cacert deployment/ca.crt -h {host} -p {6379 + shard} AUTH {user} {word} 2>&1 | cut -d' ' -f1"
                                      for host in HOSTS for shard in range(operator.shards))).split())


def apply(application: Application, words: str, hands_out: bool = True) -> None:
    application.operator.apply(f"quorumctl init {words}")
    application.await_writes()
    if hands_out:
        application.take_secrets()
        application.await_writes()


def processes(operator: Operator) -> list[str]:
    return [operator.machines.run(host, "systemctl show -p MainPID 'quorum@*' | sort") for host in HOSTS]


def test_an_application_writes_while_passwords_change(build, package, shards):
    with deploy(build, package, shards) as operator:
        application, before = Application(operator), processes(operator)
        # CONFIG REWRITE must not copy the administrator's password into the nodes' own options.
        operator.run("quorumctl rotate secret deployment/secrets/cluster-secret")
        old = {user: password(operator, user) for user in ("app", "default")}
        operator.run("quorumctl init change-password admin")
        apply(application, "change-password app")
        for user, word in old.items():
            assert logins(operator, user, word) == logins(operator, user, password(operator, user)) == {"OK"}
        for user, word in old.items():
            apply(application, f"finish-password {user}", hands_out=False)
            assert logins(operator, user, word) == {"WRONGPASS"}
        assert application.check() == [] and processes(operator) == before


def test_an_application_writes_while_a_rebuilt_deployment_changes_its_ca(build, package, shards):
    with deploy(build, package, shards) as operator:
        application, before = Application(operator), processes(operator)
        operator.run("openssl rand -hex 32 >rotated; quorumctl rotate secret rotated")
        operator.run("rm -r deployment\n" + re.findall(r"```sh\n(.*?)```", SECRETS, re.S)[0] + "cmp rotated deployment/secrets/cluster-secret")
        operator.run(COMPANY)
        apply(application, "change-ca chain.crt")
        operator.run("""quorumctl init switch-ca || for csr in deployment/requests/*.csr; do
            openssl x509 -req -in $csr -out ${csr%.csr}.crt -CA team.crt -CAkey team.key -copy_extensions copy -days 365; done""")
        apply(application, "switch-ca", hands_out=False)
        apply(application, "finish-ca")
        operator.run("cmp root.crt app/ca.crt")
        assert application.check() == [] and processes(operator) == before

        # Only new links show that the nodes accept each other's certificates.
        operator.machines.run(HOSTS[2], "sudo systemctl restart 'quorum@*'")
        operator.await_health()
        operator.write_data()
        operator.await_archived()


def test_a_restore_onto_mounted_disks_keeps_the_present_passwords(build, package, shards):
    with deploy(build, package, shards) as operator:
        operator.write_data()
        if shards > 1:  # The second machine restores this shard, which has only two voters.
            operator.doctor = operator.doctor.replace(" && ", " && !/^warning +shard 3.*add a third voter/ && ")
            operator.apply(f"quorumctl init add-shard {' '.join(HOSTS[1:])}")
        old = {user: password(operator, user) for user in ("default", "app", "archiver")}
        operator.apply("quorumctl init change-password admin")
        operator.await_archived()
        point = operator.run("date +@%s.%3N").strip()
        operator.run("quorumctl init change-password app")
        operator.apply("quorumctl init change-password archiver")
        operator.apply("for user in admin app archiver; do quorumctl init finish-password $user; done")
        operator.run(f"password=$(cat deployment/secrets/app-password); {AS_APP} -h {HOSTS[0]} SET hello the-damage")
        operator.await_archived("the-damage")

        for host in HOSTS:
            operator.machines.run(host, """for disk in /var/lib/quorum /var/lib/quorum/0; do
                sudo mount --bind $disk $disk; sudo mkdir -m 700 $disk/lost+found; done""")
        assert "--set-aside" in operator.machines.run(HOSTS[0], "! sudo /etc/quorum-deployment/install.sh --restore 2>&1")
        operator.follow("When all machines", 0)
        printed = operator.machines.run(HOSTS[0], """echo data /usr/games | sudo tee -a /etc/quorum/0.conf
            sudo /etc/quorum-deployment/install.sh --restore 2>&1 || stat -c %U /usr/games
            sudo sed -i '$d' /etc/quorum/0.conf""")
        assert "cannot write /usr/games" in printed and printed.endswith("root\n")
        operator.replacements["--restore"] = f"--restore --until {point}"
        if shards > 1:  # This shard must have the passwords even while shard 0 does not run.
            operator.follow("When all machines", 1, HOSTS[1])
            login = f"redis-cli --tls --cacert deployment/ca.crt -h {HOSTS[1]} -p {6379 + shards} AUTH app"
            operator.eventually(f"{login} $password | grep -x OK")
            assert "WRONGPASS" in operator.run(f"{login} {old['app']}")
        operator.follow("When all machines", 1, " ".join(HOSTS[::2] if shards > 1 else HOSTS))
        operator.await_health()
        operator.expect_data()
        for user, word in old.items():
            assert (logins(operator, user, word), logins(operator, user, password(operator, user))) == ({"WRONGPASS"}, {"OK"})
        operator.eventually("quorumctl doctor | grep 'archive is less than a minute behind'")
        operator.machines.run(HOSTS[0], "sudo sh -c 'ls /var/lib/quorum/0/replaced-*/raft.db'")

        install = f"quorumctl init; scp -r deployment/machines/{HOSTS[0]} {HOSTS[0]}:; ssh {HOSTS[0]} sudo ./{HOSTS[0]}/install.sh 2>&1"
        printed = operator.run(f"sed -i /AWS_SECRET/d deployment/secrets/aws.env; {install} || echo failed")
        assert "ARCHIVES NOTHING" in printed and printed.endswith("failed\n")
        operator.expect_data(HOSTS[0])
        operator.machines.run(HOSTS[0], "echo AWS_SECRET_ACCESS_KEY=your-secret | sudo tee -a /etc/quorum/archive.env")
        operator.run(install)
