#!/usr/bin/python3
"""chart.py -- lints and renders conf/helm with several sets of values, and checks the result.

    tests/kubernetes/chart.py HELM build/release
"""

import functools
import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

import yaml
from api_mock import api_with
from chart_pod import environment as pod_environment
from chart_pod import template_of
from manifests import ROOT, complaints, model_of, released_charts
from pod import scratch_mounts

sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tests/contract")]
from entrypoint import run_entrypoint  # noqa: E402
from lib.checks import run_unittests  # noqa: E402
from lib.cluster import environment  # noqa: E402

HELM, BUILD = sys.argv[1], Path(sys.argv[2]).resolve()
CHART = ROOT / "conf/helm"
Objects = dict[tuple[str, str], dict[str, Any]]
WORKLOADS = ("StatefulSet", "Job", "CronJob", "Deployment")
S3 = {"url": "s3://bucket/a prefix/", "credentialsSecret": "aws", "encryptionSecret": "key"}
ROLE = {"url": "s3://bucket", "serviceAccountName": "archive"}

VALUES: dict[str, dict[str, Any]] = {
    "default": {},
    "smallest": {
        "shards": 1, "replicas": 1, "founders": 1, "resources": None, "options": None,
        "auth": {"passwordKey": "", "clusterSecretKey": ""},
        "spread": {"zones": "none", "machines": "none"},
        "networkPolicy": {"enabled": False}, "scaleDownCheck": {"enabled": False},
        "readyCheck": {"enabled": False},
    },
    "largest": {"shards": 64, "replicas": 16, "founders": 5},
    "everything": {
        "replicas": 5, "tls": {"enabled": True, "authClients": True},
        "serviceMonitor": {"enabled": True, "labels": {"release": "monitoring"}},
        "spread": {"zones": "required", "machines": "required"}, "updateStrategy": "OnDelete",
        "storage": {"size": "1Ti", "className": "fast"},
        "image": {"repository": "registry.example/quorum", "tag": "1"},
        "imagePullSecrets": [{"name": "registry"}], "priorityClassName": "high",
        "nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "database", "operator": "Exists"}],
        "podAnnotations": {"team": "a"},
        "options": {"maxmemory": 700_000_000, "console": False, "loglevel": "verbose"},
        "archive": S3, "backup": {"claimName": "backups", "keep": 0},
        "restore": S3 | {"until": "2026-12-21 17:00:00+01:00", "cluster": "0a1b"},
    },
    "volumes": {"archive": {"claimName": "archive"}, "backup": S3, "restore": {"claimName": "archive"}},
    "roles": {"shards": 1, "archive": ROLE, "backup": S3 | {"serviceAccountName": "backup"},
              "restore": ROLE | {"serviceAccountName": "123"}},
}


