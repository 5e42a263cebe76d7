"""Chooses the part of a deployment that the named workloads need, and so what is left out."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property

from sim.errors import BadInput
from sim.manifests.discover.connections.ingress_routes import ingress_routes
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.discover.workload_names import names_of, shortest_name
from sim.manifests.operator_objects import creates, is_described
from sim.manifests.pods import Pods, may_lead_to_pods
from sim.manifests.units.finding import Unit
from sim.stacks.saved import cluster_state, state
from sim.support.generated import GENERATED_VALUES
from sim.support.object_id import ObjectId
from sim.support.problems import suggest
from sim.support.settings.journeys import Journey
from sim.support.settings.project import Project
from sim.support.wording import some
from sim.verify.deployment.operators.choice import own_operators
from sim.verify.incremental.relations import Relations, configuration_texts, strings_in
from sim.verify.left_out import LeftOut
from sim.verify.observers.http.http_load import target_of
from sim.verify.observers.journeys.path import paths_of
from sim.verify.options import LiveOptions
from sim.verify.supplied.supplies import supplies_for

_WORD = re.compile(r"[a-z0-9][a-z0-9.-]*")
_FOR_MONITORING = re.compile("metric|prom|health|probe")
_MADE_BY_OPERATORS = ("Service", "Secret", "ConfigMap")


def with_part(options: LiveOptions, unit: Unit, names: Sequence[str]) -> tuple[LiveOptions, list[str]]:
    """Returns the options for the part with these workloads, and the names of those that only its stack adds.

    A stack only grows: to remove a workload from it would lose what that has outside its PVCs.
    Raises BadInput for a wrong name.
    """
    named = workloads_called(names, unit.inventory)
    with _without_new_generated_values():
        supplied = supplies_for(unit, options.supply).inventory
    inventory = supplied or unit.inventory
    if options.url:
        named |= {workload.id for workload in target_of(options.url, inventory).service.workloads}
    needs = Needs(inventory, options.project.journeys)
    applied = _applied_to(options.stack)
    wanted = needs.part_with(named)
    part = needs.part_with(wanted | {member for member in needs.members if str(member) in applied})
    left_out = _left_out(needs.members - part, inventory, options.project)
    journeys, urls = left_out.remaining_journeys(options.journeys), left_out.remaining_urls(options.urls)
    return replace(options, left_out=left_out, journeys=journeys, urls=urls), _names_among(part - wanted, inventory)


def workloads_called(names: Sequence[str], inventory: Inventory) -> set[ObjectId]:
    """Raises BadInput, with the nearest name."""
    candidates = _members_of(inventory)
    chosen: set[ObjectId] = set()
    for name in names:
        meant = {candidate for candidate in candidates if name in names_of(candidate)}
        if not meant:
            known = _names_among(candidates, inventory)
            raise BadInput(f"There is no workload {name!r} to start{suggest(name, known)}.", next_step=some(known, 20))
        chosen |= meant
    return chosen


def _members_of(inventory: Inventory) -> set[ObjectId]:
    """All that may be left out."""
    return {*(workload.id for workload in inventory.workloads), *filter(may_lead_to_pods, inventory.objects)}


def _names_among(members: Collection[ObjectId], inventory: Inventory) -> list[str]:
    """Of those that are the user's, and are known to have pods."""
    with_pods = [workload.id for workload in (*inventory.workloads, *(each.workload for each in inventory.operated))]
    own = [workload for workload in with_pods if not is_supplied(workload)]
    return sorted(shortest_name(workload, own) for workload in own if workload in members)


@contextmanager
def _without_new_generated_values() -> Iterator[None]:
    """A stack's own are read later, and a certificate of another authority must not stay beside them."""
    before = set(GENERATED_VALUES)
    try:
        yield
    finally:
        for name in GENERATED_VALUES.keys() - before:
            del GENERATED_VALUES[name]


def _applied_to(stack_id: str) -> Collection[str]:
    if not stack_id or not cluster_state.is_kept(stack_id):
        return ()
    file = state.folder(stack_id) / cluster_state.APPLIED_FILE
    return set(json.loads(file.read_bytes())) if file.is_file() else ()


