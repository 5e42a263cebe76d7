"""Reads network policies, and on the way checks what can be checked of other objects without a server."""

from __future__ import annotations

import difflib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from sim.facts import Facts, Problem
from sim.manifests.audit.remark import Remark
from sim.manifests.audit.schema import remark_on, unknown_fields
from sim.manifests.policies.kinds import NAMESPACE, POLICY, POLICY_GROUPS, meant
from sim.manifests.policies.manifests import read_policy
from sim.manifests.read.base64_values import base64_values, is_base64
from sim.manifests.read.encrypted import is_unknown_value
from sim.manifests.read.manifest_set import Manifest, ManifestSet
from sim.manifests.read.placeholders import MADE_UP, has_placeholder
from sim.manifests.workloads import WORKLOADS, read_namespace_object, read_workload
from sim.policies.objects import NetworkPolicy
from sim.servers.discovered.container import FieldPath
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.support.problems import shown, spell_path

_OTHER_KINDS = {
    "": "ConfigMap Secret Service ServiceAccount PersistentVolume PersistentVolumeClaim Endpoints LimitRange"
    " ResourceQuota PodTemplate Template",  # the last is OpenShift's
    "networking.k8s.io": "Ingress IngressClass",
    "rbac.authorization.k8s.io": "Role RoleBinding ClusterRole ClusterRoleBinding",
    "policy": "PodDisruptionBudget",
    "autoscaling": "HorizontalPodAutoscaler",
}


@dataclass(frozen=True, slots=True)
class Syntax:
    policies: Mapping[ObjectId, NetworkPolicy]
    refused: Sequence[Remark]


def check_syntax(found: ManifestSet) -> Syntax:
    policies, refused = {}, []
    for known, manifest in found.manifests.items():
        top = manifest.top
        is_served = True
        if known.kind == POLICY and known.group in POLICY_GROUPS:
            is_served = _expect_version(manifest, "networking.k8s.io/v1")
            policies[known] = read_policy(top)
        elif known.kind == NAMESPACE and not known.group:
            is_served = _expect_version(manifest, "v1")
            read_namespace_object(top)
        elif known.kind in WORKLOADS and "." not in known.group:
            is_served = _expect_version(manifest, WORKLOADS[known.kind].api_version)
            read_workload(top, known.kind)
            _expect_containers(manifest)
        elif kind := _kind_meant_by(known):
            top.child("kind").refuse(f"{shown(known.kind)} is not a Kubernetes kind; did you mean '{kind}'?")
        remarks = []
        for problem in top.document.problems:
            path = problem.path[len(top.path) :]
            facts = _facts_about(path, problem.message, manifest, is_served=is_served)
            remarks.append(Remark(known, f"{spell_path(path)}: {problem.message}", path, facts=facts))
        top.document.problems.clear()  # the members of a List share their document
        refused += _with_unknown_fields(remarks, manifest)
        refused += _not_base64(manifest)
    return Syntax(policies, refused)


def _with_unknown_fields(remarks: list[Remark], manifest: Manifest) -> list[Remark]:
    """Each mistake once: the readers above know some unknown fields, and they miss the field that a typo stands for."""
    reported = {remark.path for remark in remarks}
    for field in unknown_fields(manifest.data):
        if field.path not in reported:
            meant = (*field.path[:-1], field.meant)
            if not field.is_null:
                remarks = [remark for remark in remarks if not _is_missing_at(remark, meant)]
            remarks.append(remark_on(manifest.id, field))
    return remarks


def _is_missing_at(remark: Remark, path: FieldPath) -> bool:
    return remark.facts.problem is Problem.FIELD_MISSING and remark.path[: len(path)] == path


def _not_base64(manifest: Manifest) -> Iterator[Remark]:
    """No remark quotes the value: it is a password, most likely."""
    for path, value in base64_values(manifest.id, manifest.data):
        if value is None or isinstance(value, list):  # Go reads these as no bytes, and as a list of bytes
            continue
        if isinstance(value, str) and (is_base64(value) or is_unknown_value(value) or MADE_UP.search(value)):
            continue
        is_placeholder = isinstance(value, str) and has_placeholder(value)
        if is_placeholder:
            error = "a placeholder, which is not base64 unless something replaces it before it is applied"
        else:
            error = "not base64" if isinstance(value, str) else "not a string: expected base64 in quotes"
        plain_field = "stringData" if manifest.id.kind == "Secret" else "data"
        yield Remark(
            manifest.id,
            f"{spell_path(path)}: {error}",
            path,
            doubtful=is_placeholder,
            facts=Facts(field=spell_path(path), quotes=(error,)),
            fix=f"Encode the value (printf %s VALUE | base64), or move it to {plain_field}.",
        )


def _kind_meant_by(object_id: ObjectId) -> str | None:
    kinds = _OTHER_KINDS.get(object_id.group, "").split()
    if object_id.kind in kinds:
        return None
    by_lower_case = {kind.lower(): kind for kind in kinds}
    similar = difflib.get_close_matches(object_id.kind.lower(), by_lower_case, n=1, cutoff=0.8)
    return by_lower_case[similar[0]] if similar else meant(object_id.kind, object_id.group)


def _expect_containers(manifest: Manifest) -> None:
    template = manifest.top
    for key in WORKLOADS[manifest.id.kind].template:
        template = template.child(key)
    if template.given and not manifest.top.document.problems and not at(template.data, "spec", "containers"):
        template.child("spec").child("containers").refuse("required: a pod has at least one container")


def _expect_version(manifest: Manifest, expected: str) -> bool:
    """Whether the manifest has that apiVersion. Another is added to its document's problems."""
    version = manifest.top.child("apiVersion")
    if version.data != expected:
        version.refuse(f"{shown(str(version.data))} is not served: expected {expected}")
    return bool(version.data == expected)


def _facts_about(path: FieldPath, error: str, manifest: Manifest, *, is_served: bool) -> Facts:
    if path == ("apiVersion",) and not is_served:
        return Facts(field="apiVersion", api_version=str(at(manifest.data, "apiVersion")))
    keys = [part for part in path if isinstance(part, str)]
    is_missing = len(keys) == len(path) and at(manifest.data, *keys) is None
    return Facts(field=spell_path(path), problem=Problem.FIELD_MISSING if is_missing else None, quotes=(error,))
