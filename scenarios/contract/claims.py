"""Checks one service's contract on any image, without relying on how the stand-ins are implemented."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.facts import ask, observe_state, until
from sim.errors import Refused, RigError, Unreachable
from sim.faults.terminate import Terminate
from sim.scenario import Capability, Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.services.contract.message import METHOD, PATH, REQUEST
from sim.services.contract.queues import dead_letter_queue
from sim.topology.plan.model import ServerKind, ServerSpec
from sim.topology.requirements import services

from ..broker_cleanup import PROBE_HEADER
from .checks import claims as checks
from .checks.claims import GATEWAY, Contract, deployment_of, samples

_PINGS_FOR_EACH = 8
_CONSUMERS_DEADLINE_S = 12.0
_DEAD_LETTERS_S = 15.0

# Messages that violate the contract: no type, no path, or headers of the wrong type.
_MALFORMED: tuple[tuple[bytes, Mapping[str, Any], Mapping[str, str]], ...] = (
    (b"\x00\xff\xfe not JSON", {}, {}),
    (b"{}", {METHOD: "GET"}, {"type": REQUEST}),
    (b"[" * 2000, {METHOD: 17, PATH: [1, 2]}, {"type": REQUEST, "message_id": "sim-probe", "reply_to": "nobody"}),
)


def scenario(key: str, claim: str) -> Scenario:
    needs: tuple[ServerKind, ...] = ("gateway", "service", "rabbitmq", "mysql")
    return Scenario(
        name=f"contract/{'api-gateway' if key == GATEWAY else key}",
        claim=claim,
        section=checks.SECTION,
        needs=needs,
        run=partial(_run, key=key),
        judge=Contract(key).judge(),
        source="compose/CONTRACT.md",
        requires=() if key == GATEWAY else services(key),
        capabilities=(Capability.FAULTS, Capability.PLANNED_SERVERS),
        lane=f"contract-{key}",
        # It stops a pod, and would take another scenario's login or consumer for the service's own.
        disrupts=needs,
        keeps_to_one_service=key != GATEWAY,
    )


def _run(context: ScenarioContext, *, key: str) -> None:
    deployment = deployment_of(context.topology, key)
    pods = [s for s in (*context.plan.of_kind("gateway"), *context.plan.of_kind("service")) if s.app == deployment]
    if not pods:
        raise RigError(f"this stack has no {deployment}", next_step="start it, too: sim up without --only")
    if key != GATEWAY:
        ask(context, ops.PING, deployment, lambda: _ping(context, key))
        _ping_every_replica(context, key, len(pods))
    for pod in pods:
        _observe_pod(context, pod)
    ask(context, ops.BROKER_USER, deployment, lambda: _permissions(context, deployment))
    if key != GATEWAY:
        _messaging(context, key, deployment, pods)
        _database(context, key)
    _drain(context, pods[0])


def _ping_every_replica(context: ScenarioContext, key: str, pods: int) -> None:
    """Send requests until every replica has answered one, so that each has metrics to report."""
    answered: set[str] = set()
    for _ in range(_PINGS_FOR_EACH * pods):
        reply = context.servers.gateway().request("GET", f"/api/{key}/ping")
        document = reply.document()
        answered.add(str(document.get("pod")) if isinstance(document, Mapping) else "")
        if len(answered - {""}) >= pods:
            return


def _observe_pod(context: ScenarioContext, pod: ServerSpec) -> None:
    service = context.servers.service(pod.name)
    observe_state(context, pod.name)
    ask(context, ops.ENVIRONMENT, pod.name, lambda: context.control.environment(pod.name))

    def health() -> Mapping[str, int]:
        return {kind: _answered(pod, service.health(kind)).status for kind in ("", "live", "ready")}

    ask(context, ops.HEALTH, pod.name, health)

    def metrics() -> Mapping[str, Any]:
        reply = _answered(pod, service.metrics())
        if not reply.accepted:
            raise Refused(f"{pod.name} answered {reply.status} to /metrics.", str(reply.status))
        wanted = checks.signals_of(GATEWAY if pod.kind == "gateway" else "").values()
        return {
            name: labels for name, labels in samples(reply.body.decode("utf-8", "replace")).items() if name in wanted
        }

    ask(context, ops.METRICS, pod.name, metrics)


def _answered(pod: ServerSpec, reply: HttpReply) -> HttpReply:
    if not reply.answered:
        raise Unreachable(f"{pod.name} did not answer.", evidence=reply.message)
    return reply


def _ping(context: ScenarioContext, key: str) -> Mapping[str, Any]:
    reply = context.servers.gateway().request("GET", f"/api/{key}/ping")
    if not reply.answered:
        raise Unreachable("The gateway did not answer.", evidence=reply.message)
    document = reply.document()
    said = document if isinstance(document, Mapping) else {}
    return {"status": reply.status, "service": said.get("service", ""), "pod": said.get("pod", "")}


def _permissions(context: ScenarioContext, user: str) -> Mapping[str, Any]:
    broker, vhost = context.servers.broker(), context.topology.broker.vhost
    permissions = broker.permissions(vhost).get(user)
    if permissions is None:
        raise Refused(f"The broker has no user {user} in {vhost}.", "404")
    configure, write, read = permissions
    return {"tags": broker.users().get(user, ()), "configure": configure, "write": write, "read": read}


def _messaging(context: ScenarioContext, key: str, deployment: str, pods: list[ServerSpec]) -> None:
    broker, vhost = context.servers.broker(), context.topology.broker.vhost

    def queue() -> Mapping[str, Any]:
        own, dead = broker.queue(deployment), broker.queue(dead_letter_queue(deployment))
        if own is None:
            raise Refused(f"The broker has no queue {deployment}.", "404")
        arguments = own["arguments"]
        return {
            "type": own["type"],
            "dead_letter_exchange": arguments.get("x-dead-letter-exchange"),
            "delivery_limit": arguments.get("x-delivery-limit"),
            "dead_letter_queue": dead["type"] if dead else "",
        }

    ask(context, ops.QUEUE, deployment, queue)
    # The management plugin updates its list of consumers only every few seconds.
    ask(
        context,
        ops.CONSUMERS,
        deployment,
        lambda: until(context, lambda: broker.consumers(vhost).get(deployment, ()), bool, _CONSUMERS_DEADLINE_S),
    )
    ask(context, ops.POISON, deployment, lambda: _poison(context, key, deployment, pods))


def _poison(context: ScenarioContext, key: str, deployment: str, pods: list[ServerSpec]) -> Mapping[str, Any]:
    """Publish malformed messages to the service's queue, then remove them from its dead-letter queue."""
    broker, mark = context.servers.broker(), f"{context.rng.getrandbits(48):012x}"
    exchange = next(e.name for e in context.topology.broker.exchanges if e.type == "direct")
    before = {pod.name: context.control.state(pod.name).started_at for pod in pods}
    publisher = broker.publisher(context.rng.getrandbits(32))
    try:
        for body, headers, properties in _MALFORMED:
            publisher.publish(
                exchange, deployment, body, headers={**headers, PROBE_HEADER: mark}, properties=properties
            )
    finally:
        publisher.close()
    dead = 0

    def taken() -> int:
        nonlocal dead
        dead += broker.take_marked(dead_letter_queue(deployment), PROBE_HEADER, mark)
        return dead

    until(context, taken, lambda count: count >= len(_MALFORMED), _DEAD_LETTERS_S)
    after = {pod.name: context.control.state(pod.name).started_at for pod in pods}
    return {
        "sent": len(_MALFORMED),
        "dead_lettered": dead,
        "restarted": sorted(name for name, started_at in after.items() if started_at != before[name]),
        "ping": _ping(context, key)["status"],
    }


def _database(context: ScenarioContext, key: str) -> None:
    owned = context.topology.services[key].database
    if owned is not None:
        server = context.topology.databases[owned].deployment
        ask(context, ops.DATABASE_SESSION, server, context.servers.sql(server).sessions)


def _drain(context: ScenarioContext, pod: ServerSpec) -> None:
    """Stop one pod with SIGTERM, record how it exits, and start it again."""
    service = context.servers.service(pod.name)
    began_s = context.clock.now_s()
    with Terminate(pod.name, ready=lambda: service.health("ready").accepted).inject(context):
        took_s = context.clock.now_s() - began_s
        state = context.control.state(pod.name)
        if state.state == "exited":
            drained = {"exit_code": state.exit_code, "took_s": round(took_s, 2), "grace_s": pod.stop_grace_s}
            ask(context, ops.DRAIN, pod.name, lambda: drained)
