"""Unknown fields of Kubernetes' own kinds are found without an API server."""

from __future__ import annotations

from importlib.metadata import version

import pytest

from sim.manifests.audit.answers import AdmissionAnswer, ServerAnswers
from sim.manifests.audit.audit import REFUSED, audit_set
from sim.manifests.audit.schema import TABLE_FILE
from sim.manifests.read.paths import read_paths
from sim.support.object_id import ObjectId
from tests.unit.samples.audit_mistakes import manifest, workload

_WEB = ObjectId("shop", "Deployment", "web", "apps")
_MAIN = "spec.template.spec.containers[0]"


def _found(folder, text, answers=None):
    (folder / "app.yaml").write_text(text)
    findings = audit_set(read_paths([folder]), folder, answers).findings
    return [(finding.severity, finding.message) for finding in findings if finding.rule == REFUSED]


@pytest.mark.parametrize(
    ("text", "severity", "words"),
    [
        (workload("web", spec="replica: 2"), "error", "\"spec.replica\"; did you mean 'replicas'?"),
        (workload("web", "readinessprobe: {}"), "error", "did you mean 'readinessProbe'?"),
        (workload("web", "resources: {limit: {cpu: 1}}"), "error", f'"{_MAIN}.resources.limit"'),
        (workload("web", pod="env: []"), "error", "it belongs under containers"),
        (workload("web", "volumes: []"), "error", "it is indented too far"),
        (workload("web", "env: [{name: A, B_C: d}]"), "error", "env[0].B_C"),
        (workload("web").replace("containers", "contaners"), "error", "did you mean 'containers'?"),
        (manifest("ConfigMap", "a", "stringData: {a: b}"), "error", '"stringData"'),
        (manifest("Service", "a", "spec: {ports: [{port: 80, targetport: 80}]}"), "error", "'targetPort'"),
        (manifest("NetworkPolicy", "a", "spec: {podSelector: {}, ingres: []}"), "error", "ingres"),
        (workload("web", pod="warpDrive: true"), "warning", "unless it is newer than Kubernetes 1."),
        (workload("web", pod="hostnameSuffix: a"), "warning", "unless it is newer"),
        (workload("web", spec="replica: null"), "warning", "replica"),
    ],
)
def test_an_unknown_field_is_one_finding(tmp_path, text, severity, words):
    ((found_severity, message),) = _found(tmp_path, text)
    assert (found_severity, words in message) == (severity, True), message


@pytest.mark.parametrize(
    "text",
    [
        workload("web", "resources: {limits: {example.org/gpu: 1}}", "nodeSelector: {any_Key: a}"),
        workload("web", "restartPolicyRules: []", "hostnameOverride: a, serviceAccount: a"),
        workload("web", "$patch: merge", "$setElementOrder/containers: []"),
        workload("web") + "status: {anything: 1}\n",
        manifest("Secret", "a", "stringData: {any: 'ENC[AES256_GCM,data:a]'}\nsops: {version: 3.9.0}"),
        manifest("Rollout", "a", "spec: {anything: 1}"),
        manifest("Service", "a", "spec: {template: {}}").replace(
            "apiVersion: v1", "apiVersion: serving.knative.dev/v1"
        ),
        manifest("Ingress", "a", "spec: {backend: {}}").replace("/v1", "/v1beta1"),
    ],
)
def test_what_is_free_form_or_not_kubernetes_own_is_left_alone(tmp_path, text):
    assert _found(tmp_path, text) == []


def test_an_api_servers_finding_is_not_repeated(tmp_path):
    answers = ServerAnswers("v1.34.3", [AdmissionAnswer(_WEB, 'unknown field "spec.replica"')])
    assert _found(tmp_path, workload("web", spec="replica: 2"), answers) == [("error", 'unknown field "spec.replica"')]


def test_a_field_that_is_newer_than_the_api_server_is_a_warning(tmp_path):
    answers = ServerAnswers("v1.34.3", [AdmissionAnswer(_WEB, 'unknown field "spec.template.spec.schedulingGroup"')])
    ((severity, message),) = _found(tmp_path, workload("web", pod="schedulingGroup: {}"), answers)
    assert (severity, "newer than sim's API server" in message) == ("warning", True)


def test_the_table_is_that_of_the_installed_client():
    """Otherwise: ``python -m tests.kubernetes_fields``."""
    if f"client {version('kubernetes')}." not in TABLE_FILE.read_text():
        pytest.skip("the table is of another version of the client")
    from tests.kubernetes_fields import table_text  # noqa: PLC0415 - slow to load

    assert TABLE_FILE.read_text() == table_text()
