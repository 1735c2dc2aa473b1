"""areas.py -- the tests that sample.py shows a mechanical mutant to.

Each test is built in the mode in which make test runs it. Every unit suite may be tried. The
simulators and the tests with real processes take longer, so each is tried only for the files of its
area. A test that is missing here can lower the rate of noticed mutants, but cannot raise it.
"""

import fnmatch
import glob
import os

import killers

RESTORE = ("cli/ctl_until* cli/ctl_moment* cli/ctl_restore* cli/ctl_input* cli/ctl_log* "
           "cli/ctl_entry* cli/ctl_writers* storage/offline* storage/*kept* storage/log_history*")
BACKUP = ("cli/ctl_backup* cli/ctl_copy* cli/ctl_series* cli/ctl_verify* cli/ctl_conn* "
          "cli/ctl_restore* cli/ctl_input* storage/backup* storage/offline* net/http_backup*")
WATCH = ("cli/top_* cli/doctor_* cli/ctl_top* cli/ctl_doctor* cli/ctl_findings* cli/ctl_survey* "
         "cli/ctl_status* cli/ctl_verdict* cli/ctl_info* cli/ctl_table*")
SNAPSHOTS = ("storage/state_* storage/snapshot_* storage/received* server/server_state* "
             "replica/snapshot_*")
FOUNDING = "server/server_founding* server/server_join* net/peer_join* replica/membership*"

# Parts of the names of integration tests, and patterns for the files of src that these cover.
INTEGRATION = {
    "every node answers": "server/* net/*",
    "http:": "net/http_*",
    "P18": "*/change_* */*_changes* net/http_stream*",
    "quorumctl": WATCH,
    "import": "cli/import_* cli/ctl_import*",
    "O10": RESTORE,
    "O6": BACKUP,
    "M13": "*/*_recover.c",
    "M8 M9": "cli/ctl_members* */*_members*",
    "X5": SNAPSHOTS,
    "S2 a damaged row": "storage/damaged_dir* storage/log_recovery* server/server_data*",
    "S12": "storage/*full* storage/disk_* server/server_disk*",
    "O7": "replica/divergence* replica/differences*",
    "list": FOUNDING,
    "found": FOUNDING,
    "move": "server/*_moved* server/config_address* replica/membership_self*",
    "N2": "net/peer_refusal* net/peer_cluster* net/peer_hello* net/peer_accept* net/peer_dial*",
    "service manager": "server/*service* server/server_starting* server/server_listen*",
    "/livez": "*/*health* server/server_starting*",
    "debugged": "*/*debug* server/descriptor_passing*",
    "long scripts": "client/resting* replica/work* replica/script_permit*",
    "retried": "*/retries* */retry_* client/numbering*",
    "smallest member": "server/*memory* replica/memory_guard*",
}

