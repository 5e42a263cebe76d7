"""Chooses what an incremental run drills, starts and measures. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.result import Result, Step
from sim.support.objectives import keys_for
from sim.topology.object_id import ObjectId
from sim.verdict import Status
from sim.verify.checks.fast import SLOW_SERVER
from sim.verify.checks.repeats import Repeat
from sim.verify.checks.starts import NOT_APPLIED, NOT_STARTED
from sim.verify.incremental.digests import Images
from sim.verify.incremental.relations import Relations
from sim.verify.saved.carried import OF_CLIENTS, OF_CONNECTIONS
from sim.verify.saved.inputs import Inputs
from sim.verify.scope import Scope
from sim.verify.steps.fast import rate_settings

_OF_QUEUES = frozenset({"queue-on-one-node", "queue-under-replicated"})
_ON_DEPENDENCIES = ("outage", "hang", "cold-start")
_REPLACING = ("delete", "drain", "rollout", "kill")
"""One of these hits a dependency too: only a new pod shows a client that keeps an old address."""
_RELEASED_SHORTAGE = "of this machine's cores busy"
"""How the results of release 0.4 say that, which have no field for it."""


def is_undecided(result: Result) -> bool:
    """What a stand-in cannot show, it cannot show next time either. A machine may be less busy."""
    was_busy = bool(result.shortage) or any(_RELEASED_SHORTAGE in line for line in (result.message, *result.evidence))
    return result.status is Status.UNKNOWN and (not result.beyond_fidelity or was_busy)


@dataclass(frozen=True, slots=True)
class Choice:
    """``results`` and ``repeats`` are those of the earlier run. ``loaded``: the Service that ``--url`` names."""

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
    """The names that have one of their own."""

    def scope(self) -> Scope:
        relations, everything = self.relations, self.relations.workloads.keys()
        edited = {each for each in everything if self.was.workloads.get(str(each)) != self.now.workloads[str(each)]}
        undecided = [each for each in self.results if is_undecided(each)]
        changed = edited | self._about(each for each in undecided if each.rule.name not in OF_CONNECTIONS)
        clients = {client for each in edited for client in relations.clients_of(each)}
        drilled = {mate for each in changed | clients | self._brokers(edited) for mate in relations.mates[each]}
        rated = self._rated(drilled) if Step.FAST in self.steps else set()
        behind_url = self._behind(self.loaded) if Step.FAST in self.steps else set()
        loads_url = not drilled.isdisjoint(self._with_needs(behind_url))
        probes = Step.ISOLATED in self.steps and self._must_probe(changed, undecided)
        named = {one for each in drilled for one in relations.named[each]} if Step.ISOLATED in self.steps else set()
        started = self._startable(
            everything if probes else drilled | named | rated | (behind_url if loads_url else set())
        )
        failed = [each for each in self.results if each.status is Status.FAIL and each.rule.name in OF_CLIENTS]
        watched = (changed | (self._about(failed) & drilled)) & relations.programs
        return Scope(
            needs_cluster=bool(started or undecided or probes) or self.was.applied != self.now.applied,
            changed=frozenset(changed),
            drilled=frozenset(drilled),
            started=frozenset(started),
            dependencies=frozenset(self._with_needs(watched) - drilled),
            dependency_drills=frozenset(self._dependency_drills(watched)),
            resolving=frozenset(each for each in started if started.issuperset(relations.named[each])),
            probes_connections=probes,
            rated=frozenset(rated),
            loads_url=loads_url,
        )

    def _runs(self, known: ObjectId) -> bool:
        """Whether any image of it runs. A stand-in connects to nothing, so it needs nothing."""
        return bool(self.relations.workloads[known].replicas) and any(self.images[known].values())

    def _with_needs(self, workloads: Iterable[ObjectId]) -> set[ObjectId]:
        found, waiting = set[ObjectId](), list(workloads)
        while waiting:
            if (known := waiting.pop()) not in found:
                found.add(known)
                waiting += self.relations.needs[known] if self._runs(known) else ()
        return found

    def _startable(self, workloads: Iterable[ObjectId]) -> set[ObjectId]:
        """With all that they need in order to start as they do among all others."""
        relations, found, waiting = self.relations, set[ObjectId](), list(workloads)
        while waiting:
            if (known := waiting.pop()) not in found:
                found.add(known)
                waiting += (*relations.mates[known], *relations.neighbours(known))
                if self._runs(known):
                    waiting += (*relations.needs[known], *filter(self._runs, relations.jobs_for(known)))
        return found

    def _behind(self, service: ObjectId | None) -> set[ObjectId]:
        own = (each for each in self.relations.inventory.services if each.id == service)
        return {one.id for each in own for one in each.workloads} & self.relations.workloads.keys()

    def _about(self, results: Iterable[Result]) -> set[ObjectId]:
        """The workloads that they are about, themselves or by an object of theirs."""
        subjects = {each.subject for each in results}
        return {
            known
            for known, objects in self.relations.objects.items()
            if any(str(each) in subjects for each in (*objects, *(one.id for one in self.relations.services_of(known))))
        }

    def _brokers(self, edited: Collection[ObjectId]) -> set[ObjectId]:
        """Those with a finding about queues, which a client declares that has changed or is gone."""
        same = {str(each) for each in self.relations.workloads if each not in edited}
        used = {one for name, each in self.was.workloads.items() if name not in same for one in each.needs}
        failed = (each for each in self.results if each.status is Status.FAIL and each.subject in used)
        return self._about(each for each in failed if each.rule.name in _OF_QUEUES)

    def _must_probe(self, changed: set[ObjectId], undecided: Sequence[Result]) -> bool:
        """A workload that did not start may have had no pod to probe."""
        of_starts = (each for each in self.results if each.rule.name in {NOT_STARTED.name, NOT_APPLIED.name})
        absent = self._about(each for each in of_starts if each.status is Status.FAIL or is_undecided(each))
        return (
            self.was.network != self.now.network
            or any(each.rule.name in OF_CONNECTIONS for each in undecided)
            or any(not self.relations.workloads[each].runs_to_completion for each in absent & changed)
        )

    def _rated(self, drilled: set[ObjectId]) -> set[ObjectId]:
        """Of servers with the same settings only one has a result. If that one has changed, another takes over."""
        have = {each.subject for each in self.results if each.rule.name == SLOW_SERVER.name}
        alike: dict[tuple[str, str], list[ObjectId]] = {}
        for server in self.relations.inventory.servers:
            if (known := server.workload.id) in self.relations.workloads and self._runs(known):
                own = set(keys_for(known.name, known.created_in)).intersection(self.objectives)
                alike.setdefault((rate_settings(server), str(sorted(own))), []).append(known)
        lacking = (own for own in alike.values() if not any(each in drilled or str(each) in have for each in own))
        return (drilled & self.relations.servers) | {own[0] for own in lacking if drilled}

    def _dependency_drills(self, watched: Collection[ObjectId]) -> Iterator[str]:
        yield from _ON_DEPENDENCIES
        yield from [each for each in _REPLACING if not self.drills or each in self.drills][:1]
        subjects = set(map(str, watched))
        yield from (each.drill for each in self.repeats if each.key[0] in OF_CLIENTS and each.key[1] in subjects)
