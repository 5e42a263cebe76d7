"""Compares what stands around the workloads: namespaces, autoscalers, budgets, buckets, ingress and monitoring."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import NamedTuple

from sim.facts import Facts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.scaling import replica_obstacle
from sim.manifests.read.autoscalers import SCALED_OBJECT, autoscalers
from sim.manifests.read.budgets import budget_over
from sim.manifests.read.values import entries, mapping, selector
from sim.result import Place, Result, Severity
from sim.servers.discovered.container import Container, Value, parse_image, text_of
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.wording import some
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair
from sim.verify.checks.documented.rules import Sides, compared

_ENFORCE = "pod-security.kubernetes.io/enforce"
_LEVELS = ("none", "privileged", "baseline", "restricted")
# What it is → the kinds of objects that provide it, and the images that do.
_AROUND = {
    "Ingress": (("IngressRoute", "Ingress", "HTTPRoute"), ()),
    "Prometheus": (("Prometheus",), ("prometheus",)),
    "Alertmanager": (("Alertmanager",), ("alertmanager",)),
}
AROUND_IMAGES = frozenset(image for _, images in _AROUND.values() for image in images)
_MADE_PUBLIC = re.compile(
    r"""^[^#\n]*?\bmc\s+(?:anonymous|policy)\s+(?:set\s+)?(download|upload|public)\s+["']?[\w${}-]+/([a-z0-9.-]+)""",
    re.MULTILINE,
)


class _Object(NamedTuple):
    id: ObjectId
    spec: Mapping[str, Plain]


def namespace_differences(pairs: Sequence[Pair], sides: Sides) -> Iterator[Result]:
    """Compares names and Pod Security levels, in one row for each namespace and not for each workload in it."""
    members: dict[tuple[str, str], list[Workload]] = defaultdict(list)
    for pair in pairs:
        members[pair.documented.workload.namespace, pair.found.workload.namespace].append(pair.found.workload)
    counterparts = Counter(documented for documented, _ in members)
    for (documented, found), workloads in members.items():
        subject = ObjectId("", "Namespace", found)
        is_defined = subject in sides.found.objects
        is_split = counterparts[documented] > 1
        names = [workload.name for workload in workloads]
        yield compared(
            rules.NAMESPACE,
            subject,
            "namespace",
            (documented, found),
            f"in it: {some(names, 4)}",
            place=sides.found.locate(subject if is_defined else workloads[0].id, "metadata", "name"),
            aspect=documented,
            extent=dict.fromkeys(names, 1) if is_split else {},
        )
        documented_level = _level(sides.documented, documented)
        if is_defined and documented_level != "none":
            yield _pod_security(subject, documented_level, sides)


def _pod_security(namespace: ObjectId, documented_level: str, sides: Sides) -> Result:
    found_level = _level(sides.found, namespace.name)
    lacking = _LEVELS.index(documented_level) - _LEVELS.index(found_level)
    return compared(
        rules.POD_SECURITY,
        namespace,
        "Pod Security level",
        (documented_level, found_level),
        same=lacking <= 0,
        place=sides.found.locate(namespace, "metadata", "labels"),
        fix=f"Label the namespace {_ENFORCE}: {documented_level}.",
        extent={"levels": max(0, lacking)},
    )


def _level(inventory: Inventory, namespace: str) -> str:
    level = at(inventory.objects.get(ObjectId("", "Namespace", namespace)), "metadata", "labels", _ENFORCE)
    return str(level) if level in _LEVELS else "none"


def availability_differences(pair: Pair, sides: Sides) -> Iterator[Result]:
    """Compares a workload's HPA and its PDB, where the topology gives it one."""
    workload = pair.found.workload
    for rule, what, find, describe in (
        (rules.AUTOSCALER, "autoscaler", _autoscaler, _scaling),
        (rules.BUDGET, "disruption budget", _budget, _disruptions),
    ):
        documented, found = find(sides.documented, pair.documented.workload), find(sides.found, workload)
        if documented is None:
            continue
        caveat = _caveat(documented, pair, sides)
        if found is None:
            yield compared(
                rule,
                workload.id,
                what,
                (describe(documented.spec), "none"),
                place=sides.found.locate(workload.id),
                fix=f"Add a {documented.id.kind} for it.{caveat}",
                severity=Severity.ERROR,
            )
        else:
            yield compared(
                rule,
                workload.id,
                what,
                (describe(documented.spec), describe(found.spec)),
                place=sides.found.locate(found.id, "spec"),
                extent=_shortfalls(_bounds(documented.spec), _bounds(found.spec)),
                facts=Facts.about(replicas_of=[found.id]) if rule is rules.AUTOSCALER else Facts(),
                fix=f"{rule.fix}{caveat}",
            )


def _caveat(documented: _Object, pair: Pair, sides: Sides) -> str:
    """What the workload needs before it gets the documented HPA or PDB. It begins with a space, or is empty."""
    workload = pair.found.workload
    is_pdb = documented.id.kind == "PodDisruptionBudget"
    if is_pdb and budget_over(documented.spec, workload.replicas).evictable:
        return ""
    if obstacle := replica_obstacle(sides.found, workload):
        return f" With {obstacle.what} it cannot simply run more pods: change that first, or update the topology."
    if is_pdb:
        return f" First run the documented {pair.documented.workload.replicas} replicas, or the PDB blocks drains."
    if at(sides.found.objects[workload.id], "spec", "replicas") is not None:
        return " Remove the workload's spec.replicas."
    return ""


