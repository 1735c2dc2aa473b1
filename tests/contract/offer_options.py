"""offer_options.py -- the options of a node: names, defaults, values and forms that are taken."""

import re
import subprocess
from pathlib import Path

from lib.cluster import PATIENCE_SECONDS, environment
from observed import Observed
from offers import Offers

# What is tried of every option, besides the ends of its range and its words, which its own error
# tells: ways to write numbers, sizes, times, shares, and yes or no.
TRIED = ["yes", "no", "YES", "No", "0", "1", "-1", "10", "1000", "100000"]
TRIED += [
    "70k",
    "70kb",
    "70KB",
    "2m",
    "2mb",
    "2MB",
    "1g",
    "1gb",
    "5%",
    "20s",
    "200ms",
    "2min",
    "text",
    "",
]

# And of those whose values have a form of their own.
FORMS = {
    "id": ["a", "A_b.9", "node-2"],
    "data": ["somewhere", "/tmp/some where"],
    "bind": ["0.0.0.0", "127.0.0.1 ::1", "* -::*", "-::1"],
    "raft-bind": ["0.0.0.0", "127.0.0.1 ::1", "*"],
    "peers": [
        "localhost:9001",
        "node-1=localhost:9001,b=10.0.0.1:7",
        "node-1=[::1]:9001",
        "localhost:9001,localhost:9002,localhost:9003",
    ],
    "peer-http": ["localhost:1,localhost:2,localhost:3", "node-2=other:80"],
    "join": ["other:9001", "[::1]:9001"],
    "announce-raft": ["other:9001", "[::1]:9001"],
    "announce-http": ["other:80"],
    "announce-redis": ["other:6379"],
    "notify-keyspace-events": ["AKE", "KEA", "Kg$", "KElshztxedn"],
    "client-output-buffer-limit": ["normal 2gb 1gb 10", "slave 1gb 0 0 pubsub 64mb 8mb 5"],
    "save": ["900 1", "3600 1 300 100"],
}


def run(
    build: Path, *arguments: str, stdin: str = "", **more: str
) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [build / "quorum", *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        timeout=PATIENCE_SECONDS,
        env=environment(**more),
    )


def printed(output: str) -> dict[str, str]:
    """The options of --print-config."""
    lines = [line for line in output.splitlines() if line and not line.startswith("#")]
    return {name: value.strip('"') for name, _, value in (line.partition(" ") for line in lines)}


def named_by(error: str) -> list[str]:
    """The values that the error about a wrong one names."""
    between = re.search(r"between (-?\d+) and (-?\d+)", error)
    if between:
        return list(between.groups())
    words = re.search(r"one of the following: (.*)", error)
    return re.split(r",\s*", words.group(1).strip()) if words else []


FORMS_OF_OPTIONS = [
    "--OPTION VALUE",
    "--OPTION=VALUE",
    "QUORUM_OPTION",
    "option in a file",
    "OPTION in a file",
]

# Only a start tries these: the node that is asked stays where it is.
PLACES = ["port", "redis", "bind"]

# Their errors name the range, or the words.
WRONG = ["\x01", "-1", "0", "9223372036854775807"]


class Node:
    """Tries values of options: with CONFIG SET where that changes them, else with a start."""

    def __init__(self, cluster: Observed) -> None:
        self.build = cluster.build
        self.client = cluster.clients[0]

    def shown(self, name: str) -> str | None:
        kind, value = self.client.typed("CONFIG", "GET", name)
        return value[1][1].decode() if value else None

    def changes(self, name: str) -> bool:
        """Whether CONFIG SET may change it: else even a malformed value is not looked at."""
        return "immutable" not in self.change(name, "\x01")[1]

    def change(self, name: str, value: str) -> tuple[str | None, str]:
        """What the option is then, if the value is taken; and what was answered."""
        before = self.shown(name)
        answer = self.client.text("CONFIG", "SET", name, value)
        after = self.shown(name) if answer == "OK" else None
        if answer == "OK":
            self.client.typed("CONFIG", "SET", name, before or "")
        return after, answer

    def begin(self, name: str, value: str) -> tuple[str | None, str]:
        """The same with a start."""
        alone = ["--peers="] if name == "id" else []
        done = run(self.build, "--print-config", *alone, f"--{name}", value)
        return (printed(done.stdout).get(name) if done.returncode == 0 else None), done.stderr


