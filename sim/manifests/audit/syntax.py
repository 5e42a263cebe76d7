"""Reads network policies, and on the way checks what can be checked of workloads and namespaces without a server."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sim.manifests.audit.remark import Remark
from sim.manifests.read.manifest_set import Manifest, ManifestSet
from sim.topology.object_id import ObjectId
from sim.topology.policy.kinds import NAMESPACE, POLICY, POLICY_GROUPS, meant
from sim.topology.policy.manifests import read_policy
from sim.topology.policy.objects import NetworkPolicy
from sim.topology.policy.workloads import WORKLOADS, read_namespace_object, read_workload
from sim.topology.problems import shown, spell_path

_COMMON = frozenset({"ConfigMap", "Secret", "Service", "ServiceAccount", "PodDisruptionBudget", "PodTemplate"})


@dataclass(frozen=True, slots=True)
class Syntax:
    policies: Mapping[ObjectId, NetworkPolicy]
    refused: Sequence[Remark]


def check_syntax(found: ManifestSet) -> Syntax:
    policies, refused = {}, []
    for known, manifest in found.manifests.items():
        top = manifest.top
        if known.kind == POLICY and known.group in POLICY_GROUPS:
            _expect_version(manifest, "networking.k8s.io/v1")
            policies[known] = read_policy(top)
        elif known.kind == NAMESPACE and not known.group:
            _expect_version(manifest, "v1")
            read_namespace_object(top)
        elif known.kind in WORKLOADS and "." not in known.group:
            _expect_version(manifest, WORKLOADS[known.kind].api_version)
            read_workload(top, known.kind)
        elif known.kind not in _COMMON and (kind := meant(known.kind, known.group)):
            top.child("kind").refuse(f"{shown(known.kind)} is not a Kubernetes kind; did you mean '{kind}'?")
        for problem in top.document.problems:
            path = problem.path[len(top.path) :]
            refused.append(Remark(known, f"{spell_path(path)}: {problem.message}", path))
        top.document.problems.clear()  # the members of a List share their document
    return Syntax(policies, refused)


def _expect_version(manifest: Manifest, expected: str) -> None:
    version = manifest.top.child("apiVersion")
    if version.data != expected:
        version.refuse(f"{shown(str(version.data))} is not served: expected {expected}")
