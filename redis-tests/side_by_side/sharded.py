#!/usr/bin/env python3
"""sharded.py -- compares the plain port of three shards with redis-server.

    redis-tests/side_by_side/sharded.py BUILD COMMANDS SEED

Each shard has one node. Half of the random commands go to one node in RESP2, and half to another in
RESP3. Deep pipelines go to the third node. Ends in "N passed, N failed".
"""
import contextlib
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "tests/bench"))
from servers import redis_call  # noqa: E402
from shards import plain_shards  # noqa: E402

# As many as 'make side-by-side' sends through a follower.
COMMANDS_PER_PIPELINED = 32


def passes(program: str, port: int, count: int, seed: int, *options: str) -> bool:
    print("==", program, *options, flush=True)
    return subprocess.run([sys.executable, "-B", HERE / program, f"--target-port={port}",
                           f"--count={count}", f"--seed={seed}", *options], check=False).returncode == 0


def main() -> int:
    build, count, seed = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    with tempfile.TemporaryDirectory(prefix="quorum-side-by-side-") as directory, \
            contextlib.closing(plain_shards(build, directory, 3, 1)) as cluster:
        ports = cluster.leaders()
        for port in ports:
            redis_call(port, "CONFIG", "SET", "redis-version", "7.0.15")
        results = [
            passes("side_by_side.py", ports[0], count // 2, seed, "--shards", "--protocol=2"),
            passes("side_by_side.py", ports[1], count // 2, seed + 1, "--shards", "--protocol=3"),
            passes("pipelines.py", ports[2], count // COMMANDS_PER_PIPELINED, seed, "--shards",
                   f"--peer-port={ports[0]}")]
        for process in cluster.processes():
            process.check()
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