def list_values(offers: Offers, node: Node, name: str, known: list[Offers]) -> str | None:
    """VALUE, or VALUE>WHAT-IT-IS-THEN, for each that is taken. Returns one of them."""
    subject = f"option {name} takes"
    attempt = node.change if name not in PLACES and node.changes(name) else node.begin
    if known:
        values = [word.partition(">")[0] for each in known for word in each.words_of(subject)]
    else:
        named = [value for wrong in WRONG for value in named_by(attempt(name, wrong)[1])]
        values = FORMS.get(name) or list(dict.fromkeys(TRIED + named))
    sample = None
    results = {value: attempt(name, value)[0] for value in dict.fromkeys(values)}
    for value in values:
        then = results[value]
        if then is not None:
            offers.words(subject, [value if then == value else f"{value}>{then}"])
            sample = value
    return sample


def list_forms(offers: Offers, build: Path, samples: dict[str, str]) -> None:
    """Which options are taken in every place where they may stand, and which in some of them only.
    All are tried at once, or where that is refused, in halves."""

    def quoted(value: str) -> str:
        return f'"{value}"'

    def taken(form: str, names: list[str]) -> list[str]:
        if form == "--OPTION VALUE":
            done = run(build, "--print-config", *(w for n in names for w in (f"--{n}", samples[n])))
        elif form == "--OPTION=VALUE":
            done = run(build, "--print-config", *(f"--{n}={samples[n]}" for n in names))
        elif form == "QUORUM_OPTION":
            variables = {f"QUORUM_{n.upper().replace('-', '_')}": samples[n] for n in names}
            done = run(build, "--print-config", **variables)
        else:
            case = str.upper if "OPTION" in form else str
            lines = "".join(f"{case(n)} {quoted(samples[n])}\n" for n in names)
            done = run(build, "--print-config", "-", stdin=lines)
        if done.returncode == 0:
            return names
        half = len(names) // 2
        return taken(form, names[:half]) + taken(form, names[half:]) if half else []

    by_form = {form: taken(form, sorted(samples)) for form in FORMS_OF_OPTIONS}
    everywhere = set.intersection(*map(set, by_form.values()))
    offers.words("options in every form", sorted(everywhere))
    for form, names in by_form.items():
        if len(names) > len(everywhere):
            offers.words(
                f"options only as {form}", [name for name in names if name not in everywhere]
            )


def list_start(offers: Offers, build: Path) -> None:
    """What the program answers without starting a node."""
    for line in ("--version", "-v", "--check-config", "--check-config --peers="):
        done = run(build, *line.split())
        said = re.sub(r"\d+\.\d+\.\d+", "VERSION", done.stdout.strip())
        said = re.sub(r"\bsha=\S+", "sha=COMMIT", said)
        offers.text(f"quorum {line}", f"exit status {done.returncode}", *said.splitlines())
    for line in (
        "--help",
        "-h",
        "--print-config",
        "--bogus",
        "--timeout x",
        "--timeout",
        "none.conf",
    ):
        done = run(build, *line.split())
        offers.text(f"quorum {line}", f"exit status {done.returncode}")
    usage = run(build, "--help").stdout
    offers.words("quorum --help names", sorted(set(re.findall(r"(?<=  --)[a-z-]+", usage))))


def list_taken_places(offers: Offers, alone: Observed) -> None:
    """Starts beside a running node, with what that one has."""
    own = ["--id=a", "--peers=", f"--data={alone.directory / 'other'}"]
    for what, options in {
        "its data directory": ["--peers=", f"--data={alone.nodes[0].data}"],
        "its port for Redis clients": [*own, f"--redis={alone.nodes[0].port}"],
    }.items():
        done = run(alone.build, *options)
        last = alone.alike(done.stdout.strip().splitlines()[-1])
        offers.text(f"quorum with {what} in use", f"exit status {done.returncode}", last)


def list_all(offers: Offers, alone: Observed, known: list[Offers]) -> None:
    build = alone.build
    list_start(offers, build)
    list_taken_places(offers, alone)
    defaults = printed(run(build, "--print-config").stdout)
    for name, value in defaults.items():
        offers.text(f"option {name} by default", value)
    node = Node(alone)
    shown = [name.decode() for _, name in node.client.typed("CONFIG", "GET", "*")[1][::2]]
    offers.words("options that CONFIG GET shows", sorted(shown))
    offers.words("options that CONFIG SET changes", filter(node.changes, sorted(shown)))
    samples = {name: list_values(offers, node, name, known) for name in sorted(defaults)}
    samples |= {
        other: node.shown(other) for other in shown if other not in defaults
    }  # second names
    list_forms(offers, build, {name: value for name, value in samples.items() if value is not None})
