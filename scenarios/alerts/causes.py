"""The faults that trigger each documented alert and keep it firing."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.alerted import AFTER, DURING
from sim.documented.checks.blast_radius import KINDS
from sim.faults.backlog import Backlog
from sim.faults.crash_loop import CrashLoop
from sim.faults.dead_letter import DeadLetter
from sim.faults.disk_full import DiskFull
from sim.faults.fault import Handle
from sim.faults.kill import Kill
from sim.faults.latency import Latency
from sim.faults.memory_squeeze import MemorySqueeze
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.services.alert_sink.memory import USED
from sim.services.alert_sink.restarts import METRIC as RESTARTS
from sim.topology.plan.model import ServerSpec

from ..alerting import AlertCause
from ..failover.broker.broker_drills import wait
from ..failover.serving import serves

_BACKLOG_MESSAGES = 1500
"""The alert's threshold is 1000."""
_DEATHS = 4
"""Number of restarts; the alert fires for more than two starts in 15 minutes."""
_SCRAPED_S = 75.0
_DELAY_S = 1.3
_FAST_REQUESTS = 40
_MEMORY_SHARE = 1.1
"""Memory limit as a multiple of what the server uses: 91 % of it are then in use."""


def _backlog(context: ScenarioContext) -> Handle:
    return Backlog(f"sim.alerts.{context.rng.getrandbits(48):012x}", _BACKLOG_MESSAGES).inject(context)


@contextmanager
def _crash_loop(context: ScenarioContext) -> Iterator[bool]:
    """A service's pod dies right after each start, or, if the rule uses only start times, once these were scraped."""
    pod = context.rng.choice([pod for pod in context.plan.of_kind("service") if pod.keeps_contract])
    rule = next(rule for rule in context.topology.monitoring.prometheus.rules if rule.name == CRASH_LOOP.alert)
    crash = crash_at_start if RESTARTS in rule.expr else _crash_after_scrape
    with crash(context, pod) as effective:
        yield effective


@contextmanager
def crash_at_start(context: ScenarioContext, pod: ServerSpec) -> Iterator[bool]:
    """The process never lives long enough to be scraped, so a restart count must be stored before the first kill."""
    if not wait(context, lambda: _is_counted(context, pod), _SCRAPED_S):
        yield False
        return
    with CrashLoop(pod.name, lambda: serves(context, pod.name), deaths=_DEATHS + 1).inject(context) as effective:
        yield effective


def _is_counted(context: ScenarioContext, pod: ServerSpec) -> bool:
    selector = f'{RESTARTS}{{pod="{pod.hostname}"}}'
    return all(context.servers.prometheus(spec.name).query(selector) for spec in context.plan.of_kind("prometheus"))


@contextmanager
def _crash_after_scrape(context: ScenarioContext, pod: ServerSpec) -> Iterator[bool]:
    """The pod dies again as soon as each Prometheus has scraped its new start time."""
    endpoint = context.servers.service(pod.name)
    effective = _await_new_start(context, pod, {})
    for _ in range(_DEATHS):
        before = _starts(context, pod)
        with Kill(pod.name, ready=lambda: endpoint.health("ready").accepted).inject(context) as killed:
            effective = effective and killed
        effective = effective and _await_new_start(context, pod, before)
    yield effective


def _await_new_start(context: ScenarioContext, pod: ServerSpec, before: Mapping[str, float]) -> bool:
    """Wait until each Prometheus has a start time of the pod that differs from ``before``."""

    def seen() -> bool:
        now = _starts(context, pod)
        return all(
            now.get(spec.name) not in {None, before.get(spec.name)} for spec in context.plan.of_kind("prometheus")
        )

    return wait(context, seen, _SCRAPED_S)


def _starts(context: ScenarioContext, pod: ServerSpec) -> Mapping[str, float]:
    """Prometheus → the start time of the pod's process, as stored there."""
    return {
        spec.name: value
        for spec in context.plan.of_kind("prometheus")
        for labels, value in context.servers.prometheus(spec.name).query("process_start_time_seconds")
        if labels.get("instance") == pod.hostname
    }


