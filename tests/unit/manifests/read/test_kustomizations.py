"""Kustomizations are built as kubectl builds them, but without a network; errors name the cause."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.manifests.policies.loading import PolicyManifests
from sim.manifests.read.policies import load_manifests
from sim.policies.objects import LabelSelector
from tests.unit.samples.policies.policy_sample import folder

_TILL = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: till}
    spec:
      selector: {matchLabels: {app: till}}
      template:
        metadata: {labels: {app: till}}
        spec: {containers: [{name: c, image: till, ports: [{containerPort: 80}]}]}
    """
_SHUT = """
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: shut}
    spec: {podSelector: {matchLabels: {app: till}}}
    """
_BASE = {
    "base/kustomization.yaml": "resources: [till.yaml, shut.yaml]",
    "base/till.yaml": _TILL,
    "base/shut.yaml": _SHUT,
}


def _component(text: str) -> str:
    return f"apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n{text}\n"


def _pods(manifests: PolicyManifests) -> dict[str, dict[str, str]]:
    return {pod.full_name: dict(pod.labels) for pod in manifests.cluster.pods}


def _refusal(root: Path) -> str:
    with pytest.raises(BadInput) as refusal:
        load_manifests(root)
    return str(refusal.value)


@pytest.mark.parametrize(
    ("overlay", "pod", "labels"),
    [
        ("namespace: a", "a/till-0", {}),
        ("namePrefix: x-\nnameSuffix: -y", "default/x-till-y-0", {}),
        ("commonLabels: {t: u}", "default/till-0", {"t": "u"}),
        ("labels: [{pairs: {t: u}, includeSelectors: true}]", "default/till-0", {"t": "u"}),
        ("labels: [{pairs: {t: u}, includeTemplates: true}]", "default/till-0", {"t": "u"}),
        ("labels: [{pairs: {t: u}}]", "default/till-0", {}),
        (
            "labels: [{pairs: {t: u}, fields: [{kind: Deployment, path: spec/template/metadata/labels}]}]",
            "default/till-0",
            {"t": "u"},
        ),
        ("components: [../part]", "parts/till-0", {"t": "u"}),
        (
            "patches: [{target: {kind: Deployment}, patch: '- {op: add, path: /metadata/namespace, value: b}'}]",
            "b/till-0",
            {},
        ),
    ],
)  # fmt: skip
def test_kustomization_sets_namespace_name_and_labels_of_the_pods(
    overlay: str, pod: str, labels: dict[str, str], tmp_path: Path
) -> None:
    files = {
        "over/kustomization.yaml": f"resources: [../base]\n{overlay}\n",
        "part/kustomization.yaml": _component("namespace: parts\ncommonLabels: {t: u}"),
    }
    manifests = load_manifests(folder(tmp_path, _BASE | files) / "over")
    assert [workload.pods[0].full_name for workload in manifests.workloads] == [pod]
    assert _pods(manifests)[pod] == {"app": "till", **labels}


def test_component_labels_earlier_resources_including_policy_selectors(tmp_path: Path) -> None:
    part = _component("labels: [{pairs: {t: u}, includeSelectors: true}]")
    files = {"kustomization.yaml": "resources: [base]\ncomponents: [part]", "part/kustomization.yaml": part}
    (shut,) = load_manifests(folder(tmp_path, _BASE | files)).cluster.policies
    assert shut.pod_selector == LabelSelector.of({"app": "till", "t": "u"})
    assert shut.source == "kustomization.yaml"


def test_folder_with_a_kustomization_has_only_the_resources_that_it_lists(tmp_path: Path) -> None:
    """Manifests that no kustomization lists are named in a note."""
    files = {
        "kustomization.yaml": "resources: [base/till.yaml]\n",
        "part/kustomization.yaml": _component("resources: [all.yaml]"),
        "part/all.yaml": _SHUT,
        "base/till.yaml": _TILL,
        "forgotten.yaml": _SHUT,
        "values.yaml": "replicas: 1",
    }
    manifests = load_manifests(folder(tmp_path, files))
    assert (len(manifests.cluster.pods), manifests.cluster.policies) == (1, ())
    assert manifests.notes == ("skipped, because no kustomization lists them: forgotten.yaml",)
    assert "a Component is never deployed by itself" in _refusal(tmp_path / "part")


