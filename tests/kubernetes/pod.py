#!/usr/bin/python3
"""pod.py -- prints the options of 'docker run', one a line, that make a container what a pod of
conf/kubernetes would be: name, user, rights, environment and volume. The rest is the caller's.

    tests/kubernetes/pod.py 0 PASSWORD
    tests/kubernetes/pod.py archiver PASSWORD IMAGE        also prints the image and the command
"""

import sys
from typing import Any, Iterator

from manifests import read_all


def environment(pod: dict[str, Any], password: str) -> Iterator[str]:
    for item in pod["containers"][0]["env"]:
        yield f"{item['name']}={item.get('value', password)}"
    if not pod.get("enableServiceLinks", True):
        return
    # As the kubelet does for a service named quorum.
    yield "QUORUM_SERVICE_HOST=10.96.0.7"
    yield "QUORUM_SERVICE_PORT=6379"
    yield "QUORUM_SERVICE_PORT_HTTP=8001"
    yield "QUORUM_PORT=tcp://10.96.0.7:6379"
    yield "QUORUM_PORT_8001_TCP_ADDR=10.96.0.7"


def privileges(pod: dict[str, Any]) -> Iterator[str]:
    yield f"--user={pod['securityContext']['runAsUser']}:{pod['securityContext']['runAsGroup']}"
    rights = pod["containers"][0]["securityContext"]
    if rights["readOnlyRootFilesystem"]:
        yield "--read-only"
    if not rights["allowPrivilegeEscalation"]:
        yield "--security-opt=no-new-privileges"
    yield from (f"--cap-drop={name}" for name in rights["capabilities"]["drop"])


def scratch_mounts(pod: dict[str, Any]) -> Iterator[str]:
    """Each emptyDir becomes a tmpfs that anyone may write to."""
    empty = {volume["name"] for volume in pod["volumes"] if "emptyDir" in volume}
    for mount in pod["containers"][0]["volumeMounts"]:
        if mount["name"] in empty:
            yield f"--tmpfs={mount['mountPath']}:mode=1777"


def common_options(pod: dict[str, Any], password: str) -> Iterator[str]:
    yield from privileges(pod)
    yield from scratch_mounts(pod)
    yield from (f"--env={setting}" for setting in environment(pod, password))


def archiver_options(password: str, image: str) -> Iterator[str]:
    pod = read_all()["Deployment", "quorum-archiver"]["spec"]["template"]["spec"]
    program, *arguments = pod["containers"][0]["command"]
    yield from common_options(pod, password)
    yield from (f"--entrypoint={program}", image, *arguments)


def options(number: str, password: str) -> Iterator[str]:
    pods = read_all()["StatefulSet", "quorum"]
    pod = pods["spec"]["template"]["spec"]
    yield f"--hostname={pods['metadata']['name']}-{number}"
    yield f"--domainname={pods['spec']['serviceName']}.default.svc.cluster.local"
    yield f"--stop-timeout={pod['terminationGracePeriodSeconds']}"
    yield from common_options(pod, password)


if __name__ == "__main__":
    print(*(archiver_options(*sys.argv[2:]) if sys.argv[1] == "archiver" else options(*sys.argv[1:])), sep="\n")
