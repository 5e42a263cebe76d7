"""Chooses what an incremental run drills, starts and measures. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.result import Result, Step
from sim.support.object_id import ObjectId
from sim.support.settings.objectives import keys_for
from sim.verdict import Status
from sim.verify.checks.fast import SLOW_SERVER
from sim.verify.checks.outcome import Repeat
from sim.verify.checks.starts.objects import NOT_APPLIED
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.drills.table import DRILLS
from sim.verify.incremental.digests import Images
from sim.verify.incremental.relations import Relations
from sim.verify.saved.inputs import Inputs
from sim.verify.saved.joining import OF_CLIENTS, OF_CONNECTIONS
from sim.verify.scope import Scope
from sim.verify.steps.fast import rate_settings

_OF_QUEUES = frozenset({"queue-on-one-node", "queue-under-replicated"})
_ON_DEPENDENCIES = [drill.option for drill in DRILLS if drill.tests_clients and not drill.is_rescheduling]
_REPLACING = [
    drill.option
    for drill in sorted(DRILLS, key=lambda drill: (not drill.is_rescheduling, drill.usual_turn_s, drill.option))
    if drill.is_rescheduling or drill.facts.kills_process
]
"""One of these hits a dependency too: only a new pod shows a client that keeps an old address."""


def is_undecided(result: Result) -> bool:
    """Whether a result is an UNKNOWN that another run might decide.

    What a stand-in cannot show, it cannot show next time either. But a busy machine may be less busy then.
    """
    return result.status is Status.UNKNOWN and (not result.not_checked or bool(result.shortage))


@dataclass(frozen=True, slots=True)
class Choice:
    """Computes a run's scope from the inputs of the earlier run (``was``) and of this one (``now``).

    ``results`` and ``repeats`` are those of the earlier run. ``loaded``: the Service that ``--url`` names.
    """

    relations: Relations
    images: Images
    was: Inputs
    now: Inputs
    results: Sequence[Result]
    repeats: Sequence[Repeat] = ()
    steps: Collection[Step] = tuple(Step)
    drills: Collection[str] = ()
    loaded: ObjectId | None = None
    objectives: Collection[str] = ()
    """The names that have an objective of their own."""

    def scope(self) -> Scope:
        """What this run must start, drill, probe and measure. All other results are carried over."""
        edited = self._edited()
        undecided = [result for result in self.results if is_undecided(result)]
        changed = edited | self._workloads_of(result for result in undecided if result.rule.name not in OF_CONNECTIONS)
        drilled = self._drilled(edited, changed)
        rated = self._rated(drilled)
        behind_url = self._workloads_behind_url()
        loads_url = not drilled.isdisjoint(self._with_dependencies(behind_url))
        probes = self._must_probe(changed, undecided)

        wanted = drilled | rated | self._hosts_to_resolve(drilled)
        if loads_url:
            wanted |= behind_url
        started = self._with_prerequisites(self.relations.workloads if probes else wanted)
        watched = self._watched_clients(changed, drilled)
        return Scope(
            needs_cluster=bool(started or undecided or probes) or self.was.applied != self.now.applied,
            changed=frozenset(changed),
            drilled=frozenset(drilled),
            started=frozenset(started),
            dependencies=frozenset(self._with_dependencies(watched) - drilled),
            dependency_drills=frozenset(self._dependency_drills(watched)),
            resolving=frozenset(workload for workload in started if started.issuperset(self.relations.named[workload])),
            probes_connections=probes,
            rated=frozenset(rated),
            loads_url=loads_url,
        )

    def _edited(self) -> set[ObjectId]:
        """The workloads that are new, or whose inputs differ."""
        return {
            workload
            for workload in self.relations.workloads
            if self.was.workloads.get(str(workload)) != self.now.workloads[str(workload)]
        }

    def _drilled(self, edited: set[ObjectId], changed: set[ObjectId]) -> set[ObjectId]:
        """The changed workloads, those that an edit may affect, and all that cannot be drilled apart from them."""
        clients = {client for workload in edited for client in self.relations.clients_of(workload)}
        affected = changed | clients | self._affected_brokers(edited) | self._tuned_by_clients(edited)
        return {mate for workload in affected for mate in self.relations.mates[workload]}

    def _affected_brokers(self, edited: Collection[ObjectId]) -> set[ObjectId]:
        """The brokers with a finding about queues, if a client has changed or is gone: clients declare the queues."""
        used = self._formerly_used(edited)
        return self._workloads_of(failure for failure in self._failures(_OF_QUEUES) if failure.subject in used)

    def _tuned_by_clients(self, edited: Collection[ObjectId]) -> set[ObjectId]:
        """The servers whose clients choose when a write is acknowledged, if one of those has changed or is gone."""
        named = {str(server) for workload in edited for server in self.relations.named[workload]}
        used = named | self._formerly_used(edited)
        return {
            server.workload.id
            for server in self.relations.inventory.servers
            if server.workload.id in self.relations.workloads and str(server.workload.id) in used
            if server.store.tuning and server.store.tuning.asked_by
        }

    def _formerly_used(self, edited: Collection[ObjectId]) -> set[str]:
        """What the workloads that have changed or are gone needed in the earlier run."""
        unchanged = {str(workload) for workload in self.relations.workloads if workload not in edited}
        return {
            server for name, inputs in self.was.workloads.items() if name not in unchanged for server in inputs.needs
        }

    def _watched_clients(self, changed: set[ObjectId], drilled: set[ObjectId]) -> set[ObjectId]:
        """The programs that are watched while their dependencies are disrupted."""
        failed_as_clients = self._workloads_of(self._failures(OF_CLIENTS))
        return (changed | (failed_as_clients & drilled)) & self.relations.programs

    def _hosts_to_resolve(self, drilled: set[ObjectId]) -> set[ObjectId]:
        """The workloads that must run for the host names of the drilled ones to be checked."""
        if Step.ISOLATED not in self.steps:
            return set()
        return {host for workload in drilled for host in self.relations.named[workload]}

    def _workloads_behind_url(self) -> set[ObjectId]:
        """The workloads behind the Service that ``--url`` names."""
        if Step.FAST not in self.steps:
            return set()
        services = [service for service in self.relations.inventory.services if service.id == self.loaded]
        return {workload.id for service in services for workload in service.workloads} & self.relations.workloads.keys()

    def _must_probe(self, changed: set[ObjectId], undecided: Sequence[Result]) -> bool:
        """Whether the connections between pods must be probed again."""
        if Step.ISOLATED not in self.steps:
            return False
        if self.was.network != self.now.network or any(result.rule.name in OF_CONNECTIONS for result in undecided):
            return True
        unprobed = self._unstarted_workloads() & changed  # they may have had no pod to probe
        return any(not self.relations.workloads[workload].runs_to_completion for workload in unprobed)

    def _unstarted_workloads(self) -> set[ObjectId]:
        """The workloads that the earlier run did not see start."""
        of_starts = [result for result in self.results if result.rule.name in {NOT_STARTED.name, NOT_APPLIED.name}]
        return self._workloads_of(
            result for result in of_starts if result.status is Status.FAIL or is_undecided(result)
        )

    def _rated(self, drilled: set[ObjectId]) -> set[ObjectId]:
        """The servers whose rate is measured.

        Of servers with the same settings only one has a result. If that one has changed, another takes over.
        """
        if Step.FAST not in self.steps or not drilled:
            return set()
        with_result = {result.subject for result in self.results if result.rule.name == SLOW_SERVER.name}
        rated = drilled & self.relations.servers
        for servers in self._servers_with_same_settings():
            if not any(server in drilled or str(server) in with_result for server in servers):
                rated.add(servers[0])
        return rated

    def _servers_with_same_settings(self) -> list[list[ObjectId]]:
        """The running servers, grouped by their settings and objectives."""
        groups: dict[tuple[str, frozenset[str]], list[ObjectId]] = {}
        for server in self.relations.inventory.servers:
            workload = server.workload.id
            if workload in self.relations.workloads and self._runs(workload):
                objectives = frozenset(keys_for(workload.name, workload.created_in)).intersection(self.objectives)
                groups.setdefault((rate_settings(server, self.relations.inventory), objectives), []).append(workload)
        return list(groups.values())

    def _dependency_drills(self, watched: Collection[ObjectId]) -> Iterator[str]:
        """The drills that hit the dependencies of the watched clients."""
        yield from _ON_DEPENDENCIES
        replacing = [drill for drill in _REPLACING if not self.drills or drill in self.drills]
        if replacing:
            yield replacing[0]
        subjects = set(map(str, watched))
        for repeat in self.repeats:
            rule_name, subject = repeat.key[:2]
            if rule_name in OF_CLIENTS and subject in subjects:
                yield repeat.drill

    def _runs(self, workload: ObjectId) -> bool:
        """Whether any image of it runs. A stand-in connects to nothing, so it needs nothing."""
        return bool(self.relations.workloads[workload].replicas) and any(self.images[workload].values())

    def _with_dependencies(self, workloads: Iterable[ObjectId]) -> set[ObjectId]:
        """The workloads and all that they call, directly or not."""
        return _closure(workloads, self._dependencies)

    def _dependencies(self, workload: ObjectId) -> Collection[ObjectId]:
        return self.relations.needs[workload] if self._runs(workload) else ()

    def _with_prerequisites(self, workloads: Iterable[ObjectId]) -> set[ObjectId]:
        """The workloads and all that they need in order to start as they do in a full run."""
        return _closure(workloads, self._prerequisites)

    def _prerequisites(self, workload: ObjectId) -> Iterator[ObjectId]:
        yield from self.relations.mates[workload]
        yield from self.relations.neighbours(workload)
        if self._runs(workload):
            yield from self.relations.needs[workload]
            yield from filter(self._runs, self.relations.jobs_for(workload))

    def _failures(self, rule_names: Collection[str]) -> list[Result]:
        return [result for result in self.results if result.status is Status.FAIL and result.rule.name in rule_names]

    def _workloads_of(self, results: Iterable[Result]) -> set[ObjectId]:
        """The workloads that the results are about, directly or through one of their objects or Services."""
        subjects = {result.subject for result in results}
        workloads = set()
        for workload, objects in self.relations.objects.items():
            services = [service.id for service in self.relations.services_of(workload)]
            if any(str(object_id) in subjects for object_id in (*objects, *services)):
                workloads.add(workload)
        return workloads


def _closure(start: Iterable[ObjectId], successors: Callable[[ObjectId], Iterable[ObjectId]]) -> set[ObjectId]:
    """The workloads of ``start``, and all that are reachable from them."""
    reached: set[ObjectId] = set()
    waiting = list(start)
    while waiting:
        workload = waiting.pop()
        if workload not in reached:
            reached.add(workload)
            waiting += successors(workload)
    return reached