def _shortfalls(documented: Mapping[str, int], found: Mapping[str, int]) -> dict[str, int]:
    return {key: max(0, count - found.get(key, count)) for key, count in documented.items()}


def _bounds(spec: Mapping[str, Plain]) -> dict[str, int]:
    return {
        key: count for key in ("minReplicas", "maxReplicas", "minAvailable") if isinstance(count := spec.get(key), int)
    }


def _specs(inventory: Inventory, kind: str, namespace: str) -> Iterator[_Object]:
    for object_id, data in inventory.of(kind):
        if object_id.created_in == namespace:
            yield _Object(object_id, mapping(data.get("spec")))


def _autoscaler(inventory: Inventory, workload: Workload) -> _Object | None:
    hpas = _specs(inventory, "HorizontalPodAutoscaler", workload.namespace)
    hpas = chain(hpas, _hpas_of_keda(inventory, workload.namespace))
    return next((hpa for hpa in hpas if at(hpa.spec, "scaleTargetRef", "name") == workload.name), None)


def _hpas_of_keda(inventory: Inventory, namespace: str) -> Iterator[_Object]:
    """Yields each ScaledObject with the spec of the HPA that KEDA makes of it."""
    for scaled in autoscalers(dict(inventory.of(SCALED_OBJECT))):
        if scaled.id.created_in != namespace:
            continue
        metrics: list[Plain] = []
        for trigger in entries(at(inventory.objects[scaled.id], "spec", "triggers")):
            if at(trigger, "type") in ("cpu", "memory"):
                target: Plain = {"averageUtilization": at(trigger, "metadata", "value")}
                metrics.append({"resource": {"name": at(trigger, "type"), "target": target}})
        bounds: dict[str, Plain] = {"minReplicas": scaled.fewest, "maxReplicas": scaled.most}
        yield _Object(scaled.id, {**bounds, "scaleTargetRef": {"name": scaled.target[2]}, "metrics": metrics})


def _budget(inventory: Inventory, workload: Workload) -> _Object | None:
    pdbs = (pdb for pdb in _specs(inventory, "PodDisruptionBudget", workload.namespace) if "selector" in pdb.spec)
    return next((pdb for pdb in pdbs if selector(pdb.spec["selector"]).matches(workload.labels)), None)


def _scaling(spec: Mapping[str, Plain]) -> str:
    targets = {
        str(at(metric, "resource", "name")): at(metric, "resource", "target", "averageUtilization")
        for metric in entries(spec.get("metrics"))
    }
    targets.setdefault("cpu", spec.get("targetCPUUtilizationPercentage"))
    shares = "".join(f", {name} {percent}%" for name, percent in sorted(targets.items()) if percent)
    return f"{spec.get('minReplicas', 1)} to {spec.get('maxReplicas')}{shares}"


def _disruptions(spec: Mapping[str, Plain]) -> str:
    return ", ".join(f"{key} {spec[key]}" for key in ("minAvailable", "maxUnavailable") if key in spec) or "empty"


def surroundings(sides: Sides) -> Iterator[Result]:
    """Looks for the documented ingress and monitoring. They are often deployed apart, so their absence is a warning."""
    containers = (container for workload in sides.found.workloads for container in workload.containers)
    running_images = {parse_image(container.image).name for container in containers}
    for what, (kinds, images) in _AROUND.items():
        if any(sides.documented.of(*kinds)):
            is_present = any(sides.found.of(*kinds)) or not running_images.isdisjoint(images)
            both = "present", "present" if is_present else "none"
            yield compared(rules.MISSING, what, "deployed", both, severity=Severity.WARNING)


def bucket_differences(sides: Sides) -> Iterator[Result]:
    """Finds commands and mounted scripts that open a bucket which the topology calls private."""
    private = {bucket.name for bucket in sides.topology.object_store.buckets if bucket.policy == "private"}
    for workload in sides.found.workloads:
        for container in workload.containers:
            for file, access, bucket in _opened_buckets(container):
                if bucket in private:
                    yield compared(
                        rules.BUCKET,
                        workload.id,
                        f"bucket {bucket}",
                        ("private", f"anonymous {access}"),
                        place=_script_place(workload, container, file, sides.found),
                        facts=Facts(bucket=bucket),
                    )


def _opened_buckets(container: Container) -> Iterator[tuple[Value | None, str, str]]:
    """The file (None for the command), the access and the bucket of each ``mc anonymous set``."""
    command = " ".join([parse_image(container.image).name, *map(text_of, container.words)])
    for file, script in ((None, command), *((file, text_of(file)) for file in container.files.values())):
        for access, bucket in _MADE_PUBLIC.findall(re.sub(r"&&|;", "\n", script)):
            yield file, access, bucket


def _script_place(workload: Workload, container: Container, file: Value | None, inventory: Inventory) -> Place:
    if file and file.source and file.source in inventory.objects:
        return inventory.locate(file.source, "data", file.key)
    return inventory.locate(workload.id, *container.path, "args" if "args" in container.spec else "command")
