#!/usr/bin/python3
"""contract.py -- whether a build still offers all that the released versions offered.

    tests/contract/contract.py check BUILD          against each released-VERSION.txt, except for
                                                    what corrected-VERSION.txt lists
    tests/contract/contract.py list BUILD [TREE]    the list of a build and its sources

Runs the build as its users do: nodes, clients of Redis and HTTP, quorumctl.
"""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import offer_commands
import offer_files
import offer_http
import offer_operators
import offer_options
import offer_shards
import offer_since_0_2
import offer_since_0_4
import offer_since_0_5
import test_offers
from observed import Observed
from offers import Offers, compare, read, read_corrections

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def offers_of(build: Path, tree: Path, known: list[Offers]) -> Offers:
    """With known lists, only the values of options that appear in them are tried."""
    offers = Offers()
    offer_files.list_all(offers, tree)
    with Observed(build, 1) as alone, Observed(build, 3, "--request-timeout=3000") as three:
        offer_commands.list_all(offers, alone, three)
        offer_http.list_all(offers, three)
        offer_http.list_guarded(offers, alone)
        offer_operators.list_all(offers, alone, three)
        offer_options.list_all(offers, alone, known)
        offer_operators.list_stopped(offers, three)
        offer_operators.list_without_majority(offers, three)
    version = offer_options.run(build, "--version").stdout
    if " 0.1.0" not in version:
        offer_since_0_2.list_all(offers, build, tree)
        if "v=0.2.0" not in version:
            offer_shards.list_all(offers, build)
            if "v=0.3.0" not in version:
                offer_since_0_4.list_all(offers, build)
                if "v=0.4.0" not in version:
                    offer_since_0_5.list_all(offers, build)
    return offers


def check(build: Path) -> bool:
    suite = unittest.defaultTestLoader.loadTestsFromModule(test_offers)
    tested = unittest.TextTestRunner(sys.stdout, verbosity=0).run(suite)
    wrong = len(tested.failures) + len(tested.errors)
    lists = {path.stem.partition("-")[2]: read(path) for path in test_offers.RELEASED}
    present = offers_of(build, ROOT, list(lists.values()))
    passed = tested.testsRun - wrong
    for version, released in lists.items():
        corrected = f"corrected-{version}.txt"
        complaints = compare(released, present, read_corrections(HERE / corrected))
        if complaints:
            print(f"Version {version} offered the lines with '-'; '+' is what there is now.")
            print(f"Either fix the program, or enter both in {corrected} below the reason.")
            print(*complaints, sep="\n")
        missed = min(sum(complaint[0] != "+" for complaint in complaints), len(released))
        passed += len(released) - missed
        wrong += missed
    print(f"{passed} passed, {wrong} failed")
    return wrong == 0


def main(arguments: list[str]) -> int:
    match arguments:
        case ["check", build]:
            return 0 if check(Path(build).resolve()) else 1
        case ["list", build, *tree] if len(tree) <= 1:
            print("# What a build offers: 'make contract-list' writes it, offers.py explains it.")
            sources = Path(*tree) if tree else ROOT
            for line in offers_of(Path(build).resolve(), sources, []).lines():
                print(line)
            return 0
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