def test_folder_without_a_kustomization_has_its_manifests_and_all_overlays(tmp_path: Path) -> None:
    """A base or a Component is not loaded by itself."""
    files = {
        "dev/kustomization.yaml": "namespace: dev\nresources: [../base]",
        "prod/kustomization.yaml": "namespace: prod\nresources: [../base]",
        "part/kustomization.yaml": _component("resources: [all.yaml]"),
        "part/all.yaml": _SHUT,
        "plain/till.yaml": _TILL.replace("name: till}", "name: plain}"),
        "base/deep/forgotten.yaml": _SHUT,
    }
    manifests = load_manifests(folder(tmp_path, _BASE | files))
    assert list(_pods(manifests)) == ["default/plain-0", "dev/till-0", "prod/till-0"]
    assert [policy.full_name for policy in manifests.cluster.policies] == ["dev/shut", "prod/shut"]
    assert manifests.notes == ("skipped, because no kustomization lists them: base/deep/forgotten.yaml",)


@pytest.mark.parametrize(("components", "policies"), [("[../part]", ["prod/shut"]), ("[]", [])])
def test_kustomization_that_a_component_lists_is_deployed_only_with_it(
    components: str, policies: list[str], tmp_path: Path
) -> None:
    files = {
        "prod/kustomization.yaml": f"namespace: prod\nresources: [till.yaml]\ncomponents: {components}",
        "prod/till.yaml": _TILL,
        "part/kustomization.yaml": _component("resources: [walls]"),
        "part/walls/kustomization.yaml": "resources: [shut.yaml]",
        "part/walls/shut.yaml": _SHUT,
    }
    manifests = load_manifests(folder(tmp_path, files))
    assert list(_pods(manifests)) == ["prod/till-0"]
    assert [policy.full_name for policy in manifests.cluster.policies] == policies


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("resources: [gone.yaml]", "kustomization.yaml:1:1: 'gone.yaml': no such file"),
        ("resources: [empty]", ": kustomize: "),
        ("resources: [loop]", ": kustomize: "),
        ("resources: p.yaml", ": kustomize: "),
        ("resources: [../outside.yaml]", "kubectl kustomize --load-restrictor LoadRestrictionsNone "),
        ("a: [", "kustomization.yaml:2:1: not valid YAML"),
        ("", "kustomization.yaml is empty"),
        (f"resources: [{'a' * 5000}]", "no such file or folder"),
        ("resources: ['https://shop.invalid/a.yaml']", "'https://shop.invalid/a.yaml' is remote: nothing is fetched"),
        ("resources: [github.com/a/b//c?ref=v1]", "is remote"),
        ("components: ['git@shop.invalid:a/b']", "is remote"),
        ("configMapGenerator: [{name: a, files: ['k=http://shop.invalid/a']}]", "is remote"),
        ("patches: [{path: 'http://shop.invalid/a.yaml'}]", "kubectl kustomize "),
        ("helmCharts: [{name: redis}]", "kubectl kustomize --enable-helm "),
    ],
)
def test_kustomization_that_cannot_be_built_is_refused_with_the_cause(text: str, expected: str, tmp_path: Path) -> None:
    files = {
        "k/kustomization.yaml": text,
        "k/empty/x": "",
        "k/loop/kustomization.yml": "resources: ['..']",
        "k/p.yaml": _SHUT,
        "outside.yaml": _SHUT,
    }
    assert expected in _refusal(folder(tmp_path, files) / "k")


def test_missing_resource_gets_no_advice_to_build_it_elsewhere(tmp_path: Path) -> None:
    assert "kubectl kustomize" not in _refusal(folder(tmp_path, {"kustomization.yaml": "resources: [gone.yaml]"}))


def test_resource_in_utf_16_is_refused(tmp_path: Path) -> None:
    """Because kubectl splits a file by bytes, it would silently skip all documents but the first."""
    root = folder(tmp_path, {"kustomization.yaml": "resources: [p.yaml]"})
    (root / "p.yaml").write_bytes(f"{_SHUT}\n---\n{_TILL}".encode("utf-16"))
    refusal = _refusal(root)
    assert "'p.yaml' is in UTF-16" in refusal
    assert "save it as UTF-8" in refusal
    assert "Try:" not in refusal


def test_kustomize_itself_has_no_network_access(tmp_path: Path) -> None:
    """Only kustomize looks for this remote file, which a transformer's configuration names."""
    transformer = """
        apiVersion: builtin
        kind: PatchTransformer
        metadata: {name: a}
        path: http://shop.invalid/patch.yaml
        """
    files = {
        "kustomization.yaml": "resources: [t.yaml]\ntransformers: [p.yaml]",
        "t.yaml": _TILL,
        "p.yaml": transformer,
    }
    assert "127.0.0.1:0: connect: connection refused" in _refusal(folder(tmp_path, files))
