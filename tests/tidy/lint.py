#!/usr/bin/env python3
"""lint.py -- clang-tidy, shellcheck, pyflakes, mypy, gofmt and tsc on every file that has changed since RELEASED.

    tests/tidy/lint.py [FILE]...        these files, changed or not
    tests/tidy/lint.py --recent         only those that have also changed since PASSED; CI runs this

One check a file. What each found is kept in build/lint/ under the hash of all that it saw, so a second
run looks only at what has changed since. .clang-tidy says which checks there are, and why not others.
Ends in "N passed, N failed, N skipped"; what cannot be checked here is named and counts as skipped.
"""

import hashlib
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

RELEASED = "01113e35"
# A commit whose lint stage has passed in CI. Advance it only to another such commit.
PASSED = "c966071c"
# JavaScript and Python files in src must have types unless this commit has them.
UNTYPED = "680aa60e"
KEPT = Path("build/lint")
FLAGS = ["-std=c11", "-D_GNU_SOURCE", "-DQUORUM_COMMIT=\"\"", "-Isrc", "-Itests",
         "-Werror=shadow"]  # The build cannot check this in groups of files.
# The static analyzer looks into small functions only: 15 times as fast, and it finds nearly the same.
SHALLOW = ["-Xclang", "-analyzer-config", "-Xclang", "mode=shallow"]
# Huge pages save clang-tidy many page faults.
ENVIRONMENT = {**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
TS_CHECK = re.compile(r"(\s|//.*\n|/\*([^*]|\*(?!/))*\*/)*// @ts-check\n")
FOLLOWS_PATHS = re.compile(r'^#(include ".*"|(ifndef|define) QUORUM_\w+_H)\n', re.MULTILINE)
# Other versions of clang-tidy find other things; shellcheck and pyflakes are taken as they come.
CLANG_TIDY = "clang-tidy-14"
TSC_FLAGS = ["--noEmit", "--noUnusedLocals", "--skipLibCheck", "--target", "es2022",
             "--lib", "es2022,dom,dom.iterable", "--typeRoots", "src/console"]
COMMANDS = {
    "c": [CLANG_TIDY, "--quiet", "--warnings-as-errors=*"],
    "shell": ["shellcheck", "--severity=warning", "--external-sources", "--source-path=SCRIPTDIR",
              "--format=gcc"],
    "python": ["pyflakes3"],
    "go": ["gofmt", "-d", "-e"],
    "console": ["tsc", "--allowJs", "--checkJs", *TSC_FLAGS],
    # Without --checkJs, tsc checks only the files that ask for it, and not the older ones that they import.
    "typed-js": ["tsc", "--allowJs", "--strict", *TSC_FLAGS],
    "typed-python": ["/usr/bin/mypy", "--strict", "--no-error-summary", "--cache-dir=/dev/null"],
}
# The older files of the console have no types, so only tsc's errors about names count: syntax errors, undefined
# names, imports that a module does not export, missing modules, and unused names.
NAME_ERRORS = r"1\d{3}|2304|2552|258[0-4]|266[23]|18004|2305|2459|246\d|2614|2724|2307|2792|6133|619[289]"


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def is_known(commit: str) -> bool:
    """Not in a shallow clone, nor in an archive of the sources."""
    command = ["git", "cat-file", "-e", f"{commit}^{{commit}}"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def is_only_moved(old: str, new: str) -> bool:
    """Whether a file differs from the release only in its includes and its header guard."""
    texts = (run("git", "show", f"{RELEASED}:{old}"), Path(new).read_text(encoding="utf-8"))
    return len({FOLLOWS_PATHS.sub("", text) for text in texts}) == 1


def changed_files() -> list[Path]:
    """Committed or not; without those that were only moved, or whose headers were."""
    names = []
    listing = run("git", "diff", "--name-status", "-M", "-l0", "--diff-filter=AMR", RELEASED)
    for status, *paths in (line.split("\t") for line in listing.splitlines()):
        is_old_c = status != "A" and paths[-1].endswith((".c", ".h"))
        if status != "R100" and not (is_old_c and is_only_moved(paths[0], paths[-1])):
            names.append(paths[-1])
    names += run("git", "ls-files", "--others", "--exclude-standard").splitlines()
    return [Path(name) for name in sorted(set(names)) if Path(name).is_file()]


def recent_files() -> list[Path]:
    """Other checks may find something new in any file."""
    if not is_known(PASSED):
        return changed_files()
    names = set(run("git", "diff", "--name-only", PASSED).splitlines())
    names.update(run("git", "ls-files", "--others", "--exclude-standard").splitlines())
    return [path for path in changed_files() if str(path) in names or ".clang-tidy" in names]


def language_of(path: Path) -> str | None:
    """None: nothing here checks it. Of headers, only what runs is worth a pass of its own."""
    if path.suffix == ".c":
        return "c"
    if path.suffix == ".go":
        return "go"
    if path.suffix == ".js":
        return "console" if path.parent.name == "console" else None
    if path.suffix == ".h":
        text = path.read_text(encoding="utf-8")
        return "c" if "#ifndef" in text and re.search(r"^\{", text, re.MULTILINE) else None
    with path.open("rb") as file:
        first = file.readline(100)
    if path.suffix == ".py" or re.match(rb"#!.*\bpython3?\b", first):
        return "python"
    return "shell" if path.suffix == ".sh" or re.match(rb"#!.*\b(ba)?sh\b", first) else None


def type_checker_of(path: Path) -> str | None:
    checker = {".js": "typed-js", ".mjs": "typed-js", ".py": "typed-python"}.get(path.suffix)
    is_new = checker and path.parts[0] == "src" and is_known(UNTYPED) and not run("git", "ls-tree", UNTYPED, str(path))
    return checker if is_new else None


@cache
def seen_with(path: Path) -> frozenset[Path]:
    """A source, and the headers of ours that it includes."""
    seen = {path}
    for name in re.findall(r'^#include "(.*)"', path.read_text(encoding="utf-8"), re.MULTILINE):
        for found in (path.parent / name, Path("src") / name, Path("tests") / name):
            if found.is_file() and found not in seen:
                seen |= seen_with(found)
                break
    return frozenset(seen)


def key_of(path: Path, language: str, command: list[str]) -> str:
    """Of the content of all that a check of a file reads, and of what checks it."""
    if language == "c":
        files = [Path(".clang-tidy"), *sorted(seen_with(path))]
    elif language in ("console", "typed-js"):
        files = sorted(path.parent.glob("*js"))
    else:
        files = [path, *sorted(Path("tests/lib").glob("*.sh"))] if language == "shell" else [path]
    tool = Path(shutil.which(command[0]) or "").resolve().stat()
    digest = hashlib.sha256(f"{command} {tool.st_size} {tool.st_mtime_ns}".encode())
    for file in files:
        digest.update(f"\n{file}\n".encode() + file.read_bytes())
    return digest.hexdigest()


def check(path: Path, language: str) -> str:
    """What is wrong with a file; "" when nothing is."""
    if language == "typed-js" and not TS_CHECK.match(path.read_text(encoding="utf-8")):
        return f"{path}: a new file needs JSDoc types, and the line '// @ts-check' before its code"
    command = [*COMMANDS[language], str(path)]
    if language == "c":
        command += ["--", *FLAGS, *SHALLOW, *(["-xc"] if path.suffix == ".h" else [])]
    kept = KEPT / key_of(path, language, command)
    if kept.exists():
        return kept.read_text(encoding="utf-8")
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=ENVIRONMENT)
    found = done.stdout.replace(f"{Path.cwd()}/", "").strip()
    if language == "console" and re.search(r"^\S+\(\d+,\d+\): error", found, re.MULTILINE):
        found = "\n".join(re.findall(rf"^.*error TS(?:{NAME_ERRORS}):.*", found, re.MULTILINE))
    elif done.returncode != 0 and not found:
        found = f"{path}: {command[0]} ends with status {done.returncode}: {done.stderr.strip()}"
    kept.write_text(found, encoding="utf-8")
    return found


def install() -> set[str]:
    """The languages that can be checked here."""
    subprocess.run(["deps/install.sh", "lint"], check=True)
    has_tidy = subprocess.run(["deps/install.sh", "lint-c"], check=False).returncode == 0
    if not has_tidy and run("apt-cache", "search", "--names-only", f"^{CLANG_TIDY}$"):
        sys.exit(f"lint: {CLANG_TIDY} cannot be installed\n0 passed, 1 failed")
    missing = {"c": not has_tidy, "go": shutil.which("gofmt") is None}
    return {language for language in COMMANDS if not missing.get(language)}


def main() -> int:
    os.chdir(Path(__file__).resolve().parents[2])
    is_recent = sys.argv[1:] == ["--recent"]
    if (is_recent or len(sys.argv) == 1) and not is_known(RELEASED):
        print(f"skipped: this clone lacks {RELEASED}, so what has changed since is not known")
        print("0 passed, 0 failed, 1 skipped")
        return 0
    paths = recent_files() if is_recent else [Path(name) for name in sys.argv[1:]] or changed_files()
    tasks = [(path, language) for path in paths for language in (language_of(path), type_checker_of(path)) if language]
    languages = install()
    KEPT.mkdir(parents=True, exist_ok=True)
    able = [task for task in tasks if task[1] in languages]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        findings = [found for found in pool.map(lambda task: check(*task), able) if found]
    print("\n".join(findings))
    skipped = len(tasks) - len(able)
    if skipped:
        print(f"skipped: this system lacks {CLANG_TIDY} or gofmt for {skipped} files")
    print(f"{len(able) - len(findings)} passed, {len(findings)} failed, {skipped} skipped")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
