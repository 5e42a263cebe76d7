"""Versions of Kubernetes' own APIs that are no longer served, from the project's deprecation guide."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import AuditRule, Remark, Severity

_INGRESS = "networking.k8s.io/v1"
_FLOW = "flowcontrol.apiserver.k8s.io"
# API version → (kinds, or all; the Kubernetes version that serves it no more; what to use).
_REMOVED: dict[str, tuple[tuple[frozenset[str] | None, str, str], ...]] = {
    "extensions/v1beta1": ((frozenset({"Ingress"}), "1.22", _INGRESS),),
    "networking.k8s.io/v1beta1": ((frozenset({"Ingress", "IngressClass"}), "1.22", _INGRESS),),
    "admissionregistration.k8s.io/v1beta1": (
        (
            frozenset({"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}),
            "1.22",
            "admissionregistration.k8s.io/v1",
        ),
    ),
    "apiextensions.k8s.io/v1beta1": ((None, "1.22", "apiextensions.k8s.io/v1"),),
    "apiregistration.k8s.io/v1beta1": ((None, "1.22", "apiregistration.k8s.io/v1"),),
    "certificates.k8s.io/v1beta1": ((frozenset({"CertificateSigningRequest"}), "1.22", "certificates.k8s.io/v1"),),
    "coordination.k8s.io/v1beta1": ((frozenset({"Lease"}), "1.22", "coordination.k8s.io/v1"),),
    "rbac.authorization.k8s.io/v1alpha1": ((None, "1.22", "rbac.authorization.k8s.io/v1"),),
    "rbac.authorization.k8s.io/v1beta1": ((None, "1.22", "rbac.authorization.k8s.io/v1"),),
    "scheduling.k8s.io/v1beta1": ((frozenset({"PriorityClass"}), "1.22", "scheduling.k8s.io/v1"),),
    "storage.k8s.io/v1beta1": (
        (frozenset({"CSIDriver", "CSINode", "StorageClass", "VolumeAttachment"}), "1.22", "storage.k8s.io/v1"),
        (frozenset({"CSIStorageCapacity"}), "1.27", "storage.k8s.io/v1"),
    ),
    "batch/v1beta1": ((None, "1.25", "batch/v1"),),
    "discovery.k8s.io/v1beta1": ((None, "1.25", "discovery.k8s.io/v1"),),
    "events.k8s.io/v1beta1": ((None, "1.25", "events.k8s.io/v1"),),
    "node.k8s.io/v1beta1": ((None, "1.25", "node.k8s.io/v1"),),
    "policy/v1beta1": (
        (frozenset({"PodDisruptionBudget"}), "1.25", "policy/v1"),
        (frozenset({"PodSecurityPolicy"}), "1.25", "Pod Security labels on the namespace"),
    ),
    "autoscaling/v2beta1": ((None, "1.25", "autoscaling/v2"),),
    "autoscaling/v2beta2": ((None, "1.26", "autoscaling/v2"),),
    f"{_FLOW}/v1beta1": ((None, "1.26", f"{_FLOW}/v1"),),
    f"{_FLOW}/v1beta2": ((None, "1.29", f"{_FLOW}/v1"),),
    f"{_FLOW}/v1beta3": ((None, "1.32", f"{_FLOW}/v1"),),
}


def _not_served(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.objects.items():
        version = str(data.get("apiVersion"))
        for kinds, removed_in, successor in _REMOVED.get(version, ()):
            if kinds is None or known.kind in kinds:
                message = f"{version} is not served since Kubernetes {removed_in}: use {successor}"
                yield Remark(known, message, ("apiVersion",), facts=Facts(api_version=version))


NOT_SERVED = AuditRule(
    "api-not-served",
    Severity.ERROR,
    "An API version is no longer served",
    finds="An object uses an `apiVersion` that Kubernetes has removed, such as `policy/v1beta1` or "
    "`extensions/v1beta1`.",
    reason="A current cluster rejects it with `no matches for kind`. On an older cluster, deployments fail after "
    "the next upgrade.",
    fix="Change apiVersion to the reported successor, and adapt the fields that differ in it.",
    check=_not_served,
)
RULES = (NOT_SERVED,)
