"""``sim audit``: every rule reports its mistake with file and line, and nothing else is reported."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.audit import audit
from sim.errors import BadInput
from sim.manifests.audit.audit import RULES, Audit
from tests.unit.samples.audit_mistakes import MISTAKES
from tests.unit.samples.auditing import audit_manifests

_RBAC = "rbac.authorization.k8s.io"
_CLAIM = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}


def _object(version: str, kind: str, name: str, **rest: object) -> dict:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}, **rest}


def _valid_objects() -> dict[str, dict]:
    """The objects of a small platform without findings; every rule has something in it to examine."""
    security = {
        "allowPrivilegeEscalation": False,
        "runAsNonRoot": True,
        "seccompProfile": {"type": "RuntimeDefault"},
        "capabilities": {"drop": ["ALL"]},
    }
    container = {
        "name": "main",
        "image": "web:1",
        "ports": [{"name": "http", "containerPort": 80}],
        "resources": {"requests": {"cpu": "100m", "memory": "1Gi"}, "limits": {"memory": "1Gi"}},
        "securityContext": security,
        "readinessProbe": {"tcpSocket": {"port": 80}},
        "envFrom": [{"configMapRef": {"name": "settings"}}, {"secretRef": {"name": "password"}}],
    }
    labels = {"app": "web"}
    template = {
        "metadata": {"labels": {**labels, "part": "shop"}},
        "spec": {"containers": [container], "volumes": [_CLAIM]},
    }
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "batch"}
    scaled = {
        "containers": [{"name": "batch", "image": "batch:1", "resources": {"limits": {"cpu": 1, "memory": "1Gi"}}}]
    }
    scaled["containers"][0]["securityContext"] = security
    cpu = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 70}}}
    enforce = {"pod-security.kubernetes.io/enforce": "restricted"}
    selecting = {"selector": {"matchLabels": labels}}
    peer = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}}}
    return {
        "namespace": {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": enforce}},
        "web": _object(
            "apps/v1",
            "Deployment",
            "web",
            spec={"replicas": 1, "strategy": {"type": "Recreate"}, **selecting, "template": template},
        ),
        "batch": _object(
            "apps/v1",
            "Deployment",
            "batch",
            spec={
                "selector": {"matchLabels": {"app": "batch"}},
                "template": {"metadata": {"labels": {"app": "batch", "part": "shop"}}, "spec": scaled},
            },
        ),
        "service": _object(
            "v1", "Service", "web", spec={"selector": labels, "ports": [{"port": 80, "targetPort": "http"}]}
        ),
        "ingress": _object(
            "networking.k8s.io/v1", "Ingress", "web", spec={"defaultBackend": {"service": {"name": "web"}}}
        ),
        "settings": _object("v1", "ConfigMap", "settings", data={"a": "b"}),
        "password": _object("external-secrets.io/v1", "ExternalSecret", "vault", spec={"target": {"name": "password"}}),
        "claim": _object("v1", "PersistentVolumeClaim", "data", spec={"accessModes": ["ReadWriteOnce"]}),
        "scaler": _object(
            "autoscaling/v2",
            "HorizontalPodAutoscaler",
            "batch",
            spec={"minReplicas": 2, "maxReplicas": 4, "scaleTargetRef": target, "metrics": [cpu]},
        ),
        "budget": _object(
            "policy/v1",
            "PodDisruptionBudget",
            "batch",
            spec={"minAvailable": 1, "selector": {"matchLabels": {"app": "batch"}}},
        ),
        "quota": _object("v1", "ResourceQuota", "all", spec={"hard": {"requests.memory": "4Gi", "pods": "9"}}),
        "policy": _object(
            "networking.k8s.io/v1",
            "NetworkPolicy",
            "web",
            spec={"podSelector": {"matchLabels": labels}, "ingress": [{"from": [peer]}]},
        ),
        "role": _object(f"{_RBAC}/v1", "Role", "reader", rules=[]),
        "binding": _object(
            f"{_RBAC}/v1", "RoleBinding", "reader", roleRef={"kind": "Role", "name": "reader"}, subjects=[]
        ),
    }


def _audit(tmp_path: Path, objects: dict[str, dict]) -> Audit:
    for name, each in objects.items():
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(each))
    return audit_manifests(tmp_path, tmp_path)


def _with_field(where: str, value: object) -> dict[str, dict]:
    """The valid objects with one field set; None removes it."""
    objects = json.loads(json.dumps(_valid_objects()))  # a deep copy in which no two objects share a part
    *path, last = where.split("/")
    at = objects
    for part in path:
        at = at[int(part)] if isinstance(at, list) else at[part]
    if value is None:
        del at[last]
    else:
        at[int(last) if isinstance(at, list) else last] = value
    return objects


def test_valid_manifests_have_no_findings(tmp_path: Path) -> None:
    found = _audit(tmp_path, _valid_objects())
    assert (list(found.findings), found.objects) == ([], len(_valid_objects()))
    assert {rule.name for rule in {*RULES} - {*found.judged}} == {"manifest-refused", "server-warning"}


_POD = "web/spec/template/spec"
_MAIN = f"{_POD}/containers/0"
_BATCH = "batch/spec/template/spec/containers/0"


@pytest.mark.parametrize(
    ("rule", "where", "value", "expected"),
    [
        ("manifest-refused", "web/spec/replicas", "three", "expected a whole number"),
        ("api-not-served", "budget/apiVersion", "policy/v1beta1", "use policy/v1"),
        ("service-without-pods", "service/spec/selector", {"app": "wep"}, "app=wep"),
        ("service-port-unknown", "service/spec/ports/0/targetPort", "htpp", "targetPort htpp"),
        ("autoscaler-without-target", "scaler/spec/scaleTargetRef/name", "bach", "Deployment bach"),
        ("backend-missing", "ingress/spec/defaultBackend/service/name", "wep", "Service wep"),
        ("role-missing", "role", None, "Role reader"),
        ("reference-missing", "password", None, "Secret password"),
        ("drain-blocked", "budget/spec/minAvailable", 2, "none of its 2 pods"),
        ("quota-exceeded", "quota/spec/hard/requests.memory", "2Gi", "1.5 times"),
        ("quota-exceeded", f"{_MAIN}/resources", {}, "container main sets none"),
        ("shared-pods", "web/spec/selector/matchLabels", {"part": "shop"}, "the pods of Deployment shop/batch"),
        (
            "metric-without-request",
            "batch/spec/template/spec/containers/0/resources/limits/cpu",
            None,
            "requests no cpu",
        ),
        ("single-writer-volume", "web/spec/strategy", None, "use strategy Recreate"),
        ("single-writer-volume", "web/spec/replicas", 2, "2 pods share data"),
        ("replicas-reset", "batch/spec/replicas", 2, "each apply sets 2 again"),
        ("budget-without-pods", "budget/spec/selector/matchLabels/app", "bach", "selects no pod"),
        ("image-not-pinned", f"{_MAIN}/image", "web", "image web"),
        ("image-not-pinned", f"{_MAIN}/image", "host:5000/web:latest", "image host:5000/web:latest"),
        ("pod-refused", f"{_POD}/hostNetwork", True, "hostNetwork"),
        ("pod-refused", f"{_MAIN}/securityContext/privileged", True, "is privileged"),
        (
            "pod-refused",
            f"{_MAIN}/securityContext/capabilities",
            {"drop": ["ALL"], "add": ["CHOWN"]},
            "adds the capabilities CHOWN",
        ),
        ("pod-refused", f"{_MAIN}/securityContext/runAsNonRoot", None, "needs runAsNonRoot: true"),
        ("pod-refused", f"{_POD}/volumes/0", {"name": "node", "hostPath": {"path": "/"}}, "hostPath volume node"),
        ("secret-in-manifest", "settings/kind", "Secret", "anyone who can read this manifest"),
        ("policy-without-pods", "policy/spec/podSelector/matchLabels/app", "wep", "no pod in shop matches app=wep"),
    ],
)
def test_each_rule_finds_its_mistake(tmp_path: Path, rule: str, where: str, value: object, expected: str) -> None:
    found = [finding for finding in _audit(tmp_path, _with_field(where, value)).findings if finding.rule.name == rule]
    assert found, rule
    assert expected in found[0].message
    assert found[0].place.file.endswith(".yaml")


def test_every_rule_has_a_mistake_in_the_table_above() -> None:
    """Or in ``MISTAKES``; except those that need an API server, a chart or a repository: see ``units/``."""
    tried = next(mark.args[1] for mark in test_each_rule_finds_its_mistake.pytestmark if mark.name == "parametrize")
    assert {rule.name for rule in RULES} == {rule for rule, *_ in (*tried, *MISTAKES)} | {
        "data-directory-shared",
        "gitops-contradiction",
        "hook-deleted-by-upgrade",
        "hook-runs-too-early",
        "list-key-repeated",
        "namespace-renamed",
        "server-warning",
        "value-ignored",
    }


def test_policy_that_selects_a_namespace_renamed_by_an_overlay_is_reported(tmp_path: Path) -> None:
    """The finding has the line in the source file, not in kustomize's output."""
    base, overlay = tmp_path / "base", tmp_path / "production"
    base.mkdir()
    overlay.mkdir()
    names = []
    for name, each in _valid_objects().items():
        (base / f"{name}.yaml").write_text(yaml.safe_dump(each))
        names.append(f"{name}.yaml")
    (base / "kustomization.yaml").write_text(yaml.safe_dump({"resources": names}))
    (overlay / "kustomization.yaml").write_text(yaml.safe_dump({"resources": ["../base"], "namespace": "shop-prod"}))
    (finding,) = audit_manifests(overlay, tmp_path).findings
    line = (base / "policy.yaml").read_text().splitlines()[finding.place.line - 1]
    assert (finding.rule.name, finding.place.file) == ("namespace-renamed", "base/policy.yaml")
    assert "shop" in line


