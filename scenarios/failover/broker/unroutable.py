"""Publishes to an existing queue and to a missing one: RabbitMQ must return the unroutable messages, and only those."""

from __future__ import annotations

from contextlib import ExitStack

from sim.checks import operations as ops
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.scenario import Scenario, ScenarioContext

from ...broker_cleanup import SELF_REMOVAL
from ..checks.unroutable import judge_unroutable
from .draining import drain

_RATE_PER_S = 100.0
_SPAN_S = 2.0


def _run(context: ScenarioContext) -> None:
    broker = context.servers.broker()
    queue = f"sim.failover.{context.rng.getrandbits(48):012x}.main"
    with ExitStack() as cleanup:
        cleanup.callback(broker.delete_queue, queue)
        broker.declare_queue(queue, SELF_REMOVAL)
        with ExitStack() as loads:
            for op, target, prefix in ((ops.PUBLISH, queue, "m"), (ops.PUBLISH_NOWHERE, f"{queue}.nowhere", "n")):
                pipeline = broker.pipeline(context.rng.getrandbits(32))
                loads.enter_context(pipelining(context, pipeline, PublishSpec(op, target, prefix, _RATE_PER_S)))
            context.clock.sleep_s(_SPAN_S)
        drain(context, broker, queue, ops.DRAIN, ops.CONSUME)


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/broker-unroutable",
        claim="An unroutable message is returned to its publisher, and is never counted as delivered.",
        section="6",
        needs=("rabbitmq",),
        run=_run,
        judge=judge_unroutable,
        essential=False,
        source="RabbitMQ documentation, Publishers, mandatory; Reliability Guide",
        parameters={"rate_per_s": _RATE_PER_S},
    ),
)
