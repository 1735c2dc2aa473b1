#!/usr/bin/python3
"""proxies.py -- a node behind nginx: with a plain proxy_pass, and as docs/security.md configures it.

    tests/console/proxies.py BUILD NGINX     the directory with quorum; where to unpack nginx if needed

Ends in "N passed, N failed".
"""

import json
import re
import shutil
import socket
import subprocess
import sys
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import Callable, Iterator

sys.dont_write_bytecode = True  # before the next ones: the sources stay as they are
HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))
from browser import Browser, run_steps  # noqa: E402
from lib.cluster import PATIENCE_SECONDS, Cluster, free_port, wait_until  # noqa: E402
from lib.own_network import enter_own_network  # noqa: E402

MANUAL = HERE.parents[1] / "docs" / "security.md"
LOGIN = {"Authorization": "Bearer secret"}
CONFIGURATION = """
daemon off; user root; master_process off; pid {work}/pid; events {{}}
http {{
    access_log off;
    client_body_temp_path {work}; proxy_temp_path {work}; fastcgi_temp_path {work};
    uwsgi_temp_path {work}; scgi_temp_path {work};
    server {{
        listen 127.0.0.1:{plain};
        location /q/ {{ proxy_pass {node}/; }}
        location /kept/ {{ proxy_pass {node}; }}
        location /bare {{ proxy_pass {node}/; }}
        location /console/ {{ return 404; }}
    }}
    {documented}
}}
"""


