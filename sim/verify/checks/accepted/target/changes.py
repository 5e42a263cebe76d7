"""What applying would change on the target, or be rejected for."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from sim.facts import Facts
from sim.manifests.audit.answers import causes
from sim.manifests.audit.rules.services import ingress_paths
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.objects import Objects
from sim.manifests.target.model import Placement, ScaledBy, Target, hpa_bounds
from sim.manifests.target.reading import is_canary
from sim.manifests.target.stripping import DEFAULT_CLASS
from sim.manifests.workloads import WORKLOADS
from sim.not_checked import NotChecked
from sim.result import Result, Rule, Severity
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at, entries
from sim.support.wording import counted, listed, plural
from sim.verify.checks.accepted.target import rules
from sim.verify.checks.accepted.target.applied import Applied, not_checked

_IF_SCALED_BY_HAND = (
    "Unless you mean to lower it, set the replicas to the number that runs. To let sim tell, save the target with "
    "kubectl's --show-managed-fields."
)


class _Route(NamedTuple):
    ingress: ObjectId
    controller: str
    host: str
    path: str


class _Reference(NamedTuple):
    """A field that names a class. The ``name`` is None for the default class."""

    subject: ObjectId
    path: FieldPath
    kind: str
    name: Plain


def change_results(target: Target, applied: Applied) -> Iterator[Result]:
    """The results that need no API server."""
    references = list(_references(target, applied))
    unlisted = [each.kind for each in references if not target.lists(each.kind) and not _is_met(each, target, applied)]
    for rule, failures, kinds in (
        (rules.LOWERS_REPLICAS, _lowered_replicas(target, applied), ["Deployment"]),
        (rules.HOST_TAKEN, _taken_hosts(target, applied), ["Ingress"] if applied.of("Ingress") else []),
        (rules.CLASS_MISSING, _missing_classes(target, applied, references), unlisted),
        (rules.API_MISSING, _missing_apis(target, applied), ["APIService"]),
    ):
        yield from list(failures) or [_without_failure(rule, [kind for kind in kinds if not target.lists(kind)])]


def rejection_results(target: Target, applied: Applied, placement: Placement) -> Iterator[Result]:
    for known, words in placement.rejected.items():
        for message, path, facts in causes(words, applied.objects[known]):
            yield applied.failed(rules.APPLY_REJECTED, known, path, message, aspect=facts.field, facts=facts)
    if not placement.rejected:
        yield _without_failure(rules.APPLY_REJECTED, [] if target.lists("Deployment") else ["Deployment"])


def _without_failure(rule: Rule, unlisted: list[str]) -> Result:
    if unlisted:
        return not_checked(
            rule, NotChecked.NO_ACCESS, f"The target does not say which {listed(map(plural, unlisted))} it has."
        )
    return rule.passed("", f"Not found: {rule.title[0].lower()}{rule.title[1:]}")


def _lowered_replicas(target: Target, applied: Applied) -> Iterator[Result]:
    scaled = hpa_bounds({**target.objects, **applied.objects})
    for known, data in applied.of("Deployment", "StatefulSet").items():
        wanted, running = at(data, "spec", "replicas"), at(target.objects.get(known), "spec", "replicas")
        if not (isinstance(wanted, int) and isinstance(running, int) and wanted < running):
            continue
        severity, why, fix = Severity.ERROR, "", rules.LOWERS_REPLICAS.fix
        if known in scaled:
            severity, why = Severity.WARNING, ", until its HPA scales it up again"
        elif target.scaled_by.get(known) is ScaledBy.DEPLOYMENT:
            severity, why = Severity.NOTE, ", which the last deployment has set"
        elif target.scaled_by.get(known) is ScaledBy.UNKNOWN:
            severity, why, fix = Severity.WARNING, ", from the last release or scaled by hand", _IF_SCALED_BY_HAND
        message = f"applying sets replicas to {wanted}, and the target has {counted(running, 'replica')}{why}"
        facts = Facts(replicas_of=(str(known),))
        yield applied.failed(
            rules.LOWERS_REPLICAS, known, ("spec", "replicas"), message, severity=severity, facts=facts, fix=fix
        )


def _routes(ingresses: Objects) -> Iterator[tuple[_Route, FieldPath]]:
    for known, data in ingresses.items():
        controller = str(at(data, "spec", "ingressClassName") or "")
        for where, host, route in ingress_paths(data):
            if host and not is_canary(data):
                yield _Route(known, controller, str(host), str(route.get("path") or "/")), where


def _taken_hosts(target: Target, applied: Applied) -> Iterator[Result]:
    """Within one deployment the audit compares the routes, and applying changes nothing for one that is there."""
    there = {route for route, _ in _routes(target.of("Ingress"))}
    afterwards = [route for route, _ in _routes(target.of("Ingress") | applied.of("Ingress"))]
    conflicts = [
        (severity, route, where, other)
        for route, where in _routes(applied.of("Ingress"))
        for other in afterwards
        if route not in there and (severity := _conflict(route, other))
        if not applied.are_together(route.ingress, other.ingress)
    ]
    mildest_first = sorted(conflicts, key=lambda conflict: -conflict[0].rank)
    worst = {(conflict[1].ingress, conflict[1].host): conflict for conflict in mildest_first}
    for severity, route, where, other in worst.values():
        message = f"{other.ingress} already has {other.host}{other.path}"
        yield applied.failed(rules.HOST_TAKEN, route.ingress, where, message, aspect=route.host, severity=severity)


def _conflict(route: _Route, other: _Route) -> Severity | None:
    """Without a class, either may be the default controller's."""
    if route.host != other.host or len({route.controller, other.controller} - {""}) > 1:
        return None
    if route.ingress.namespace == other.ingress.namespace:
        return Severity.WARNING if route.path == other.path else None
    return Severity.ERROR if (route.path, route.controller) == (other.path, other.controller) else Severity.WARNING