# Other commands, in which BUILD stands for the directory of the programs, and PYTEST for pytest.
COMMANDS = {
    "BUILD/sim-storage --seed 1 --seeds 40 --exhaustive 0": "storage/*",
    "tests/reload/run.sh BUILD": "server/config_* server/server_config* server/pid_file*",
    "PYTEST tests/clients/test_audit.py": "*/*audit*",
    "tests/tls/run.sh BUILD": "tls/tls_* */*_tls.c",
    "tests/tls/links.sh BUILD": "net/peer_tls* net/peer_refusal* server/server_tls*",
    "tests/tls/secret.sh BUILD": "*/*_secret.c net/peer_proving* wire/peer_proof*",
    "tests/export/run.sh BUILD": "*/*export* */rdb* command/effects* cli/import_*",
    "PYTEST tests/import/test_import_files.py": "cli/import_* cli/ctl_import* command/rdb* command/dump*",
    "PYTEST tests/import_live/test_import_live.py": "cli/import_* cli/ctl_import*",
    "PYTEST tests/import_live/test_import_search.py": "cli/import_*",
    "PYTEST tests/users/test_permissions.py": "*/*user* */*acl*",
    "PYTEST tests/users/test_operation.py": "*/*user* */*acl* */*password* */*login* "
                                            "server/server_founding* cli/ctl_conn*",
    "PYTEST tests/tools/test_quorumctl.py": "cli/*",
    "PYTEST tests/tools/test_manual.py": "manual/*",
    "tests/tls/check_config.sh BUILD": "server/*check* server/config* server/main.c tls/*",
    "tests/tls/beside.sh BUILD": "server/server_listen* server/server_host* net/http_* "
                                 "client/sentinel* client/roster*",
    "tests/tls/hardened.sh BUILD": "cli/* server/* tls/*",
    "PYTEST tests/careless/test_careless.py": "*/*memory* */*meter* */*budget*",
    "PYTEST tests/files/test_files.py": "server/descriptors* net/descriptor_* storage/file_*",
    "PYTEST tests/quarantine/test_quarantine.py": "*/*quarantine* */*skip* server/applying_file*",
    "tests/contract/contract.py check BUILD": "client/info* client/metrics* net/http_status* "
                                              "server/server_host* server/config* cli/ctl_options*",
    "tests/package/install.sh BUILD": "manual/*",
    "redis-tests/finding/finding.py BUILD": "client/sentinel* client/node_cluster*",
    "env COUNT=4000 redis-tests/run.sh BUILD": "command/t_* command/acl_* script/debugger* "
                                               "client/node_* client/tracking* server/server_users*",
}
SIMULATED = "raft/* replica/* client/* kv/* wire/*"
SIMULATOR_SEEDS = 100
PROGRAMS = ["quorum", "quorumctl", "quorum-fatal", "make-manual", "integration"]


class Check:
    """A stage, with what it needs to be built and the files of src that it is tried for."""

    def __init__(self, name, stage, targets, patterns="*", sources=()):
        self.name = name
        self.stage = stage
        self.targets = targets
        self.patterns = patterns.split()
        self.sources = sources  # the files of the test itself

    def covers(self, file):
        """A pattern names a layer and a file, whichever subdirectory that is in."""
        parts = file.split("/")
        return any(fnmatch.fnmatch(f"{parts[1]}/{parts[-1]}", pattern) for pattern in self.patterns)


def unit_checks(root):
    """A check for each unit suite."""
    plays = sorted(glob.glob(os.path.join(root, "tests", "plays", "*", "*.txt")))
    for directory in sorted(os.listdir(os.path.join(root, "tests", "unit"))):
        program = f"build/asan/unit-{directory}"
        for suite, sources in sorted(killers.suites_of(root, directory).items()):
            stage = killers.UnitTests(directory, program, root, [], [suite])
            reads_plays = "play" in suite or "effects" in suite
            yield Check(f"{directory}/{suite}", stage, [program],
                        sources=sources + (plays if reads_plays else []))


def area_checks(root):
    """The simulators and the tests with real processes."""
    build = "build/release"
    simulator = "build/sim/simulator"
    yield Check("simulator", killers.Simulator("sim", simulator, count=SIMULATOR_SEEDS),
                [simulator], SIMULATED)
    programs = [f"{build}/{name}" for name in PROGRAMS]
    sources = sorted(glob.glob(os.path.join(root, "tests", "integration", "*")))
    for part, patterns in INTEGRATION.items():
        name = f"integration '{part}'"
        stage = killers.Program(name, [f"{build}/integration", f"{build}/quorum", part])
        yield Check(name, stage, programs, patterns, sources)
    for command, patterns in COMMANDS.items():
        words = command.replace("PYTEST", "pytest-3 -x --build=BUILD").replace("BUILD", build).split()
        name = next(word for word in words if "/" in word and word[0] != "-")
        is_built = name.startswith(build)
        yield Check(name, killers.Program(name, words), [name] if is_built else programs, patterns,
                    [] if is_built else [os.path.join(root, name)])
