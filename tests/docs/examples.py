#!/usr/bin/python3
"""examples.py -- runs the examples of the manual, taken from its text.

    tests/docs/examples.py BUILD [PAGE]...        BUILD: the directory with quorum and quorumctl

Each page runs in one shell, in a sandbox of its own (sandbox.sh). An example is one check. Ends in
"N passed, N failed". Examples that are marked "not run" are listed and counted before that line.
"""

import collections
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

from pages import ROOT, all_pages, matches, steps_of  # noqa: E402

PAGE_SECONDS_MAX = 240
PAGES_AT_ONCE = 2
NO_NAMESPACES = "this machine does not allow namespaces; run as root, and give a container --privileged"
UNSHARE = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]),
           "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def script_of(steps, scratch):
    """The shell ends at the first step that fails. A step that has run leaves a file N.done."""
    lines = []
    endings = []
    for number, step in enumerate(steps):
        base = scratch / str(number)
        base.with_suffix(".code").write_text(step.code)
        run = {"conf": f"quorum --check-config {base}.code"}.get(step.kind, f". {base}.code")
        run += f" >{base}.out 2>&1 </dev/null"
        done = f": >{base}.done"
        lines.append(f"export STEP_OUTPUT={base}.out STEP_SHOWS_OUTPUT={'1' if step.output else ''}")
        if step.kind == "background":
            lines.append(f"({run}) & _job{number}=$!; : >{base}.started")
            endings.append(f"kill -0 $_job{number} 2>/dev/null || wait $_job{number}; {done}")
        else:
            lines.append(f"{run}{' || true' if step.output else ''}; {done}")
    return "\n".join(lines + endings) + "\n"


def fault_of(step, base):
    """What is wrong with a step that was to run; None if nothing is."""
    out = base.with_suffix(".out")
    output = out.read_text(errors="replace") if out.exists() else ""
    if not base.with_suffix(".done").exists():
        return f"it failed, or did not end:\n{output[-2000:]}"
    if step.output and not matches(step.output, output):
        return f"the page shows:\n{step.output}\nbut it printed:\n{output[-2000:]}"
    if not step.output and step.kind != "hidden" and re.search(r"(?m)^\(error\)", output):
        return f"it printed an error:\n{output[-2000:]}"
    return None


def run_steps(build, steps):
    """Returns each step that was reached, with its fault or None."""
    with tempfile.TemporaryDirectory(prefix="quorum-docs-") as directory:
        scratch = Path(directory)
        scratch.chmod(0o755)
        (scratch / "steps.sh").write_text(script_of(steps, scratch))
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith("QUORUM_") and not name.lower().endswith("_proxy")}
        with open(scratch / "shell.log", "wb") as log:
            subprocess.run(["timeout", "--signal=KILL", str(PAGE_SECONDS_MAX), *UNSHARE,
                            ROOT / "tests/docs/sandbox.sh", build, scratch], env=environment,
                           stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False)
        if not (scratch / "0.out").exists() and not (scratch / "0.started").exists():
            logs = "".join(path.read_text() for path in sorted(scratch.glob("*.log")))
            return [(steps[0], f"the sandbox did not start:\n{logs}")]
        faults = [(step, fault_of(step, scratch / str(i))) for i, step in enumerate(steps)]
        stops = [i for i, step in enumerate(steps)
                 if step.kind != "background" and not (scratch / f"{i}.done").exists()]
        if not stops:
            return faults
        return [each for each in faults[:stops[0] + 1] if each[0].kind != "background"]


def check_page(build, text):
    """Returns (verdict, line, remark) for each example of a page."""
    try:
        steps = steps_of(text)
    except ValueError as error:
        return [("failed", 0, str(error))]
    results = [("not run", step.line, step.output) for step in steps if step.kind == "not run"]
    results += [("failed", step.line, f"there is no test {step.output}") for step in steps
                if step.kind == "run by" and not (ROOT / step.output).is_file()]
    running = [step for step in steps if step.kind not in ("run by", "not run")]
    for step, fault in run_steps(build, running) if running else []:
        if fault is not None:
            results.append(("failed", step.line, f"{step.code.strip()}\n{fault}"))
        elif step.kind != "hidden":
            results.append(("passed", step.line, ""))
    return results


def has_namespaces():
    return subprocess.run([*UNSHARE, "true"], check=False).returncode == 0


def main():
    if not has_namespaces():
        print(f"skipped: {NO_NAMESPACES}\n0 passed, 0 failed, 1 skipped")
        return 0
    build = Path(sys.argv[1]).resolve()
    pages = [Path(name) for name in sys.argv[2:]] or all_pages()
    counts = collections.Counter()
    with ThreadPoolExecutor(PAGES_AT_ONCE) as pool:
        checked = pool.map(lambda page: check_page(build, page.read_text(encoding="utf-8")), pages)
        for page, results in zip(pages, checked):
            for verdict, line, remark in results:
                counts[verdict] += 1
                if verdict != "passed":
                    print(f"{verdict}: {os.path.relpath(page)}:{line}: {remark}", flush=True)
    print(f"{counts['not run']} examples are not run")
    print(f"{counts['passed']} passed, {counts['failed']} failed")
    return 1 if counts["failed"] > 0 else 0


if __name__ == "__main__":
    sys.exit(main())
