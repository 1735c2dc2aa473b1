"""areas.py -- the tests that sample.py shows a mechanical mutant to.

Each test is built in the mode in which CI runs it. Every unit suite may be tried. The
simulators and the tests with real processes take longer, so each is tried only for the files of its
area. A test that is missing here can lower the rate of noticed mutants, but cannot raise it.

A pattern that ends in a slash is a folder of src, as "cli/store/". Any other names a layer and a file
in any of its subdirectories, as "cli/ctl_log*".
"""

import fnmatch
import glob
import os
import sys
from pathlib import Path

import killers

sys.path.append(str(Path(__file__).resolve().parents[1]))
from runner.programs import integration_tests  # noqa: E402

RESTORE = ("cli/ctl_until* cli/ctl_moment* cli/ctl_restore* cli/ctl_input* cli/ctl_log* "
           "cli/ctl_entry* cli/ctl_writers* storage/offline* storage/*kept* storage/log_history*")
BACKUP = ("cli/ctl_backup* cli/ctl_copy* cli/ctl_series* cli/ctl_verify* cli/ctl_conn* "
          "cli/ctl_restore* cli/ctl_input* storage/backup* storage/offline* net/http_backup*")
WATCH = ("cli/top_* cli/doctor_* cli/ctl_top* cli/ctl_doctor* cli/ctl_findings* cli/ctl_survey* "
         "cli/ctl_status* cli/ctl_verdict* cli/ctl_info* health/* cli/ctl_table*")
SNAPSHOTS = ("storage/state_* storage/snapshot_* storage/received* server/server_state* "
             "replica/snapshot_*")
FOUNDING = "server/server_founding* server/server_join* net/peer_join* replica/membership*"
JSON = "command/json/ kv/json/"
SKETCHES = "command/sketch/"
SEARCH = "search/ command/search/"
LENDING = "replica/lend/"
ARCHIVE = "archive/ cli/archive/ */*_archive* replica/archive_*"
STORE = "cli/store/"
SERIES = "command/series/"
REPLACE = "replica/replace/ cli/replace/ replica/replace_* client/node_replace*"
COLD = "*/*cold* replica/loads* replica/recency* replica/eviction* replica/exec_values* command/command_values*"
FORWARDING = "client/forward/ replica/call/"

