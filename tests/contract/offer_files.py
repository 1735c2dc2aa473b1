"""offer_files.py -- what the sources offer besides the programs: image, compose, make."""

import re
import subprocess
from pathlib import Path

import yaml

from entrypoint import run_entrypoint
from offers import Offers


def list_image(offers: Offers, tree: Path) -> None:
    """What holds for the image: the instructions of its last stage, and its build arguments."""
    text = (tree / "conf/Dockerfile").read_text().replace("\\\n", " ")
    offers.words("image arguments", re.findall(r"(?m)^ARG (\w+)", text))
    last = text[text.rindex("\nFROM ") :]
    for name, value in re.findall(
        r"(?m)^(VOLUME|WORKDIR|EXPOSE|STOPSIGNAL|ENTRYPOINT|CMD|USER|HEALTHCHECK) (.*)", last
    ):
        said = re.sub(r"^(--\S+\s+)+", "", value)  # how often and how long is no promise
        offers.words(f"image {name}", said.split() if name == "EXPOSE" else [said])
    copied = re.findall(r"(?m)^COPY (?:--\S+ )?(.*) (\S+)$", last)
    files = [
        to + Path(name).name if to.endswith("/") else to
        for names, to in copied
        for name in names.split()
    ]
    offers.words("image files", sorted(files))


def list_entrypoint(offers: Offers, tree: Path) -> None:
    """What the image starts for which arguments, and with which options in the environment."""
    for line in ("", "quorum", "--id a", "/etc/quorum.conf --id a", "-", "quorumctl ping"):
        for variables in ({}, {"QUORUM_BIND": "::1", "QUORUM_DATA": "/data/other"}):
            done = run_entrypoint(tree, *line.split(), **variables)
            given = "".join(f" with {variable}" for variable in variables)
            offers.text(f"image started as '{line}'{given}", *done.stdout.splitlines())


def list_compose(offers: Offers, tree: Path) -> None:
    text = (tree / "docker-compose.yml").read_text()
    offers.words("compose variables", sorted(set(re.findall(r"\$\{(\w+:?-?[^}]*)\}", text))))
    for name, service in yaml.safe_load(text)["services"].items():
        if "profiles" in service:
            offers.words(f"compose {name} profiles", service["profiles"])
            continue
        offers.words(f"compose {name} ports", service["ports"])
        offers.words(f"compose {name} volumes", service["volumes"])
        settings = [f"{key}={value}" for key, value in service["environment"].items()]
        offers.words(f"compose {name} environment", settings)


def list_targets(offers: Offers, tree: Path) -> None:
    """Those of 'make help', and those that a release listed there and that still do something."""
    output = subprocess.run(["make", "--no-print-directory", "--print-data-base", "-C", tree, "help"],
                            capture_output=True, text=True, check=True).stdout
    rules = re.findall(r"(?m)^([a-z-]+)\d*:(?: +\S|\n(?:#.*\n)*\t)", output)
    kept = {name for path in Path(__file__).parent.glob("released-*.txt")
            for line in re.findall(r"(?m)^make targets: (.*)", path.read_text())
            for name in line.split() if name in rules}
    offers.words("make targets", sorted({*re.findall(r"(?m)^  make ([a-z-]+)", output), *kept}))


def list_all(offers: Offers, tree: Path) -> None:
    list_targets(offers, tree)
    list_image(offers, tree)
    list_entrypoint(offers, tree)
    list_compose(offers, tree)
