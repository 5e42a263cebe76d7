"""Finds settings that break rollouts, autoscaling or scheduling."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.limit_ranges import LimitRanges
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.scaling_advice import PATCH_STRATEGY, RECREATE, rolling_update_fix, single_writer_fix
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.discover.volumes import node_bound_volume
from sim.manifests.pods import label_values
from sim.manifests.read.autoscalers import AUTOSCALERS, HPA, ScaleTarget, scale_target
from sim.manifests.read.budgets import fewest_replicas
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import mapping, selector, texts
from sim.servers.discovered.container import parse_image
from sim.servers.stores import OPERANDS
from sim.support.object_id import ObjectId

_ONE_NODE = frozenset({"ReadWriteOnce", "ReadWriteOncePod"})
_TARGET = ("spec", "scaleTargetRef")
_ROLLING = ("spec", "strategy", "rollingUpdate")
_REQUIRED, _PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
_LISTED = 3
_TOOLBOXES = frozenset({"busybox", "alpine", "bash", "curl"})


def may_be_unavailable(audited: Audited, workload: Workload) -> int | None:
    """How many pods a rolling update stops before new ones are ready. None without one, or if it adds no pod first."""
    data = audited.objects[workload.id]
    if workload.id.kind != "Deployment" or at(data, "spec", "strategy", "type") == "Recreate":
        return None
    if str(at(data, *_ROLLING, "maxSurge")) in {"0", "0%"} or not workload.replicas:
        return None
    written = at(data, *_ROLLING, "maxUnavailable")
    text = "25%" if written is None else str(written)
    number = int(text.removesuffix("%")) if text.removesuffix("%").isdecimal() else 0
    return number * workload.replicas // 100 if text.endswith("%") else number


def _rollout(audited: Audited) -> Iterator[Remark]:
    served = {workload.id for _, selected in audited.selecting.values() for workload in selected}
    for workload in audited.templates:
        unavailable = may_be_unavailable(audited, workload)
        if workload.id in served and unavailable and unavailable >= workload.replicas:
            pods = "its only pod" if workload.replicas == 1 else f"all {workload.replicas} pods"
            message = f"maxUnavailable lets an update stop {pods} before a new one is ready"
            facts = Facts.about(workload.replicas, replicas_of=[workload.id])
            fix = rolling_update_fix(audited.inventory, workload)
            yield Remark(workload.id, message, (*_ROLLING, "maxUnavailable"), facts=facts, fix=fix)


def _single_writer(audited: Audited) -> Iterator[Remark]:
    """A rolling update starts the new pod first; on another node it waits for the volume that the old pod holds."""
    reported = {server.workload.id for server in audited.inventory.servers if server.shares_data_directory}
    for workload in (template for template in audited.templates if template.id.kind in {"Deployment", "StatefulSet"}):
        for path, volume in members(workload.spec, workload.path, "volumes") if workload.id not in reported else ():
            name = at(volume, "persistentVolumeClaim", "claimName")
            claim = audited.named("PersistentVolumeClaim", name).get(workload.namespace)
            modes = set(texts(at(audited.objects[claim], "spec", "accessModes"))) if claim else set()
            if not modes or modes - _ONE_NODE:
                continue
            if workload.replicas > 1:
                facts = Facts.about(name, "replicas", workload.replicas, replicas_of=[workload.id])
                message = f"{workload.replicas} pods share {name}, which one node can mount"
                fix = single_writer_fix(audited.inventory, workload)
                yield Remark(workload.id, message, path, facts=facts, fix=fix)
            elif "ReadWriteOnce" in modes and node_bound_volume(audited.inventory, workload):
                continue  # the new pod has no other node to go to
            elif may_be_unavailable(audited, workload) == 0:
                message = f"a rolling update waits for {name}, which the old pod holds: use strategy Recreate"
                facts = Facts.about(name, "strategy", replicas_of=[workload.id])
                yield Remark(workload.id, message, ("spec", "strategy"), facts=facts, fix=RECREATE)


def _autoscalers(audited: Audited) -> Iterator[tuple[ObjectId, Data, ScaleTarget]]:
    return ((known, data, scale_target(known, data)) for known, data in audited.of(*AUTOSCALERS))


def _scale_target(audited: Audited) -> Iterator[Remark]:
    for known, _, (namespace, kind, name) in _autoscalers(audited):
        if namespace not in audited.named(kind, name) and not audited.pods.named_by_operator(namespace, name, kind):
            doubtful = audited.may_be_for_another(known, name)
            facts = audited.absence_facts(kind, name)
            remark = Remark(known, audited.absence(kind, name), (*_TARGET, "name"), doubtful=doubtful, facts=facts)
            yield audited.unless_operated(remark, namespace, name)


def _scaled_twice(audited: Audited) -> Iterator[Remark]:
    first: dict[tuple[str, str, str], ObjectId] = {}
    for known, _, target in _autoscalers(audited):
        if first.setdefault(target, known) != known:
            facts = Facts.about(first[target], target[1], target[2])
            yield Remark(known, f"{first[target]} scales {target[1]} {target[2]}, too", (*_TARGET, "name"), facts=facts)


def _scaling_metric(audited: Audited) -> Iterator[Remark]:
    ranges = LimitRanges(audited)
    for known, data, target in _autoscalers(audited):
        workload = audited.workloads.get(target)
        if workload is None or at(workload.spec, "resources"):
            continue
        for resource, only, path in (_by_utilization if known.kind == HPA else _by_kedas_triggers)(data):
            measured = [
                container for container in workload.containers if not container.init and only in {"", container.name}
            ]
            if only and not measured:
                facts = Facts.about(workload.id, only)
                yield Remark(known, f"{workload.id} has no container {only}: nothing to scale by", path, facts=facts)
            for container in measured:
                if ranges.resources(workload, container)["requests"].get(resource) is None:
                    facts = Facts.about(container.name, resource)
                    yield Remark(
                        known,
                        f"container {container.name} requests no {resource}: nothing to scale by",
                        path,
                        facts=facts,
                    )


def _by_utilization(data: Data) -> Iterator[tuple[str, str, FieldPath]]:
    """Yields each resource of which the autoscaler wants a percentage of the request, and the one container, if any."""
    if not at(data, "spec", "metrics"):  # the default is CPU
        yield "cpu", "", ("spec", "targetCPUUtilizationPercentage")
    for path, metric in members(data, (), "spec", "metrics"):
        resource = mapping(metric.get("resource") or metric.get("containerResource"))
        if at(resource, "target", "type") == "Utilization":
            yield str(resource.get("name")), str(resource.get("container") or ""), path


def _by_kedas_triggers(data: Data) -> Iterator[tuple[str, str, FieldPath]]:
    """The same for a ScaledObject. Earlier versions of KEDA had the metric's type in ``metadata``."""
    for path, trigger in members(data, (), "spec", "triggers"):
        metric_type = trigger.get("metricType") or at(trigger, "metadata", "type")
        if trigger.get("type") in ("cpu", "memory") and metric_type == "Utilization":
            yield str(trigger["type"]), str(at(trigger, "metadata", "containerName") or ""), path


