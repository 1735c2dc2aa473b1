"""probed.py -- a copy of the tree that contains all mechanical mutants, and runs tests in it.

The copy is build/probed. A mutant is switched on for one run through the probes' file (probe.h).
Mutants can send signals and open connections by mistake, so each run has namespaces with its own
processes, network, /tmp and /dev/shm (unshare and ip must work).
"""

import collections
import copy
import hashlib
import importlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import killers
import mechanical
import run

PROBES_MAX = 1 << 17  # this and the next two are as in probe.h
PROBE_REACHED = 1
PROBE_ACTIVE = 2
# A mutant that allocates or writes in an endless loop must not exhaust the machine.
MEMORY_MB_MAX = 6 << 10
FILE_BYTES_MAX = 8 << 30
# $1 becomes /tmp, and the current directory becomes /tmp/tree, where the other arguments run.
ISOLATED = ('ip link set lo up && mount --bind . "$1/tree" && mount --rbind "$1" /tmp && shift && '
            'cd /tmp/tree && mount -t tmpfs tmpfs /dev/shm && '
            'MUTANT_PROBES=/tmp/probes TMPDIR=/tmp '
            f'ASAN_OPTIONS=$ASAN_OPTIONS:hard_rss_limit_mb={MEMORY_MB_MAX} "$@"; exit')

# What failed or None, how long the run took, and the mutants that would have changed a decision.
Outcome = collections.namedtuple("Outcome", "finding seconds reach")


def digest(paths):
    summed = hashlib.sha256()
    for path in paths:
        summed.update(Path(path).read_bytes())
    return summed.hexdigest()


def _isolation(stage, scratch):
    """The command that runs a stage. Real nodes get no memory limit, because they would adapt their
    own limits to it. AddressSanitizer does not start under one, and has its own."""
    data = [f"--data={MEMORY_MB_MAX << 20}:"] if isinstance(stage, killers.Simulator) else []
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    return ["prlimit", *data, f"--fsize={FILE_BYTES_MAX}:", "--core=0:",
            "unshare", *user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
            "sh", "-c", ISOLATED, "sh", scratch]


class ProbedTree:
    def __init__(self, population):
        """Brings the copy up to date. It writes only files that differ, so make rebuilds little."""
        self.directory = os.path.join(run.ROOT, "build", "probed")
        mutants_of = collections.defaultdict(list)
        for mutant in population:
            mutants_of[mutant.file].append(mutant)
        listing = subprocess.run(["git", "ls-files", "-coz", "--exclude-standard", *run.COPIED],
                                 cwd=run.ROOT, check=True, text=True, stdout=subprocess.PIPE).stdout
        names = {name for name in listing.split("\0") if Path(run.ROOT, name).is_file()}
        for name in names:
            self._update(name, mutants_of[name])
        for top in run.COPIED:
            for path in Path(self.directory, top).rglob("*"):
                if path.is_file() and str(path.relative_to(self.directory)) not in names:
                    path.unlink()
        self.version = digest(sorted(Path(self.directory, "src").rglob("*.[ch]")))

    def _update(self, name, mutants):
        source, target = Path(run.ROOT, name), Path(self.directory, name)
        content = source.read_bytes()
        if mutants:
            content = mechanical.with_probes(content.decode(), mutants).encode()
        if not target.exists() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)
        shutil.copymode(source, target)

    def build(self, targets):
        """Builds programs that are named as build/MODE/PROGRAM."""
        for mode in sorted({Path(target).parent.name for target in targets}):
            wanted = sorted(target for target in targets if Path(target).parent.name == mode)
            output = run.build(self.directory, mode, wanted, quiet_warnings=True)
            if output is not None:
                sys.exit(output + "the tests do not build with probes")

    def build_s3_server(self, build):
        """The tests would build it themselves, but Go cannot download its modules in a namespace."""
        sys.path.append(os.path.join(run.ROOT, "tests"))
        try:
            importlib.import_module("lib.s3").build_server(Path(self.directory, build), False)
        except unittest.SkipTest as reason:
            print(f"tests with an S3 server are left out: {reason}", flush=True)

    def run(self, stage, mutant=None, hint=None):
        """Runs a stage with one mutant or none. Several threads may call this at once."""
        with tempfile.TemporaryDirectory(prefix="quorum-mutants-") as scratch:
            os.chmod(scratch, 0o1777)
            Path(scratch, "tree").mkdir()
            states = bytearray(PROBES_MAX)
            if mutant is not None:
                states[mutant.number] = PROBE_ACTIVE
            probes = Path(scratch, "probes")
            probes.write_bytes(states)
            probes.chmod(0o666)  # some tests start nodes as another user
            isolated = copy.copy(stage)
            isolated.wrapper = _isolation(stage, scratch)
            begin = time.monotonic()
            finding = isolated.run(self.directory, hint)
            seconds = time.monotonic() - begin
            states = probes.read_bytes()
        return Outcome(finding, seconds, [i for i, each in enumerate(states) if each == PROBE_REACHED])
