#!/usr/bin/env python3
"""subdirectories.py -- the Makefile and tidy.sh see files in subdirectories of a layer.

A check that looks one level deep passes without a complaint. So each case puts a bad file into a
small tree of its own, and expects the complaint. Ends in "N passed, N failed".
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def source(name, body):
    return f"/* {name} -- a bad file. */\n{body}\n"


def header(path, body):
    guard = "QUORUM_" + path.upper().replace("/", "_").replace(".", "_")
    return source(Path(path).name, f"#ifndef {guard}\n#define {guard}\n{body}\n#endif")


# Files below src, and what tidy.sh must print about them.
CASES = [
    ({"kv/types/up.c": source("up.c", '#include "net/loop.h"')},
     "src/kv/types/up.c may not include net/loop.h"),
    ({"kv/types/back.c": source("back.c", '#include "kv/keyspace/dict.h"')},
     "src/kv/types/back.c may not include kv/keyspace/dict.h"),
    ({"net/http/aside.c": source("aside.c", '#include "net/resp/resp_conn.h"')},
     "src/net/http/aside.c may not include net/resp/resp_conn.h"),
    ({"net/other/new.c": source("new.c", "")}, "src/net/other has no position in its layer"),
    ({"net/peer/inner.c": source("inner.c", '#include "raft/log.h"')},
     "src/net/peer/inner.c includes raft/log.h; only raft/raft.h is public"),
    ({"net/peer/nosy.c": source("nosy.c", '#include "client/auth/login_internal.h"')},
     "src/net/peer/nosy.c includes client/auth/login_internal.h, which is private"),
    ({"net/http/db.c": source("db.c", "#include <sqlite3.h>")},
     "src/net/http/db.c:2: SQLite does not belong"),
    ({"net/http/wide.c": source("wide.c", "\nvoid f(int a, int b, int c, int d, int e, int g)\n{\n}")},
     "src/net/http/wide.c:4: a function of more than 5 parameters"),
    ({"net/http/late.c": source("late.c", "#include <stdio.h>"),
      "net/http/late.h": header("net/http/late.h", "")},
     "src/net/http/late.c: includes stdio.h before net/http/late.h"),
    ({"net/http/guard.h": header("net/guard.h", "")}, "the guard is QUORUM_NET_HTTP_GUARD_H"),
    ({"kv/types/one.h": header("kv/types/one.h", ""), "kv/types/two.h": header("kv/types/two.h", ""),
      "kv/types/one.c": source("one.c", '#include "kv/types/one.h"\n#include "kv/types/two.h"'),
      "kv/types/two.c": source("two.c", '#include "kv/types/two.h"\n#include "kv/types/one.h"')},
     "kv: 2 modules include each other, and the limit is 1: one, two"),
    ({"net/http/size_a.h": header("net/http/size_a.h", "#include <stddef.h>"),
      "net/http/size_b.h": header("net/http/size_b.h", "size_t size(void);")},
     "src/net/http/size_b.h:4:1: error: unknown type name"),
    ({"kv/unlisted/new.c": source("new.c", "")}, "src/README.md does not name src/kv/unlisted/"),
]
# What make must compile for a target.
BUILT = {"build/release/libkv.a": "src/kv/types/up.c",
         "build/release/unit-kv": "tests/unit/kv/types/test_deep.c"}


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def output_of(tree, *command):
    done = subprocess.run(command, cwd=tree, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def main():
    with tempfile.TemporaryDirectory() as directory:
        tree = Path(directory)
        for name in ("tests/tidy", "deps"):
            shutil.copytree(ROOT / name, tree / name)
        (tree / "src").mkdir()
        for name in ("Makefile", "tests/tests.mk", "src/README.md"):
            shutil.copy(ROOT / name, tree / name)
        for files, _ in CASES:
            for name, text in files.items():
                write(tree / "src" / name, text)
        write(tree / BUILT["build/release/unit-kv"], source("test_deep.c", ""))
        printed = output_of(tree, "tests/tidy/tidy.sh", "build/release")
        missing = [f"tidy.sh does not print: {text}" for _, text in CASES if text not in printed]
        missing += [f"make {target} does not compile {file}" for target, file in BUILT.items()
                    if f"-c {file}" not in output_of(tree, "make", "MAKEFLAGS=", "GROUPED=", "-n", target)]
    print("\n".join(missing))
    print(f"{len(CASES) + len(BUILT) - len(missing)} passed, {len(missing)} failed")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