def _slow_broker(context: ScenarioContext) -> Handle:
    """Delay traffic between the gateway and RabbitMQ, so that all requests to services take longer."""
    nodes = tuple(spec.name for spec in context.plan.of_kind("rabbitmq"))
    gateways = tuple(spec.name for spec in context.plan.of_kind("gateway"))
    return Latency(nodes, _DELAY_S, peers=gateways).inject(context)


def _send_requests(context: ScenarioContext, phase: str) -> None:
    """Send a request. Afterwards send many, because the alert covers all responses of the last five minutes."""
    gateway = context.servers.gateway()
    for _ in range({DURING: 1, AFTER: _FAST_REQUESTS}.get(phase, 0)):
        reply = gateway.request("GET", KINDS["questions"])
        outcome = reply.outcome if reply.answered else Outcome.INDETERMINATE
        latency_s = round(reply.latency_s, 4)
        context.record(ops.ANSWER, "questions", outcome, phase=phase, status=reply.status, latency_s=latency_s)


@contextmanager
def _low_memory_limit(context: ScenarioContext) -> Iterator[bool]:
    """Lowers the gateway's memory limit to just above its usage, and records that usage before healing."""
    server = context.plan.of_kind("gateway")[0].name
    with MemorySqueeze(server, lambda: serves(context, server), _MEMORY_SHARE).inject(context) as effective:
        yield effective
        state, used_bytes = context.control.state(server), context.control.usage(server).memory_bytes
        outcome = Outcome.OK if state.state == "running" and state.memory_limit_bytes else Outcome.FAILED
        context.record(ops.MEMORY, server, outcome, used_bytes=used_bytes, limit_bytes=state.memory_limit_bytes)


def _dead_letter(context: ScenarioContext) -> Handle:
    return DeadLetter(f"sim.alerts.{context.rng.getrandbits(48):012x}").inject(context)


@contextmanager
def _killed(context: ScenarioContext, app: str) -> Iterator[bool]:
    pods = [server.name for server in context.plan.servers if server.app == app]
    with ExitStack() as faults:
        kills = [faults.enter_context(Kill(pod, partial(serves, context, pod)).inject(context)) for pod in pods]
        yield bool(kills) and all(kills)


def _dead_service(key: str) -> Callable[[ScenarioContext], AbstractContextManager[bool]]:
    return lambda context: _killed(context, context.topology.services[key].name)


def _dead_cache(context: ScenarioContext) -> AbstractContextManager[bool]:
    return _killed(context, context.plan.of_kind("redis")[0].app)


def _ask_for_health(context: ScenarioContext, _phase: str) -> None:
    """As the kubelet does. An idle service would not notice otherwise that its cache is gone."""
    for pod in context.plan.of_kind("service"):
        if pod.app == context.topology.services["products"].name:
            context.servers.service(pod.name).health("ready")


def _ask_questions(context: ScenarioContext, _phase: str) -> None:
    context.servers.gateway().request("GET", KINDS["questions"])


def _disk_alarm(context: ScenarioContext) -> Handle:
    return DiskFull(context.rng.choice(context.plan.of_kind("rabbitmq")).name).inject(context)


_outage = partial(AlertCause, fires_s=300.0, clears_s=300.0, inactive_s=300.0)
OUTAGES = (
    _outage("RabbitMQDeadLetters", _dead_letter),  # first: the alarm would block its message
    _outage("ServerDown", _dead_service("contacts")),
    _outage("ApiErrors", _dead_service("questions"), meanwhile=_ask_questions),
    _outage("DependencyFailure", _dead_cache, meanwhile=_ask_for_health),
    _outage("RabbitMQPublishersBlocked", _disk_alarm),
)
BACKLOG = AlertCause("RabbitMQBacklog", _backlog, fires_s=480.0, clears_s=120.0)
MEMORY = AlertCause("HighMemoryUsage", _low_memory_limit, fires_s=480.0, clears_s=120.0, metric=USED)
# An earlier drill that killed a server three times keeps this one firing for 15 minutes.
CRASH_LOOP = AlertCause("CrashLoop", _crash_loop, fires_s=60.0, clears_s=None, inactive_s=960.0)
SLOW_ANSWERS = AlertCause("SlowApiResponse", _slow_broker, fires_s=720.0, clears_s=420.0, meanwhile=_send_requests)