def _references(target: Target, applied: Applied) -> Iterator[_Reference]:
    """Storage is needed only for what the target does not have yet."""
    for known, data in applied.objects.items():
        if known.kind == "Ingress" and (name := at(data, "spec", "ingressClassName")):
            yield _Reference(known, ("spec", "ingressClassName"), "IngressClass", name)
        if known.kind in WORKLOADS:
            path = (*WORKLOADS[known.kind].template, "spec")
            for field, kind in (("priorityClassName", "PriorityClass"), ("runtimeClassName", "RuntimeClass")):
                if (name := at(data, *path, field)) and not str(name).startswith("system-"):
                    yield _Reference(known, (*path, field), kind, name)
        claims: dict[FieldPath, Plain] = {(): data} if known.kind == "PersistentVolumeClaim" else {}
        for index, template in enumerate(entries(at(data, "spec", "volumeClaimTemplates"))):
            claims["spec", "volumeClaimTemplates", index] = template
        for where, claim in claims.items():
            name = at(claim, "spec", "storageClassName")
            if known not in target.objects and name != "" and not at(claim, "spec", "volumeName"):
                yield _Reference(known, (*where, "spec", "storageClassName"), "StorageClass", name)


def _is_met(reference: _Reference, target: Target, applied: Applied) -> bool:
    """A free PersistentVolume that was created by hand needs no StorageClass."""
    classes = target.of(reference.kind) | applied.of(reference.kind)
    names: list[Plain] = [known.name for known in classes]
    if any(at(data, "metadata", "annotations", DEFAULT_CLASS) == "true" for data in classes.values()):
        names.append(None)
    if reference.kind == "StorageClass":
        volumes = (target.of("PersistentVolume") | applied.of("PersistentVolume")).values()
        free = (each for each in volumes if at(each, "spec", "claimRef", "name") in (None, reference.subject.name))
        names += (at(volume, "spec", "storageClassName") or None for volume in free)
    return reference.name in names


def _missing_classes(target: Target, applied: Applied, references: list[_Reference]) -> Iterator[Result]:
    for reference in references:
        subject, path, kind, name = reference
        if target.lists(kind) and not _is_met(reference, target, applied):
            others = listed(known.name for known in target.of(kind))
            # Some ingress controllers work without an IngressClass.
            is_likely = applied.may_have_more or (kind == "IngressClass" and not others)
            missing = f"{kind} {name}" if name else f"default {kind}"
            yield applied.failed(
                rules.CLASS_MISSING,
                subject,
                path,
                f"the target has no {missing}; it has {others or 'none'}",
                aspect=missing,
                severity=Severity.WARNING if is_likely else Severity.ERROR,
                facts=Facts(referenced=missing),
            )


def _missing_apis(target: Target, applied: Applied) -> Iterator[Result]:
    """An APIService is named VERSION.GROUP. The API server has one for each API, its own included."""
    served = {known.name for known in (*target.of("APIService"), *applied.of("APIService"))}
    defined = {str(at(data, "spec", "group")) for data in applied.of("CustomResourceDefinition").values()}
    for known, data in applied.objects.items() if target.of("APIService") else ():
        api_version = str(data.get("apiVersion"))
        if (
            known.group
            and known.group not in defined
            and f"{api_version.rpartition('/')[2]}.{known.group}" not in served
        ):
            others = listed(name.partition(".")[0] for name in served if name.partition(".")[2] == known.group)
            yield applied.failed(
                rules.API_MISSING,
                known,
                ("apiVersion",),
                f"the target does not serve {api_version}" + (f", only {others}" if others else ""),
                severity=Severity.WARNING if applied.may_have_more and not others else Severity.ERROR,
                facts=Facts(api_version=api_version),
            )
