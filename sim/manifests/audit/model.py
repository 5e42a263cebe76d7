"""The input and the findings of an audit."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property

from sim.manifests.read.budgets import fewest_replicas
from sim.manifests.read.objects import ObjectId, Objects
from sim.manifests.read.values import entries, labels, mapping
from sim.topology.marked_yaml import Plain
from sim.topology.policy.loading import Manifests
from sim.topology.policy.objects import LabelSelector
from sim.topology.policy.workloads import WORKLOADS


class Severity(StrEnum):
    ERROR = "error"
    """It will not work, or an API server refuses it."""
    WARNING = "warning"
    """It works until something happens, or depends on something that is not in these manifests."""


@dataclass(frozen=True, slots=True)
class Remark:
    """``near`` is text in the object's manifest, to find the line."""

    subject: ObjectId
    message: str
    near: str = ""


@dataclass(frozen=True, slots=True)
class Rule:
    """``title`` says what is wrong."""

    name: str
    severity: Severity
    title: str
    check: Callable[[Audited], Iterator[Remark]]


@dataclass(frozen=True, slots=True)
class PodTemplate:
    """The pods of one workload. ``replicas`` are those that it usually has."""

    owner: ObjectId
    replicas: int
    labels: Mapping[str, str]
    spec: Mapping[str, Plain]

    @property
    def namespace(self) -> str:
        return self.owner.created_in

    @property
    def containers(self) -> Sequence[Mapping[str, Plain]]:
        return [mapping(each) for key in ("initContainers", "containers") for each in entries(self.spec.get(key))]

    @property
    def running_containers(self) -> Sequence[Mapping[str, Plain]]:
        """The containers that run as long as the pod."""
        initial = map(mapping, entries(self.spec.get("initContainers")))
        return [
            *(each for each in initial if each.get("restartPolicy") == "Always"),
            *map(mapping, entries(self.spec.get("containers"))),
        ]


@dataclass(frozen=True)
class Audited:
    """``written_namespaces`` are those in the source files, before kustomize changed any."""

    objects: Objects
    manifests: Manifests
    written_namespaces: frozenset[str]

    def of(self, *kinds: str) -> Iterator[tuple[ObjectId, Mapping[str, Plain]]]:
        return ((known, data) for known, data in self.objects.items() if known.kind in kinds)

    def names(self, *kinds: str) -> set[tuple[str, str]]:
        """Namespace and name of each object of these kinds."""
        return {(known.created_in, known.name) for known, _ in self.of(*kinds)}

    def made_by_operator(self, namespace: str, pods: LabelSelector) -> bool:
        """Whether a label has the name of a custom resource in that namespace: its operator makes such pods."""
        wanted = {value for _, value in pods.match_labels}
        return any(
            known.name in wanted and "." in known.group and not known.group.endswith("k8s.io")
            for known in self.objects
            if known.created_in == namespace
        )

    @cached_property
    def templates(self) -> Sequence[PodTemplate]:
        scaled = fewest_replicas(self.objects)
        found = []
        for known, data in self.of(*WORKLOADS):
            template: Plain = dict(data)
            for part in WORKLOADS[known.kind].template:
                template = mapping(template).get(part)
            metadata, spec = mapping(mapping(template).get("metadata")), mapping(mapping(template).get("spec"))
            written = mapping(data.get("spec")).get("replicas", 1) if WORKLOADS[known.kind].replicated else 1
            replicas = scaled.get(
                (known.created_in, known.kind, known.name), written if isinstance(written, int) else 1
            )
            found.append(PodTemplate(known, replicas, labels(metadata.get("labels")), spec))
        return found
