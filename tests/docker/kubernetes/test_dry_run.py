"""A real API server's answers in ``sim audit`` and ``sim diff``."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.diff import diff
from sim.cluster.api import KubernetesApi
from sim.cluster.dry_run.objects import dry_run
from sim.cluster.dry_run.server import bare_api_server
from sim.engine.connection import connect
from sim.manifests.audit.audit import REFUSED, Audit, audit_set
from sim.manifests.read.paths import read_paths
from tests.unit.samples.audit_mistakes import manifest, service, workload

_CLAIMS = "volumeClaimTemplates: [{metadata: {name: data}, spec: %s}], serviceName: db"
_CLAIM = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: %s}}}"
_MOUNT = "volumeMounts: [{name: data, mountPath: /data}]"
_DEFINITION = """---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: tills.shop.example}
spec:
  group: shop.example
  scope: Namespaced
  names: {kind: Till, plural: tills}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {lanes: {type: integer}}}}}
"""
_TILL = "---\napiVersion: shop.example/%s\nkind: Till\nmetadata: {name: a, namespace: shop}\nspec: {%s}\n"
_BASELINE = manifest("Namespace", "shop", namespace="", labels="pod-security.kubernetes.io/enforce: baseline")


def _database(size: str, name: str = "db") -> str:
    return workload(name, _MOUNT, spec=_CLAIMS % (_CLAIM % size), kind="StatefulSet")


@pytest.fixture(scope="module")
def api() -> Iterator[KubernetesApi]:
    with bare_api_server(connect(), print) as server:
        yield server


def _audit(api: KubernetesApi, folder: Path, text: str) -> Audit:
    (folder / "app.yaml").write_text(text)
    found = read_paths([folder])
    return audit_set(found, folder, dry_run(api, found))


@pytest.mark.parametrize(
    ("rule", "words", "text"),
    [
        ("manifest-refused", "'512MB' is not a quantity", workload("web", "resources: {limits: {memory: 512MB}}")),
        ("manifest-refused", 'readinesProbe"', workload("web", "readinesProbe: {}")),
        ("manifest-refused", 'Not found: "data"', workload("web", f"readinesProbe: {{}}, {_MOUNT}")),
        ("manifest-refused", "env[0].value: expected string", workload("web", "env: [{name: PORT, value: 80}]")),
        ("manifest-refused", "data.port: expected string", manifest("ConfigMap", "a", "data: {a: b, port: 80}")),
        ("manifest-refused", "data.key: not base64", manifest("Secret", "a", "data: {key: sesame!}")),
        ("manifest-refused", "did you mean 'Service'", manifest("Servise", "a")),
        ("manifest-refused", "spec.lanes", _DEFINITION + _TILL % ("v1", "lanes: many")),
        ("manifest-refused", "no matches for kind", _DEFINITION + _TILL % ("v2", "lanes: 1")),
        ("server-warning", "fractional byte", workload("web", "resources: {limits: {memory: 100m}}")),
        ("pod-refused", "63", _database("1Gi", "d" * 55)),
        (
            "pod-refused",
            "forbidden sysctls",
            _BASELINE + workload("web", pod="securityContext: {sysctls: [{name: kernel.msgmax, value: '1'}]}"),
        ),
        (
            "pod-refused",
            "maximum storage usage",
            manifest("LimitRange", "a", "spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Gi}}]}")
            + _database("2Gi"),
        ),
        (
            "quota-exceeded",
            "must specify cpu",
            manifest("ResourceQuota", "a", "spec: {hard: {cpu: 1}, scopes: [NotTerminating]}") + workload("web"),
        ),
    ],
    ids=lambda value: value if len(value) < 40 else "",
)
def test_what_the_server_refuses_is_a_finding(
    api: KubernetesApi, tmp_path: Path, rule: str, words: str, text: str
) -> None:
    findings = _audit(api, tmp_path, text).findings
    assert [each.rule.name for each in findings if words in each.message][:1] == [rule], findings
    assert "sesame" not in str(findings)


def test_correct_manifests_pass_whatever_the_real_cluster_supplies(api: KubernetesApi, tmp_path: Path) -> None:
    text = (
        workload("web", pod="serviceAccountName: web, priorityClassName: high, runtimeClassName: sandbox")
        + manifest("Service", "fixed", "spec: {clusterIP: 172.20.0.9, ports: [{port: 80}]}")
        + service("web")
        + _database("1Gi")
        + _DEFINITION
        + _TILL % ("v1", "lanes: 1")
    )
    found = _audit(api, tmp_path, text)
    assert ({each.rule.name for each in found.findings}, found.not_checked) == ({"reference-missing"}, {})


def test_kind_without_a_definition_is_not_checked(api: KubernetesApi, tmp_path: Path) -> None:
    assert "1 SecretStore" in _audit(api, tmp_path, manifest("SecretStore", "a")).not_checked[REFUSED]


@pytest.mark.gate
def test_chart_is_rendered_by_helm_and_refused_at_its_template(api: KubernetesApi, tmp_path: Path) -> None:
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("apiVersion: v2\nname: shop\nversion: 1.0.0\n")
    (tmp_path / "templates/a.yaml").write_text(manifest("ConfigMap", "a", "data:\n  port: {{ add 80 1 }}"))
    found = read_paths([tmp_path])
    (finding,) = audit_set(found, tmp_path, dry_run(api, found)).findings
    assert (finding.rule, finding.place.file, finding.place.line) == (REFUSED, "templates/a.yaml", 6)


@pytest.mark.gate
def test_diff_names_the_updates_that_are_refused_and_no_others(tmp_path: Path) -> None:
    def claim(name: str, size: str) -> str:
        return manifest("PersistentVolumeClaim", name, f"spec: {_CLAIM % size}")

    def job(name: str, word: str) -> str:
        return workload(name, f"env: [{{name: PASSWORD, value: {word}}}]", kind="Job")

    hook = "name: hook, annotations: {helm.sh/hook: pre-upgrade},"
    pairs = {
        "selector": (workload("selector"), workload("selector", app="other")),
        "db": (_database("1Gi"), _database("2Gi")),
        "job": (job("job", "a"), job("job", "sesame")),
        "shrunk": (claim("shrunk", "2Gi"), claim("shrunk", "1Gi")),
        "fixed": tuple(manifest("ConfigMap", "fixed", f"immutable: true\ndata: {{a: {each}}}") for each in "bc"),
        "host": (workload("host", pod="hostPID: true"),) * 2,
        "invalid": ("", workload("invalid", _MOUNT)),
    }
    accepted = (
        (claim("grown", "1Gi"), claim("grown", "2Gi")),
        (workload("strategy"), workload("strategy", spec="strategy: {type: Recreate}")),
        (
            claim("live", "1Gi")
            .replace("name: live,", "name: live, uid: a,")
            .replace("{access", "{volumeName: a, access"),
            claim("live", "1Gi"),
        ),
        (manifest("Namespace", "shop", namespace=""), _BASELINE),
        (service("port"), service("port", "port: 81")),
        tuple(job("hook", each).replace("name: hook,", hook) for each in "ab"),
    )
    for side, name in enumerate(("old.yaml", "new.yaml")):
        (tmp_path / name).write_text("".join(pair[side] for pair in (*pairs.values(), *accepted)))
    words = [str(tmp_path / "old.yaml"), str(tmp_path / "new.yaml"), "--server", "--strict", "--json"]
    done = CliRunner().invoke(diff, words, standalone_mode=False, catch_exceptions=False)
    refused = json.loads(done.stdout)["refused"]
    assert ({each["object"]["name"] for each in refused}, done.return_value) == (set(pairs), 1), refused
    assert "spec.volumeClaimTemplates: field is immutable" in str(refused)
    assert "sesame" not in str(refused)
