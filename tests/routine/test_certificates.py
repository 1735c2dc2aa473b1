"""test_certificates.py -- a node reloads its TLS files when they change on disk."""

import shutil
import socket
import ssl
import subprocess
import time
from pathlib import Path

import pytest

from lib.cluster import PATIENCE_SECONDS, Cluster, eventually, free_port

RELOADED = "new connections use them"
REFUSED = "the previous certificates stay in use"


def issue(directory: Path) -> Path:
    """Makes a directory with a new CA, and a certificate from it."""
    directory.mkdir()
    subprocess.run(["bash", "-c", '. "$0" && make_authority ca && make_certificate node ca 90',
                    Path(__file__).parents[1] / "tls/certificates.sh"], cwd=directory, check=True)
    return directory


def postdate(directory: Path, seconds: int) -> None:
    """Issues the certificate again, valid only from that many seconds on."""
    (directory / "index").touch()
    (directory / "ca.cnf").write_text(
        "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\n"
        "default_md=sha256\npolicy=any\nx509_extensions=names\n[any]\ncommonName=supplied\n"
        "[names]\nsubjectAltName=IP:127.0.0.1\n")
    start = time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
    subprocess.run(["openssl", "ca", "-batch", "-notext", "-config", "ca.cnf", "-cert", "ca.crt",
                    "-keyfile", "ca.key", "-startdate", start, "-days", "90", "-in", "node.csr",
                    "-out", "node.crt"], cwd=directory, check=True, capture_output=True)


def ping(port: int, server: Path, client: Path) -> bool:
    """Trusts only the CA of one directory, and shows the certificate of another."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(server / "ca.crt")
    context.load_cert_chain(client / "node.crt", client / "node.key")
    with (socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as plain,
          context.wrap_socket(plain, server_hostname="127.0.0.1") as secure):
        secure.sendall(b"PING\r\n")
        return secure.recv(16) == b"+PONG\r\n"


@pytest.mark.one_topology(1, "each node reads its own files")
def test_changed_files_are_reloaded(build, tmp_path):
    first, second, third = (issue(tmp_path / name) for name in ("first", "second", "third"))
    # The layout of a Kubernetes volume.
    (tmp_path / "..data").symlink_to(first)
    port = free_port()
    options = [f"--tls-port={port}"]
    for option, name in (("cert", "node.crt"), ("key", "node.key"), ("ca-cert", "ca.crt")):
        (tmp_path / name).symlink_to(f"..data/{name}")
        options.append(f"--tls-{option}-file={tmp_path / name}")
    with Cluster(build, options=options) as cluster:
        [node] = cluster.nodes
        assert ping(port, first, first)

        (tmp_path / "..new").symlink_to(shutil.copytree(second, tmp_path / "live"))
        (tmp_path / "..new").rename(tmp_path / "..data")
        node.wait_for_log(RELOADED)
        assert ping(port, second, second)

        (tmp_path / "live/node.crt").write_bytes((third / "node.crt").read_bytes())
        node.wait_for_log(REFUSED)
        logged_s = int(node.info("server")["uptime_in_seconds"])
        eventually("the node has looked again",
                   lambda: int(node.info("server")["uptime_in_seconds"]) > logged_s + 2)
        assert ping(port, second, second)
        assert (node.log().count(RELOADED), node.log().count(REFUSED)) == (1, 1)
        assert "has rejected its changed TLS files" in cluster.control("doctor", "-p", node.port).stdout

        (tmp_path / "live/node.key").write_bytes((third / "node.key").read_bytes())
        node.wait_for_log(RELOADED, 2)
        assert ping(port, third, second)

        (tmp_path / "live/ca.crt").write_bytes((third / "ca.crt").read_bytes())
        node.wait_for_log(RELOADED, 3)
        assert ping(port, third, third)
        assert node.info("server")["tls_files_rejected"] == "0"

        postdate(third, 3600)
        (tmp_path / "live/node.crt").write_bytes((third / "node.crt").read_bytes())
        node.wait_for_log("is not valid before")
        assert node.info("server")["tls_files_rejected"] == "1"
        postdate(third, 4)
        (tmp_path / "live/node.crt").write_bytes((third / "node.crt").read_bytes())
        node.wait_for_log(RELOADED, 4)
        assert ping(port, third, third)