def _fixed_replicas(audited: Audited) -> Iterator[Remark]:
    for target in fewest_replicas(audited.objects):
        workload = audited.workloads.get(target)
        replicas = at(audited.objects[workload.id], "spec", "replicas") if workload else None
        if workload and replicas is not None:
            message = f"spec.replicas: each apply sets {replicas} again, overriding its HPA"
            yield Remark(workload.id, message, ("spec", "replicas"), facts=Facts.about(replicas))


def _shared_pods(audited: Audited) -> Iterator[Remark]:
    for known, data in audited.of("Deployment", "StatefulSet", "ReplicaSet"):
        written = at(data, "spec", "selector")
        selected = (
            audited.pods.select(known.created_in, selector(written))
            if at(written, "matchLabels") or at(written, "matchExpressions")
            else ()
        )
        for other in islice(
            (workload for workload in selected if workload.id != known and workload.id.kind == known.kind), _LISTED
        ):
            facts = Facts.about(other.id)
            yield Remark(known, f"selects the pods of {other.id}, too", ("spec", "selector"), facts=facts)


def _affinity(audited: Audited) -> Iterator[Remark]:
    for workload in audited.pods.workloads:
        for path, term, what in _placement_terms(workload):
            if term.get("namespaceSelector") is not None:
                continue
            wanted = selector(term.get("labelSelector"))
            namespaces = texts(term.get("namespaces"))
            if term.get("labelSelector") is None:
                facts = Facts.about(what)
                yield Remark(
                    workload.id, f"{what} has no labelSelector, so it matches no pod", path, doubtful=True, facts=facts
                )
            elif what == "podAntiAffinity" and _misses_its_own_pods(workload):
                message = f"{what}: the operator's pods do not have {wanted}, so they may share a node"
                facts = Facts.about(what, wanted, workload.id.kind, replicas_of=[workload.id])
                yield Remark(workload.id, message, (*path, "labelSelector"), doubtful=True, facts=facts)
            elif not any(
                audited.pods.select(namespace, wanted) or audited.pods.made_elsewhere(namespace, wanted)
                for namespace in namespaces or [workload.namespace]
            ):
                blocks = what == "podAffinity" and _REQUIRED in path
                message = (
                    f"{what}: no pod here has {wanted}, so {'its pods stay Pending' if blocks else 'it has no effect'}"
                )
                facts = Facts.about(what, wanted, _REQUIRED if blocks else None)
                remark = Remark(
                    workload.id, message, (*path, "labelSelector"), doubtful=not blocks or bool(namespaces), facts=facts
                )
                yield audited.unless_operated(remark, (*namespaces, workload.namespace)[0], *label_values(wanted))


