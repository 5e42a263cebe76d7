"""Reads what decides how a workload can be scaled, updated and reached."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from sim.manifests.discover.model import Traits, Workload
from sim.manifests.policies.generators import PolicyGenerators
from sim.manifests.policies.kinds import decides_elsewhere
from sim.manifests.read.budgets import forbids_eviction
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import entries, mapping, selector, texts
from sim.policies.objects import LabelSelector
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import at

_SHARED_ACCESS_MODES = frozenset({"ReadWriteMany", "ReadOnlyMany"})
_SYSTEM_PATH = re.compile(r"/(?:$|(?:dev|etc|lib|proc|run|sys|tmp|usr|var/log|var/run)(?:/|$))")
_ADDED_LABEL = re.compile(r":|^io\.(?:cilium|kubernetes)\.|istio\.io/|pod-name$|pod-index$")
_REQUIRED_ANTI_AFFINITY = ("affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")


class TraitReader:
    """Indexes the objects around the workloads once, so that none has to scan them."""

    def __init__(self, objects: Objects) -> None:
        self._generators = PolicyGenerators(objects)
        self._shared_pvcs: set[tuple[str, str]] = set()
        self._never_evicted: dict[str, list[LabelSelector]] = defaultdict(list)
        self._foreign_selectors: dict[ObjectId, Mapping[str, Plain]] = {}
        for object_id, data in objects.items():
            spec, selects = mapping(data.get("spec")), at(data, "spec", "selector")
            if object_id.kind == "PersistentVolumeClaim" and _SHARED_ACCESS_MODES & set(texts(spec.get("accessModes"))):
                self._shared_pvcs.add((object_id.created_in, object_id.name))
            elif object_id.kind == "PodDisruptionBudget" and forbids_eviction(spec) and selects is not None:
                self._never_evicted[object_id.created_in].append(selector(selects))
            elif decides_elsewhere(object_id.kind, object_id.group) and "specs" not in data:
                self._foreign_selectors[object_id] = mapping(at(spec.get("endpointSelector", selects), "matchLabels"))

    def read(self, workload: Workload, data: Mapping[str, Plain], *, is_autoscaled: bool) -> Traits:
        """``data`` is the workload's manifest."""
        pvcs = {mount.claim for container in workload.containers for mount in container.mounts}
        return Traits(
            shared_pvcs=tuple(sorted(pvc for pvc in pvcs if (workload.namespace, pvc) in self._shared_pvcs)),
            host_data_volume=_host_data_volume(workload),
            host_port=_host_port(workload),
            repels_own_pods=_repels_own_pods(workload),
            is_autoscaled=is_autoscaled,
            is_recreated=at(data, "spec", "strategy", "type") == "Recreate",
            lacks_readiness_probe=not any(container.spec.get("readinessProbe") for container in workload.containers),
            is_never_to_be_evicted=any(pdb.matches(workload.labels) for pdb in self._never_evicted[workload.namespace]),
            policy_generator=self._generators.around(workload.id),
            unrelated_policies=tuple(self._unrelated_policies(workload)),
        )

    def _unrelated_policies(self, workload: Workload) -> Iterator[str]:
        for policy, wanted in self._foreign_selectors.items():
            if policy.namespace in {"", workload.namespace} and _lacks_a_label(workload, wanted):
                yield str(policy)


def _lacks_a_label(workload: Workload, wanted: Mapping[str, Plain]) -> bool:
    """Cilium may prefix a label with its source, and gives each pod labels that no manifest has."""
    for written, value in wanted.items():
        key = written.removeprefix("k8s:").removeprefix("any:")
        if not _ADDED_LABEL.search(key) and workload.labels.get(key) != str(value):
            return True
    return False


def _host_data_volume(workload: Workload) -> str:
    """The name of a hostPath volume that it may write to, and that is no directory of the node's system."""
    mounts = (mount for container in workload.containers for mount in entries(container.spec.get("volumeMounts")))
    writable = [at(mount, "name") for mount in mounts if not at(mount, "readOnly")]
    for volume in entries(workload.spec.get("volumes")):
        path = at(volume, "hostPath", "path")
        if path and not _SYSTEM_PATH.match(str(path)) and at(volume, "name") in writable:
            return str(at(volume, "name"))
    return ""


def _host_port(workload: Workload) -> int | None:
    field = "containerPort" if workload.spec.get("hostNetwork") else "hostPort"
    numbers = (at(port, field) for container in workload.containers for port in entries(container.spec.get("ports")))
    return next((number for number in numbers if number and isinstance(number, int)), None)


def _repels_own_pods(workload: Workload) -> bool:
    """Whether a required anti-affinity keeps its old and new pods apart. ``matchLabelKeys`` limits one to a version."""
    terms = (term for term in entries(at(workload.spec, *_REQUIRED_ANTI_AFFINITY)) if not at(term, "matchLabelKeys"))
    selectors = (at(term, "labelSelector") for term in terms)
    return any(written is not None and selector(written).matches(workload.labels) for written in selectors)
