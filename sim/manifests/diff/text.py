"""Prints what a change of manifests changes, for a terminal of 80 columns."""

from __future__ import annotations

import difflib
import json
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from sim.manifests.diff.budgets import BudgetChange
from sim.manifests.diff.changes import ManifestChanges, ObjectChange
from sim.manifests.diff.connections import PolicyConnection
from sim.manifests.diff.fields import FieldChange
from sim.manifests.diff.permissions import ANY, ROLE, Grant
from sim.manifests.diff.updates import RefusedUpdate
from sim.manifests.read.budgets import Budget
from sim.policies.places import by_namespace, listed, split_place
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.wrapping import wrapped

_SHOWN_VALUE = 200
_SHOWN_LINES = 20
_MANY, _FEW = 6, 3


def changes_text(changes: ManifestChanges) -> str:
    sections = (
        ("Updates that will be rejected", _refusal_lines(changes.refused)),
        ("Objects", _objects(changes.objects)),
        ("Connections opened", _connections(changes.connections.opened, changes.connections.places)),
        ("Connections closed", _connections(changes.connections.closed, changes.connections.places)),
        ("Permissions granted", _grants(changes.granted)),
        ("Permissions revoked", _grants(changes.revoked)),
        ("PodDisruptionBudgets", map(_budget, changes.budgets)),
        ("Notes", map(wrapped, changes.notes)),
    )
    lines = [_summary(changes)]
    for title, section in sections:
        found = list(section)
        if found:
            lines += ["", title, *found]
    return "\n".join(lines) + "\n"


def _summary(changes: ManifestChanges) -> str:
    new = sum(change.old is None for change in changes.objects)
    gone = sum(change.new is None for change in changes.objects)
    changed = len(changes.objects) - new - gone
    refused = len({refusal.object for refusal in changes.refused})
    verdict = f"; {refused} rejected" if refused else ""
    verdict += f"; API server {changes.server}" if changes.server else ""
    return f"{changed} changed, {new} new, {gone} removed, {changes.unchanged} unchanged{verdict}"


def _refusal_lines(refused: Iterable[RefusedUpdate]) -> Iterator[str]:
    for refusal in refused:
        yield wrapped(f"! {refusal.object}: {refusal.message}")
        yield f"      {refusal.file}:{refusal.line}"


def _objects(changes: Sequence[ObjectChange]) -> Iterator[str]:
    """New and removed objects by kind, then changed ones: those with the same changes together."""
    yield from _object_lines("+", [change.new for change in changes if change.new and not change.old])
    yield from _object_lines("-", [change.old for change in changes if change.old and not change.new])
    alike: dict[str, list[ObjectChange]] = defaultdict(list)
    for change in changes:
        if change.old and change.new:
            renamed = change.new.name if change.old != change.new else ""
            alike[f"{renamed}{change.fields}"].append(change)
    for members in alike.values():
        yield from _object_lines("~", [change.old for change in members if change.old])
        if members[0].new and members[0].old != members[0].new:
            yield f"      now {members[0].new.name}"
        for field in members[0].fields:
            yield from _field(field)


def _object_lines(sign: str, objects: Iterable[ObjectId]) -> Iterator[str]:
    names: dict[str, list[str]] = defaultdict(list)
    for object_id in objects:
        names[object_id.kind].append(
            f"{object_id.namespace}/{object_id.name}" if object_id.namespace else object_id.name
        )
    for kind, members in names.items():
        yield wrapped(f"{sign} {kind} {listed(members) if '/' in members[0] else ', '.join(members)}")


def _field(change: FieldChange) -> Iterator[str]:
    old = _shown(change.old)
    new = _shown(change.new)
    if "\n" in f"{change.old}{change.new}" and isinstance(change.old, str) and isinstance(change.new, str):
        yield f"      {change.path}"
        compared = difflib.unified_diff(change.old.splitlines(), change.new.splitlines(), lineterm="", n=0)
        lines = [line for line in compared if not line.startswith(("---", "+++", "@@"))]
        yield from (f"        {_clip(line)}" for line in lines[:_SHOWN_LINES])
        if change.old == change.new:
            yield "        only a redacted value differs"
        if len(lines) > _SHOWN_LINES:
            yield f"        … {len(lines) - _SHOWN_LINES} more lines"
        return
    text = f"{change.path}: {old} → {new}"
    if change.old is None:
        text = f"{change.path}: {new} (new)"
    elif change.new is None:
        text = f"{change.path}: {old} (removed)"
    yield wrapped(text, " " * 6, " " * 8)


def _shown(value: Plain) -> str:
    return _clip(value if isinstance(value, str) and value.strip() else json.dumps(value, ensure_ascii=False))


def _clip(text: str) -> str:
    return text if len(text) <= _SHOWN_VALUE else f"{text[:_SHOWN_VALUE]}…"


def _connections(connections: Iterable[PolicyConnection], places: Collection[str]) -> Iterator[str]:
    """Destinations that the same sources reach on the same ports share a line."""
    members = by_namespace(places)
    sources: dict[tuple[str, str], set[str]] = defaultdict(set)
    for connection in connections:
        sources[connection.destination, connection.port].add(connection.source)
    alike: dict[tuple[str, str], list[str]] = defaultdict(list)
    for (destination, port), reaching in sources.items():
        alike[port, _sources(reaching, destination, members)].append(destination)
    lines: dict[tuple[tuple[str, ...], str], list[str]] = defaultdict(list)
    for (port, description), destinations in alike.items():
        lines[tuple(destinations), description].append(port)
    for (reached, description), ports in sorted(lines.items()):
        yield wrapped(f"to {listed(reached)}, {', '.join(ports)}: from {description}")


def _sources(reaching: Collection[str], destination: str, members: Mapping[str, Collection[str]]) -> str:
    """The sources, by namespace; where they are nearly all of a namespace, the others are named instead."""
    description = []
    for namespace, names in by_namespace(sorted(reaching)).items():
        others = sorted({*members[namespace]} - {*names, destination})
        if namespace and len(names) >= _MANY and len(others) <= _FEW:
            but = f" but {', '.join(split_place(other)[1] for other in others)}" if others else ""
            description.append(f"all of {namespace}{but}")
        else:
            description.append(listed(names))
    return "; ".join(description)


def _grants(grants: Iterable[Grant]) -> Iterator[str]:
    """A line for each subject and namespace; resources with the same verbs together."""
    verbs: dict[tuple[str, str], dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for grant in grants:
        resource = f"{grant.resource}.{grant.group}" if grant.group else grant.resource
        resource += "" if grant.name == ANY else f" {grant.name}"
        verbs[grant.subject, grant.namespace][resource].append(grant.verb)
    for (subject, namespace), resources in verbs.items():
        alike: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for resource, allowed in resources.items():
            alike[tuple(allowed)].append(resource)
        where = "everywhere" if namespace == ANY else f"in {namespace}"
        description = "; ".join(
            ", ".join(names) if allowed == (ROLE,) else f"{', '.join(allowed)} {', '.join(names)}"
            for allowed, names in alike.items()
        )
        yield wrapped(f"{subject} {where}: {description}")


def _budget(change: BudgetChange) -> str:
    blocks = change.new is not None and change.new.pods > 0 and change.new.evictable == 0
    advice = ": a drain of their nodes never ends" if blocks else ""
    return wrapped(f"{change.name}: {_evictable(change.old)} → {_evictable(change.new)}{advice}")


def _evictable(budget: Budget | None) -> str:
    return "no PDB" if budget is None else f"{budget.evictable} of {budget.pods} pods may be evicted"
