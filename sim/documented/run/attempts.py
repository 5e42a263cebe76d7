"""Repeats a scenario that contention has left undecided: decides whether to, and gives it the same choices again."""

from __future__ import annotations

import random
from dataclasses import replace

from sim.checks import operations as ops
from sim.checks.attempts import attempts_of, what_was_short
from sim.documented.checks.causes import was_interrupted
from sim.documented.checks.judging import judge_attempt
from sim.history import Observation, Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.support.contention import NoMeter
from sim.topology.plan.model import Plan
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Status, Verdict

_BITS_OF_A_NAME = 32


def images_of(plan: Plan) -> dict[str, ResolvedImage]:
    """Component → the image that it runs."""
    return {image.component: image for image in (*(server.image for server in plan.servers), *plan.cluster_parts)}


def random_stream(seed: int, scenario: str, attempt: int) -> random.Random:
    """A stream for each scenario name, so that adding a scenario does not change the choices of others."""
    stream = f"{seed}/{scenario}"
    if attempt == 1:
        return random.Random(stream)  # noqa: S311 - reproducible, not secret
    repeated = _SameChoices(stream)
    repeated.names.seed(f"{stream}/{attempt}")
    return repeated


class _SameChoices(random.Random):
    """Chooses the same servers as the first attempt, so that a slow one is measured again, but draws other names.

    No reset empties the logs and traces, where the first attempt's marks would be found at once.
    """

    def __init__(self, stream: str) -> None:
        super().__init__(stream)
        self.names = random.Random()  # noqa: S311 - as above

    def getrandbits(self, k: int, /) -> int:
        first = super().getrandbits(k)
        return self.names.getrandbits(k) if k >= _BITS_OF_A_NAME else first


def latest_evidence(context: ScenarioContext) -> Evidence:
    """Of the scenario's latest attempt, from memory."""
    seen = context.history.of(context.scenario)
    return Evidence(seen, context.topology, context.plan.environment, images_of(context.plan))


def conclude_attempt(scenario: Scenario, context: ScenarioContext, began_s: float) -> tuple[Verdict | None, str]:
    """Record the contention since ``began_s``.

    Returns the attempt's verdict if that took judging it, and what was short if contention has left it undecided.
    """
    if isinstance(context.meter, NoMeter):
        return None, ""
    evidence = latest_evidence(context)
    seen = evidence.observations
    if was_interrupted(seen):
        return None, ""
    verdict, _ = judge_attempt(scenario, evidence)
    has_passed = verdict.status is Status.PASS
    if not has_passed:  # most scenarios take less time than this wait
        context.meter.catch_up()
    ended_s = context.clock.now_s() - context.origin_s
    contention = context.meter.since(began_s)
    detail = {"periods": contention.rows()}
    recorded = Observation(ended_s, scenario.name, "rig", ops.CONTENTION, "", Outcome.OK, detail)
    context.history.append(recorded)
    # Contention can also undo a PASS: a knee and a control rest on a limit that was missed.
    if has_passed and not contention.lost_s():
        return verdict, ""
    (attempt,) = attempts_of(replace(evidence, observations=(*seen, recorded)))
    verdict, _ = judge_attempt(scenario, attempt)
    return verdict, what_was_short(verdict, attempt.contention)
