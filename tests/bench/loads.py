"""loads.py -- the programs that make the load, and the one figure that each run yields."""
import csv
import hashlib
import os
import re
import subprocess
from typing import Sequence

KEYS = 100000
VALUE_BYTES = 32
HTTP_CONNECTIONS = 50
HERE = os.path.dirname(os.path.abspath(__file__))
# How many a second each client may ask, of 1000.
LIMITER = """
local asked = redis.call('INCR', KEYS[1])
if asked == 1 then redis.call('EXPIRE', KEYS[1], 1) end
return asked <= tonumber(ARGV[1])
"""
# The script of a test, what it is called with, and how many numbers __rand_int__ stands for.
SCRIPTS = {
    "evalsha incr": ("return redis.call('INCR', KEYS[1])", ("1", "counter:__rand_int__"), KEYS),
    "evalsha limiter": (LIMITER, ("1", "client:__rand_int__", "100"), 1000),
}
# What a run may take beyond the time it was planned for.
GRACE_S = 120


class LoadError(Exception):
    """A load was answered with errors, or not at all; the bench ends."""


def run(arguments, seconds, environment=None):
    """Runs a program to its end; returns what it printed."""
    try:
        done = subprocess.run(arguments, capture_output=True, text=True, check=False,
                              timeout=seconds + GRACE_S, stdin=subprocess.DEVNULL,
                              env={**os.environ, **(environment or {})})
    except subprocess.TimeoutExpired as error:
        raise LoadError(f"{' '.join(arguments)} does not end") from error
    if done.returncode != 0 or "Error from server" in done.stderr:
        raise LoadError(f"{' '.join(arguments)}: {done.stdout}{done.stderr}")
    return done.stdout


def encode(words: Sequence[str]) -> str:
    """A command in RESP."""
    return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)


def is_row_of(name, test):
    """Whether redis-benchmark calls a test so: "MSET (10 keys)", "EVALSHA 6163..."; it also tells of
    the LPUSHes that "LRANGE_100 (first 100 elements)" needs."""
    return name.split(" ")[0] == test.split(" ")[0].upper() and "needed" not in name


def words_of(test, keys):
    """What tells redis-benchmark what to do, at the end of its arguments."""
    if test not in SCRIPTS:
        return ["-r", str(keys), "-t", test]
    text, arguments, numbers = SCRIPTS[test]
    return ["-r", str(numbers), "EVALSHA", hashlib.sha1(text.encode()).hexdigest(), *arguments]


class RedisBenchmark:
    """redis-benchmark for about so many seconds: the count follows from the last run's rate."""

    FIRST_BYTES = 64000  # of values; and at least ten requests on each connection

    def __init__(self, seconds, options=(), requests_min=1):
        self.seconds = seconds
        self.options = options
        self.requests_min = requests_min  # the time that it takes to connect is in the rate, too
        self.rates = {}

    def measure(self, target, port, work):
        """Requests a second; work is (test, connections, pipeline, value bytes, keys)."""
        test, connections, pipeline, value_bytes, keys = work
        if (target, work) not in self.rates:
            first = max(self.FIRST_BYTES // value_bytes * pipeline, 10 * connections)
            first = max(first if connections > 1 else 200, self.requests_min)
            self.rates[target, work] = self.run_once(port, work, first)
        requests = max(int(self.rates[target, work] * self.seconds), connections * pipeline,
                       self.requests_min)
        rate = self.run_once(port, work, requests)
        self.rates[target, work] = rate
        return rate

    def run_once(self, port, work, requests):
        return self.run_with_latency(port, work, requests)[0]

    def run_with_latency(self, port: int, work: tuple, requests: int) -> tuple[float, float]:
        """Requests a second, and the p99 latency in milliseconds."""
        test, connections, pipeline, value_bytes, keys = work
        output = run(["redis-benchmark", "-p", str(port), "-c", str(connections),
                      "-P", str(pipeline), "-d", str(value_bytes), "-n", str(requests), "--csv",
                      *self.options, *words_of(test, keys)],
                     self.seconds)
        rows = [row for row in csv.reader(output.splitlines()) if row and is_row_of(row[0], test)]
        if len(rows) != 1 or float(rows[0][1]) <= 0:
            raise LoadError(f"redis-benchmark says: {output}")
        return float(rows[0][1]), float(rows[0][6])


def fill(port, words, count):
    """Gives a command so many times, one client, a hundred at once; __rand_int__ in it is a number
    that hardly comes twice."""
    run(["redis-benchmark", "-p", str(port), "-c", "1", "-P", "100", "-n", str(count),
         "-r", "1000000000", "-q", *words], 300)


def sets(port, count, value_bytes, keys, clients=50):
    """So many SETs of keys drawn by chance, as fast as they are taken."""
    run(["redis-benchmark", "-p", str(port), "-t", "set", "-n", str(count), "-d", str(value_bytes),
         "-r", str(keys), "-c", str(clients), "-P", "16" if value_bytes < 1000 else "1", "-q"], 600)


def wrk(port, kind, seconds):
    """Requests a second over HTTP; kinds are those of http.lua."""
    output = run(["wrk", "-t1", f"-c{HTTP_CONNECTIONS}", f"-d{seconds}s",
                  "-s", f"{HERE}/http.lua", f"http://127.0.0.1:{port}", "--",
                  kind, str(KEYS), "v" * VALUE_BYTES], seconds)
    rate = re.search(r"Requests/sec:\s+([0-9.]+)", output)
    if rate is None or "Non-2xx" in output:
        raise LoadError(f"wrk says of {kind}: {output}")
    return float(rate.group(1))


class OwnBench:
    """The bench over hiredis (main.c)."""

    def __init__(self, binary, directory):
        self.binary = binary
        self.directory = directory

    def load(self, port, keys=KEYS, seconds=60, value_bytes=VALUE_BYTES):
        run([self.binary, "load"], seconds,
            {"PORT": str(port), "KEYS": str(keys), "BYTES": str(value_bytes)})

    def figures(self, part, seconds, *arguments, **choices):
        """Runs a part; returns its lines as {name: (value, unit)}."""
        environment = {name: str(value) for name, value in choices.items()}
        output = run([self.binary, part, *arguments], seconds,
                     {"TMPDIR": self.directory, **environment})
        rows = csv.reader(output.splitlines())
        return {name: (float(value), unit) for name, value, unit in rows}

    def text(self, part, seconds, *arguments, **choices):
        """Runs a part that prints tables."""
        environment = {name: str(value) for name, value in choices.items()}
        return run([self.binary, part, *arguments], seconds,
                   {"TMPDIR": self.directory, **environment})