def _left_out(members: set[ObjectId], inventory: Inventory, project: Project) -> LeftOut:
    mounted: dict[bool, set[tuple[str, str]]] = {True: set(), False: set()}
    for workload in inventory.workloads:
        for container in workload.containers:
            mounted[workload.id in members].update((workload.namespace, mount.claim) for mount in container.mounts)
    unused = mounted[True] - mounted[False]
    pvcs = [pvc for pvc, _ in inventory.of("PersistentVolumeClaim") if (pvc.created_in, pvc.name) in unused]
    services = {
        service.id
        for service in inventory.services
        if service.workloads and all(workload.id in members for workload in service.workloads)
    }
    urls = []
    for url in project.urls:
        with suppress(BadInput):  # the run reports it
            if target_of(url, inventory).service.id in services:
                urls.append(url.partition("?")[0])
    return LeftOut(
        objects=tuple(sorted((*members, *pvcs))),
        names=tuple(_names_among(members, inventory)),
        services=tuple(sorted(services)),
        journeys=tuple(path.journey.name for path in paths_of(project.journeys, inventory) if path.workloads & members),
        urls=tuple(urls),
    )


class Needs:
    """What each workload and custom resource needs in order to work as it does in the whole deployment. Pure."""

    def __init__(self, inventory: Inventory, journeys: Sequence[Journey] = ()) -> None:
        self.members = _members_of(inventory)
        self._inventory = inventory
        self._relations = Relations(inventory)
        self._resources = self.members - self._relations.workloads.keys()
        self._paths = list(paths_of(journeys, inventory))
        self._operators = own_operators(inventory)

    def part_with(self, named: Collection[ObjectId]) -> set[ObjectId]:
        """Returns these, and all that they need, directly or not."""
        part: set[ObjectId] = set()
        new = {*named, *self._needed_by_any_part()}
        while new:
            part |= new
            needed = {each for member in new for each in self._needed_by(member)}
            new = ((needed | self._jobs_within(part)) & self.members) - part
        return part

    def _needed_by_any_part(self) -> Iterator[ObjectId]:
        """What sim supplies for a host that only an image names, and the operators of objects that always stay."""
        relations = self._relations
        named = {needed for each in relations.named.values() for needed in each}
        yield from (workload for workload in relations.workloads if is_supplied(workload) and workload not in named)
        for object_id in self._inventory.objects.keys() - self.members:
            yield from (operator.id for operator in self._operators.get(object_id.group, ()))

    def _needed_by(self, member: ObjectId) -> Iterator[ObjectId]:
        yield from (operator.id for operator in self._operators.get(member.group, ()))
        yield from (resource for resource in filter(may_lead_to_pods, self.members) if self._uses(member, resource))
        yield from self._workers_for(member)
        if member in self._resources:
            yield from self._named_by_resource(member)
            yield from (job for job in self._jobs if self._uses(job, member))
            return
        relations = self._relations
        yield from relations.needs[member]
        yield from relations.mates[member]
        yield from relations.jobs_named_by(member)
        yield from self._jobs_that_make_secrets_of(member)
        yield from relations.workloads_in_affinity_of(member, "podAffinity")
        yield from (job for job in self._jobs if not relations.needs[job] and self._share_an_image(job, member))
        if member in relations.servers:
            yield from relations.jobs_for(member)
        for path in self._paths:
            if member in path.entries:
                yield from path.workloads

    @cached_property
    def _jobs(self) -> list[ObjectId]:
        return [job for job in self._relations.programs if self._relations.workloads[job].runs_to_completion]

    def _jobs_within(self, part: set[ObjectId]) -> set[ObjectId]:
        """The Jobs that call only workloads of the part, as one that seeds an application through its API."""
        needs = self._relations.needs
        return {job for job in self._jobs if needs[job] and part.issuperset(needs[job])}

    def _share_an_image(self, job: ObjectId, workload: ObjectId) -> bool:
        """Where nothing says which server a Job uses, the application's image tells a migration."""
        workloads = self._relations.workloads
        images = {container.image for container in workloads[workload].containers if not container.init}
        return workload not in self._jobs and any(each.image in images for each in workloads[job].containers)

    def _jobs_that_make_secrets_of(self, workload: ObjectId) -> Iterator[ObjectId]:
        for job in self._jobs:
            pods = Pods({}, [self._relations.workloads[job]])
            if any(pods.made_by_job(workload.created_in, "Secret", word) for word in self._words[workload]):
                yield job

    def _workers_for(self, client: ObjectId) -> Iterator[ObjectId]:
        """The programs that may finish its writes: they use one of its servers, and nobody sends them requests.

        A cache or a database is often shared, so there it takes a program without a Service for requests. A worker's
        own database is not looked at: its other clients are its equals.
        """
        if client not in self._relations.programs or client in self._jobs:
            return
        is_called = client in self._serving
        for server in self._inventory.stateful:
            server_id, is_broker = server.workload.id, server.store.is_broker
            if (is_broker or is_called) and self._is_client(client, server_id):
                others = self._relations.programs - {*self._jobs, *(self._called if is_broker else self._serving)}
                yield from (program for program in others if self._is_client(program, server_id))

    def _is_client(self, program: ObjectId, server: ObjectId) -> bool:
        return self._uses(program, server) if server in self._resources else server in self._relations.needs[program]

    @cached_property
    def _serving(self) -> set[ObjectId]:
        """The workloads with a Service that is not only for monitoring."""
        serving: set[ObjectId] = set()
        for service in self._inventory.services:
            if not all(_FOR_MONITORING.search(port.name) for port in service.ports):
                serving.update(workload.id for workload in service.workloads)
        return serving

    @cached_property
    def _called(self) -> set[ObjectId]:
        """The workloads that another names, or that requests from outside reach."""
        public = [route.service for route in ingress_routes(self._inventory)]
        public += [service for service in self._inventory.services if service.type in {"LoadBalancer", "NodePort"}]
        named = {needed for each in self._relations.named.values() for needed in each}
        return named | {workload.id for service in public for workload in service.workloads}

    def _uses(self, member: ObjectId, resource: ObjectId) -> bool:
        """Whether it names something that the resource's operator creates.

        Two resources of one operator need each other if either names the other, as a Kafka and its topics do.
        """
        if member.group == resource.group:
            return resource.name in self._words[member] or member.name in self._words[resource]
        words, body = self._words[member], self._inventory.objects[resource]
        if not is_described(resource):
            return any(f"-{resource.name}-" in f"-{word}-" for word in words)
        return any(creates(resource, body, kind, word) for word in words for kind in _MADE_BY_OPERATORS)

    def _named_by_resource(self, resource: ObjectId) -> Iterator[ObjectId]:
        """The workloads behind the Services that it names, as a Keycloak names its database."""
        for service in self._inventory.services:
            if service.id.name in self._words[resource]:
                yield from (workload.id for workload in service.workloads)

    @cached_property
    def _words(self) -> dict[ObjectId, set[str]]:
        """For each member, all by which it may name an object. A host name also counts by each of its labels."""
        objects, words = self._inventory.objects, {}
        for member in self.members:
            if workload := self._relations.workloads.get(member):
                texts = [*strings_in(dict(workload.spec)), *configuration_texts(workload)]
            else:
                texts = list(strings_in([objects[member].get("spec"), at(objects[member], "metadata", "labels")]))
            words[member] = _words_in(texts)
            for service in self._inventory.services:
                # A Service of the manifests may select the pods of an operator.
                if not service.workloads and service.id.name in words[member]:
                    words[member] |= _words_in(list(strings_in(at(objects.get(service.id), "spec"))))
        return words


def _words_in(texts: Sequence[str]) -> set[str]:
    words = set(_WORD.findall(" ".join(texts)))
    return words | {label for word in words for label in word.split(".")}
