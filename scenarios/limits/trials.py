"""Restarts a server with one environment's limits, waits until it is ready, sends requests, and restores it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any, TypeVar

from sim.checks import operations as ops
from sim.errors import SimError
from sim.faults.limited import Limited
from sim.history import Outcome
from sim.scenario import Limits, ScenarioContext, ServerState, Usage
from sim.topology.model import EnvironmentName
from sim.topology.plan.model import ServerSpec

READY_DEADLINE_S = 90.0
"""The time the documented liveness probe gives MySQL to start (section 5): 60 s, then three failures, 10 s apart."""
BROKER_DEADLINE_S = 310.0
"""The document gives the broker no probe. Its operator's startup probe allows 10 s, then 30 failures, 10 s apart."""
SERVING_S = 4.0
_ASK_EVERY_S = 0.25
_POLL_S = 0.25
_Work = TypeVar("_Work")


@dataclass(frozen=True, slots=True)
class LimitTrial:
    environment: EnvironmentName
    server: ServerSpec
    memory_bytes: int
    cpu_cores: float


@dataclass(slots=True)
class _Seen:
    """``ready_s`` is None if the server never became ready.

    ``asked`` and ``answered`` count the requests after that.
    """

    state: ServerState = field(default_factory=lambda: ServerState("missing"))
    ready_s: float | None = None
    asked: int = 0
    answered: int = 0
    slowest_s: float = 0.0
    memory_bytes: int = 0


def try_all(context: ScenarioContext, trials: Sequence[LimitTrial]) -> None:
    """Test several servers in parallel, each with the limits of one environment after another."""
    by_server: dict[str, list[LimitTrial]] = {}
    for trial in trials:
        by_server.setdefault(trial.server.name, []).append(trial)

    def one_server(of_server: Sequence[LimitTrial]) -> None:
        for trial in of_server:
            _try(context, trial)

    _in_parallel(context, one_server, list(by_server.values()))


def try_alone(
    context: ScenarioContext, trials: Sequence[LimitTrial], command: Sequence[str], ready: Sequence[str]
) -> None:
    """Test whether each server's image can start at all: run this command line in a container of its own.

    The trials run in parallel, because each container is restricted only by its own limits.
    """

    def alone(trial: LimitTrial) -> None:
        limits = Limits(trial.memory_bytes, trial.cpu_cores)
        try:
            result = context.control.run_one_off(trial.server.name, command, limits, ready, READY_DEADLINE_S)
        except SimError as error:
            context.record(
                ops.LIMITED, trial.server.name, Outcome.INDETERMINATE, environment=trial.environment, message=str(error)
            )
            return
        answered = int(result.ready_s is not None)
        seen = _Seen(result.state, result.ready_s, answered, answered)
        context.record(ops.LIMITED, trial.server.name, Outcome.OK, **_described(trial, seen, None, None))

    _in_parallel(context, alone, trials)


def _in_parallel(context: ScenarioContext, act: Callable[[_Work], None], works: Sequence[_Work]) -> None:
    """Run ``act`` in parallel; in sequence on the in-memory model, whose clock only one thread may advance.

    In parallel, all items are completed before the first exception is raised.
    """
    if context.servers.modelled:
        for work in works:
            act(work)
        return
    with ThreadPoolExecutor(max(1, len(works))) as pool:
        for done in [pool.submit(act, work) for work in works]:
            done.result()


def _try(context: ScenarioContext, trial: LimitTrial) -> None:
    ready = _probe(context, trial.server)
    name, seen = trial.server.name, _Seen()
    fault = Limited(name, trial.memory_bytes, trial.cpu_cores, ready)
    with fault.inject(context) as limited:
        if not limited:
            return  # the fault has recorded the reason
        began = _usage(context, name)
        _watch(context, trial.server, ready, seen)
        ended = _usage(context, name)
        context.record(ops.LIMITED, name, Outcome.OK, **_described(trial, seen, began, ended))


def _watch(context: ScenarioContext, server: ServerSpec, ready: Callable[[], bool], seen: _Seen) -> None:
    """Wait until the server is ready, has exited or the deadline passes; if ready, send requests for a while."""
    name, began_s = server.name, context.clock.now_s()
    while context.clock.now_s() < began_s + (BROKER_DEADLINE_S if server.kind == "rabbitmq" else READY_DEADLINE_S):
        seen.state = context.control.state(name)
        if seen.state.state != "running":
            return
        if _answers(ready):
            seen.ready_s = context.clock.now_s() - began_s
            break
        context.clock.sleep_s(_POLL_S)
    else:
        return
    ends_s = context.clock.now_s() + SERVING_S
    while context.clock.now_s() < ends_s:
        sent_s = context.clock.now_s()
        seen.asked += 1
        seen.answered += _answers(ready)
        seen.slowest_s = max(seen.slowest_s, context.clock.now_s() - sent_s)
        usage = _usage(context, name)
        seen.memory_bytes = max(seen.memory_bytes, usage.memory_bytes if usage else 0)
        context.clock.sleep_s(_ASK_EVERY_S)
    seen.state = context.control.state(name)


def _answers(ready: Callable[[], bool]) -> bool:
    try:
        return ready()
    except SimError:
        return False


def _usage(context: ScenarioContext, name: str) -> Usage | None:
    try:
        return context.control.usage(name)
    except SimError:
        return None


def _described(trial: LimitTrial, seen: _Seen, began: Usage | None, ended: Usage | None) -> dict[str, Any]:
    periods = ended.periods - began.periods if began and ended else 0
    throttled = ended.throttled_periods - began.throttled_periods if began and ended else 0
    return {
        "environment": trial.environment,
        "kind": trial.server.kind,
        "limit_bytes": trial.memory_bytes,
        "limit_cores": trial.cpu_cores,
        "state": seen.state.state,
        "exit_code": seen.state.exit_code,
        "oom_killed": seen.state.oom_killed,
        "ready_s": None if seen.ready_s is None else round(seen.ready_s, 2),
        "asked": seen.asked,
        "answered": seen.answered,
        "slowest_s": round(seen.slowest_s, 3),
        "memory_bytes": seen.memory_bytes,
        "throttled_share": round(throttled / periods, 3) if periods > 0 else 0.0,
    }


def _probe(context: ScenarioContext, server: ServerSpec) -> Callable[[], bool]:
    """A readiness check in the server's own protocol, as its clients use it. Raises if the server does not answer."""
    servers, name = context.servers, server.name
    match server.kind:
        case "mysql":
            return lambda: bool(servers.sql(name).version())
        case "redis":
            return lambda: bool(servers.cache().version())
        case "object-store":
            return lambda: bool(servers.object_store().buckets())
        case "rabbitmq":
            broker = servers.broker()
            return lambda: name in broker.running_nodes(name)
        case _:
            return lambda: servers.service(name).health("ready").accepted
