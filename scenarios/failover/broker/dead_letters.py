"""Messages expire while the cluster is partitioned: every acknowledged one must reach the dead-letter queue.

The test queue uses the same dead-letter strategy as the services' queues, so the result applies to the platform.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from typing import Any

from sim.checks import operations as ops
from sim.documented.load.new_connections import new_connections
from sim.documented.load.publishing import PublishSpec, pipelining
from sim.errors import SimError
from sim.faults.partition import Partition
from sim.faults.partition_shapes import halves
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.servers.rabbitmq.policies import AT_LEAST_ONCE, AT_MOST_ONCE, dead_letter_strategy, policy_in_force
from sim.services.contract.queues import service_queues

from ...broker_cleanup import SELF_REMOVAL
from ..checks.broker_drills import AFTER, BEFORE, Promise, judge_broker_drill
from ..checks.dead_letters import sent_at_least_once
from ..checks.partitions import with_checks
from .broker_drills import RATE_PER_S, STEADY_S, newcomers, record_queue_state, wait, wait_under_load
from .draining import drain_to_the_end
from .partitions import CUT_S

TTL_MS = 1000
_CONFIRMED_DEADLINE_S = 60.0
_ARRIVAL_DEADLINE_S = 90.0


def _arguments(target: str, strategy: str) -> Mapping[str, Any]:
    """Arguments of the test queue. At-least-once dead-lettering requires a quorum queue and overflow=reject-publish."""
    return {
        **SELF_REMOVAL,
        "x-queue-type": "quorum",
        "x-message-ttl": TTL_MS,
        "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": target,
        "x-dead-letter-strategy": strategy,
        **({"x-overflow": "reject-publish"} if strategy == AT_LEAST_ONCE else {}),
    }


def _services_strategy(context: ScenarioContext, broker: BrokerCluster) -> str:
    """The weakest dead-letter strategy among the services' queues; each queue's strategy is recorded."""
    documented = context.topology.broker
    policies = broker.policies(documented.vhost)
    weakest = AT_LEAST_ONCE
    for spec in service_queues({key: service.name for key, service in context.topology.services.items()}):
        try:
            found = broker.queue(spec.name)
        except SimError as error:
            context.record(ops.DEAD_LETTERING, spec.name, Outcome.INDETERMINATE, message=str(error))
            continue
        arguments = found["arguments"] if found else spec.arguments(documented.dead_letter_exchange)
        strategy = dead_letter_strategy(arguments, policy_in_force(policies, spec.name))
        context.record(ops.DEAD_LETTERING, spec.name, Outcome.OK, strategy=strategy, declared=found is not None)
        if strategy != AT_LEAST_ONCE:
            weakest = AT_MOST_ONCE
    return weakest


def _see_own(context: ScenarioContext, broker: BrokerCluster, queue: str) -> None:
    """Record the strategy that the broker derived from the queue's arguments."""
    arguments = (broker.queue(queue) or {})["arguments"]
    policy = policy_in_force(broker.policies(context.topology.broker.vhost), queue)
    context.record(
        ops.DEAD_LETTERING, queue, Outcome.OK, strategy=dead_letter_strategy(arguments, policy), declared=True
    )


def _run(context: ScenarioContext) -> None:
    broker = context.servers.broker()
    prefix = f"sim.failover.{context.rng.getrandbits(48):012x}"
    expiring, dead = f"{prefix}.expiring", f"{prefix}.dead"
    context.record(ops.INTENT, expiring, Outcome.OK, tries=[ops.DEAD_LETTERING])
    strategy = _services_strategy(context, broker)
    with ExitStack() as cleanup:
        for name, arguments in ((dead, {**SELF_REMOVAL}), (expiring, _arguments(dead, strategy))):
            cleanup.callback(broker.delete_queue, name)
            broker.declare_queue(name, arguments)
        _see_own(context, broker, expiring)
        record_queue_state(context, broker, expiring, BEFORE)
        _under_load(context, expiring)
        record_queue_state(context, broker, expiring, AFTER)
        # Messages that have left the first queue may not be in the second yet: a few at a time are sent and confirmed.
        drain_to_the_end(context, broker, dead, source=expiring, deadline_s=_ARRIVAL_DEADLINE_S)


def _under_load(context: ScenarioContext, queue: str) -> None:
    broker, clock = context.servers.broker(), context.clock
    pipeline = broker.pipeline(context.rng.getrandbits(32))
    with (
        pipelining(context, pipeline, PublishSpec(ops.PUBLISH, queue, "m", RATE_PER_S)) as load,
        new_connections(context, newcomers(queue), load),
    ):
        wait_under_load(context, load, STEADY_S)
        with Partition(*halves(broker.nodes, context.rng)).inject(context) as effective:
            if effective:
                wait_under_load(context, load, CUT_S)
        healed_s = clock.now_s()
        wait(context, lambda: load.confirmed_since(healed_s) >= 20, _CONFIRMED_DEADLINE_S)
        wait_under_load(context, load, STEADY_S)


SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/broker-dead-letters",
        claim="Messages that expire during a partition all reach the dead-letter queue at least once.",
        section="6",
        needs=("rabbitmq",),
        run=_run,
        judge=with_checks(judge_broker_drill(Promise()), sent_at_least_once),
        essential=False,
        source="rabbitmq/jepsen, dead-lettering workload; RabbitMQ documentation, Quorum Queues (dead lettering)",
        parameters={"ttl_ms": float(TTL_MS), "cut_s": CUT_S, "rate_per_s": RATE_PER_S},
    ),
)