def test_folder_with_manifests_of_two_environments_is_audited_one_by_one(tmp_path: Path) -> None:
    """Each is valid by itself."""
    for name, value in (("staging", "a"), ("production", "b")):
        folder = tmp_path / name
        folder.mkdir()
        (folder / "a.yaml").write_text(yaml.safe_dump(_object("v1", "ConfigMap", "settings", data={"a": value})))
    found = audit_manifests(tmp_path, tmp_path)
    assert (found.findings, "of the 2 units" in found.notes[0]) == ([], True)


@pytest.mark.parametrize(
    ("source", "mode", "waits"),
    [("hostPath", "ReadWriteOnce", False), ("hostPath", "ReadWriteOncePod", True), ("nfs", "ReadWriteOnce", True)],
)
def test_rolling_update_does_not_wait_for_a_volume_that_keeps_both_pods_on_its_node(
    tmp_path: Path, source: str, mode: str, waits: bool
) -> None:
    objects = _valid_objects()
    del objects["web"]["spec"]["strategy"]
    objects["web"]["spec"]["template"]["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/d"}]
    objects["claim"]["spec"] = {"accessModes": [mode], "volumeName": "disk"}
    objects["disk"] = _object("v1", "PersistentVolume", "disk", spec={source: {"path": "/srv"}})
    assert ("single-writer-volume" in {each.rule.name for each in _audit(tmp_path, objects).findings}) is waits