class Site:
    """One node, with a plain proxy and the documented one in front of it."""

    def __init__(self, cluster: Cluster, browser: Browser) -> None:
        self.cluster = cluster
        self.browser = browser
        self.node = cluster.client()
        self.node.ask("SET", "ready", "yes")
        self.plain, self.documented = free_port(), free_port()

    @contextmanager
    def nginx(self, program: str) -> Iterator[None]:
        work = self.cluster.directory / "nginx"
        work.mkdir()
        node = f"http://127.0.0.1:{self.cluster.nodes[0].http}"
        documented = re.findall(r"```nginx\n(.*?)```", MANUAL.read_text(), re.S)[0]
        documented = documented.replace("http://127.0.0.1:8001", node)
        documented = documented.replace("listen 8080", f"listen 127.0.0.1:{self.documented}")
        (work / "conf").write_text(
            CONFIGURATION.format(work=work, plain=self.plain, node=node, documented=documented))
        with subprocess.Popen([program, "-e", work / "log", "-c", work / "conf"]) as process:
            try:
                wait_until("nginx listens", lambda: self._listens(process, work / "log"))
                yield
            finally:
                process.kill()

    def _listens(self, process: subprocess.Popen[bytes], log: Path) -> bool:
        assert process.poll() is None, log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.documented)) == 0

    @contextmanager
    def ask(self, port: int, path: str, body: object = None, **headers: str) -> Iterator[HTTPResponse]:
        with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)) as connection:
            connection.request("GET" if body is None else "POST", path,
                               None if body is None else json.dumps(body), headers)
            yield connection.getresponse()

    def check_changes(self, port: int, prefix: str, **headers: str) -> None:
        with self.ask(port, f"{prefix}/changes", **headers) as events:
            for key in ("first", "second"):
                self.node.text("SET", key, "1")
                while f'"key":"{key}"' not in (line := events.readline().decode()):
                    assert line, "the stream has ended"

    def check_console(self) -> None:
        self.browser.reads("5-minute peak")
        self.browser.click("Keys")
        self.browser.click("ready")
        self.browser.reads("string, no expiry")

    def changes_arrive_one_by_one(self) -> None:
        self.check_changes(self.plain, "/q")

    def a_large_reply_and_a_backup_arrive_whole(self) -> None:
        self.node.text("SET", "large", "x" * 2_000_000)
        with self.ask(self.plain, "/q/cmd", ["GET", "large"]) as answer:
            assert json.load(answer)["reply"] == "x" * 2_000_000
        with self.ask(self.plain, "/q/backup") as answer:
            size = (self.cluster.directory / "backup").write_bytes(answer.read())
            assert answer.getheader("Content-Length") == str(size), answer.getheaders()
        verified = self.cluster.control("verify", str(self.cluster.directory / "backup"))
        assert verified.returncode == 0, verified.stdout + verified.stderr

    def the_console_works_under_a_prefix(self) -> None:
        self.browser.open(f"http://localhost:{self.plain}/q/")
        self.check_console()
        self.browser.download_to(self.cluster.directory / "downloads")
        self.browser.click("Backup")
        self.browser.click("Download a backup")
        self.browser.reads("is in your downloads")

    def a_foreign_name_needs_http_origins_and_the_page_says_so(self) -> None:
        origin = f"http://other.test:{self.plain}"
        self.browser.open(f"{origin}/q/")
        self.browser.reads(f"Add {origin} to http-origins")
        assert self.node.text("CONFIG", "SET", "http-origins", origin) == "OK"
        self.check_console()

    def a_wrong_prefix_is_explained(self) -> None:
        self.browser.open(f"http://localhost:{self.plain}/bare")
        self.browser.reads("must end in a slash")
        with self.ask(self.plain, "/kept/", Accept="text/html") as answer:
            assert "proxy_pass with a slash" in json.load(answer)["detail"]

    def the_documented_configuration_works(self) -> None:
        host = f"quorum.test:{self.documented}"
        self.browser.open(f"http://{host}/quorum/")
        self.browser.reads("without a password (requirepass), the Host header must be")
        # The page asks who the user is separately. A 401 for that request would open the dialog.
        self.browser.reads("Log in")
        assert self.node.text("CONFIG", "SET", "requirepass", "secret") == "OK"
        self.browser.reads("This node requires a password.")
        self.browser.click("Log in")
        self.browser.write("Password", "secret")
        self.browser.finish("Log in")
        self.check_console()
        assert "scripts have not loaded" not in self.browser.text()
        self.check_changes(self.documented, "/quorum", Host=host, **LOGIN)
        put = {"key": "large", "value": "y" * 2_000_000}
        for name, origin, status in ((host, host, 200), (host, "other.test", 403),
                                     ("other.test", "other.test", 421)):
            with self.ask(self.documented, "/quorum/put", put if status == 200 else {"key": "k"},
                          Host=name, Origin=f"http://{origin}", **LOGIN) as answer:
                assert answer.status == status, (name, origin, answer.status)

    def the_page_says_that_the_proxy_has_lost_the_node(self) -> None:
        self.cluster.nodes[0].kill()
        self.browser.reads("gets no response from the node (HTTP 502)")


STEPS: list[Callable[[Site], None]] = [
    Site.changes_arrive_one_by_one,
    Site.a_large_reply_and_a_backup_arrive_whole,
    Site.the_console_works_under_a_prefix,
    Site.a_foreign_name_needs_http_origins_and_the_page_says_so,
    Site.a_wrong_prefix_is_explained,
    Site.the_documented_configuration_works,
    Site.the_page_says_that_the_proxy_has_lost_the_node,
]


def find_nginx(directory: Path) -> str | None:
    """An installed nginx, or Debian's unpacked into the directory."""
    places = f"/usr/sbin:{directory}/usr/sbin"
    if shutil.which("nginx", path=places) is None:
        subprocess.run([HERE.parent / "lib" / "unpack_packages.sh", directory, "nginx"], check=False)
    return shutil.which("nginx", path=places)


def main() -> int:
    build, directory = map(Path, sys.argv[1:])
    if (nginx := find_nginx(directory)) is None:
        print("skipped: the package nginx cannot be downloaded\n0 passed, 0 failed, 1 skipped")
        return 0
    enter_own_network()
    with Cluster(build, options=[f"--request-timeout={PATIENCE_SECONDS * 1000}"]) as cluster, Browser() as browser:
        site = Site(cluster, browser)
        with site.nginx(nginx):
            return run_steps(site, STEPS)


if __name__ == "__main__":
    sys.exit(main())