# Parts of the names of integration tests, and patterns for the files of src that these cover.
INTEGRATION = {
    "every node answers": "server/* net/*",
    "P18": "*/change_* */*_changes* net/http_stream*",
    "quorumctl": WATCH,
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
# SHORT is pytest without the long tests. The commands are tried in this order.
COMMANDS = {
    "PYTEST tests/clients/test_json_paths.py": JSON,
    "PYTEST tests/clients/test_json_bulk.py": JSON,
    "PYTEST tests/clients/test_module_types.py": f"{JSON} {SKETCHES}",
    "PYTEST tests/clients/test_full_memory.py": SKETCHES,
    "PYTEST tests/clients/test_search.py": SEARCH,
    "PYTEST tests/clients/test_search_aggregate.py": SEARCH,
    "PYTEST tests/clients/test_search_definitions.py": SEARCH,
    "PYTEST tests/clients/test_search_text.py": SEARCH,
    "PYTEST tests/clients/test_search_freshness.py": SEARCH,
    "PYTEST tests/clients/test_search_paths.py": f"{SEARCH} {LENDING}",
    "PYTEST tests/clients/test_series_model.py": SERIES,
    "PYTEST tests/clients/test_series_queries.py": SERIES,
    "PYTEST tests/clients/test_series_rules.py": SERIES,
    "PYTEST tests/clients/test_spanning_scripts.py": "client/scripting/",
    "PYTEST tests/clients/test_traces.py": "client/scripting/",
    "PYTEST tests/clients/test_scripts_in_rounds.py": LENDING,
    "PYTEST tests/clients/test_scripts_on_any_key.py": LENDING,
    "PYTEST tests/clients/test_undo.py": LENDING,
    "PYTEST tests/clients/test_search_cursors.py": SEARCH,
    "PYTEST tests/clients/test_search_options.py": SEARCH,
    "PYTEST tests/clients/test_search_ranking.py": SEARCH,
    "PYTEST tests/clients/test_series_tools.py": SERIES,
    "PYTEST tests/clients/test_later_servers.py": "script/ command/rdb/ */*redis_version* command/former_*",
    "PYTEST tests/clients/test_later_streams.py": "command/stream/ kv/stream/",
    "PYTEST tests/clients/test_small_commands.py": "command/string/ command/collection/ client/stats/",
    "PYTEST tests/clients/test_events.py": "client/blocking/ client/pubsub/ */*_events* client/*_tracking*",
    "PYTEST tests/clients/test_shared_definitions.py": "replica/definitions* replica/settings/ client/run_define*",
    "PYTEST tests/clients/test_whole_cluster.py": f"{FORWARDING} client/shard/ client/stats/",
    "PYTEST tests/clients/test_dead_shard.py": f"{FORWARDING} replica/shard_status*",
    "PYTEST tests/clients/test_blocked_keys.py": "cli/cluster/",
    "PYTEST tests/clients/test_verdicts.py": "cli/cluster/ cli/doctor/",
    "PYTEST tests/clients/test_hung_disk.py": "*/*stall*",
    "PYTEST tests/clients/test_large_pipelines.py": "net/resp/ client/backpressure* client/large_replies*",
    "PYTEST tests/clients/test_slow_uploads.py": "net/resp/ net/http/",
    "PYTEST tests/clients/test_certificate_login.py": "client/auth/ tls/*",
    "PYTEST tests/clients/test_unix_socket.py": "server/server_listen*",
    "SHORT tests/cold/test_cold_values.py": f"{COLD} storage/state/",
    "SHORT tests/cold/test_cold_limits.py": COLD,
    "SHORT tests/cold/test_cold_large.py": f"{COLD} storage/state/",
    "SHORT tests/cold/test_cold_transactions.py": COLD,
    "SHORT tests/cold/test_cold_streams.py": "kv/stream/ command/stream/",
    "SHORT tests/cold/test_cold_series.py": SERIES,
    "PYTEST tests/store/test_encryption.py": STORE,
    "PYTEST tests/store/test_store.py": STORE,
    "PYTEST tests/store/test_s3.py": STORE,
    "PYTEST tests/store/test_s3_roles.py": STORE,
    "SHORT tests/store/test_s3_buckets.py": STORE,
    "PYTEST tests/archive/test_restore.py": f"{ARCHIVE} {STORE} cli/replay/",
    "PYTEST tests/archive/test_archiver.py": f"{ARCHIVE} {STORE}",
    "PYTEST tests/archive/test_repair.py": f"{ARCHIVE} cli/replace/",
    "PYTEST tests/archive/test_bank.py": f"{ARCHIVE} cli/replay/",
    "PYTEST tests/archive/test_stream.py": "*/*_archive* replica/archive_*",
    "SHORT tests/archive/test_cost.py": ARCHIVE,
    "SHORT tests/archive/test_drained.py": f"{ARCHIVE} replica/shard_marks*",
    "PYTEST tests/archive/test_frozen_slot.py": REPLACE,
    "PYTEST tests/archive/test_partial.py": "cli/archive/ cli/replay/",
    "PYTEST tests/archive/test_resume.py": "cli/archive/ cli/source*",
    "PYTEST tests/archive/test_encrypted_files.py": "cli/encrypted_* cli/source* cli/ctl_upload*",
    "PYTEST tests/shards/test_backup.py": "cli/data/",
    "PYTEST tests/shards/test_survivors.py": "cli/ctl_survivors* cli/ctl_cut* cli/ctl_parts*",
    "SHORT tests/shards/test_link.py": "cli/ctl_link*",
    "PYTEST tests/shards/test_replace.py": f"{REPLACE} cli/archive/ archive/",
    "PYTEST tests/import/test_import_json.py": f"{JSON} cli/import_*",
    "PYTEST tests/import/test_import_indexes.py": f"{SEARCH} cli/import_*",
    "PYTEST tests/import/test_import_newer.py": "command/rdb/ cli/import_*",
    "PYTEST tests/import/test_import_series.py": f"{SERIES} cli/import_*",
    "PYTEST tests/shards/test_shard_import.py": "cli/import/",
    "PYTEST tests/export/test_export.py": f"{JSON} {SKETCHES} */*export*",
    "BUILD/sim-storage --seed 1 --seeds 40 --exhaustive 0": "storage/*",
    "tests/reload/run.sh BUILD": "server/config_* server/server_config* server/pid_file*",
    "PYTEST tests/clients/test_audit.py": "*/*audit*",
    "tests/tls/run.sh BUILD": "tls/tls_* */*_tls.c",
    "tests/tls/links.sh BUILD": "net/peer_tls* net/peer_refusal* server/server_tls*",
    "tests/tls/secret.sh BUILD": "*/*_secret.c net/peer_proving* wire/peer_proof*",
    "tests/export/run.sh BUILD": "*/*export* */rdb* command/effects* cli/import_*",
    "PYTEST tests/import/test_import_files.py": "cli/import_* cli/ctl_import* command/rdb* command/dump* "
                                                f"{JSON} {SKETCHES}",
    "PYTEST tests/import/test_import_origins.py": "cli/import_* cli/ctl_import*",
    "PYTEST tests/import_live/test_import_live.py": "cli/import_* cli/ctl_import*",
    "PYTEST tests/import_live/test_import_search.py": "cli/import_*",
    "PYTEST tests/openapi/test_openapi.py": "net/http_*",
    "PYTEST tests/openapi/test_data_routes.py": "net/http_*",
    "PYTEST tests/users/test_permissions.py": "*/*user* */*acl*",
    "PYTEST tests/users/test_operation.py": "*/*user* */*acl* */*password* */*login* "
                                            "server/server_founding* cli/ctl_conn*",
    "PYTEST tests/routine/test_rotate.py": "cli/ctl_rotate*",
    "PYTEST tests/routine/test_certificates.py": "server/server_tls* tls/*",
    "SHORT tests/routine/test_feature_level.py": "*/*level* replica/member_version*",
    "SHORT tests/routine/test_damaged_files.py": "storage/log/ storage/file/ server/server_data*",
    "PYTEST tests/files/test_full_backup.py": "storage/backup* net/http_backup* cli/ctl_backup*",
    "SHORT tests/files/test_disk_space.py": "*/*disk* storage/*full*",
    "PYTEST tests/tools/test_terminal.py": WATCH,
    "PYTEST tests/tools/test_first_mistakes.py": "cli/ctl_conn* cli/ctl_verify* cli/ctl_input*",
    "PYTEST tests/tools/test_profiles.py": "cli/main.c cli/ctl_profile* cli/ctl_settings*",
    "PYTEST tests/tools/test_health.py": "health/*",
    "PYTEST tests/tools/test_init.py": "cli/init/",
    "PYTEST tests/tools/test_init_secrets.py": "cli/init/",
    "PYTEST tests/shards/test_control.py": "cli/shard/",
    "PYTEST tests/shards/test_copies.py": "replica/identity*",
    "PYTEST tests/tools/test_quorumctl.py": "cli/*",
    "PYTEST tests/tools/test_manual.py": "manual/*",
    "tests/tls/check_config.sh BUILD": "server/*check* server/config* server/main.c tls/*",
    "tests/tls/beside.sh BUILD": "server/server_listen* server/server_host* net/http_* "
                                 "client/sentinel* replica/roster*",
    "tests/tls/hardened.sh BUILD": "cli/* server/* tls/*",
    "PYTEST tests/careless/test_careless.py": f"*/*memory* */*meter* */*budget* {JSON} {SKETCHES}",
    "PYTEST tests/files/test_files.py": "server/descriptors* net/descriptor_* storage/file_*",
    "PYTEST tests/quarantine/test_quarantine.py": "*/*quarantine* */*skip* server/applying_file*",
    "PYTEST tests/quarantine/test_transactions.py": "*/*quarantine* */*skip*",
    "PYTEST tests/quarantine/test_advice.py": "*/*quarantine* */*skip*",
    "tests/contract/contract.py check BUILD": "client/info* client/metrics* net/http_status* "
                                              "server/server_host* server/config* cli/ctl_options*",
    "tests/package/install.sh BUILD": "manual/*",
    "redis-tests/finding/finding.py BUILD": "client/sentinel* client/node_cluster*",
    "env COUNT=4000 redis-tests/run.sh BUILD": "command/t_* command/acl_* script/debugger* "
                                               "client/node_* client/tracking* server/server_users* "
                                               f"{JSON} {SKETCHES}",
}
SIMULATED = f"raft/* replica/* client/* kv/* wire/* {JSON} {SKETCHES} {SEARCH}"
SHARDED = f"replica/* client/* wire/shard/ command/across/ command/transfer/ {JSON} {SEARCH}"
SIMULATOR_SEEDS = 100
PROGRAMS = ["quorum", "quorumctl", "quorum-fatal", "make-manual", "integration", "store-driver", "delay-proxy"]
BUILD = "build/release"


def matches(pattern: str, file: str) -> bool:
    """Whether a pattern covers a file, which is named from the root."""
    parts = file.split("/")
    return (file.startswith(f"src/{pattern}") if pattern.endswith("/")
            else fnmatch.fnmatch(f"{parts[1]}/{parts[-1]}", pattern))


class Check:
    """A stage, with what it needs to be built and the files of src that it is tried for."""

    def __init__(self, name, stage, targets, patterns="*", sources=()):
        self.name = name
        self.stage = stage
        self.targets = targets
        self.patterns = patterns.split()
        self.sources = sources  # the files of the test itself

    def covers(self, file):
        return any(matches(pattern, file) for pattern in self.patterns)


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
    simulator = "build/sim/simulator"
    yield Check("simulator", killers.Simulator("sim", simulator, count=SIMULATOR_SEEDS),
                [simulator], SIMULATED)
    yield Check("sharded simulator",
                killers.Simulator("shards", simulator, count=SIMULATOR_SEEDS, has_shards=True),
                [simulator], SHARDED)
    programs = [f"{BUILD}/{name}" for name in PROGRAMS]
    sources = sorted(glob.glob(os.path.join(root, "tests", "integration", "*")))
    for part, patterns in INTEGRATION.items():
        name = f"integration '{part}'"
        stage = killers.Program(name, [f"{BUILD}/integration", f"{BUILD}/quorum", part])
        yield Check(name, stage, programs, patterns, sources)
    for command, patterns in COMMANDS.items():
        expanded = command.replace("SHORT", "PYTEST -mnot(long)").replace("PYTEST", f"{killers.PYTEST} --build=BUILD")
        words = expanded.replace("BUILD", BUILD).split()
        name = next(word for word in words if "/" in word and word[0] != "-")
        is_built = name.startswith(BUILD)
        yield Check(name, killers.Program(name, words), [name] if is_built else programs, patterns,
                    [] if is_built else [os.path.join(root, name)])


def complaints(root):
    """The patterns that match no file, and the tests that do not exist."""
    files = [str(path.relative_to(root)) for path in Path(root, "src").rglob("*.c")]
    checks = list(area_checks(root))
    for pattern in sorted({pattern for check in checks for pattern in check.patterns}):
        if not any(matches(pattern, file) for file in files):
            yield f"the pattern {pattern} matches no file of src"
    for source in sorted({source for check in checks for source in check.sources}):
        if not os.path.exists(source):
            yield f"there is no test {os.path.relpath(source, root)}"
    for part in INTEGRATION:
        if not any(part in name for name, _ in integration_tests()):
            yield f"no integration test has '{part}' in its name"