def _misses_its_own_pods(workload: Workload) -> bool:
    """An operator chooses their labels, and its examples have those of another name."""
    terms = (term for _, term, what in _placement_terms(workload) if what == "podAntiAffinity")
    is_spread = any(selector(term.get("labelSelector")).matches(workload.labels) for term in terms)
    return workload.id.kind in OPERANDS and workload.replicas > 1 and not is_spread


def _placement_terms(workload: Workload) -> Iterator[tuple[FieldPath, Data, str]]:
    for what in ("podAffinity", "podAntiAffinity"):
        for path, term in members(workload.spec, workload.path, "affinity", what, _REQUIRED):
            yield path, term, what
        for path, term in members(workload.spec, workload.path, "affinity", what, _PREFERRED):
            yield (*path, "podAffinityTerm"), mapping(term.get("podAffinityTerm")), what
    for path, term in members(workload.spec, workload.path, "topologySpreadConstraints"):
        yield path, term, "topologySpreadConstraints"


def _image(audited: Audited) -> Iterator[Remark]:
    for workload, container in audited.containers():
        image = parse_image(container.image)
        if container.image and not image.digest and image.tag in {"", "latest"}:
            message = f"image {container.image}: which version runs depends on the day and the node"
            is_toolbox = container.init and image.name in _TOOLBOXES
            facts = Facts.about(container.image)
            yield Remark(workload.id, message, (*container.path, "image"), facts=facts, expected=is_toolbox)


