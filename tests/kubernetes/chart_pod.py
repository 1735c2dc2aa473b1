#!/usr/bin/python3
"""chart_pod.py -- prints the arguments of 'docker run', each ended by a NUL, that make a container
from a pod of the rendered chart. SECRETS has a directory for each Secret, with a file for each key.
The claim NAME becomes the volume TAG-NAME.

    helm template ... | tests/kubernetes/chart_pod.py SECRETS IMAGE TAG quorum-1-2
    helm template ... | tests/kubernetes/chart_pod.py SECRETS IMAGE TAG quorum-rebalance
"""

import sys
from pathlib import Path
from typing import Any, Iterator

import yaml
from pod import privileges, scratch_mounts


def environment(container: dict[str, Any], secrets: Path, labels: dict[str, str]) -> dict[str, str]:
    """The variables of a container, as the kubelet resolves them."""
    def resolve(item: dict[str, Any]) -> str:
        if "value" in item:
            return item["value"]
        if secret := item["valueFrom"].get("secretKeyRef"):
            return (secrets / secret["name"] / secret["key"]).read_text()
        path = item["valueFrom"]["fieldRef"]["fieldPath"]
        return labels.get(path.removeprefix("metadata.labels['").removesuffix("']"), "")
    imported = {key.name: key.read_text() for source in container.get("envFrom", [])
                for key in (secrets / source["secretRef"]["name"]).iterdir()}
    return imported | {item["name"]: resolve(item) for item in container["env"]}


def template_of(spec: dict[str, Any]) -> dict[str, Any]:
    """The pod template in the spec of any workload."""
    return spec.get("jobTemplate", {}).get("spec", spec)["template"]


def volumes(spec: dict[str, Any], secrets: Path, tag: str, name: str) -> Iterator[str]:
    pod = template_of(spec)["spec"]
    sources = {claim["metadata"]["name"]: f"{tag}-{claim['metadata']['name']}-{name}"
               for claim in spec.get("volumeClaimTemplates", [])}
    for volume in pod["volumes"]:
        if "secret" in volume:
            sources[volume["name"]] = str(secrets / volume["secret"]["secretName"])
        elif "persistentVolumeClaim" in volume:
            sources[volume["name"]] = f"{tag}-{volume['persistentVolumeClaim']['claimName']}"
    for mount in pod["containers"][0]["volumeMounts"]:
        if mount["name"] in sources:
            yield f"--volume={sources[mount['name']]}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}"


def arguments(workload: dict[str, Any], secrets: Path, image: str, tag: str, name: str) -> Iterator[str]:
    pod = template_of(workload["spec"])["spec"]
    container = pod["containers"][0]
    yield from privileges(pod)
    yield from scratch_mounts(pod)
    yield "--no-healthcheck"
    if workload["kind"] == "StatefulSet":
        yield f"--hostname={name}"
        yield f"--domainname={workload['spec']['serviceName']}.default.svc.cluster.local"
        yield f"--memory={container['resources']['limits']['memory'].removesuffix('i')}"
    labels = {"topology.kubernetes.io/zone": f"zone-{name[-1]}"}
    yield from (f"--env={key}={value}" for key, value in environment(container, secrets, labels).items())
    yield from volumes(workload["spec"], secrets, tag, name)
    command = [word.replace("$$", "$") for word in container.get("command", [])]
    yield from (f"--entrypoint={program}" for program in command[:1])
    yield image
    yield from command[1:]


def runs(document: dict[str, Any], name: str) -> bool:
    """Whether the document is the StatefulSet of this pod, or another workload whose name starts so."""
    if document["kind"] == "StatefulSet":
        pods = range(document["spec"]["replicas"])
        return name in (f"{document['metadata']['name']}-{number}" for number in pods)
    return document["kind"] in ("Job", "CronJob", "Deployment") and document["metadata"]["name"].startswith(name)


if __name__ == "__main__":
    [found] = [each for each in yaml.safe_load_all(sys.stdin) if each and runs(each, sys.argv[4])]
    print(*arguments(found, Path(sys.argv[1]), *sys.argv[2:]), sep="\0", end="\0")
