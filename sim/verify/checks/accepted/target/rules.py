"""The rules about the target cluster."""

from __future__ import annotations

from sim.result import Rule, Severity, Step

NO_ROOM = Rule(
    "target-no-room",
    Step.ACCEPTED,
    Severity.ERROR,
    "Pods cannot start on the target cluster",
    finds="Beside the pods of the `target`, the scheduler finds no node for a pod, or a ResourceQuota or a LimitRange "
    "rejects it. It is a warning if the target has a node autoscaler whose pools are not described.",
    reason="The pod stays Pending or is never created, so the workload has fewer replicas than it asks for.",
    fix="Lower resources.requests or replicas, relax what restricts the pod's nodes, or add nodes.",
)
ROLLOUT_STALLS = Rule(
    "target-rollout-stalls",
    Step.ACCEPTED,
    Severity.ERROR,
    "A rollout stalls on the target cluster",
    finds="A Deployment fits at rest, but its rolling update needs one more pod first, and that is unschedulable or "
    "exceeds a quota.",
    reason="The old version keeps running, and the release fails at its progress deadline.",
    fix="Set strategy.rollingUpdate.maxUnavailable to 1, or keep room for one more pod.",
)
NO_ROOM_TO_SCALE = Rule(
    "target-hpa-maximum",
    Step.ACCEPTED,
    Severity.WARNING,
    "An HPA's maximum does not fit the target cluster",
    finds="With every HPA of the manifests at its `maxReplicas`, some pods are unschedulable or exceed a quota.",
    reason="At peak load the HPA asks for pods that never start.",
    fix="Add nodes or quota for the peak, or lower maxReplicas to what fits.",
)
NODE_LOSS = Rule(
    "target-node-loss",
    Step.ACCEPTED,
    Severity.WARNING,
    "Pods do not fit without the target's largest node",
    finds="Without the largest of the nodes that run the deployment, the scheduler finds no other node for a pod.",
    reason="After a node failure, and during every drain for an upgrade, the workload lacks those replicas.",
    fix="Keep one node's worth of spare capacity that these pods may use.",
)
ZONE_LOSS = Rule(
    "target-zone-loss",
    Step.ACCEPTED,
    Severity.WARNING,
    "Pods do not fit without one of the target's zones",
    finds="With the nodes of one zone unreachable, the scheduler finds no node in the other zones for a pod.",
    reason="The workload lacks those replicas until the zone is back.",
    fix="Keep spare capacity in the other zones, and set whenUnsatisfiable to ScheduleAnyway for a spread over zones.",
)
PREEMPTS = Rule(
    "target-preemption",
    Step.ACCEPTED,
    Severity.WARNING,
    "Pods on the target cluster are preempted",
    finds="At rest, in a rollout or at the HPAs' maxima, the scheduler deletes pods of a lower priority to make room.",
    reason="Another workload loses pods because of this deployment, and may find no room for new ones.",
    fix="Add nodes, or give your pods a PriorityClass with preemptionPolicy Never.",
)
MAX_OVERCOMMIT = 1.1
OVERCOMMITTED = Rule(
    "target-memory-overcommitted",
    Step.ACCEPTED,
    Severity.WARNING,
    "Memory limits exceed the target's nodes",
    finds=f"With the manifests applied, the memory limits of all pods are more than {MAX_OVERCOMMIT:.0%} of the nodes' "
    "allocatable memory, or those of one pod are of the largest node's. A container without a limit counts with its "
    "request.",
    reason="The scheduler counts only requests. When pods grow towards their limits, a node runs out of memory, and "
    "pods that are within their limits are evicted or OOMKilled.",
    fix="Bring resources.requests.memory and resources.limits.memory closer to what the pods use, or add nodes.",
)
LOWERS_REPLICAS = Rule(
    "target-replicas-lowered",
    Step.ACCEPTED,
    Severity.ERROR,
    "Applying scales a workload down",
    finds="A workload has more replicas on the target than its manifest sets. It is a warning if an HPA has set them, "
    "and a note if the last deployment has, because then the manifest was lowered on purpose. Helm and server-side "
    "apply record that only in `managedFields`: if the target's file lacks those, it is a warning.",
    reason="Somebody scaled it up for the load that it has. The next apply silently takes those pods away.",
    fix="Set spec.replicas to the number that runs; with an HPA, remove the field.",
)
APPLY_REJECTED = Rule(
    "target-rejects",
    Step.ACCEPTED,
    Severity.ERROR,
    "The target cluster rejects an object",
    finds="An API server with the target's objects rejects one of the manifests: an immutable field differs, a "
    "nodePort is taken, or a quota is used up.",
    reason="The apply fails halfway, although the same manifests install on an empty cluster.",
    fix="Keep an immutable field as it is on the target, or give the object a new name; else free the port or quota.",
)
HOST_TAKEN = Rule(
    "target-host-taken",
    Step.ACCEPTED,
    Severity.ERROR,
    "An Ingress host is taken on the target cluster",
    finds="An Ingress of the same class in another namespace has the same host and path. It is a warning with another "
    "path, without a class, or in the same namespace, where the other may be pruned.",
    reason="The ingress controller rejects the new Ingress, or sends one application's requests to the other.",
    fix="Give this Ingress a host of its own, or delete the other Ingress first.",
)
CLASS_MISSING = Rule(
    "target-class-missing",
    Step.ACCEPTED,
    Severity.ERROR,
    "The target cluster lacks a class",
    finds="Neither the target nor the manifests have a StorageClass, IngressClass, PriorityClass or RuntimeClass that "
    "is named, or a default StorageClass that is needed. It is a warning if the target has no IngressClass at all.",
    reason="The PVC stays Pending, no controller serves the Ingress, or the API server rejects the pods.",
    fix="Name one of the target's classes, or create this one there first.",
)
API_MISSING = Rule(
    "target-api-missing",
    Step.ACCEPTED,
    Severity.ERROR,
    "The target cluster does not serve an API",
    finds="The target has no APIService for an object's `apiVersion`, and the manifests do not define its group.",
    reason="Its Kubernetes version or its operators lack this API, so applying fails with `no matches for kind`.",
    fix="Use an apiVersion that the target serves, or install the operator there first.",
)
