"""Finds settings that block node drains, rollouts, autoscaling or scheduling."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from sim.manifests.audit.model import Audited, PodTemplate, Remark, Rule, Severity
from sim.manifests.read.budgets import budgets_of, fewest_replicas
from sim.manifests.read.values import amount, entries, mapping, selector, texts
from sim.topology.marked_yaml import Plain

_ONE_NODE = frozenset({"ReadWriteOnce", "ReadWriteOncePod"})
_COMPUTED = re.compile(r"(?:(requests|limits)\.)?(cpu|memory)")
_LONG_RUNNING = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")


def _drain(audited: Audited) -> Iterator[Remark]:
    for known, budget in budgets_of(audited.objects, audited.manifests.workloads).items():
        if budget.pods and not budget.evictable:
            pods = f"its {budget.pods} pods" if budget.pods > 1 else "its only pod"
            yield Remark(known, f"none of {pods} may be evicted: a drain of their nodes never ends", "spec:")


def _idle_budget(audited: Audited) -> Iterator[Remark]:
    for known, budget in budgets_of(audited.objects, audited.manifests.workloads).items():
        if not budget.pods:
            yield Remark(known, "selects no pod of these manifests", "selector:")


def _single_writer(audited: Audited) -> Iterator[Remark]:
    """A rolling update starts the new pod first; on another node it waits for the volume that the old pod holds."""
    modes = {
        (known.created_in, known.name): set(texts(mapping(data.get("spec")).get("accessModes")))
        for known, data in audited.of("PersistentVolumeClaim")
    }
    for template in audited.templates:
        spec = mapping(audited.objects[template.owner].get("spec"))
        strategy = mapping(spec.get("strategy"))
        surge = mapping(strategy.get("rollingUpdate")).get("maxSurge", 1)
        if template.owner.kind != "Deployment":
            continue
        for volume in map(mapping, entries(template.spec.get("volumes"))):
            claim = mapping(volume.get("persistentVolumeClaim")).get("claimName")
            held = modes.get((template.namespace, str(claim)), set())
            if not held or held - _ONE_NODE:
                continue
            if template.replicas > 1:
                yield Remark(
                    template.owner, f"{template.replicas} pods share {claim}, which one node can mount", str(claim)
                )
            elif strategy.get("type", "RollingUpdate") == "RollingUpdate" and surge not in (0, "0", "0%"):
                yield Remark(
                    template.owner,
                    f"a rolling update waits for {claim}, which the old pod holds: use strategy Recreate",
                    "strategy:",
                )


def _scaling_metric(audited: Audited) -> Iterator[Remark]:
    templates = {(each.owner.kind, each.namespace, each.owner.name): each for each in audited.templates}
    for known, data in audited.of("HorizontalPodAutoscaler"):
        spec = mapping(data.get("spec"))
        target = mapping(spec.get("scaleTargetRef"))
        template = templates.get((str(target.get("kind")), known.created_in, str(target.get("name"))))
        if template is None:
            continue
        for resource in _by_utilization(spec):
            for container in template.running_containers:
                if amount(_requested(container).get(resource)) is None:
                    message = f"container {container.get('name')} requests no {resource}: nothing to scale by"
                    yield Remark(known, message, resource)


def _by_utilization(spec: Mapping[str, Plain]) -> Iterator[str]:
    """The resources of which the autoscaler wants a percentage of the request."""
    if spec.get("targetCPUUtilizationPercentage") is not None:
        yield "cpu"
    for metric in map(mapping, entries(spec.get("metrics"))):
        resource = mapping(metric.get("resource"))
        if mapping(resource.get("target")).get("type") == "Utilization":
            yield str(resource.get("name"))


def _requested(container: Mapping[str, Plain]) -> Mapping[str, Plain]:
    """The requests; the API server takes missing ones from the limits."""
    resources = mapping(container.get("resources"))
    return {**mapping(resources.get("limits")), **mapping(resources.get("requests"))}


def _fixed_replicas(audited: Audited) -> Iterator[Remark]:
    scaled = fewest_replicas(audited.objects)
    for known, data in audited.of(*_LONG_RUNNING):
        replicas = mapping(data.get("spec")).get("replicas")
        if replicas is not None and (known.created_in, known.kind, known.name) in scaled:
            message = f"spec.replicas: each apply sets {replicas} again, whatever its autoscaler has decided"
            yield Remark(known, message, "replicas:")


def _shared_pods(audited: Audited) -> Iterator[Remark]:
    by_namespace: dict[str, list[PodTemplate]] = defaultdict(list)
    for template in audited.templates:
        if template.owner.kind in _LONG_RUNNING:
            by_namespace[template.namespace].append(template)
    for template in (each for members in by_namespace.values() for each in members):
        written = mapping(audited.objects[template.owner].get("spec")).get("selector")
        if template.owner.kind == "ReplicationController" or not mapping(written):
            continue
        selected = selector(written)
        for other in by_namespace[template.namespace]:
            if other is not template and other.owner.kind == template.owner.kind and selected.matches(other.labels):
                yield Remark(template.owner, f"selects the pods of {other.owner}, too", "selector:")


def _quota(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of("ResourceQuota"):
        spec = mapping(data.get("spec"))
        if spec.get("scopes") or spec.get("scopeSelector"):  # for some pods only, which depends on more than they say
            continue
        pods = [each for each in audited.templates if each.namespace == known.created_in]
        pods = [each for each in pods if each.owner.kind in _LONG_RUNNING]
        defaults = known.created_in in {namespace for namespace, _ in audited.names("LimitRange")}
        for key, limit in mapping(spec.get("hard")).items():
            computed, most = _COMPUTED.fullmatch(key), amount(limit)
            if computed is None or most is None:
                continue
            total = 0.0
            for template in pods:
                for container in template.running_containers:
                    limits = mapping(mapping(container.get("resources")).get("limits"))
                    used = amount((limits if computed[1] == "limits" else _requested(container)).get(computed[2]))
                    if used is None and not defaults:
                        message = f"{key}: refuses {template.owner}, container {container.get('name')} states none"
                        yield Remark(known, message, key)
                    total += (used or 0.0) * template.replicas
            if total > most:
                yield Remark(known, f"{key}: {limit} for workloads that take {total / most:.1f} times as much", key)


def _image(audited: Audited) -> Iterator[Remark]:
    for template in audited.templates:
        for container in template.containers:
            image = str(container.get("image") or "")
            tag = image.rpartition("/")[2].partition(":")[2]
            if image and "@" not in image and tag in {"", "latest"}:
                yield Remark(
                    template.owner,
                    f"image {image}: which version runs depends on the day and the node",
                    f"image: {image}",
                )


RULES = (
    Rule("drain-blocked", Severity.ERROR, "Nodes cannot be drained", _drain),
    Rule("quota-exceeded", Severity.ERROR, "A quota leaves no room for the workloads", _quota),
    Rule("shared-pods", Severity.WARNING, "A workload selects the pods of another", _shared_pods),
    Rule("metric-without-request", Severity.ERROR, "An autoscaler has nothing to measure", _scaling_metric),
    Rule("single-writer-volume", Severity.WARNING, "An update waits for a volume", _single_writer),
    Rule("replicas-reset", Severity.WARNING, "Manifests and an autoscaler both set the replicas", _fixed_replicas),
    Rule("budget-without-pods", Severity.WARNING, "A disruption budget protects no pod", _idle_budget),
    Rule("image-not-pinned", Severity.WARNING, "An image has no fixed version", _image),
)
