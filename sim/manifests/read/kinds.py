"""What is known of kinds without asking an API server."""

from __future__ import annotations

from sim.support.object_id import ObjectId

_CLUSTER_WIDE = frozenset(
    {
        "APIService",
        "CSIDriver",
        "CustomResourceDefinition",
        "DeviceClass",
        "FlowSchema",
        "GatewayClass",
        "IngressClass",
        "MutatingAdmissionPolicy",
        "MutatingAdmissionPolicyBinding",
        "MutatingWebhookConfiguration",
        "Namespace",
        "Node",
        "PersistentVolume",
        "PriorityClass",
        "PriorityLevelConfiguration",
        "RuntimeClass",
        "StorageClass",
        "ValidatingAdmissionPolicy",
        "ValidatingAdmissionPolicyBinding",
        "ValidatingWebhookConfiguration",
        "VolumeAttachment",
        "VolumeAttributesClass",
        "VolumeSnapshotClass",
        "VolumeSnapshotContent",
    }
)
_NAMESPACED = frozenset({"Cluster"})  # of CloudNativePG and Cluster API


def is_cluster_wide(kind: str) -> bool:
    """Whether that kind has no namespace.

    By convention the name of a custom kind without a namespace begins with Cluster.
    """
    return kind in _CLUSTER_WIDE or (kind.startswith("Cluster") and kind not in _NAMESPACED)


def is_custom(known: ObjectId) -> bool:
    """Whether an operator, not Kubernetes itself, serves the kind."""
    return "." in known.group and not known.group.endswith(".k8s.io")
