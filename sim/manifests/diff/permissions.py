"""The permissions that a change of manifests grants or takes away: what roles and bindings give each subject."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from sim.manifests.read.objects import Objects
from sim.manifests.read.values import entries, labels, mapping, selector, texts
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

ANY = "*"
ROLE = "(role)"
_GROUP = "rbac.authorization.k8s.io"


@dataclass(frozen=True, slots=True, order=True)
class Grant:
    """One verb on one kind of resource; ``*`` stands for all. ``namespace`` is ``*`` for the whole cluster.

    ``resource`` may be a URL path. ``name`` limits the grant to one object. A role that is not in the manifests is one
    grant: its ``verb`` is ``ROLE``, its ``resource`` the role.
    """

    subject: str
    namespace: str
    resource: str
    group: str
    verb: str
    name: str = ANY

    def covers(self, other: Grant) -> bool:
        """Whether this grant includes ``other``, which has the same subject."""
        pairs = [(self.namespace, other.namespace), (self.verb, other.verb), (self.name, other.name)]
        return self._covers_resource(other) and all(own in (ANY, another) for own, another in pairs)

    def _covers_resource(self, other: Grant) -> bool:
        """A wildcard for resources allows no URL, and a URL may end in one of its own."""
        if self.resource.startswith("/") and other.resource.startswith("/"):
            within = self.resource.endswith(ANY) and other.resource.startswith(self.resource[:-1])
            return within or self.resource == other.resource
        if self.resource.startswith("/") or other.resource.startswith("/"):
            return False
        return self.resource in (ANY, other.resource) and self.group in (ANY, other.group)


def permission_changes(old: Objects, new: Objects) -> tuple[tuple[Grant, ...], tuple[Grant, ...]]:
    """The grants that only ``new`` has, and those that only ``old`` has."""
    before = _grants(old)
    after = _grants(new)
    return _beyond(after, before), _beyond(before, after)


def _beyond(some: Mapping[str, set[Grant]], others: Mapping[str, set[Grant]]) -> tuple[Grant, ...]:
    """The grants of ``some`` that no grant in ``others`` covers."""
    found = []
    for subject, grants in some.items():
        theirs = others.get(subject, set())
        wide = [held for held in theirs if ANY in (held.namespace, held.group, held.verb) or ANY in held.resource]
        for grant in grants - theirs:
            is_covered = replace(grant, name=ANY) in theirs or any(held.covers(grant) for held in wide)
            if not is_covered:
                found.append(grant)
    return tuple(sorted(found))


def _grants(objects: Objects) -> dict[str, set[Grant]]:
    """Subject → its grants."""
    grants: dict[str, set[Grant]] = defaultdict(set)
    roles = {known: data for known, data in objects.items() if known.kind in {"Role", "ClusterRole"}}
    for known, binding in objects.items():
        if known.kind not in {"RoleBinding", "ClusterRoleBinding"}:
            continue
        namespace = known.created_in if known.kind == "RoleBinding" else ANY
        reference = mapping(binding.get("roleRef"))
        role = ObjectId(
            known.namespace if reference.get("kind") == "Role" else "",
            str(reference.get("kind")),
            str(reference.get("name")),
            _GROUP,
        )
        for subject in map(mapping, entries(binding.get("subjects"))):
            name = _subject(subject, known.namespace)
            if role in roles:
                grants[name].update(_grants_of(name, namespace, _rules(roles[role], roles)))
            else:
                grants[name].add(
                    Grant(subject=name, namespace=namespace, resource=f"{role.kind} {role.name}", group="", verb=ROLE)
                )
    return grants


def _subject(subject: Mapping[str, Plain], namespace: str) -> str:
    kind = subject.get("kind")
    name = subject.get("name")
    return f"{kind} {subject.get('namespace') or namespace}/{name}" if kind == "ServiceAccount" else f"{kind} {name}"


def _grants_of(subject: str, namespace: str, rules: Iterable[Mapping[str, Plain]]) -> Iterator[Grant]:
    for rule in rules:
        resources = [
            (resource, group) for group in texts(rule.get("apiGroups")) for resource in texts(rule.get("resources"))
        ]
        resources += [(url if url != ANY else "/*", "") for url in texts(rule.get("nonResourceURLs"))]
        for resource, group in resources:
            for verb in texts(rule.get("verbs")):
                for name in texts(rule.get("resourceNames")) or [ANY]:
                    yield Grant(
                        subject=subject, namespace=namespace, resource=resource, group=group, verb=verb, name=name
                    )


def _rules(role: Mapping[str, Plain], roles: Mapping[ObjectId, Mapping[str, Plain]]) -> Iterator[Mapping[str, Plain]]:
    """The rules of ``role``; for an aggregated one those of the roles that it selects, as in a cluster."""
    selectors = entries(mapping(role.get("aggregationRule")).get("clusterRoleSelectors"))
    if not selectors:
        yield from map(mapping, entries(role.get("rules")))
    for aggregated in map(selector, selectors):
        for known, other in roles.items():
            theirs = labels(mapping(other.get("metadata")).get("labels"))
            if known.kind == "ClusterRole" and other is not role and aggregated.matches(theirs):
                yield from map(mapping, entries(other.get("rules")))
