"""machines.py -- Debian machines with systemd and ssh, as containers on a network that reaches nothing else."""

import os
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).parents[2]
IMAGE = "quorum-test-machine"
OPERATOR = "10.0.0.100"
FOR_SYSTEMD = ["--cgroupns=private", "--cap-add=SYS_ADMIN", "--security-opt=seccomp=unconfined",
               "--tmpfs=/run", "--tmpfs=/run/lock", "-e", "container=docker", f"--volume={IMAGE}:/image:ro", "--volume=/changes"]
# Docker's driver fuse-overlayfs is slow. With it, the kernel's overlayfs serves most files, from a copy in a volume.
BOOT = ["sh", "-ec", """[ ! -e /image/usr ] || for top in usr var etc; do
        mkdir -p /changes/$top /changes/work-$top
        [ $top != etc ] || cp /etc/hosts /etc/hostname /etc/resolv.conf /changes/etc
        mount -t overlay -o lowerdir=/image/$top,upperdir=/changes/$top,workdir=/changes/work-$top overlay /$top
    done; exec /lib/systemd/systemd"""]
# The machines have no package mirror, so the image has what the page installs, and the package's libraries.
RECIPE = """
FROM {base}
RUN apt-get update && apt-get install -y --no-install-recommends systemd dbus openssh-server openssh-client sudo \\
    adduser ca-certificates curl redis-tools socat prometheus haproxy python3-redis {libraries} && \\
    systemctl disable prometheus haproxy && \\
    rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*_* && useradd -m -s /bin/bash ops && \\
    echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
USER ops
RUN ssh-keygen -q -N '' -t ed25519 -f ~/.ssh/id_ed25519 && cp ~/.ssh/id_ed25519.pub ~/.ssh/authorized_keys && \\
    printf 'StrictHostKeyChecking no\\nLogLevel error\\n' >~/.ssh/config
USER root
# These only cost time.
RUN find /lib/systemd/system-generators -type f ! -name '*fstab*' -delete && systemctl mask systemd-logind timers.target && \\
    echo KexAlgorithms ecdh-sha2-nistp256 >>/etc/ssh/ssh_config
"""


def docker(*words: object, text: str = "") -> str:
    print(time.strftime("%X"), words[0], repr(str(words[-1]))[:150], flush=True)
    done = subprocess.run(["docker", *map(str, words)], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"docker {words} {text}\n{done.stdout}{done.stderr}"
    return done.stdout


def build_image(package: Path) -> None:
    base = subprocess.check_output(["bash", "-c", ". tests/lib/debian_image.sh && debian_base_image >&2 && echo $base_image"],
                                   cwd=ROOT, text=True).strip()
    needs = subprocess.check_output(["dpkg-deb", "--field", package, "Depends"], text=True)
    libraries = " ".join(need.split()[0] for need in needs.split(",")) + " libutf8proc2"  # Version 0.5.0 needs it.
    image = docker("build", "-q", "-t", IMAGE, "-", text=RECIPE.format(base=base, libraries=libraries)).strip()
    if "fuse" in docker("info", "--format={{.Driver}}"):
        docker("run", "--rm", "--network=none", f"--volume={IMAGE}:/image", IMAGE, "flock", "/image", "sh", "-ec",
               f"[ -e /image/{image} ] || {{ rm -rf /image/*; cp -a /usr /var /etc /image; touch /image/{image}; }}")


@contextmanager
def lone_machine() -> Iterator[str]:
    """Yields the container of a machine that has only its own loopback interface, which it may configure."""
    name = docker("run", "--pull=never", "-d", "--network=none", "--cap-add=NET_ADMIN", *FOR_SYSTEMD, IMAGE, *BOOT).strip()
    try:
        docker("exec", name, "timeout", "300", "sh", "-c", "until systemctl -q is-active multi-user.target; do sleep 0.5; done")
        yield name
    finally:
        docker("rm", "-fv", name)


class Machines:
    def __init__(self) -> None:
        self.network = f"quorum-production-{os.getpid()}"
        self.running: set[str] = set()

    def __enter__(self) -> "Machines":
        # Without an address on the bridge, the subnet may also be one that this machine uses.
        docker("network", "create", "--internal", "--subnet=10.0.0.0/24", "--gateway=10.0.0.254",
               "--opt=com.docker.network.bridge.inhibit_ipv4=true", self.network)
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for host in sorted(self.running):
            if failure:
                print(f"The journal of {host}:", flush=True)
                subprocess.run(["docker", "exec", self.name(host), "journalctl", "-n", "60", "-u", "quorum*"], check=False)
            self.destroy(host)
        docker("network", "rm", self.network)

    def name(self, host: str) -> str:
        return f"{self.network}-{host}"

    def create(self, *hosts: str) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._create, hosts))

    def _create(self, host: str) -> None:
        self.running.add(host)
        docker("run", "--pull=never", "-d", "--name", self.name(host), "--network", self.network, "--ip", host,
               "--dns=127.0.0.1", *FOR_SYSTEMD, IMAGE, *BOOT)
        self.run(host, "until systemctl -q is-active ssh systemd-user-sessions && [ ! -e /run/nologin ]; do sleep 0.5; done 2>/dev/null")

    def destroy(self, host: str) -> None:
        self.running.remove(host)
        docker("rm", "-fv", self.name(host))

    def run(self, host: str, script: str) -> str:
        """Runs a script as the user ops. Each command must succeed. Variables last until the next script."""
        wrapped = 'set -e; [ ! -e .variables ] || . ./.variables; set -a; eval "$0"; set +a; export -p >.variables'
        return docker("exec", "-u", "ops", "-w", "/home/ops", self.name(host), "timeout", "300", "bash", "-c", wrapped, script)
