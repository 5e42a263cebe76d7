"""Keeps what ``--deploy`` applies from reaching beyond its namespaces, and says what that has changed. Pure.

It lists what is allowed, not what is dangerous: a cluster's controllers act on any kind and any annotation.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass

from sim.backends.kubernetes.drilled import STAND_IN
from sim.backends.kubernetes.ephemeral import egress
from sim.backends.kubernetes.operators.external_secrets import generated_secrets
from sim.backends.kubernetes.probing import own_pods
from sim.backends.kubernetes.probing.containers import NOBODY, PYTHON, source_of
from sim.backends.kubernetes.resources import NETWORK_POLICIES, Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.values import labels
from sim.servers.container import Container
from sim.servers.kinds import OPERANDS
from sim.topology.object_id import ObjectId
from sim.verify.deployment.adaptations import Adapted, Supply, adapt, below, claims_in

_KINDS = {
    "": "ConfigMap Secret Service ServiceAccount PersistentVolumeClaim Pod LimitRange ResourceQuota",
    "apps": "Deployment StatefulSet DaemonSet",
    "batch": "Job",
    "policy": "PodDisruptionBudget",
    "networking.k8s.io": "NetworkPolicy",
    "rbac.authorization.k8s.io": "Role RoleBinding",
}
_ANNOTATIONS = ("kubernetes.io/service-account.name", "helm.sh/hook")
_OF_A_MESH = ("istio-injection", "istio.io/", "kuma.io/")
_FOR_THE_OUTSIDE = (
    *("externalIPs", "externalTrafficPolicy", "healthCheckNodePort", "allocateLoadBalancerNodePorts"),
    *("loadBalancerIP", "loadBalancerClass", "loadBalancerSourceRanges", "clusterIPs"),
)
_OF_THE_NODE = ("hostNetwork", "hostPID", "hostIPC", "nodeName", "runtimeClassName", "overhead")
_OF_PRIORITY = ("priorityClassName", "priority", "preemptionPolicy")
_VOLUMES = frozenset({"name", "configMap", "secret", "emptyDir", "projected", "downwardAPI", "persistentVolumeClaim"})
_BASELINE = frozenset(
    {"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP"}
    | {"SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"}
)
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")


@dataclass(frozen=True, slots=True)
class Confinement:
    """``run`` is the namespace with sim's pods. ``checks``: for each of the others, its pods' first init container."""

    run: str
    checks: Mapping[str, Object]
    probe_image: str


def is_applied(known: ObjectId) -> bool:
    return known.kind in _KINDS.get(known.group, "").split() or known.kind in OPERANDS


def namespaces_for(inventory: Inventory, existing: Collection[str]) -> dict[str, dict[str, str]]:
    """With their labels. One that exists is left alone, unless it is to have workloads: that run is refused."""
    objects = adapt(inventory, Supply({})).objects
    used = {known.created_in for known in objects if is_applied(known) or known.kind == "ExternalSecret"}
    with_workloads = {each.namespace for each in inventory.workloads if each.id in objects and is_applied(each.id)}
    written = {known.name: labels(at(data, "metadata", "labels")) for known, data in inventory.of("Namespace")}
    return {
        name: {key: value for key, value in written.get(name, {}).items() if not key.startswith(_OF_A_MESH)}
        for name in sorted(used - set(existing) | with_workloads)
    }


def storage_classes_for(inventory: Inventory, chosen: str) -> set[str]:
    """``""`` is the default one."""
    objects = adapt(inventory, Supply({}, storage_class=chosen)).objects
    claims = [claim for known, found in objects.items() if is_applied(known) for claim in claims_in(found)]
    of_operands = {"" for known in objects if known.kind in OPERANDS}
    return {str(below(each, "spec").get("storageClassName") or "") for each in claims} | of_operands


def why_not_applied(known: ObjectId, namespaces: Collection[str]) -> str:
    """Empty if it is. An ExternalSecret is, as a Secret."""
    if is_cluster_wide(known.kind):
        return "it is cluster-scoped"
    if not is_applied(known) and known.kind != "ExternalSecret":
        return "your cluster's controllers could act on it outside of sim's namespaces"
    return "" if known.created_in in namespaces else "its namespace is not sim's"


def confine(adapted: Adapted, inventory: Inventory, confinement: Confinement) -> None:
    for known in list(adapted.objects):
        why = why_not_applied(known, confinement.checks)
        if why and known.kind != "Namespace":
            adapted.note(known, f"{known.kind} not applied: {why}")
        if why:
            del adapted.objects[known]
            adapted.provided.pop(known, None)
    _generate_secrets(adapted)
    for known, found in adapted.objects.items():
        _confine_object(adapted, known, found, confinement.run)
    for workload in inventory.workloads:
        if workload.id in adapted.objects and workload.id.kind not in OPERANDS:
            _confine_pods(adapted, workload, confinement)


def _generate_secrets(adapted: Adapted) -> None:
    """The cluster's operator would fetch the real ones."""
    external = {known: found for known, found in adapted.objects.items() if known.kind == "ExternalSecret"}
    for known, secret in zip(external, generated_secrets(list(external.values())), strict=True):
        if secret:
            adapted.objects[known] = secret
            adapted.note(known, "ExternalSecret not applied: a Secret with generated values stands in for it")
        else:
            del adapted.objects[known]
            adapted.note(known, "ExternalSecret not applied: sim cannot generate its Secret")


