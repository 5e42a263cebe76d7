"""A blocked connection is no certain error where a controller generates more NetworkPolicies."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.samples.audit_mistakes import manifest, service, workload
from tests.unit.samples.auditing import audit_manifests

_BLOCKED = (
    workload("web", "env: [{name: DB_HOST, value: 'db:80'}]")
    + workload("db")
    + service("db")
    + manifest("NetworkPolicy", "deny", "spec: {podSelector: {}, policyTypes: [Ingress, Egress]}")
)


def _custom(group: str, kind: str, spec: str, namespace: str = "") -> str:
    return manifest(kind, "it", f"spec: {{{spec}}}", namespace).replace("apiVersion: v1", f"apiVersion: {group}/v1")


def _kyverno(rule: str, kind: str = "ClusterPolicy", namespace: str = "") -> str:
    return _custom("kyverno.io", kind, f"rules: [{{{rule}}}]", namespace)


def _cel(expression: str) -> str:
    trigger = "matchConstraints: {resourceRules: [{apiGroups: [networking.k8s.io], resources: [networkpolicies]}]}"
    return _custom("policies.kyverno.io", "GeneratingPolicy", f"{trigger}, variables: [{{expression: '{expression}'}}]")


_GENERATING = [
    _kyverno("generate: {kind: NetworkPolicy, namespace: '{{request.object.metadata.name}}', data: {}}"),
    _kyverno("generate: {kind: NetworkPolicy, namespace: shop, clone: {namespace: a, name: b}}"),
    _kyverno("generate: {cloneList: {kinds: [v1/Secret, networking.k8s.io/v1/NetworkPolicy]}}"),
    _kyverno("generate: {foreach: [{kind: NetworkPolicy}]}"),
    _kyverno("generate: {kind: NetworkPolicy}", "Policy", "shop"),
    _kyverno("generate: {kind: NetworkPolicy}", namespace="set-by-kustomize"),
    _cel('[{"kind": dyn("NetworkPolicy")}]'),
    _cel('resource.Get("networking.k8s.io/v1", "networkpolicies", "a", "b")'),
    _custom("capsule.clastix.io", "Tenant", "networkPolicies: {items: [{podSelector: {}}]}"),
    _custom("capsule.clastix.io", "GlobalTenantResource", "resources: [{rawItems: [{kind: NetworkPolicy}]}]"),
    _custom("hnc.x-k8s.io", "HNCConfiguration", "resources: [{resource: networkpolicies}]"),
    _custom("redhatcop.redhat.io", "NamespaceConfig", "templates: [{objectTemplate: 'kind: NetworkPolicy'}]"),
]
_OTHERS = [
    "",
    _kyverno("match: {resources: {kinds: [NetworkPolicy]}}, validate: {pattern: {kind: NetworkPolicy}}"),
    _kyverno("match: {resources: {kinds: [NetworkPolicy]}}, generate: {kind: ConfigMap, data: {kind: NetworkPolicy}}"),
    _kyverno("generate: {kind: NetworkPolicy, namespace: elsewhere}"),
    _kyverno("generate: {kind: NetworkPolicy}", "Policy", "elsewhere"),
    _kyverno("generate: [1]"),
    _cel('[{"kind": dyn("Secret")}]'),
    _custom("capsule.clastix.io", "Tenant", "networkPolicies: {items: []}"),
    _custom("hnc.x-k8s.io", "HNCConfiguration", "resources: [{resource: networkpolicies, mode: Ignore}]"),
]


@pytest.mark.parametrize(
    ("more", "severity"), [*((each, "warning") for each in _GENERATING), *((each, "error") for each in _OTHERS)]
)
def test_only_what_generates_policies_there_leaves_a_doubt(tmp_path: Path, more: str, severity: str) -> None:
    (tmp_path / "app.yaml").write_text(_BLOCKED + more)
    findings = [each for each in audit_manifests(tmp_path, tmp_path).findings if each.subject.endswith("/web")]
    assert {each.rule.name: each.severity for each in findings} == {"host-blocked": severity, "dns-blocked": severity}
