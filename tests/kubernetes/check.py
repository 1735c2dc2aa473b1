#!/usr/bin/python3
"""check.py -- the manifests of conf/kubernetes, without a cluster: that an API server would take
them, that their parts fit together, and that start line and probes work on a real node. Also
runs the scripts of the Helm chart's Jobs, which need no Helm.

    tests/kubernetes/check.py build/release
"""

import json
import os
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

import yaml
from manifests import ROOT, complaints, model_of, read_all, released_charts

sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tests/contract")]
from entrypoint import run_entrypoint  # noqa: E402
from lib.checks import run_unittests  # noqa: E402
from lib.cluster import Cluster, Node, environment, wait_until  # noqa: E402
from offer_http import ask  # noqa: E402

BUILD = Path(sys.argv[-1]).resolve()
OBJECTS = read_all()
SET = OBJECTS["StatefulSet", "quorum"]["spec"]
POD = SET["template"]
CONTAINER = POD["spec"]["containers"][0]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
DOMAIN = "quorum-nodes.default.svc.cluster.local"


def started_as(host: str, **variables: str) -> tuple[int, dict[str, str], str]:
    """What the image makes of a host name: exit status, options, complaints."""
    done = run_entrypoint(ROOT, host=f"{host}.{DOMAIN}", **variables)
    options = dict(line.split("=", 1) for line in done.stdout.splitlines()[1:])
    return done.returncode, options, done.stderr