def _confine_object(adapted: Adapted, known: ObjectId, found: Object, run: str) -> None:
    metadata, spec = below(found, "metadata"), below(found, "spec")
    metadata["namespace"] = known.created_in
    for key in ("finalizers", "ownerReferences"):
        metadata.pop(key, None)
    annotations = below(metadata, "annotations")
    if [annotations.pop(key) for key in list(annotations) if key not in _ANNOTATIONS]:
        adapted.note(known, "annotations dropped: your cluster's controllers could act on them")
    for template in claims_in(found):  # one of them names a StorageClass
        below(template, "metadata").pop("annotations", None)
    if known.kind == "Service" or known.kind in OPERANDS:
        _keep_inside(adapted, known, spec if known.kind == "Service" else below(spec, "service"))
    if known.kind == NETWORK_POLICIES.kind and (narrow := egress.narrowed(found, run)) != found:
        found.update(narrow)
        adapted.note(known, "egress narrowed to sim's namespaces and DNS")


def _keep_inside(adapted: Adapted, known: ObjectId, service: Object) -> None:
    for key in (*_FOR_THE_OUTSIDE, "annotations"):
        service.pop(key, None)
    if service.get("clusterIP") != "None":
        service.pop("clusterIP", None)
    if service.get("type") in ("LoadBalancer", "NodePort"):
        adapted.note(known, f"a {service['type']} Service became a ClusterIP one")
        service["type"] = "ClusterIP"
    for port in _mappings(service.get("ports")):
        port.pop("nodePort", None)


def _confine_pods(adapted: Adapted, workload: Workload, confinement: Confinement) -> None:
    found = adapted.objects[workload.id]
    pod, template = below(found, *workload.path), below(found, *workload.path[:-1])
    own_pods.keep_out_of_meshes(template)
    for keys, why in ((_OF_THE_NODE, "the nodes are not sim's"), (_OF_PRIORITY, "it could preempt your pods")):
        if dropped := [key for key in keys if pod.pop(key, None)]:
            adapted.note(workload.id, f"{', '.join(dropped)} dropped: {why}")
    for volume in _mappings(pod.get("volumes")):
        for kind in volume.keys() - _VOLUMES:
            del volume[kind]
            volume["emptyDir"] = {}
            adapted.note(workload.id, f"a {kind} volume became an emptyDir: it could hold your data")
    for container in workload.containers:
        spec = below(found, *container.path)
        for port in _mappings(spec.get("ports")):
            port.pop("hostPort", None)
        capabilities = below(spec, "securityContext", "capabilities")
        if isinstance(added := capabilities.get("add"), list) and (more := set(map(str, added)) - _BASELINE):
            capabilities["add"] = [each for each in added if each not in more]
            adapted.note(workload.id, f"{', '.join(sorted(more))} dropped: the nodes are not sim's")
        if spec.get("image") == STAND_IN:
            _as_stand_in(spec, container, workload, confinement.probe_image)
    # With the resources of a container of the pod, it fits every quota and LimitRange that the pod does.
    check = confinement.checks[workload.namespace] | {"resources": below(pod, "containers", 0, "resources")}
    pod["initContainers"] = [check, *_mappings(pod.get("initContainers"))]


def _as_stand_in(spec: Object, container: Container, workload: Workload, image: str) -> None:
    """What admission does on sim's own nodes; see :mod:`sim.backends.kubernetes.nodes.admission`."""
    ports = [each.get("containerPort") for each in _mappings(spec.get("ports")) if each.get("protocol") != "UDP"]
    for kind in _PROBES:
        probe = below(spec, kind)
        asked = [probe.pop(action) for action in ("httpGet", "grpc", "tcpSocket") if action in probe]
        with suppress(LookupError, TypeError):
            probe["tcpSocket"] = {"port": asked[0]["port"]}
            ports.append(asked[0]["port"])
        if "tcpSocket" not in probe:
            spec.pop(kind, None)
    ends = not spec.get("restartPolicy") if container.init else workload.runs_to_completion
    program = source_of("sim.backends.kubernetes.probing.in_pod.stand_in")
    numbers = sorted({str(each) for each in ports if isinstance(each, int)})
    spec |= {"image": image, "command": [*PYTHON, "pass"] if ends else [*PYTHON, program, *numbers]}
    for key in ("args", "lifecycle", "imagePullPolicy"):
        spec.pop(key, None)
    if at(spec, "securityContext", "runAsNonRoot") or at(workload.spec, "securityContext", "runAsNonRoot"):
        user = at(workload.spec, "securityContext", "runAsUser") or NOBODY  # the image's own is root
        spec["securityContext"] = {"runAsUser": user} | below(spec, "securityContext")


def _mappings(listed: object) -> list[Object]:
    return [each for each in listed if isinstance(each, dict)] if isinstance(listed, list) else []