def test_service_that_selects_pods_created_by_an_operator_is_no_finding(tmp_path: Path) -> None:
    objects = _valid_objects()
    objects["cluster"] = _object("rabbitmq.com/v1beta1", "RabbitmqCluster", "broker")
    objects["amqp"] = _object("v1", "Service", "broker", spec={"selector": {"app.kubernetes.io/name": "broker"}})
    assert not _audit(tmp_path, objects).findings


def test_audit_exits_1_for_errors_or_strict_warnings_and_writes_sarif_and_junit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / "manifests"
    folder.mkdir()
    _audit(folder, _with_field("web/spec/template/spec/containers/0/image", "web"))
    run = CliRunner()
    assert run.invoke(audit, ["--no-server", "manifests"], standalone_mode=False).return_value == 0
    assert run.invoke(audit, ["--no-server", "manifests", "--strict"], standalone_mode=False).return_value == 1
    _audit(folder, _with_field("budget/spec/minAvailable", 2))
    done = run.invoke(
        audit, ["--no-server", "manifests", "--sarif", "a.sarif", "--junit", "a.xml"], standalone_mode=False
    )
    assert done.return_value == 1
    assert "manifests/budget.yaml:" in done.output
    (result,) = json.loads(Path("a.sarif").read_text())["runs"][0]["results"]
    assert (result["ruleId"], result["level"]) == ("drain-blocked", "error")
    assert result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] == "manifests/budget.yaml"
    suite = ET.parse("a.xml").getroot()  # noqa: S314 - our own file
    assert (suite.get("tests"), suite.get("failures")) == (str(len(RULES)), "1")
    assert len(suite.findall(".//skipped")) == 2


def test_report_file_that_cannot_be_written_is_bad_input(tmp_path: Path) -> None:
    _audit(tmp_path, _valid_objects())
    done = CliRunner().invoke(
        audit, [str(tmp_path), "--no-server", "--sarif", "/nowhere/a.sarif"], standalone_mode=False
    )
    assert isinstance(done.exception, BadInput)


def test_rendered_manifests_of_every_environment_have_no_errors() -> None:
    """``sim audit`` examines them if it is given no folder."""
    for environment in ("development", "staging", "production"):
        done = CliRunner().invoke(audit, ["--no-server", "--env", environment, "--json"], standalone_mode=False)
        assert done.return_value == 0, done.output
        assert json.loads(done.output)["objects"] > 100


def test_folder_without_kubernetes_objects_is_bad_input(tmp_path: Path) -> None:
    with pytest.raises(BadInput):
        audit_manifests(tmp_path, tmp_path)
    (tmp_path / "a.yaml").write_text("a: b\n")
    with pytest.raises(BadInput):
        audit_manifests(tmp_path, tmp_path)
