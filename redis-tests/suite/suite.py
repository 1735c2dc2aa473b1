#!/usr/bin/python3
"""suite.py -- Redis's own test suite against Quorum and beside redis-server.

    redis-tests/suite/suite.py BUILD SUITE [--targets T,...] [--units U,...] [--quick] [--debug]
    redis-tests/suite/suite.py BUILD SUITE --own [--units U,...]
    redis-tests/suite/suite.py BUILD SUITE --shards [--units U,...]
    redis-tests/suite/suite.py --check        only exceptions.txt, as far as that goes without SUITE

BUILD is the directory with quorum, SUITE that of fetch.sh. Targets: redis (redis-server itself, always
run), one (a cluster of one), leader and follower (of three nodes). Each unit meets a fresh server, for
the suite leaves settings behind. Every test that passes on redis-server has to pass here, but for
those in exceptions.txt, each with its reason. Some of them are not even begun, for they would leave
behind what makes others fail; they count as missing all the same. --debug also runs the tests that look
inside with DEBUG, OBJECT ENCODING and the like. With --own the suite starts its servers itself, as
many as it likes and with options of its own, and own_server.py stands in redis-server's place. With
--shards the target is the plain port of three shards of one node. Ends in "N passed, N failed", each
test of each target counted; exits 1 if any failed or an exception is not needed any more.
"""
import argparse
import collections
import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import sys

sys.dont_write_bytecode = True  # before the next one: the sources stay as they are

sys.path.append(f"{os.path.dirname(os.path.abspath(__file__))}/../../tests")

from exceptions import complaints, read_exceptions  # noqa: E402
from lib.cluster import Client, Cluster, redis_server  # noqa: E402

# Units with tests that can run on a server which the suite has not started itself.
UNITS = """unit/dump unit/protocol unit/keyspace unit/scan unit/info-command unit/type/string
unit/type/incr unit/type/list unit/type/list-3 unit/type/set unit/type/zset unit/type/hash
unit/type/stream unit/type/stream-cgroups unit/sort unit/expire unit/other unit/multi unit/quit
unit/latency-monitor unit/tracking integration/replication-buffer unit/pubsub unit/slowlog unit/scripting
unit/functions unit/introspection unit/introspection-2 unit/bitops unit/bitfield unit/geo
unit/hyperloglog unit/lazyfree unit/pause unit/violations unit/replybufsize""".split()

# With the servers that it starts itself (--own): those but for what is about replicas, and others whose
# tests all want that. What is about Redis Cluster and the files of Redis has no counterpart here.
OWN_UNITS = [unit for unit in UNITS if not unit.startswith("integration/")] + """unit/auth unit/info
unit/limits unit/maxmemory unit/networking unit/obuf-limits unit/memefficiency unit/shutdown unit/aofrw
unit/client-eviction unit/acl unit/acl-v2 unit/oom-score-adj unit/tls""".split()

# Its clients speak TLS, with certificates that a script of the suite makes.
TLS_UNIT = "unit/tls"

# Its tests that look inside have scripts run DEBUG, which would not do the same on every node.
DEBUG_IN_SCRIPTS = "unit/scripting"

# For CI: a second or two each.
QUICK_UNITS = ["unit/type/incr", "unit/info-command", "unit/quit"]

# What needs more than a server someone else runs is left out.
PLAIN = ["--ignore-encoding", "--ignore-digest", "--tags",
         "-slow -needs:debug -needs:pfdebug -needs:repl -needs:save -needs:config-maxmemory "
         "-needs:config-resetstat"]
# The same with what looks inside a server (--debug).
DEBUG = ["--tags", "-slow"]
# The suite starts the servers (--own): one after the other, for a busy machine upsets its clocks.
OWN = ["--clients", "1", "--portcount", "2000", "--tags", "-slow -needs:repl"]
# What --durable does in start_server about an error: it tells of it, and then stops the server around
# that one as well, or itself where there is none. Instead the server is at its end, and a test that
# started it has failed. So has one whose server does not even start: the suite says that, and then that
# the test has passed.
MENDED = (
    ("""            if {!$assertion && $::durable} {
""", """            if {!$assertion && $::durable && $::cur_test eq ""} {
"""),
    ("""                incr ::num_failed
                send_data_packet $::test_server_fd err [join $details "\\n"]
""", """                incr ::num_failed
                send_data_packet $::test_server_fd err [join $details "\\n"]
                set ::tags [lrange $::tags 0 end-[llength $tags]]
                return
"""),
    ("""            start_server_error $config_file $err
            return
""", """            start_server_error $config_file $err
            set ::tags [lrange $::tags 0 end-[llength $tags]]
            if {$::cur_test ne ""} {error "assertion:its server does not start"}
            return
"""))
# With COLD, every write saves a snapshot.
PATIENCE = 6 if os.environ.get("COLD") else 1
UNIT_SECONDS = 900 * PATIENCE
# Without a test's end. Some send 40,000 writes, each answered when it is on disk.
PROGRESS_SECONDS = 300 * PATIENCE