class Manifests(unittest.TestCase):
    def selected(self, selector: dict[str, str]) -> bool:
        return bool(selector) and selector.items() <= POD["metadata"]["labels"].items()

    def test_the_api_knows_every_field(self) -> None:
        for name, document in OBJECTS.items():
            self.assertEqual(complaints(document, model_of(document), "/".join(name)), [])

    def test_a_wrong_field_is_noticed(self) -> None:
        wrong: dict[str, Any] = {"apiVersion": "v1", "kind": "Service", "spec": {"port": 1}}
        self.assertEqual(complaints(wrong, "V1Service", "it"), ["it.spec.port is no field"])
        wrong["spec"] = {"ports": [{"port": "1"}]}
        self.assertTrue(complaints(wrong, "V1Service", "it"))

    def test_selectors_choose_the_pods(self) -> None:
        chosen = [SET["selector"]["matchLabels"]]
        chosen += [
            item["labelSelector"]["matchLabels"]
            for item in POD["spec"]["topologySpreadConstraints"]
        ]
        [apart] = POD["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(apart["podAffinityTerm"]["topologyKey"], "kubernetes.io/hostname")
        chosen.append(apart["podAffinityTerm"]["labelSelector"]["matchLabels"])
        for (kind, _), document in OBJECTS.items():
            if kind == "Service":
                chosen.append(document["spec"]["selector"])
            elif kind == "PodDisruptionBudget":
                chosen.append(document["spec"]["selector"]["matchLabels"])
            elif kind == "NetworkPolicy":
                chosen.append(document["spec"]["podSelector"]["matchLabels"])
        self.assertEqual([selector for selector in chosen if not self.selected(selector)], [])

    def test_services_lead_to_ports_that_there_are(self) -> None:
        for name in ("quorum", "quorum-nodes"):
            for port in OBJECTS["Service", name]["spec"]["ports"]:
                self.assertEqual(port["port"], PORTS[port["targetPort"]])

    def test_nodes_find_each_other_before_they_are_ready(self) -> None:
        service = OBJECTS["Service", SET["serviceName"]]["spec"]
        self.assertEqual(
            (service["clusterIP"], service["publishNotReadyAddresses"]), ("None", True)
        )
        self.assertNotIn("publishNotReadyAddresses", OBJECTS["Service", "quorum"]["spec"])
        self.assertEqual(SET["podManagementPolicy"], "Parallel")

    def test_the_image_has_what_the_pod_asks_for(self) -> None:
        dockerfile = (ROOT / "conf/Dockerfile").read_text()
        self.assertIn(f"EXPOSE {' '.join(map(str, PORTS.values()))}", dockerfile)
        user = POD["spec"]["securityContext"]["runAsUser"]
        self.assertIn(f"--uid {user} ", dockerfile)
        claims = {claim["metadata"]["name"] for claim in SET["volumeClaimTemplates"]}
        mounts = {mount["name"]: mount["mountPath"] for mount in CONTAINER["volumeMounts"]}
        empty = {volume["name"] for volume in POD["spec"]["volumes"] if "emptyDir" in volume}
        self.assertEqual((claims, empty), ({"data"}, {"tmp"}))
        self.assertEqual(mounts, {"data": "/data", "tmp": "/tmp"})

    def test_the_budget_leaves_a_majority(self) -> None:
        budget = OBJECTS["PodDisruptionBudget", "quorum"]["spec"]["maxUnavailable"]
        self.assertLess(budget, SET["replicas"] / 2)


class Archiver(unittest.TestCase):
    deployment = OBJECTS["Deployment", "quorum-archiver"]["spec"]
    pod = deployment["template"]
    container = pod["spec"]["containers"][0]

    def test_it_is_not_taken_for_a_node(self) -> None:
        labels = self.pod["metadata"]["labels"].items()
        self.assertLessEqual(self.deployment["selector"]["matchLabels"].items(), labels)
        self.assertFalse(SET["selector"]["matchLabels"].items() <= labels)

    def test_it_archives_a_node_to_its_claim(self) -> None:
        [volume] = (volume for volume in self.pod["spec"]["volumes"] if "persistentVolumeClaim" in volume)
        self.assertIn(("PersistentVolumeClaim", volume["persistentVolumeClaim"]["claimName"]), OBJECTS)
        [mount] = (mount for mount in self.container["volumeMounts"] if mount["name"] == volume["name"])
        [password] = self.container["env"]
        self.assertIn(password, CONTAINER["env"])
        with Cluster(BUILD, 1) as cluster:
            node, claim = cluster.nodes[0], cluster.directory / "claim"
            node.ask("CONFIG", "SET", "requirepass", "secret")
            program, *words = (word.replace("--host=quorum", "--host=127.0.0.1")
                               .replace(f"--to={mount['mountPath']}/", f"--to={claim}/")
                               for word in self.container["command"])
            self.assertTrue({"--host=127.0.0.1", f"--to={claim}/quorum"} <= set(words), words)
            with subprocess.Popen([BUILD / program, *words, "-p", str(node.port)], stdout=subprocess.DEVNULL,
                                  env=environment(**{password["name"]: "secret"})) as archiver:
                try:
                    wait_until("a point is archived", lambda: list(claim.glob("*/*/points/*/*/0*")))
                finally:
                    archiver.kill()


class StartLine(unittest.TestCase):
    founders = next(item["value"] for item in CONTAINER["env"] if item["name"] == "FOUNDERS")

    def started(self, host: str, **more: str) -> dict[str, str]:
        status, options, complaint = started_as(host, FOUNDERS=self.founders, **more)
        self.assertEqual((status, complaint), (0, ""))
        taken = subprocess.run(
            # The volume exists only in a pod.
            [BUILD / "quorum", "--check-config", "--data", BUILD / "no-data"],
            env=environment(**options),
            capture_output=True,
            text=True,
        )
        self.assertEqual(taken.returncode, 0, taken.stdout + taken.stderr)
        return options

    def test_founders_know_each_other(self) -> None:
        self.assertEqual(int(self.founders), SET["replicas"])
        lists = set()
        for number in range(SET["replicas"]):
            options = self.started(f"quorum-{number}")
            self.assertEqual(options["QUORUM_ID"], f"quorum-{number}")
            self.assertEqual(options["QUORUM_ANNOUNCE_RAFT"], f"quorum-{number}.{DOMAIN}:9001")
            self.assertNotIn("QUORUM_JOIN", options)
            lists.add(options["QUORUM_PEERS"])
        named = [f"quorum-{i}=quorum-{i}.{DOMAIN}:9001" for i in range(SET["replicas"])]
        self.assertEqual(lists, {",".join(named)})

    def test_later_ones_join_them(self) -> None:
        for number in (3, 10):
            options = self.started(f"quorum-{number}")
            self.assertEqual(options["QUORUM_ID"], f"quorum-{number}")
            self.assertNotIn("QUORUM_PEERS", options)
            asked = ",".join(f"quorum-{i}.{DOMAIN}:9001" for i in range(3))
            self.assertEqual(options["QUORUM_JOIN"], asked)

    def test_what_kubernetes_sets_for_the_service_is_no_option(self) -> None:
        url = "tcp://10.96.0.7:6379"
        options = self.started(
            "quorum-1", QUORUM_PORT=url, QUORUM_SERVICE_HOST="10.96.0.7", QUORUM_PORT_6379_TCP=url
        )
        self.assertEqual(options["QUORUM_ANNOUNCE_RAFT"], f"quorum-1.{DOMAIN}:9001")

    def test_options_of_the_environment_are_kept(self) -> None:
        options = self.started("db-x-3", QUORUM_PORT="7000", QUORUM_PEERS="db-x-3=other:7000")
        self.assertEqual(options["QUORUM_PEERS"], "db-x-3=other:7000")
        self.assertEqual(options["QUORUM_ANNOUNCE_RAFT"], f"db-x-3.{DOMAIN}:7000")

    def test_what_cannot_be_meant_is_refused(self) -> None:
        for host in ("quorum", "quorum-", "quorum-a", "3"):
            status, _, complaint = started_as(host, FOUNDERS="3")
            self.assertEqual((status, host in complaint), (1, True), host)
        for founders in ("0", "three", "-1"):
            status, _, complaint = started_as("quorum-0", FOUNDERS=founders)
            self.assertEqual((status, founders in complaint), (1, True), founders)


class Probes(unittest.TestCase):
    def test_they_are_answered_without_the_password(self) -> None:
        with Cluster(BUILD, 1) as cluster:
            cluster.nodes[0].ask("CONFIG", "SET", "requirepass", "secret")

            def status(path: str) -> int:
                return ask(cluster.nodes[0].http, "GET", path, "", {})[0].status

            for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                asked = CONTAINER[probe]["httpGet"]
                self.assertEqual(asked["port"], "http")
                wait_until(f"{asked['path']} says yes", lambda: status(asked["path"]) == 200)
            self.assertEqual(status("/readyzx"), 401)

    def test_a_node_with_a_full_disk_stays_in_the_service(self) -> None:
        with Cluster(BUILD, 1) as cluster:
            node = cluster.nodes[0]
            node.ask("SET", "key", "value")
            node.ask("CONFIG", "SET", "disk-free-min", "1024gb")
            wait_until("the disk is low", lambda: ask(node.http, "GET", "/readyz", "", {})[0].status == 503)
            path = CONTAINER["readinessProbe"]["httpGet"]["path"]
            self.assertEqual(ask(node.http, "GET", path, "", {})[0].status, 200)
            self.assertEqual(node.ask("DEL", "key"), 1)


class Pods(Cluster):
    """Nodes with the names that the Helm chart gives them."""

    def _new_node(self, shard: int) -> Node:
        node = super()._new_node(shard)
        node.name = f"quorum-{shard}-{len(self.shards[shard]) - 1}"
        return node

    def run_script(self, files: list[str], *arguments: str, **variables: str) -> tuple[int, str]:
        """Runs the script of a Job. In place of DNS, a function maps each pod's name to its port."""
        cases = "".join(f"{node.name}.test) port={node.port} ;; " for node in self.nodes)
        script = f"""quorumctl() {{
            case $4 in {cases} *) port=$QUORUM_REDIS ;; esac
            command quorumctl "$1" "$2" -h 127.0.0.1 -p "$port"
        }}
        """ + "".join((ROOT / f"conf/helm/files/{file}.sh").read_text() for file in files)
        given = {"PATH": f"{BUILD}:{os.environ['PATH']}", "NAME": "quorum", "DOMAIN": "test",
                 "SHARDS": "2", "REPLICAS": "3"} | variables
        done = subprocess.run(["sh", "-c", script, "job", *arguments], env=environment(**given),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return done.returncode, done.stdout


class ChartScripts(unittest.TestCase):
    def test_the_hooks_refuse_what_would_stop_a_shard(self) -> None:
        ready, scale = ["members", "ready-check"], ["members", "scale-down-check"]
        with Pods(BUILD, 2, [1, 3], spread=False) as pods:
            wait_until("the upgrade is allowed", lambda: pods.run_script(ready)[0] == 0)
            wait_until("nothing is scaled down", lambda: pods.run_script(scale)[0] == 0)
            self.assertIn("shards=1 would delete quorum-1-0", pods.run_script(scale, SHARDS="1")[1])
            self.assertIn("replicas=2 would delete quorum-1-2", pods.run_script(scale, REPLICAS="2")[1])
            lost = next(node for node in pods.shards[1] if node is not pods.leader(1))
            lost.kill()
            status, output = pods.run_script(ready)
            self.assertEqual(status, 1)
            self.assertRegex(output, f"These voters are not ready:.* {lost.name}")
            pods.leader(1).ask("QUORUM", "DEMOTE", lost.name)
            wait_until("a learner may be down", lambda: pods.run_script(ready)[0] == 0)

    def test_the_job_sets_options_or_fails(self) -> None:
        with Pods(BUILD, 1) as pods:
            node = pods.nodes[0]
            node.ask("CONFIG", "SET", "requirepass", "secret")
            pods.login = ["secret"]
            access = {"HOST": "127.0.0.1", "QUORUM_REDIS": str(node.port), "QUORUM_REQUIREPASS": "secret"}
            status, output = pods.run_script(
                ["set-options"], "list-max-listpack-size", "-1", "maxmemory", "100mb", **access)
            self.assertEqual((status, node.info("memory")["maxmemory"]), (0, str(100 << 20)), output)
            self.assertEqual(pods.run_script(["set-options"], "maxmemory", "much", **access)[0], 1)


def paths_of(values: dict[str, Any], prefix: str = "") -> dict[str, Any]:
    """Every value that is no section, by a name such as archive.keep."""
    found = {}
    for key, value in values.items():
        found |= paths_of(value, f"{prefix}{key}.") if value and isinstance(value, dict) else {prefix + key: value}
    return found


class ReusedValues(unittest.TestCase):
    """'helm upgrade --reuse-values' gives the new chart the values of the old one. chart.py runs it."""

    CHART = ROOT / "conf/helm"

    def released_values(self) -> list[dict[str, Any]]:
        return [yaml.safe_load(subprocess.check_output(["git", "show", f"{commit}:conf/helm/values.yaml"], cwd=ROOT))
                for commit in released_charts()] or self.skipTest("this clone has no history")

    def check_schema(self, schema: dict[str, Any], values: Any, definitions: dict[str, Any]) -> None:
        """An operator can set one value of a new section, so such a section may require no other."""
        schema = definitions[schema["$ref"].split("/")[-1]] if "$ref" in schema else schema
        properties = schema.get("properties", {})
        if not properties or (values is None and len(properties) == 1):
            return
        self.assertLessEqual(set(schema.get("required", ())), set(values or ()))
        if schema.get("additionalProperties") is False:
            self.assertLessEqual(set(values or ()), set(properties))
        for key, part in properties.items():
            self.check_schema(part, (values or {}).get(key), definitions)

    def test_restore_takes_the_points_that_quorumctl_prints(self) -> None:
        schema = json.loads((self.CHART / "values.schema.json").read_text())
        pattern = schema["properties"]["restore"]["properties"]["until"]["pattern"]
        for until in ("2:4711", "0a" * 16 + ":4711", "4711", "@1797872400.250", "2026-12-21T17:00:00.250Z"):
            self.assertRegex(until, pattern)
        for until in ("2:", "17:00:00", "yesterday"):
            self.assertNotRegex(until, pattern)

    def test_the_schema_requires_only_what_every_release_has(self) -> None:
        schema = json.loads((self.CHART / "values.schema.json").read_text())
        for values in self.released_values():
            self.check_schema(schema, values, schema["definitions"])

    def test_every_later_value_has_its_default(self) -> None:
        released = [paths_of(values) for values in self.released_values()]
        current, added = (paths_of(yaml.safe_load((self.CHART / name).read_text()))
                          for name in ("values.yaml", "files/added-values.yaml"))
        # The nodes keep their options.
        self.assertEqual(added, {path: value for path, value in current.items() if not path.startswith("options.")
                                 and any(path not in old for old in released)})

    def test_every_template_completes_the_values_first(self) -> None:
        for template in (self.CHART / "templates").glob("[!_]*"):
            self.assertEqual(template.read_text().splitlines()[0], '{{- include "quorum.completeValues" . -}}', template)


if __name__ == "__main__":
    sys.exit(run_unittests())
