"""After each drill: waits until the platform is healthy again, removes test data, and records the result."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext

from .broker.broker_drills import wait
from .checks.restoring import CLUSTER, QUEUES, SERVERS, check_restored
from .consumed_queues import QueuesBefore

_DEADLINE_S = 60.0
_OURS = "sim."
_DEAD_LETTERS = ".dead-letter"


def with_restore(scenario: Scenario) -> Scenario:
    """The scenario, followed by restoring the platform. After an interrupt by the user this is skipped."""

    def run(context: ScenarioContext) -> None:
        before = QueuesBefore.read(context)
        try:
            scenario.run(context)
        except Exception:
            _restore(context, before)
            raise
        _restore(context, before)

    return replace(scenario, run=run, judge=check_restored(scenario.judge))


def _restore(context: ScenarioContext, before: QueuesBefore) -> None:
    _see(context, SERVERS, lambda: _stopped(context))
    if context.plan.of_kind("rabbitmq"):
        _see(context, CLUSTER, lambda: _missing_members(context))
        _see(context, QUEUES, lambda: _clean_queues(context, before))
    else:
        for what in (CLUSTER, QUEUES):
            context.record(ops.REST, what, Outcome.OK, message="this stack has no broker", took_s=0.0)


def _see(context: ScenarioContext, what: str, problem: Callable[[], str]) -> None:
    """Check until there is no problem or the deadline passes.

    Without an answer the result is unknown, not a failure.
    """
    began_s = context.clock.now_s()
    last = ["it was not asked"]
    answered = [False]

    def fine() -> bool:
        answered[0] = False
        last[0] = problem()
        answered[0] = True
        return not last[0]

    good = wait(context, fine, _DEADLINE_S)
    outcome = Outcome.OK if good else Outcome.FAILED if answered[0] else Outcome.INDETERMINATE
    took_s = round(context.clock.now_s() - began_s, 4)
    context.record(ops.REST, what, outcome, message="" if good else last[0], took_s=took_s)


def _stopped(context: ScenarioContext) -> str:
    states = {spec.name: context.control.state(spec.name).state for spec in context.plan.servers}
    return ", ".join(f"{name} is {state}" for name, state in states.items() if state != "running")


def _missing_members(context: ScenarioContext) -> str:
    broker = context.servers.broker()
    members = {node: set(broker.running_nodes(node)) for node in broker.nodes}
    missing = {node: sorted(set(broker.nodes) - seen) for node, seen in members.items()}
    return "; ".join(f"{node} does not see {', '.join(others)}" for node, others in missing.items() if others)


def _clean_queues(context: ScenarioContext, before: QueuesBefore) -> str:
    """Delete test queues, purge dead letters caused by drills, and report queues that services have yet to empty.

    On a stack that belongs to the user, a dead letter from before the drill may be the only copy of a message.
    """
    broker = context.servers.broker()
    kept = {name for name, messages in before.depths.items() if messages and name.endswith(_DEAD_LETTERS)}
    depths = {name: messages for name, messages in broker.depths().items() if name not in kept}
    for name, messages in depths.items():
        if name.startswith(_OURS):
            broker.delete_queue(name)
        elif messages and name.endswith(_DEAD_LETTERS):
            broker.purge(name)
    filled = {name: n for name, n in depths.items() if not name.startswith(_OURS) and before.is_behind(name, n)}
    return ", ".join(f"{name} holds {n}" for name, n in filled.items())
