"""Whether each pod behind a Service keeps a journey's writes in files of its own."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress

from sim.cluster.resources import name_of
from sim.errors import SimError
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Service, Workload
from sim.servers.discovered.usage import DataPlace, IdSearch
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.journeys.writer import Writer
from sim.verify.observers.storage.files import search_files


def is_balanced(platform: Deployed, service: Service) -> bool:
    """Whether it may send one client to several pods."""
    affinity = at(platform.inventory.objects.get(service.id, {}), "spec", "sessionAffinity")
    return not (affinity == "ClientIP" or service.headless or service.selects_one_pod)


def balanced_owner(platform: Deployed, stores: Sequence[DataPlace], journey: JourneyTried) -> Workload | None:
    """The one program that has all these stores, if a Service divides its clients among several pods."""
    owners = {store.workload for store in stores}
    for program in platform.programs():
        if owners == {str(program.id)} and owners.isdisjoint(journey.workers) and program.replicas > 1:
            services = (service for service in platform.inventory.services if service.leads_to(program))
            return program if any(is_balanced(platform, service) for service in services) else None
    return None


def writes_by_pod(
    platform: Deployed, program: Workload, writer: Writer, stores: Sequence[DataPlace]
) -> dict[str, set[str]]:
    """Leaves out a pod that could not be searched to the end."""
    search = IdSearch(prefix=writer.prefix, only=[store.location for store in stores])
    by_pod: dict[str, set[str]] = {}
    for pod in map(name_of, platform.view.ready_pods(program)):
        with suppress(SimError):
            if (found := search_files(platform, program, search, pod)).is_complete:
                by_pod[pod] = set().union(*found.counts.values())
    return by_pod


def is_divided(by_pod: Mapping[str, set[str]], writer: Writer) -> bool:
    """Whether the pods have all acknowledged writes between them, and one of them lacks some."""
    acknowledged = set(writer.acknowledged)
    return acknowledged <= set().union(*by_pod.values()) and not all(acknowledged <= ids for ids in by_pod.values())
