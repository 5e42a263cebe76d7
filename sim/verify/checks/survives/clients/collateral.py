"""Step 5: paths that fail with a dependency which they do not use."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.support.wording import listed
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.requests import failed, fails_mostly, failures_in_words
from sim.verify.checks.survives.turns import Turn, turns_in
from sim.verify.events.clients import RouteName, ServiceRequest, TriedAlone
from sim.verify.events.drill_names import FREEZE, HANG
from sim.verify.events.pods import PodTransition

COLLATERAL = Rule(
    "collateral-failure",
    Step.SURVIVES,
    Severity.WARNING,
    "A path fails with a dependency that it does not use",
    promise="Only the paths that use a dependency fail with it",
    finds="During an `outage`, a path fails, works when sim sends nothing else, and fails again beside the other "
    "requests. Or it works without a server, and stops only some time after that server has begun to `hang`.",
    reason="The requests that need the dependency use up what all paths share: a proxy's upstreams, threads, a pool or "
    "a circuit breaker. The outage of one feature becomes an outage of the whole application.",
    fix="Keep the failures of one path from the others: a proxy must not count a 5xx status against its upstream "
    "(proxy_next_upstream in nginx), and each dependency needs its own pool and circuit breaker.",
)
_ADD_A_TIMEOUT = "Give its calls to {} a short timeout, and limit how many threads may wait for them."
_LAST_REQUESTS = 4
_STALL_S = 3.0
"""A machine that has stood still for so long may explain timeouts."""


@dataclass(frozen=True, slots=True)
class _Exposure:
    """One program while some of its dependencies were down, up to ``ended_s``."""

    turn: Turn
    program: str
    faulted: tuple[str, ...]
    ended_s: float

    @property
    def tried(self) -> TriedAlone | None:
        return next(iter(self.turn.of(TriedAlone, self.program)), None)

    @property
    def has_restarted(self) -> bool:
        """Then its paths fail for that reason, which has a rule of its own."""
        changes = self.turn.changes(self.program, PodTransition.RESTARTED, PodTransition.LIVENESS_KILL)
        return any(change.t_s >= self.turn.fault_s for change in changes)

    def sent(self, route: RouteName) -> list[ServiceRequest]:
        requests = (request for request in self.turn.requests_to(self.program) if request.route == route)
        return [request for request in requests if self.began_s <= request.t_s <= self.ended_s]

    @property
    def began_s(self) -> float:
        """When the fault was known to have taken effect."""
        return max(outage.t_s - outage.held_s for outage in self.turn.outages() if outage.target in self.faulted)

    def relapsed(self, tried: TriedAlone) -> list[RouteName]:
        """The paths that worked alone, and failed again beside the others."""
        return [
            route for route in tried.working if any(request.t_s > tried.t_s for request in failed(self.sent(route)))
        ]

    def unaffected(self) -> list[RouteName]:
        routes = sorted({request.route for request in self.turn.requests_to(self.program)})
        return [route for route in routes if self.sent(route) and not failed(self.sent(route))]

    def starved(self, routes: Sequence[RouteName]) -> list[RouteName]:
        """Those that were answered in a hang, as they would not be if they asked that server, and failed later.

        It takes several: a single one may have had a cache that has expired.
        """
        sent = {route: self.sent(route) for route in routes}
        late = [route for route in routes if fails_mostly(sent[route][-_LAST_REQUESTS:]) and sent[route][0].is_ok]
        return late if len(late) > 1 else []


def judge_collateral(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each program that had a real path during an outage."""
    subjects = Subjects(inventory)
    by_program: dict[str, list[_Exposure]] = defaultdict(list)
    for turn in turns_in(observations, inventory):
        for program in dict.fromkeys(client for outage in turn.outages() for client in outage.clients):
            outages = [outage for outage in turn.outages() if program in outage.clients]
            faulted = tuple(outage.target for outage in outages)
            by_program[program].append(_Exposure(turn, program, faulted, min(outage.t_s for outage in outages)))
    for exposures in by_program.values():
        if result := _judge_program([exposure for exposure in exposures if not exposure.has_restarted], subjects):
            yield result


def _judge_program(exposures: Sequence[_Exposure], subjects: Subjects) -> Result | None:
    outages = [(exposure, tried) for exposure in exposures if (tried := exposure.tried) and tried.real]
    for outage, tried in outages:
        if routes := outage.relapsed(tried):
            proof = "each pod answered it while sim sent nothing else, and it failed again beside the other requests"
            return _fails_with_it(outage, routes, proof, subjects)
    for outage, tried in outages:
        for hang in exposures:
            is_of_it = hang.turn.drill in {HANG, FREEZE} and set(hang.faulted) <= set(outage.faulted)
            if is_of_it and (routes := _real(hang.starved(outage.unaffected()), tried)):
                proof = "it worked throughout the outage of that server, and at the beginning of the hang"
                return _fails_with_it(hang, routes, proof, subjects)
    evidence = [
        f"without {subjects.names(outage.faulted)}: GET {_paths(routes)} kept working"
        for outage, tried in outages
        if (routes := _real(outage.unaffected(), tried))
    ]
    if not evidence:
        return None
    program = exposures[0].program
    message = "No path was seen to fail with a dependency that it does not use."
    return COLLATERAL.passed(program, message, *evidence, place=subjects.place(program))


def _fails_with_it(exposure: _Exposure, routes: Sequence[RouteName], proof: str, subjects: Subjects) -> Result:
    program, turn, names = exposure.program, exposure.turn, subjects.names(exposure.faulted)
    is_a_hang = turn.drill in {HANG, FREEZE}
    message = f"GET {_paths(routes)} failed while {names} {'hung' if is_a_hang else 'was down'}, without needing it."
    failures = failures_in_words(request for route in routes for request in failed(exposure.sent(route)))
    details: Details = {
        "place": subjects.place(program),
        "facts": Facts(drills=(turn.drill,), faulted=exposure.faulted),
    }
    if is_a_hang:
        details["fix"] = _ADD_A_TIMEOUT.format(names)
        if shortage := shortage_in(turn.end, _STALL_S):
            return COLLATERAL.unknown(program, message, failures, shortage, **details | not_checked(NotChecked.MACHINE))
    return COLLATERAL.failed(program, message, failures, proof, **details)


def _real(routes: Sequence[RouteName], tried: TriedAlone) -> list[RouteName]:
    return [route for route in routes if route in tried.real]


def _paths(routes: Sequence[RouteName]) -> str:
    return listed(sorted({path for _, _, path in routes}))