RULES = (
    AuditRule(
        "autoscaler-without-target",
        Severity.ERROR,
        "An HPA's target does not exist",
        finds="The `scaleTargetRef` of a HorizontalPodAutoscaler or a KEDA ScaledObject refers to a workload that is "
        "not in its namespace.",
        reason="The HPA reports FailedGetScale, and the intended workload keeps its number of pods under any load.",
        fix="Set scaleTargetRef to the workload's kind and name, and put the HPA into its namespace. Then remove the "
        "workload's spec.replicas.",
        check=_scale_target,
    ),
    AuditRule(
        "autoscalers-overlap",
        Severity.ERROR,
        "Two HPAs have the same target",
        finds="Two HorizontalPodAutoscalers or KEDA ScaledObjects have the same workload in `scaleTargetRef`.",
        reason="Both stop scaling, with the reason AmbiguousSelector, so the workload does not grow under load.",
        fix="Keep one HPA, and list the metrics of both in its spec.metrics.",
        check=_scaled_twice,
    ),
    AuditRule(
        "metric-without-request",
        Severity.ERROR,
        "An HPA scales on a resource that has no request",
        finds="A HorizontalPodAutoscaler or a KEDA ScaledObject has a `Utilization` target for CPU or memory, and a "
        "container of the pod has no request, limit or LimitRange default for that resource.",
        reason="Utilization is a percentage of the request. One container without it makes the metric unknown for "
        "the whole pod, and the HPA does not scale on it.",
        fix="Set resources.requests for that resource in every container of the pod, sidecars included.",
        check=_scaling_metric,
    ),
    AuditRule(
        "affinity-without-pods",
        Severity.ERROR,
        "An affinity or a spread constraint matches no pods",
        finds="The `labelSelector` of a required pod affinity matches no pod. It is a warning for an anti-affinity, "
        "a preferred affinity or a topology spread constraint.",
        reason="With a required affinity the pods stay Pending. The others have no effect, so all replicas may run "
        "on one node.",
        fix="Set the labelSelector to labels that the intended pods have. A required anti-affinity then needs a node "
        "for each pod, and one more for an update with maxUnavailable: 0.",
        check=_affinity,
    ),
    AuditRule(
        "rollout-stops-all",
        Severity.WARNING,
        "A rolling update leaves a Service without pods",
        finds="The `maxUnavailable` of a rolling update covers all replicas of a workload behind a Service.",
        reason="Every update causes downtime until a new pod is Ready. If the new version never becomes Ready, no "
        "working pod is left.",
        fix="Set strategy.rollingUpdate.maxUnavailable to 0. Where two pods cannot run side by side, as with a "
        "database, a ReadWriteOnce volume or a hostPort, use the strategy Recreate and accept the downtime.",
        check=_rollout,
    ),
    AuditRule(
        "shared-pods",
        Severity.WARNING,
        "A workload selects the pods of another",
        finds="The `spec.selector` of a workload also matches the pod template of another workload.",
        reason="HPAs and `kubectl logs` use that selector, and mix the pods of both. The selector is immutable, so "
        "a later fix means recreating the workload.",
        fix="Add a distinguishing label, such as app.kubernetes.io/component, to the selector and the pod template "
        "of each.",
        check=_shared_pods,
    ),
    AuditRule(
        "single-writer-volume",
        Severity.WARNING,
        "Several pods need one ReadWriteOnce volume",
        finds="A workload mounts a PVC that only one node can attach, and has several replicas or a rolling "
        "update that starts the new pod first. The rolling update is not reported where a `local` or `hostPath` "
        "PersistentVolume keeps both pods on one node.",
        reason="A second pod on another node never starts (Multi-Attach error), so the rollout stalls. On the same "
        "node, two processes write the same files.",
        fix="Run one replica with the strategy Recreate, or move the data to a ReadWriteMany volume or to object "
        f"storage. {PATCH_STRATEGY}",
        check=_single_writer,
    ),
    AuditRule(
        "replicas-reset",
        Severity.WARNING,
        "Both the manifest and an HPA set the replicas",
        finds="A workload has `spec.replicas`, and is also the target of a HorizontalPodAutoscaler or a KEDA "
        "ScaledObject.",
        reason="Each apply scales the workload back to that number, also under peak load, until the HPA reacts.",
        fix="Remove spec.replicas from the workload; the HPA's minReplicas sets the minimum. The next apply can "
        "scale it to 1 until the HPA reacts.",
        check=_fixed_replicas,
    ),
    AuditRule(
        "image-not-pinned",
        Severity.WARNING,
        "An image is not pinned to a version",
        finds="A container's image has no tag or the tag `latest`, and no digest. It is a note for an init "
        "container with a general tool such as `busybox`.",
        reason="Any pod restart may upgrade the application, replicas may run different versions, and a rollback "
        "does not restore the old one.",
        fix="Use the tag or the digest (NAME@sha256:DIGEST) of the version that runs now: another may not read its "
        "data.",
        check=_image,
    ),
)
