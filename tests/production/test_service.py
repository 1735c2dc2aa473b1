"""test_service.py -- the package's services on one machine with systemd: late addresses and disks, sudo and reinstallation."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from machines import build_image, docker, lone_machine

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800), pytest.mark.one_topology(1, "every shard has the same unit")]
HELPERS = """
await() { for _ in $(seq 150); do eval "$*" && return; sleep 0.2; done; journalctl -n 25 -u 'quorum*'; return 1; }
refused() { ! "$@"; }
restarts() { systemctl show --property=NRestarts --value "$1"; }
"""
DEPLOY = """quorumctl init 127.0.0.1 --shards 2 --archive /srv/archive
    deployment/machines/127.0.0.1/install.sh
    await quorumctl ping --ready"""


@pytest.fixture
def run(package: Path) -> Iterator[Callable[[str], str]]:  # noqa: F811
    """Runs scripts as root. Each command must succeed."""
    build_image(package)
    with lone_machine() as name:
        docker("cp", package, f"{name}:/root/quorum.deb")
        docker("exec", name, "sh", "-c", "rm -f /usr/sbin/policy-rc.d; dpkg -i /root/quorum.deb")
        yield lambda script: docker("exec", "-w", "/root", name, "timeout", "200", "bash", "-ec",
                                    HELPERS + "trap 'echo \"failed: $BASH_COMMAND\"' ERR\n" + script)


def test_the_services_wait_for_a_late_address(run):
    # The image has no ip command, so socat sends the ioctl SIOCSIFADDR for 10.9.9.9.
    request = b"lo:1".ljust(16, b"\0") + bytes([2, 0, 0, 0, 10, 9, 9, 9]).ljust(24, b"\0")
    run(f"""printf 'bind 10.9.9.9\\nrequirepass secret\\n' >>/etc/quorum/quorum.conf
        printf 'OPTIONS=-h 10.9.9.9\\nREDISCLI_AUTH=secret\\n' >>/etc/quorum/archive.env
        refused systemctl restart quorum
        systemctl start quorum-archive
        await '(($(restarts quorum) > 10 && $(restarts quorum-archive) > 5))'
        socat -u /dev/null UDP-SENDTO:127.0.0.1:9,ioctl-bin=0x8916:x{request.hex()}
        await quorumctl ping --ready -h 10.9.9.9
        await 'journalctl -u quorum-archive | grep "snapshots is complete"'""")


def test_a_reinstallation_starts_the_enabled_services(run):
    run(f"""{DEPLOY}
        systemctl disable --now quorum@1
        dpkg -r quorum-server
        refused systemctl is-active quorum@0 quorum-archive
        dpkg -i quorum.deb
        systemctl is-active quorum@0
        await systemctl is-active quorum-archive
        refused systemctl is-active quorum quorum@1
        systemctl stop quorum@0 quorum-archive
        dpkg -i quorum.deb
        refused systemctl is-active quorum@0 quorum-archive""")


def test_a_node_on_another_disk_starts_only_with_that_disk(run):
    run("""mkdir -p /disk/lost+found '/mnt/my ssd'
        echo '/disk-link /mnt/my\\040ssd none bind,nofail' >>/etc/fstab
        ln -s /disk /disk-link
        mount '/mnt/my ssd'
        chown quorum: '/mnt/my ssd'
        echo 'data "/mnt/my ssd"' >>/etc/quorum/quorum.conf
        refused systemctl restart quorum
        await 'journalctl -u quorum | grep "Read-only.*systemctl daemon-reload"'
        systemctl daemon-reload
        await redis-cli -e SET order paid

        systemctl stop quorum
        umount '/mnt/my ssd'
        chown quorum: '/mnt/my ssd'
        mv /disk /unplugged
        refused systemctl start quorum
        test -z "$(ls '/mnt/my ssd')"
        mv -T /unplugged /disk
        systemctl start quorum
        await 'redis-cli GET order | grep paid'

        quorumctl backup backup
        systemctl stop quorum
        quorumctl restore backup '/mnt/my ssd/new/0' --id node-1
        quorumctl recover '/mnt/my ssd/new/0' --yes --force
        echo 'data "/mnt/my ssd/new/0"' >>/etc/quorum/quorum.conf
        systemctl start quorum
        await 'redis-cli GET order | grep paid'

        printf 'ARCHIVE="/mnt/my ssd/100%%"\\r\\n' >>/etc/quorum/archive.env
        systemctl daemon-reload
        systemctl start quorum-archive
        await 'quorumctl export - --from "/mnt/my ssd/100%" | grep -ac paid'""")


def test_the_generator_skips_directories_with_control_characters(run):
    assert run(r"""ln -s $'/srv/a\n/srv/b' /srv/link
        number=0
        for data in '/srv/plain' '/srv/a\n/srv/b' '/srv/a\rNice=1' '/srv/a\tb' '/srv/link' '/srv/a\n'; do
            echo "data \"$data\"" >/etc/quorum/$((number++)).conf
        done
        printf 'ARCHIVE=/srv/a\rNice=1\n' >>/etc/quorum/archive.env
        systemctl daemon-reload
        cd /run/systemd/generator
        grep -rl /srv""") == "quorum@0.service.d/directory.conf\n"


def test_the_group_of_the_socket_reads_no_password(run):
    check = """refused runuser -u ops -- grep -rsF -e "$(cat deployment/secrets/admin-password)" /etc/quorum* /var/log/quorum >found
        test ! -s found
        refused runuser -u ops -- touch /etc/quorum/new.conf
        systemctl restart quorum@0
        export REDISCLI_AUTH=$(cat deployment/secrets/app-password)
        await runuser -u ops -- redis-cli -e -s /run/quorum/0.sock --user app SET order paid
        runuser -u ops -- quorumctl ping -s /run/quorum/0.sock --user app
        REDISCLI_AUTH=$(cat deployment/secrets/admin-password) redis-cli -e -s /run/quorum/0.sock CONFIG REWRITE"""
    run(f"""{DEPLOY}
        adduser ops quorum
        printf 'unixsocket /run/quorum/0.sock\\nunixsocketperm 770\\n' >>/etc/quorum/0.conf
        {check}""")
    # These are the permissions of version 0.5.0.
    run(f"""chmod 2770 /etc/quorum
        chown root /etc/quorum-deployment/*
        chmod g+r /etc/quorum-deployment/*
        dpkg -i quorum.deb >printed
        runuser -u ops -- test -r /etc/quorum-deployment/profile
        sed -n 's/.*To prevent that, run: //p' printed | sh -e
        {check}""")
