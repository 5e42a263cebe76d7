"""Compares what stands around the workloads: namespaces, autoscalers, budgets, buckets, ingress and monitoring."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sim.facts import Facts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries, mapping, selector
from sim.result import Result, Severity
from sim.servers.container import parse_image
from sim.support.wording import some
from sim.topology.marked_yaml import Plain
from sim.topology.object_id import ObjectId
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair
from sim.verify.checks.documented.rules import Sides, compared

_Object = tuple[ObjectId, Mapping[str, Plain]]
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


def namespace_differences(pairs: Sequence[Pair], sides: Sides) -> Iterator[Result]:
    """One row for each namespace, not for each workload in it."""
    members: dict[tuple[str, str], list[Workload]] = defaultdict(list)
    for pair in pairs:
        members[pair.documented.workload.namespace, pair.found.workload.namespace].append(pair.found.workload)
    for (wanted, given), workloads in members.items():
        own = ObjectId("", "Namespace", given)
        defined = own in sides.found.objects
        place = sides.found.locate(own if defined else workloads[0].id, "metadata", "name")
        names = [each.name for each in workloads]
        evidence = f"in it: {some(names, 4)}"
        extent = dict.fromkeys(names, 1) if len([key for key in members if key[0] == wanted]) > 1 else {}
        yield compared(
            rules.NAMESPACE, own, "namespace", (wanted, given), evidence, place=place, aspect=wanted, extent=extent
        )
        documented, found = _level(sides.documented, wanted), _level(sides.found, given)
        if documented != "none" and defined:
            lacking = _LEVELS.index(documented) - _LEVELS.index(found)
            yield compared(
                rules.POD_SECURITY,
                own,
                "Pod Security level",
                (documented, found),
                same=lacking <= 0,
                place=sides.found.locate(own, "metadata", "labels"),
                mend=f"Label the namespace {_ENFORCE}: {documented}.",
                extent={"levels": max(0, lacking)},
            )


def _level(inventory: Inventory, namespace: str) -> str:
    level = at(inventory.objects.get(ObjectId("", "Namespace", namespace)), "metadata", "labels", _ENFORCE)
    return str(level) if level in _LEVELS else "none"


def availability_differences(pair: Pair, sides: Sides) -> Iterator[Result]:
    workload = pair.found.workload
    for rule, what, find, shown in (
        (rules.AUTOSCALER, "autoscaler", _autoscaler, _scaling),
        (rules.BUDGET, "disruption budget", _budget, _disruptions),
    ):
        wanted, given = find(sides.documented, pair.documented.workload), find(sides.found, workload)
        if wanted is None:
            continue
        if given is None:
            place, mend = sides.found.locate(workload.id), f"Add a {wanted[0].kind} for it."
            both = shown(wanted[1]), "none"
            yield compared(rule, workload.id, what, both, place=place, mend=mend, severity=Severity.ERROR)
        else:
            extent = {
                key: max(0, count - _bounds(given[1]).get(key, count)) for key, count in _bounds(wanted[1]).items()
            }
            both = shown(wanted[1]), shown(given[1])
            yield compared(rule, workload.id, what, both, place=sides.found.locate(given[0], "spec"), extent=extent)


def _bounds(spec: Mapping[str, Plain]) -> dict[str, int]:
    return {
        key: count for key in ("minReplicas", "maxReplicas", "minAvailable") if isinstance(count := spec.get(key), int)
    }


def _specs(inventory: Inventory, kind: str, namespace: str) -> Iterator[_Object]:
    return ((known, mapping(data.get("spec"))) for known, data in inventory.of(kind) if known.created_in == namespace)


def _autoscaler(inventory: Inventory, workload: Workload) -> _Object | None:
    scalers = _specs(inventory, "HorizontalPodAutoscaler", workload.namespace)
    return next((each for each in scalers if at(each[1], "scaleTargetRef", "name") == workload.name), None)


def _budget(inventory: Inventory, workload: Workload) -> _Object | None:
    budgets = (each for each in _specs(inventory, "PodDisruptionBudget", workload.namespace) if "selector" in each[1])
    return next((each for each in budgets if selector(each[1]["selector"]).matches(workload.labels)), None)


def _scaling(spec: Mapping[str, Plain]) -> str:
    targets = {
        str(at(each, "resource", "name")): at(each, "resource", "target", "averageUtilization")
        for each in entries(spec.get("metrics"))
    }
    targets.setdefault("cpu", spec.get("targetCPUUtilizationPercentage"))
    shares = "".join(f", {name} {percent}%" for name, percent in sorted(targets.items()) if percent)
    return f"{spec.get('minReplicas', 1)} to {spec.get('maxReplicas')}{shares}"


def _disruptions(spec: Mapping[str, Plain]) -> str:
    return ", ".join(f"{key} {spec[key]}" for key in ("minAvailable", "maxUnavailable") if key in spec) or "empty"


def surroundings(sides: Sides) -> Iterator[Result]:
    """Often deployed apart from the platform, so their absence is a warning."""
    for what, (kinds, images) in _AROUND.items():
        if any(sides.documented.of(*kinds)):
            running = (parse_image(each.image).name for own in sides.found.workloads for each in own.containers)
            present = any(sides.found.of(*kinds)) or any(name in images for name in running)
            both = "present", "present" if present else "none"
            yield compared(rules.MISSING, what, "deployed", both, severity=Severity.WARNING)


def bucket_differences(sides: Sides) -> Iterator[Result]:
    private = {bucket.name for bucket in sides.topology.object_store.buckets if bucket.policy == "private"}
    for workload in sides.found.workloads:
        for container in workload.containers:
            command = " ".join([parse_image(container.image).name, *(word.text or "" for word in container.words)])
            scripts = [(None, command), *((file, file.text or "") for file in container.files.values())]
            for file, script in scripts:
                for access, bucket in _MADE_PUBLIC.findall(re.sub(r"&&|;", "\n", script)):
                    if bucket in private:
                        place = (
                            sides.found.locate(file.source, "data", file.key)
                            if file and file.source in sides.found.objects and file.source
                            else sides.found.locate(
                                workload.id, *container.path, "args" if "args" in container.spec else "command"
                            )
                        )
                        both = "private", f"anonymous {access}"
                        yield compared(
                            rules.BUCKET, workload.id, f"bucket {bucket}", both, place=place, facts=Facts(bucket=bucket)
                        )
