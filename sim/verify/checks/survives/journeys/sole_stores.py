"""A server that sim has no client for counts as drilled when a journey's ``read`` has shown what it kept."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verdict import Status
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import WRITES_LOST, predicted_loss
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.checks.survives.journeys.rules import LOSES_WRITES
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyTried


def drilled_through_journeys(drilled: Sequence[Observation], inventory: Inventory) -> set[str]:
    if not any(journey.sole_store for journey in JourneyTried.all_in(drilled)):
        return set()
    return {count.subject for count in _counts(list(judge_journeys(drilled, inventory)), drilled, inventory)}


def with_sole_stores(results: Sequence[Result], drilled: Sequence[Observation], inventory: Inventory) -> list[Result]:
    """Replaces "its writes were not checked" with what a journey has shown of that server."""
    counts = list(_counts(results, drilled, inventory))
    servers = {count.subject for count in counts}
    lossy = {count.subject for count in counts if count.status is Status.FAIL}

    def is_answered(result: Result) -> bool:
        return result.rule is WRITES_LOST and result.status is Status.UNKNOWN and result.subject in servers

    kept = [_kept(count) for count in counts if count.subject not in lossy]
    return [*(result for result in results if not is_answered(result)), *kept]


def _counts(results: Iterable[Result], drilled: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """The results of each journey for its sole store."""
    subjects = Subjects(inventory)
    of_journeys = [result for result in results if result.rule is LOSES_WRITES]
    for journey in (journey for journey in JourneyTried.all_in(drilled) if journey.sole_store):
        own = [result for result in of_journeys if result.aspect == f"journey {journey_name(journey.target)}"]
        server = subjects.servers.get(journey.sole_store)
        # Writes that go with another workload, or outlast a server without a volume, were somewhere else after all.
        is_in_doubt = any(result.status is Status.FAIL for result in own) or bool(
            server and predicted_loss(server, subjects)
        )
        for result in own:
            if result.subject == journey.sole_store and (result.status is Status.FAIL or not is_in_doubt):
                yield result


def _kept(count: Result) -> Result:
    why = "sim has no client for it, and no other store on the journey's path has these writes"
    message = f"Drilled through the application. {count.message}"
    return replace(count, rule=WRITES_LOST, message=message, evidence=(why, *count.evidence))
