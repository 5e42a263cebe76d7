"""Finds the workload to which a pod or another object belongs."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace

from sim.cluster.resources import PODS
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.permissions import has_role
from sim.verify.cluster.symptoms.sightings import Lineage
from sim.verify.cluster.view import CONTROLLERS, WorkloadView, controller_of, owner_of
from sim.verify.events.drills import JobRun

_WATCHED = {PODS.kind: PODS, **CONTROLLERS}
_MAX_JOB_NAME_LENGTH = 50
_GENERATED_SUFFIX = re.compile(r"[-.]([a-z]*\d.*|[bcdfghjklmnpqrstvwxz]{5})$")


@dataclass(frozen=True, slots=True)
class Owner:
    """``subject`` is that of its results. ``created`` and ``doubt`` are as in ``Symptom``."""

    subject: str
    created: str = ""
    doubt: str = ""


def lineage_of(view: WorkloadView, namespace: str, kind: str, name: str) -> Lineage:
    """Follows the owner references through the kinds that the view has."""
    links: list[tuple[str, str]] = []
    while (kind, name) not in links:
        links.append((kind, name))
        live = view.find(_WATCHED[kind], namespace, name) if kind in _WATCHED else None
        references = live["metadata"].get("ownerReferences") if live else None
        if live and references and any(reference.get("controller") for reference in references):
            kind, name = owner_of(live)
        elif references:
            kind, name = references[0]["kind"], references[0]["name"]
    return Lineage(namespace, tuple(links))


def copy_of(job: Workload, run: JobRun) -> Workload:
    """Returns the Job under the name of that run. A long name keeps its end, where names that begin alike differ."""
    name = job.name
    if len(name) > _MAX_JOB_NAME_LENGTH:
        name = f"job{name[-_MAX_JOB_NAME_LENGTH:].replace('.', '-')}"
    return replace(job, id=replace(job.id, name=f"{name}-{run.value}"))


class Owners:
    """With ``has_namespaces_to_itself``, whatever is in the manifests' namespaces is theirs."""

    def __init__(self, inventory: Inventory, *, has_namespaces_to_itself: bool) -> None:
        self._inventory = inventory
        self._workloads = {(workload.namespace, *controller_of(workload)): workload for workload in inventory.workloads}
        jobs = [workload for workload in inventory.workloads if workload.id.kind in {"Job", "CronJob"}]
        self._copies = {(job.namespace, "Job", copy_of(job, run).name) for job in jobs for run in JobRun}
        self._namespaces: set[str] = set()
        if has_namespaces_to_itself:
            self._namespaces = {workload.namespace for workload in inventory.workloads}
            self._namespaces |= {
                known.name if known.kind == "Namespace" else known.namespace for known in inventory.objects
            }
            # Charts put a RoleBinding or a Service there, but its pods are the cluster's own.
            self._namespaces.discard("kube-system")

    def of(self, lineage: Lineage) -> Owner | None:
        """Returns None for what is not judged: somebody else's, or a drill's copy of a Job."""
        namespace = lineage.namespace
        for depth, link in enumerate(lineage.links):
            if workload := self._workloads.get((namespace, *link)):
                below = [step for step in lineage.links[:depth] if step[0] in _WATCHED]
                if workload.id.kind not in {"Pod", "CronJob"} and below and below[-1][0] == "Pod":
                    below.pop()  # one of its own pods
                return Owner(str(workload.id), _family(namespace, *below[-1]) if below else "")
            if (namespace, *link) in self._copies:
                return None
        return self._stranger(lineage) if namespace in self._namespaces else None

    def _stranger(self, lineage: Lineage) -> Owner:
        """Gives it to the only workload with permissions in its namespace, or else to itself."""
        namespace = lineage.namespace
        kind, name = lineage.links[-1]
        family = _family(namespace, kind, name)
        if lineage.links[0][0] not in _WATCHED:
            return Owner(f"{kind} {namespace}/{name}")
        creators = [
            workload for workload in self._inventory.workloads if has_role(self._inventory, workload, namespace)
        ]
        if len(creators) == 1:
            return Owner(str(creators[0].id), family)
        if not creators and kind not in _WATCHED:
            return Owner(family, family, "an operator has created it, and yours may have another version or settings")
        return Owner(family, family)


def _family(namespace: str, kind: str, name: str) -> str:
    """Names the object as every run would, without its number or hash."""
    return f"{kind} {namespace}/{_GENERATED_SUFFIX.sub('-*', name)}"