ANSI = re.compile(r"\x1b\[[0-9;]*m")
LINE = re.compile(r"^\[(ok|err|exception|ignore)\]: (.*)$")
TIME = re.compile(r" \(\d+ ms\)$")
PLACE = re.compile(r" in tests/\S+\.tcl$")


@contextlib.contextmanager
def fresh_port(target, build):
    """Starts the processes of a target, and yields the port that the suite is to use."""
    if target == "redis":
        with redis_server("--enable-debug-command", "yes", "--enable-protected-configs", "yes") as port:
            yield port
        return
    shards, nodes = {"one": (1, 1), "leader": (1, 3), "follower": (1, 3), "shards": (3, 1)}[target]
    with Cluster(build, shards, nodes) as cluster:
        # Shard 1 has neither the catalog nor the suite's keys with the hash tag {t}.
        leader = cluster.leader(1)
        yield next(node.port for node in cluster.nodes if (node is leader) != (target == "follower"))


class Outcome:
    """What became of one unit on one target: tests by how they ended."""

    def __init__(self, text):
        self.tests = collections.defaultdict(collections.Counter)
        self.notes = {}
        for line in ANSI.sub("", text).splitlines():
            match = LINE.match(line)
            if match:
                name = PLACE.sub("", TIME.sub("", match.group(2)))
                self.tests[match.group(1)][name] += 1
            elif not self.tests["exception"] and "exception" in line.lower():
                self.tests["exception"][line.strip()[:120]] += 1

    def count(self, how):
        return sum(self.tests[how].values())


def kill_group(leader):
    try:
        os.killpg(leader, signal.SIGKILL)
    except ProcessLookupError:
        pass


