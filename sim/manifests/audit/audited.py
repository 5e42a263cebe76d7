"""What the rules look at: the objects of one deployment, indexed so that no rule scans them for each object."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from sim.facts import Facts
from sim.manifests.audit.isolation import Isolation
from sim.manifests.audit.remark import Remark
from sim.manifests.audit.syntax import Syntax, check_syntax
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Service, Workload
from sim.manifests.pods import Pods
from sim.manifests.policies.generators import PolicyGenerators
from sim.manifests.read.chart_values import document_in
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import FieldPath, ManifestSet
from sim.manifests.read.values import entries, labels, mapping, selector
from sim.policies.objects import LabelSelector, Namespace
from sim.servers.discovered.container import Container
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.problems import near

Data = Mapping[str, Plain]


def members(value: Plain | Data, path: FieldPath, *keys: str) -> Iterator[tuple[FieldPath, Data]]:
    """The entries of the list under ``keys`` of ``value``, each with its path; ``path`` is that of ``value``."""
    return (((*path, *keys, index), mapping(member)) for index, member in enumerate(entries(at(value, *keys))))


class Audited:
    def __init__(self, found: ManifestSet, inventory: Inventory | None = None) -> None:
        self.found, self.objects = found, found.objects
        self.inventory = inventory or discover(self.objects)
        self.pods = Pods(self.objects, self.inventory.workloads, found.beyond)
        self._generators = PolicyGenerators(self.objects)
        self._by_kind: dict[str, list[tuple[ObjectId, Data]]] = defaultdict(list)
        self._named: dict[tuple[str, str], dict[str, ObjectId]] = defaultdict(dict)
        for known, data in self.objects.items():
            self._by_kind[known.kind].append((known, data))
            self._named[known.kind, known.name][known.created_in] = known

    def of(self, *kinds: str) -> Iterator[tuple[ObjectId, Data]]:
        return (entry for kind in kinds for entry in self._by_kind.get(kind, ()))

    def named(self, kind: str, name: Plain) -> Mapping[str, ObjectId]:
        """The objects of this kind and name, by namespace."""
        return self._named.get((kind, str(name)), {})

    def absence(self, kind: str, name: Plain) -> str:
        """The words for a missing object; one of that name in another namespace is probably what was meant."""
        other = next(iter(self.named(kind, name)), None)
        return (
            f"{kind} {name} is in namespace {other}, not in this one"
            if other
            else f"{kind} {name} is not in these manifests"
        )

    def absence_facts(self, kind: str, name: Plain) -> Facts:
        """The facts that ``absence`` states."""
        other_namespaces = tuple(self.named(kind, name))
        return Facts(referenced=f"{kind} {name}", values=other_namespaces[:1])

    def unless_generated(self, blocked: Remark, isolated: ObjectId) -> Remark:
        """The remark on a blocked connection, in doubt if ``isolated`` may get policies that no manifest shows."""
        if generator := self._generators.around(isolated):
            fix = f"Check that the NetworkPolicies which {generator} generates allow it. If not, add a rule that does."
            return replace(
                blocked, message=f"{blocked.message}, unless a generated policy allows it", doubtful=True, fix=fix
            )
        return blocked

    def unless_operated(self, absent: Remark, namespace: str, *names: str) -> Remark:
        """The remark on something absent, as a note if an unknown operator may create something of these names."""
        if resource := self.pods.resource_resembling(namespace, *names):
            message = f"{absent.message}, unless the operator of {resource.kind} {resource.name} adds that"
            return replace(absent, message=message, doubtful=True, expected=True, breaks=False)
        return absent

    def may_be_of_a_dependency(self, referring: ObjectId, service: str) -> bool:
        """Whether a chart names a Service that is no typo, and lacks a dependency, which may call its own anything."""
        manifest = self.found.manifests.get(referring)
        if manifest is None or manifest.release is None or not self.found.beyond.charts:
            return False
        lacks_one = any(failure.location.file.parent == manifest.part for failure in self.found.failures)
        return lacks_one and not misspelling_of(service, (name for _, name in self.services))

    def may_be_for_another(self, known: ObjectId, name: str) -> bool:
        """Whether an object that refers to an absent workload may be an add-on to something that is installed apart."""
        part, own = self.found.manifests[known].part, self.pods.workloads
        beside = (
            workload
            for workload in own
            if workload.namespace == known.created_in and self.found.manifests[workload.id].part == part
        )
        is_alone = self.found.assembled and not any(beside)
        siblings = (object_id for object_id, _ in self.of(known.kind) if self.found.manifests[object_id].part == part)
        elsewhere = self.found.beyond.names | self.found.beyond.without_pods
        is_for_a_known_one = any(sibling.name in elsewhere for sibling in siblings)
        return is_alone and not is_for_a_known_one and not near(name, [object_id.name for object_id in own])

    @cached_property
    def templates(self) -> Sequence[Workload]:
        """The workloads whose pods are written out, not those whose pods an operator designs."""
        return [workload for workload in self.pods.workloads if workload.path != ("spec",) or workload.id.kind == "Pod"]

    @cached_property
    def workloads(self) -> Mapping[tuple[str, str, str], Workload]:
        """The workloads, by namespace, kind and name."""
        return {(workload.namespace, workload.id.kind, workload.name): workload for workload in self.pods.workloads}

    def containers(self) -> Iterator[tuple[Workload, Container]]:
        return ((workload, container) for workload in self.templates for container in workload.containers)

    @cached_property
    def services(self) -> Mapping[tuple[str, str], Service]:
        """The Services, by namespace and name, with those that RabbitMQ's operator makes."""
        return {(service.id.created_in, service.id.name): service for service in self.inventory.services}

    @cached_property
    def selecting(self) -> Mapping[ObjectId, tuple[LabelSelector, Sequence[Workload]]]:
        """Each written Service that has a selector, with the workloads that it selects."""
        found = {}
        for known, data in self.of("Service"):
            wanted = selector({"matchLabels": at(data, "spec", "selector")})
            if wanted.match_labels and not is_custom(known) and at(data, "spec", "type") != "ExternalName":
                found[known] = wanted, self.pods.select(known.created_in, wanted)
        return found

    @cached_property
    def without_service(self) -> Sequence[Workload]:
        """The Deployments and StatefulSets that no Service selects."""
        selected = {workload.id for _, workloads in self.selecting.values() for workload in workloads}
        lasting = (workload for workload in self.templates if workload.id.kind in {"Deployment", "StatefulSet"})
        return [workload for workload in lasting if workload.id not in selected]

    @cached_property
    def namespaces(self) -> Mapping[str, Namespace]:
        """The namespaces that the manifests declare, so that their labels are known."""
        return {
            known.name: Namespace.named(known.name, labels(at(data, "metadata", "labels")))
            for known, data in self.of("Namespace")
        }

    @cached_property
    def settings(self) -> Sequence[tuple[ObjectId, FieldPath, FieldPath, Data]]:
        """Each mapping in the objects' specs, also in Helm values that are text: the field to name, and its keys."""

        def below(value: Plain, field: FieldPath, keys: FieldPath) -> Iterator[tuple[FieldPath, FieldPath, Data]]:
            is_in_text = len(field) < len(keys)
            if isinstance(value, str) and keys[-2:] == ("helm", "values"):
                yield from below(document_in(value).data, field, (*keys, ""))
            elif isinstance(value, dict | list):
                yield from [(field, keys, value)] if isinstance(value, dict) else ()
                for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
                    yield from below(inner, field if is_in_text else (*field, key), (*keys, key))

        kinds = (
            object_id
            for object_id in self.objects
            if is_custom(object_id) or object_id.kind in {"StatefulSet", "PersistentVolumeClaim"}
        )
        return [
            (kind, *found) for kind in kinds for found in below(self.objects[kind].get("spec"), ("spec",), ("spec",))
        ]

    @cached_property
    def syntax(self) -> Syntax:
        return check_syntax(self.found)

    @cached_property
    def isolation(self) -> Isolation:
        return Isolation(self.syntax.policies, self.pods, self.namespaces)
