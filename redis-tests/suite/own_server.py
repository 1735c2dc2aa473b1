#!/usr/bin/python3
"""own_server.py -- stands where Redis's suite looks for src/redis-server, and becomes a quorum.

    src/redis-server FILE [OPTION...]      with the program quorum beside it

The suite starts its servers itself: it writes a configuration of Redis's, keeps the process id, and
reads the log for " PID: " and "Ready to accept". The node is a cluster of one, with its data in the
configuration's directory, so a second start finds it. What only has another name here is translated;
what a node refuses, it refuses: then the suite reports that its server does not start.
"""
import http.client
import os
import socket
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from lib.cluster import free_port  # noqa: E402

START_SECONDS = 60

# The suite keeps the port of Redis Cluster's bus free, too.
BUS_PORT_DISTANCE = 10000

# A node refuses them, and no test that is run depends on them: a socket in the file system, what a replica
# of Redis does about a command that fails, and TLS between the nodes of Redis Cluster, which are given to
# every server; and functions of Lua that Redis has left behind, of whose tests those that are run want
# them to be gone.
LEFT_OUT = ("unixsocket", "propagation-error-behavior", "tls-cluster", "lua-enable-deprecated-api")


def is_free(port: int) -> bool:
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            listener.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def read_words(line: str) -> tuple[str, str]:
    """An option and its value. Without one it is the empty one, which a node wants to see."""
    name, _, value = line.strip().partition(" ")
    return name, value or '""'


def take_place(path: str) -> dict[str, str]:
    """What the configuration says of directory and ports, which have other names here.

    The file is the node's from now on, for CONFIG REWRITE: what it cannot read is moved into one
    beside it, where it is found at the next start."""
    with open(path, encoding="utf-8") as file:
        options = [read_words(line) for line in file if line.strip()]
    place = {name: value for name, value in options if name in ("dir", "port", "tls-port")}
    options = [(name, os.path.join(place.get("dir", ""), value) if name == "aclfile" else value)
               for name, value in options]
    if "port" in place:
        with open(f"{path}.place", "w", encoding="utf-8") as file:
            file.writelines(f"{name} {value}\n" for name, value in place.items())
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"{name} {value}\n" for name, value in options
                            if name not in place and name not in LEFT_OUT)
    with open(f"{path}.place", encoding="utf-8") as file:
        return dict(read_words(line) for line in file)


def is_ready(http_port: int) -> bool:
    connection = http.client.HTTPConnection("127.0.0.1", http_port, timeout=5)
    try:
        connection.request("GET", "/readyz")
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def is_running(process: int) -> bool:
    try:
        os.kill(process, 0)
        return True
    except ProcessLookupError:
        return False


def announce(process: int, http_port: int) -> None:
    """Writes into the node's log that it is ready, once it is."""
    limit = time.monotonic() + START_SECONDS
    while is_running(process) and time.monotonic() < limit:
        if is_ready(http_port):
            print("Ready to accept connections", flush=True)
            return
        time.sleep(0.01)


def main() -> None:
    quorum = os.path.join(os.path.dirname(os.path.abspath(sys.argv[0])), "quorum")
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        os.execv(quorum, [quorum] + sys.argv[1:])
    http_port = free_port()
    place = take_place(sys.argv[1])
    port = int(place["port"]) or int(place["tls-port"])
    if not is_free(port) or not is_free(port + BUS_PORT_DISTANCE):
        print(f"Failed listening on port {port}")  # then the suite tries another one
        sys.exit(1)
    process = os.getpid()
    print(f"A cluster of one, PID: {process}", flush=True)
    # A grandchild: the node would not know what to do about a child that ends.
    child = os.fork()
    if child == 0:
        if os.fork() == 0:
            announce(process, http_port)
        os._exit(0)
    os.waitpid(child, 0)
    os.execv(quorum, [quorum, sys.argv[1], "--data", f"{place['dir']}/quorum", "--peers", "",
                      "--redis", place["port"], "--tls-port", place.get("tls-port", "0"),
                      "--http", str(http_port),
                      "--port", str(port + BUS_PORT_DISTANCE)] + sys.argv[2:])


if __name__ == "__main__":
    main()
