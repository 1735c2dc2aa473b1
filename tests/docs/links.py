#!/usr/bin/python3
"""links.py -- the links and paths in the manual lead somewhere, and every page can be found.

Each page is one check. Ends in "N passed, N failed".
"""

import re
import sys

sys.dont_write_bytecode = True

from pages import ROOT, all_pages, prose_of  # noqa: E402

READMES = [ROOT / folder / "README.md" for folder in (".", "conf", "docs", "redis-tests", "src", "tests")]
LINK = re.compile(r"\]\((?!https?:)([^)#\s]*)(?:#([^)\s]*))?\)")
PATH = re.compile(r"`((?:src|tests|redis-tests|conf|deps|docs)/[\w./-]+)[` ]")


def read(page):
    return prose_of(page.read_text(encoding="utf-8"))


def anchors_of(page):
    """As GitHub makes them from headings."""
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
            for heading in re.findall(r"(?m)^#+ (.*)$", read(page))}


def links_of(page):
    return [((page.parent / name).resolve() if name else page, anchor)
            for name, anchor in LINK.findall(read(page))]


def faults_of(page, linked_by_readme):
    for target, anchor in links_of(page):
        if not target.exists():
            yield f"there is no file {target}"
        elif anchor and target.suffix == ".md" and anchor not in anchors_of(target):
            yield f"{target.name} has no heading #{anchor}"
    for path in PATH.findall(read(page)):
        if not (ROOT / path).exists():
            yield f"there is no file {path}"
    if page not in READMES:
        if page not in linked_by_readme:
            yield "docs/README.md does not link to this page"
        if found := re.search(r"(?m)^\n {4,}(?![-*|] |\d+\. )(\S.*)", read(page)):
            yield f"examples.py does not run an indented block; use a fenced one: {found[1]}"


def main():
    linked = {target for target, _ in links_of(ROOT / "docs/README.md")}
    pages = sorted({*READMES, *all_pages()})
    failed = 0
    for page in pages:
        faults = list(faults_of(page, linked))
        failed += bool(faults)
        for fault in faults:
            print(f"{page.relative_to(ROOT)}: {fault}")
    print(f"{len(pages) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
