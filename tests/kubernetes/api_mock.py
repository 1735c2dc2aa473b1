"""api_mock.py -- as much of a Kubernetes API server, on loopback, as Helm needs for a dry run."""

import json
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

# Helm looks up the kind of every object that it renders.
KINDS = {"PersistentVolumeClaim": "v1", "Service": "v1", "StatefulSet": "apps/v1", "Deployment": "apps/v1",
         "Job": "batch/v1", "CronJob": "batch/v1", "PodDisruptionBudget": "policy/v1",
         "NetworkPolicy": "networking.k8s.io/v1"}


def documents(objects: list[dict[str, Any]]) -> dict[str, Any]:
    """The reply for each path."""
    found: dict[str, Any] = {"/version": {"major": "1", "minor": "25", "gitVersion": "v1.25.0"}}
    groups = [{"name": version.split("/")[0], "versions": [{"groupVersion": version, "version": "v1"}]}
              for version in sorted(set(KINDS.values()) - {"v1"})]
    found |= {"/api": {"versions": ["v1"]}, "/apis": {"groups": groups}}
    for kind, version in KINDS.items():
        root = f"/{'apis' if '/' in version else 'api'}/{version}"
        plural = f"{kind.lower()}s".replace("policys", "policies")
        listing = found.setdefault(root, {"groupVersion": version, "resources": []})
        listing["resources"].append({"name": plural, "kind": kind, "namespaced": True})
        items = [each for each in objects if each["kind"] == kind]
        path = f"{root}/namespaces/default/{plural}"
        found[path] = {"apiVersion": version, "kind": f"{kind}List", "items": items}
        found |= {f"{path}/{each['metadata']['name']}": each for each in items}
    return found


@contextmanager
def api_with(objects: list[dict[str, Any]]) -> Iterator[list[str]]:
    """Yields the arguments with which Helm sees these objects in the namespace default."""
    replies = documents(objects)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            reply = replies.get(self.path.partition("?")[0])
            self.send_response_only(200 if reply else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(reply or {}).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server, tempfile.NamedTemporaryFile() as empty:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            # The mock has no schemas. manifests.py checks the fields of the objects.
            yield ["--dry-run=server", "--disable-openapi-validation", f"--kubeconfig={empty.name}",
                   "--namespace=default", f"--kube-apiserver=http://127.0.0.1:{server.server_port}"]
        finally:
            server.shutdown()