def run_once(words, root):
    """The output of one run. It is in a group of its own, so that nothing it started outlives it."""
    with subprocess.Popen(words, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            output, note = process.communicate(timeout=UNIT_SECONDS)[0], ""
        except subprocess.TimeoutExpired:
            kill_group(process.pid)
            output = process.communicate()[0]
            note = f"\n[exception]: not through after {UNIT_SECONDS} s\n"
        kill_group(process.pid)
    return output.decode(errors="replace") + note


def run_suite(server, unit, root, selection, left_out=()):
    """The output of one unit's run, without the tests named in left_out.

    server: the options that name the one to test; none: the suite starts its own."""
    words = ["./runtest", *server, "--durable", "--timeout", str(PROGRESS_SECONDS), "--single", unit,
             *selection]
    if left_out:
        with open(f"{root}/left-out", "w", encoding="utf-8") as names:
            names.write("\n".join(left_out))
        words += ["--skipfile", f"{root}/left-out"]
    for _ in range(3):
        # Where the suite's own processes meet: others may run beside this one. Below the ports that
        # the system gives to connections, which the suite takes for free ones, as are those 10,000
        # above.
        base = random.randrange(10100, 32700 if server else 20700, 100)
        text = run_once(words + ["--baseport", str(base)], root)
        if "address already in use" not in text:
            return text
    return text + "\n[exception]: no port is free\n"


def find_left_out(exceptions, unit, port):
    """Tests of a unit that are not begun: they need a command which the node lacks."""
    with Client(port) as client:
        return [test for (of_unit, test), exception in exceptions.items() if of_unit == unit
                and exception.command and not client.ask("COMMAND", "DOCS", exception.command)]


def run_unit(target, unit, build, root, selection, exceptions):
    try:
        with fresh_port(target, build) as port:
            left_out = [] if target == "redis" else find_left_out(exceptions, unit, port)
            text = run_suite(["--host", "127.0.0.1", "--port", str(port)], unit, root, selection, left_out)
    except (AssertionError, TimeoutError) as error:
        return Outcome(f"[exception]: {error}")
    with open(f"{root}/{unit.replace('/', '-')}.log", "w", encoding="utf-8") as log:
        log.write(text)
    return Outcome(text)


def run_own_unit(target, unit, build, root, exceptions):
    """A unit whose servers the suite starts."""
    left_out = []
    if target != "redis":
        with fresh_port("one", build) as port:
            left_out = find_left_out(exceptions, unit, port)
        if "*" in left_out:
            return Outcome("")
    return Outcome(run_suite([], unit, root, OWN + ["--tls"] * (unit == TLS_UNIT), left_out))


def make_certificates(suite):
    """In the suite's place, once: the copies have them as well. The last is a minute's work."""
    if not os.path.exists(f"{suite}/redis/tests/tls/redis.dh"):
        subprocess.run(["utils/gen-test-certs.sh"], cwd=f"{suite}/redis", check=True,
                       stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def copy_suite(suite, target):
    """The suite keeps files below its own directory: one for each target."""
    root = f"{suite}/run-{target}"
    shutil.rmtree(root, ignore_errors=True)
    os.makedirs(f"{root}/src")
    shutil.copytree(f"{suite}/redis/tests", f"{root}/tests")
    shutil.copy(f"{suite}/redis/runtest", f"{root}/runtest")
    return root


def mend_harness(root):
    path = f"{root}/tests/support/server.tcl"
    with open(path, encoding="utf-8") as file:
        text = file.read()
    for old, new in MENDED:
        if text.count(old) != 1:
            raise RuntimeError(f"{path} is not the one that is known here")
        text = text.replace(old, new)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def place_server(root, target, build):
    """Puts there what the suite starts as a server, and the tools that some tests call."""
    mend_harness(root)
    for tool in ("redis-cli", "redis-benchmark"):
        os.symlink(shutil.which(tool), f"{root}/src/{tool}")
    if target == "redis":
        os.symlink(shutil.which("redis-server"), f"{root}/src/redis-server")
    else:
        os.symlink(f"{os.path.dirname(os.path.abspath(__file__))}/own_server.py",
                   f"{root}/src/redis-server")
        os.symlink(f"{build}/quorum", f"{root}/src/quorum")


class Report:
    def __init__(self, exceptions):
        self.exceptions = exceptions
        self.needed = collections.Counter()  # exceptions, and for how many tests
        self.passed = set()  # tests that pass every time
        self.judged = collections.Counter()
        self.totals = collections.defaultdict(collections.Counter)
        self.failed = []

    def add(self, unit, target, own, redis):
        for how in ("ok", "err", "exception", "ignore"):
            self.totals[target][how] += own.count(how)
        if target == "redis":
            if own.count("exception"):
                self.failed.append((target, unit, "not through, so nothing to compare with", 1))
            return
        for test, count in redis.tests["ok"].items():
            passed = min(count, own.tests["ok"][test])
            self.judged[target, "passed"] += passed
            missing = count - passed
            if missing == 0:
                self.passed.add((unit, test))
                continue
            self.judged[target, "missing"] += missing
            exception = (unit, test) if (unit, test) in self.exceptions else (unit, "*")
            if exception in self.exceptions:
                self.needed[exception] += missing
            else:
                self.failed.append((target, unit, test, missing))


def show_row(name, outcomes, targets):
    cells = "  ".join(f"{outcomes[t].count('ok'):5} {outcomes[t].count('err'):4} "
                      f"{outcomes[t].count('exception'):4} {outcomes[t].count('ignore'):4}"
                      for t in targets)
    print(f"{name:32} {cells}", flush=True)


def wrong_exceptions(tests):
    """How many faults exceptions.txt has, each printed."""
    wrong = list(complaints({*UNITS, *OWN_UNITS}, tests))
    for complaint in wrong:
        print("FAILED: exceptions.txt: " + complaint)
    return len(wrong)


def finish(report, targets, whole_mode):
    """whole_mode: the mode whose exceptions must all have been needed, or None."""
    print(f"{'total':32} " + "  ".join(
        " ".join(f"{report.totals[t][how]:{width}}" for how, width in
                 (("ok", 5), ("err", 4), ("exception", 4), ("ignore", 4))) for t in targets))
    for target in targets[1:]:
        passed, missing = report.judged[target, "passed"], report.judged[target, "missing"]
        share = 100 * passed / max(1, passed + missing)
        print(f"{target}: {passed} of the {passed + missing} tests that pass on redis-server "
              f"pass here, {share:.1f} %")
    for (unit, test), count in sorted(report.needed.items()):
        name = f"{count} tests" if test == "*" else test
        print(f"excepted: {unit}: {name}: {report.exceptions[unit, test].reason}")
    # One that is for other targets alone is not worth a word where it is not needed.
    unneeded = set(report.exceptions) - set(report.needed)
    for unit, test in sorted(unneeded & report.passed if targets[-1] == "own" else ()):
        print(f"excepted, and passes: {unit}: {test}")
    for target, unit, test, count in report.failed:
        print(f"FAILED on {target}: {unit}: {test}" + (f" ({count} times)" if count > 1 else ""))
    stale = sorted(each for each in unneeded if report.exceptions[each].mode == whole_mode)
    for unit, test in stale:
        print(f"FAILED: the exception of {unit}: {test} is not needed any more")
    failed = sum(count for *_, count in report.failed) + len(stale)
    passed = sum(count for (_, how), count in report.judged.items() if how == "passed")
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


def choose_units(arguments):
    if arguments.units:
        return arguments.units.split(",")
    if arguments.quick:
        return QUICK_UNITS
    if arguments.own:
        return OWN_UNITS
    return [unit for unit in UNITS if not arguments.debug or unit != DEBUG_IN_SCRIPTS]


def choose_targets(arguments):
    """Beside redis-server. A follower has no say in expiry and eviction, which tests that look inside
    want it to change."""
    if arguments.own:
        return ["own"]
    if arguments.shards:
        return ["shards"]
    every_target = "one,leader" if arguments.debug else "one,leader,follower"
    return [target for target in (arguments.targets or every_target).split(",") if target]


def run_units(arguments, build, suite):
    units, targets = choose_units(arguments), ["redis"] + choose_targets(arguments)
    if arguments.own and TLS_UNIT in units:
        make_certificates(suite)
    # Runs with other targets, or with COLD=1, may be under way at the same time.
    run = "-".join(targets[1:] + ["cold"] * bool(os.environ.get("COLD")))
    roots = {target: copy_suite(suite, f"{run}/{target}") for target in targets}
    modes = (["debug"] if arguments.debug else []) + (["debug", "own"] if arguments.own else [])
    report = Report(read_exceptions(*modes, *["shards"] * arguments.shards))
    if arguments.own:
        for target in targets:
            place_server(roots[target], target, build)
    print(f"{'':32} " + "  ".join(f"{t:^20}" for t in targets))
    print(f"{'unit':32} " + "  ".join(["   ok  err  exc  ign"] * len(targets)), flush=True)
    for unit in units:
        outcomes = {}
        for target in targets:
            if arguments.own:
                outcomes[target] = run_own_unit(target, unit, build, roots[target], report.exceptions)
            else:
                outcomes[target] = run_unit(target, unit, build, roots[target],
                                            DEBUG if arguments.debug else PLAIN, report.exceptions)
            report.add(unit, target, outcomes[target], outcomes["redis"])
        show_row(unit, outcomes, targets)
    is_whole = units == UNITS and (len(targets) == 4 or arguments.shards) and not arguments.debug
    return finish(report, targets, ("shards" if arguments.shards else "") if is_whole else None)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("build", nargs="?")
    parser.add_argument("suite", nargs="?")
    parser.add_argument("--targets")
    parser.add_argument("--units", default="")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--debug", action="store_true")
    parser.add_argument("--own", action="store_true")
    parser.add_argument("--shards", action="store_true")
    parser.add_argument("--check", action="store_true")
    arguments = parser.parse_args()
    if arguments.suite is None and not arguments.check:
        parser.error("the directories of the build and of the suite are needed")
    suite = None if arguments.check else os.path.abspath(arguments.suite)
    wrong = wrong_exceptions(suite and f"{suite}/redis/tests")
    if wrong or arguments.check:
        print(f"{int(wrong == 0)} passed, {wrong} failed")
        return 1 if wrong else 0
    return run_units(arguments, os.path.abspath(arguments.build), suite)


if __name__ == "__main__":
    sys.exit(main())
