"""test_lint.py -- new JavaScript is checked strictly, and the older files that it imports are not."""

import shutil
from pathlib import Path

import pytest

import lint

FUNCTION = "export function twice(n) { return 2 * old(n); }"


@pytest.mark.skipif(not shutil.which("tsc"), reason="tsc is missing; deps/install.sh lint installs it")
@pytest.mark.parametrize("first_line, types, finding", [
    ("// @ts-check", "/** @param {number} n */", ""), ("// @ts-check", "", "TS7006"), ("", "", "needs JSDoc types"),
])
def test_new_javascript_needs_types(tmp_path, monkeypatch, first_line, types, finding):
    monkeypatch.chdir(tmp_path)
    lint.KEPT.mkdir(parents=True)
    Path("old.js").write_text("export function old(n) { return n; }")
    Path("new.js").write_text(f"// new.js\n{first_line}\nimport {{ old }} from './old.js';\n{types}\n{FUNCTION}")
    found = lint.check(Path("new.js"), "typed-js")
    assert finding in found and bool(found) == bool(finding)