def helm(values: dict[str, Any], *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([HELM, *arguments, "--kube-version", "1.25.0", "--values", "-"],
                          input=json.dumps(values), capture_output=True, text=True, check=False)


def render(values: dict[str, Any], release: str = "quorum", *arguments: str) -> Objects:
    done = helm(values, "template", release, CHART, "--namespace", "default", *arguments)
    assert done.returncode == 0, done.stderr
    return objects_of(done.stdout)


def objects_of(text: str) -> Objects:
    documents = [each for each in yaml.load_all(text, yaml.CSafeLoader) if each]
    objects = {(each["kind"], each["metadata"]["name"]): each for each in documents}
    assert len(objects) == len(documents), "two objects have the same name"
    return objects


@functools.cache
def rendered(name: str) -> Objects:
    return render(VALUES[name])


def of_kind(objects: Objects, *kinds: str) -> dict[str, dict[str, Any]]:
    """The specs of these kinds, by name."""
    return {name: each["spec"] for (kind, name), each in objects.items() if kind in kinds}


def selected(objects: Objects, selector: dict[str, str]) -> set[str]:
    """The workloads whose pods have these labels."""
    return {name for name, spec in of_kind(objects, *WORKLOADS).items()
            if selector.items() <= template_of(spec)["metadata"]["labels"].items()}


def container(objects: Objects, name: str) -> dict[str, Any]:
    return objects["StatefulSet", name]["spec"]["template"]["spec"]["containers"][0]


def variables(objects: Objects, name: str) -> dict[str, str | None]:
    return {item["name"]: item.get("value") for item in container(objects, name)["env"]}


def options_jobs(objects: Objects) -> dict[str, dict[str, Any]]:
    return {name: spec for name, spec in of_kind(objects, "Job").items() if name.startswith("quorum-options-")}


class Rendering(unittest.TestCase):
    def test_lint_finds_nothing(self) -> None:
        for name, values in VALUES.items():
            done = helm(values, "lint", "--strict", CHART)
            self.assertEqual(done.returncode, 0, name + done.stdout + done.stderr)

    def test_the_api_knows_every_field(self) -> None:
        for values in ("default", "smallest", "everything", "volumes"):
            for (kind, name), document in rendered(values).items():
                if kind != "ServiceMonitor":  # the client library has no model of it
                    self.assertEqual(complaints(document, model_of(document), name), [], values)

    def test_the_chart_has_the_version_of_the_server(self) -> None:
        version = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
        self.assertIn(f'QUORUM_VERSION "{version}"', (ROOT / "src/base/version.h").read_text())

    def test_each_shard_has_its_own_budget_and_spread(self) -> None:
        objects = rendered("default")
        sets = of_kind(objects, "StatefulSet")
        self.assertEqual(set(sets), {"quorum-0", "quorum-1", "quorum-2"})
        for name, spec in sets.items():
            pod = spec["template"]["spec"]
            [apart] = pod["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
            spread = [apart["podAffinityTerm"], *pod["topologySpreadConstraints"]]
            self.assertEqual([item["topologyKey"] for item in spread],
                             ["kubernetes.io/hostname", "topology.kubernetes.io/zone"])
            selectors = [spec["selector"], objects["PodDisruptionBudget", name]["spec"]["selector"],
                         *(item["labelSelector"] for item in spread)]
            self.assertEqual([selected(objects, each["matchLabels"]) for each in selectors], [{name}] * 4)

    def test_spreading_can_be_required(self) -> None:
        pod = of_kind(rendered("everything"), "StatefulSet")["quorum-1"]["template"]["spec"]
        spread = {item["topologyKey"]: item["whenUnsatisfiable"] for item in pod["topologySpreadConstraints"]}
        self.assertEqual(spread, {"topology.kubernetes.io/zone": "DoNotSchedule"})
        self.assertEqual(pod["topologySpreadConstraints"][0]["minDomains"], 3)
        [apart] = pod["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
        self.assertEqual(apart["topologyKey"], "kubernetes.io/hostname")

    def test_updates_can_be_left_to_the_operator(self) -> None:
        for values, strategy in (("default", "RollingUpdate"), ("everything", "OnDelete")):
            self.assertEqual(of_kind(rendered(values), "StatefulSet")["quorum-1"]["updateStrategy"], {"type": strategy})

    def test_a_rollback_needs_no_ready_voters(self) -> None:
        hook = rendered("default")["Job", "quorum-ready-check"]
        self.assertEqual(hook["metadata"]["annotations"]["helm.sh/hook"], "pre-upgrade")

    def test_a_full_disk_leaves_the_pod_ready(self) -> None:
        probe = container(rendered("default"), "quorum-0")["readinessProbe"]
        self.assertEqual(probe["httpGet"]["path"], "/readyz?exclude=disk")

    def test_every_pod_can_write_to_tmp(self) -> None:
        for values in ("default", "everything"):
            for spec in of_kind(rendered(values), *WORKLOADS).values():
                self.assertEqual(list(scratch_mounts(template_of(spec)["spec"])), ["--tmpfs=/tmp:mode=1777"])

    def test_the_manual_selects_the_pods_of_jobs(self) -> None:
        selectors = re.findall(r"kubectl logs .*-l ([\w./]+)=(\w+)", (ROOT / "docs/kubernetes.md").read_text())
        self.assertTrue(selectors)
        for label, value in selectors:
            found = selected(rendered("everything"), {label: value})
            self.assertEqual({name.split("-")[1] for name in found}, {value})

    def test_services_and_the_policy_select_all_nodes_and_no_job(self) -> None:
        for objects in map(rendered, ("default", "everything")):
            nodes = set(of_kind(objects, "StatefulSet"))
            ports = {port["name"]: port["containerPort"] for port in container(objects, "quorum-0")["ports"]}
            for spec in of_kind(objects, "Service").values():
                self.assertEqual(selected(objects, spec["selector"]), nodes)
                for port in spec["ports"]:
                    self.assertEqual(port["port"], ports[port["targetPort"]])
            policy = objects["NetworkPolicy", "quorum"]["spec"]
            anyone, peers = policy["ingress"]
            self.assertEqual({port["port"] for port in anyone["ports"]}, set(ports) - {"raft"})
            for selector in (policy["podSelector"], peers["from"][0]["podSelector"]):
                self.assertEqual(selected(objects, selector["matchLabels"]), nodes)

    def test_plain_clients_have_a_port_unless_it_is_0(self) -> None:
        for objects, expected in ((rendered("default"), {6379, 6380, 8001}),
                                  (render({"options": {"plain-port": "7000"}}), {6379, 7000, 8001}),
                                  (render({"options": {"plain-port": 0}}), {6379, 8001})):
            self.assertEqual({port["port"] for port in objects["Service", "quorum"]["spec"]["ports"]}, expected)

    def test_the_monitor_scrapes_each_node_once_even_if_it_is_not_ready(self) -> None:
        objects = rendered("everything")
        monitor = objects["ServiceMonitor", "quorum"]["spec"]
        [service] = [each["spec"] for (kind, _), each in objects.items() if kind == "Service"
                     and monitor["selector"]["matchLabels"].items() <= each["metadata"]["labels"].items()]
        self.assertTrue(service["publishNotReadyAddresses"])
        self.assertIn(monitor["endpoints"][0]["port"], [port["name"] for port in service["ports"]])

    def test_scaling_restarts_no_node_and_rebalances_again(self) -> None:
        before, after = rendered("default"), render({"shards": 4, "replicas": 5})
        for name, spec in of_kind(before, "StatefulSet").items():
            self.assertEqual(spec["template"], after["StatefulSet", name]["spec"]["template"])
        self.assertEqual(of_kind(before, "Job").keys() & of_kind(after, "Job"),
                         {"quorum-scale-down-check", "quorum-ready-check"})

    def test_the_longest_names_fit_into_labels(self) -> None:
        objects = render(VALUES["largest"] | VALUES["volumes"], "x" * 33)
        self.assertLessEqual(max(len(name) for _, name in objects), 63)
        # Kubernetes labels the pods with this name and a hash of 11 characters.
        self.assertLessEqual(max(map(len, of_kind(objects, "StatefulSet", "CronJob"))), 52)


class Options(unittest.TestCase):
    def test_a_node_accepts_them(self) -> None:
        with tempfile.TemporaryDirectory() as secrets:
            Path(secrets, "quorum").mkdir()
            for key in ("password", "cluster-secret"):
                Path(secrets, "quorum", key).write_text("0123456789abcdef")
            for values, shard, node in (("default", 2, 0), ("smallest", 0, 0), ("largest", 63, 15)):
                given = pod_environment(container(rendered(values), f"quorum-{shard}"), Path(secrets), {})
                host = f"quorum-{shard}-{node}.quorum-nodes.default.svc.cluster.local"
                lines = run_entrypoint(ROOT, host=host, **given).stdout.splitlines()[1:]
                options = dict(line.split("=", 1) for line in lines)
                self.assertEqual(options["QUORUM_ID"], f"quorum-{shard}-{node}")
                done = subprocess.run([BUILD / "quorum", "--check-config", "--data", f"{secrets}/data"],
                                      env=environment(**options), capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_only_later_shards_have_shard_of(self) -> None:
        objects = rendered("default")
        self.assertNotIn("QUORUM_SHARD_OF", variables(objects, "quorum-0"))
        self.assertEqual(variables(objects, "quorum-2")["QUORUM_SHARD_OF"],
                         "quorum-1-0.quorum-nodes.default.svc.cluster.local:9001")

    def test_numbers_and_booleans_become_text(self) -> None:
        given = variables(rendered("everything"), "quorum-0")
        self.assertEqual((given["QUORUM_MAXMEMORY"], given["QUORUM_CONSOLE"]), ("700000000", "no"))

    def test_a_job_sets_exactly_the_cluster_wide_options(self) -> None:
        scopes = {}
        for section in (ROOT / "docs/reference/options.md").read_text().split("\n### ")[1:]:
            names = [section.split()[0], *re.findall(r"Also called `([a-z-]+)`", section)]
            scopes |= dict.fromkeys(names, "| cluster |" in section)
        # Leaves out the options that the chart refuses.
        managed = re.search(r'managed := splitList " " "(.*)"', (CHART / "templates/_helpers.tpl").read_text())
        assert managed
        options = {name: 1 for name in scopes if name not in managed[1].split()}
        [job] = options_jobs(render({"options": options})).values()
        self.assertEqual(job["template"]["spec"]["containers"][0]["command"][4::2],
                         sorted(name for name, is_shared in scopes.items() if is_shared))

    def test_a_new_value_makes_a_new_job(self) -> None:
        names = {name for size in ("1gb", "2gb") for name in options_jobs(render({"options": {"maxmemory": size}}))}
        self.assertEqual(len(names), 2)
        self.assertEqual(options_jobs(rendered("default")), {})

    def test_no_option_can_be_set_twice(self) -> None:
        for name in variables(render({"tls": {"enabled": True}, "options": None}), "quorum-1"):
            if name.startswith("QUORUM_"):
                option = name.removeprefix("QUORUM_").lower().replace("_", "-")
                self.assertIn("sets the option", helm({"options": {option: "1"}}, "template", CHART).stderr)


class Backups(unittest.TestCase):
    def test_nothing_runs_without_a_location(self) -> None:
        self.assertEqual(of_kind(rendered("default"), "Deployment", "CronJob", "PersistentVolumeClaim"), {})

    def test_the_deployment_selects_only_the_archiver(self) -> None:
        objects = rendered("volumes")
        spec = objects["Deployment", "quorum-archiver"]["spec"]
        self.assertEqual(selected(objects, spec["selector"]["matchLabels"]), {"quorum-archiver"})
        self.assertEqual((spec["strategy"]["type"], spec["template"]["spec"]["restartPolicy"]), ("Recreate", "Always"))

    def test_only_the_pods_of_a_store_get_its_service_account(self) -> None:
        pods = {name: template_of(spec)["spec"] for name, spec in of_kind(rendered("roles"), *WORKLOADS).items()}
        self.assertEqual({name: pod["serviceAccountName"] for name, pod in pods.items() if "serviceAccountName" in pod},
                         {"quorum-archiver": "archive", "quorum-backup": "backup", "quorum-restore-0": "123"})
        self.assertNotIn("envFrom", pods["quorum-archiver"]["containers"][0])
        self.assertIn("envFrom", pods["quorum-backup"]["containers"][0])

    def test_the_nodes_know_nothing_of_a_restore(self) -> None:
        self.assertEqual(of_kind(rendered("volumes"), "StatefulSet"), of_kind(rendered("default"), "StatefulSet"))

    def test_only_an_installation_restores(self) -> None:
        upgraded = render(VALUES["volumes"], "quorum", "--is-upgrade")
        only_at_first = rendered("volumes").keys() - upgraded.keys()
        self.assertEqual({name for _, name in only_at_first},
                         {name for i in range(3) for name in (f"data-quorum-{i}-0", f"quorum-restore-{i}")})
        for key in only_at_first:
            self.assertEqual(rendered("volumes")[key]["metadata"]["annotations"]["helm.sh/hook"], "pre-install")

    def test_each_claim_precedes_its_job_and_suits_its_pod(self) -> None:
        objects = rendered("everything")
        for shard in range(3):
            claim = objects["PersistentVolumeClaim", f"data-quorum-{shard}-0"]
            nodes = objects["StatefulSet", f"quorum-{shard}"]["spec"]
            self.assertEqual(claim["spec"], nodes["volumeClaimTemplates"][0]["spec"])
            self.assertEqual(claim["metadata"]["labels"], nodes["selector"]["matchLabels"])
            first, second = (each["metadata"]["annotations"] for each in (claim, objects["Job", f"quorum-restore-{shard}"]))
            self.assertLess(int(first["helm.sh/hook-weight"]), int(second["helm.sh/hook-weight"]))
            self.assertEqual(first["helm.sh/hook-delete-policy"], "hook-failed")

    def test_a_restore_refuses_the_volumes_of_an_earlier_installation(self) -> None:
        for name, error in (("data-quorum-1-2", "the claim data-quorum-1-2 exists"), ("data-quorum-b-1-2", "^$")):
            with api_with([{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}}]) as api:
                self.assertRegex(helm(VALUES["volumes"], "template", "quorum", CHART, *api).stderr, error)
                self.assertEqual(helm({}, "template", "quorum", CHART, *api).stderr, "")

    def test_an_upgrade_cannot_skip_the_rest_of_a_failed_restore(self) -> None:
        claim = rendered("volumes")["PersistentVolumeClaim", "data-quorum-0-0"]
        nodes = rendered("volumes")["StatefulSet", "quorum-0"]
        for existing, error in (([claim], "has not finished"), ([claim, nodes], "^$")):
            with api_with(existing) as api:
                self.assertRegex(helm({}, "template", "quorum", CHART, "--is-upgrade", *api).stderr, error)


class Upgrades(unittest.TestCase):
    """Runs helm install and helm upgrade. Helm's memory driver reads the release from a file."""

    def run_helm(self, releases: list[Any], values: dict[str, Any], *arguments: str | Path) -> dict[str, Any]:
        with api_with([]) as api, tempfile.NamedTemporaryFile("w") as file:
            json.dump(releases, file)
            file.flush()
            done = subprocess.run([HELM, *arguments, *api, "--values=-", "--output=json"],
                                  env=os.environ | {"HELM_DRIVER": "memory", "HELM_MEMORY_DRIVER_DATA": file.name},
                                  input=json.dumps(values), capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        release: dict[str, Any] = json.loads(done.stdout)
        release["info"]["status"] = "deployed"
        return release

    def check_upgrade(self, old: Path, values: dict[str, Any], changes: dict[str, Any]) -> None:
        def objects(release: dict[str, Any]) -> Objects:
            return objects_of("\n---\n".join([release["manifest"], *(hook["manifest"] for hook in release["hooks"])]))

        installed = self.run_helm([], values, "install", "quorum", old)
        upgraded = self.run_helm([installed], changes, "upgrade", "quorum", CHART, "--reuse-values")
        again = self.run_helm([upgraded], {}, "upgrade", "quorum", CHART, "--reuse-values")
        # The nodes keep their options, so an upgrade opens no port.
        options = {"plain-port": installed["chart"]["values"]["options"].get("plain-port")}
        expected = render(values | changes | {"options": options | values.get("options", {})}, "quorum", "--is-upgrade")
        self.assertEqual(objects(upgraded), expected)
        self.assertEqual(objects(again), expected)
        for name, before in of_kind(objects(installed), "StatefulSet").items():
            for immutable in ("selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"):
                self.assertEqual(expected["StatefulSet", name]["spec"][immutable], before[immutable])
        for name, before in of_kind(objects_of(installed["manifest"]), "Job").items():
            self.assertEqual(of_kind(expected, "Job").get(name, before), before, "a Job is immutable")

    def test_every_released_chart_upgrades_with_its_values(self) -> None:
        stores = {"archive": S3 | {"keep": 0}, "backup": {"claimName": "backups"}, "readyCheck": {"enabled": False}}
        for commit in released_charts():
            with tempfile.TemporaryDirectory() as old:
                packed = subprocess.check_output(["git", "archive", f"{commit}:conf/helm"], cwd=ROOT)
                subprocess.run(["tar", "-x", "-C", old], input=packed, check=True)
                cases: list[tuple[dict[str, Any], dict[str, Any]]] = [
                    ({}, {}), ({"shards": 1}, stores),
                    ({"shards": 1, "resources": {"limits": {"memory": None}}, "jobResources": None,
                      "tolerations": None, "options": {"cluster-enabled": None}}, {}),
                    ({"tls": {"enabled": True}, "options": {"maxmemory": "100mb"}}, stores | {"shards": 4})]
                if "archive" in yaml.safe_load(Path(old, "values.yaml").read_text()):
                    cases += [(stores, {}), ({"shards": 1, "archive": S3 | {"resources": None}}, {})]
                for values, changes in cases:
                    with self.subTest(commit=commit, values=values, changes=changes):
                        self.check_upgrade(Path(old), values, changes)

    def test_a_reused_image_gets_no_option_that_it_refuses(self) -> None:
        for tag, is_set in (("0.3.0", False), ("0.4.0", True), ("latest", True)):
            self.assertEqual("QUORUM_BOOTSTRAP_NEEDS_ALL" in variables(render({"image": {"tag": tag}}), "quorum-0"), is_set)

    def test_resources_that_were_removed_stay_so(self) -> None:
        spec = render({"archive": S3 | {"resources": None}, "jobResources": None})["Deployment", "quorum-archiver"]["spec"]
        self.assertEqual(spec["template"]["spec"]["containers"][0]["resources"], {})


class BadInput(unittest.TestCase):
    def test_the_error_names_the_value(self) -> None:
        cases: list[tuple[dict[str, Any], str]] = [
            ({"shards": 0}, "shards"), ({"shards": 65}, "shards"), ({"shards": "three"}, "shards"),
            ({"shards": 1.5}, "shards"), ({"shards": None}, "shards"), ({"shard": 2}, r"shard\b"),
            ({"replicas": 17}, "replicas"), ({"replicas": 2}, "less than founders"),
            ({"tls": {"enable": True}}, "enable"), ({"tls": {"authClients": True}}, "tls.enabled"),
            ({"auth": {"secretName": ""}}, "secretName"), ({"spread": {"zones": True}}, "zones"),
            ({"updateStrategy": "Recreate"}, "updateStrategy"),
            ({"storage": {"size": "10GB"}}, "size"), ({"resources": {"limits": {"memory": "1GB"}}}, "memory"),
            ({"options": {"MAX_MEMORY": "1"}}, "MAX_MEMORY"), ({"options": {"bind": ["a"]}}, "bind"),
            ({"archive": {"url": "bucket"}}, "url"), ({"archive": {"url": "s3://b"}}, "archive.credentialsSecret"),
            ({"archive": S3 | {"claimName": "a"}}, "both set"), ({"archive": S3 | {"every": "daily"}}, "every"),
            ({"archive": {"serviceAccountName": "a"}}, "archive.url"),
            ({"backup": ROLE | {"serviceAccountName": "arn:aws:iam::1:role/a"}}, "serviceAccountName"),
            ({"archive": S3 | {"keep": -1}}, "keep"), ({"backup": S3 | {"schedule": "3 * *"}}, "schedule"),
            ({"restore": S3 | {"until": "yesterday"}}, "until"), ({"restore": {"until": "@1"}}, "restore.url"),
        ]
        for values, named in cases:
            done = helm(values, "template", CHART)
            self.assertNotEqual(done.returncode, 0, values)
            self.assertRegex(done.stderr, named)

    def test_a_release_name_that_makes_no_dns_name_is_refused(self) -> None:
        for release in ("x" * 34, "1quorum", "a.b"):
            self.assertIn("another release name", helm({}, "template", release, CHART).stderr)


if __name__ == "__main__":
    sys.exit(run_unittests())
