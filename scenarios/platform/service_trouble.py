"""Stops a database, a RabbitMQ node, the cache and the object store in turn, and checks what customers notice."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from sim.checks import operations as ops
from sim.faults.kill import Kill
from sim.history import Outcome
from sim.scenario import Scenario, ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.topology.names import cache_of

from .checks.service_trouble import DURING, HEALED, Expected, judge_trouble
from .selling import done, until
from .shoppers import LOGIN, Shopper, enrol

DATABASE, NODE, CACHE, STORE = "orders-database", "broker-node", "cache", "object-store"
_AT_ONCE_S = 8.0
"""The first call may use a broken connection, and the gateway's own timeout is five seconds."""
_FAILOVER_S = 20.0
_BACK_S = 60.0
_POLL_S = 0.1

EXPECTED = (
    Expected(DATABASE, DURING, "my orders", 503, _AT_ONCE_S),
    Expected(DATABASE, DURING, "the catalogue", 200, _AT_ONCE_S),
    Expected(DATABASE, DURING, "my account", 200, _AT_ONCE_S),
    Expected(DATABASE, HEALED, "my orders", 200, _BACK_S),
    Expected(NODE, DURING, "the catalogue", 200, _FAILOVER_S),
    Expected(NODE, DURING, "my orders", 200, _FAILOVER_S),
    Expected(NODE, DURING, "a ticket", 201, _FAILOVER_S),
    Expected(NODE, HEALED, "the catalogue", 200, _BACK_S),
    Expected(CACHE, DURING, "sign in", 200, _AT_ONCE_S),
    Expected(CACHE, DURING, "the catalogue", 200, _AT_ONCE_S),
    Expected(CACHE, DURING, "my orders", 200, _AT_ONCE_S),
    Expected(CACHE, HEALED, "sign in", 200, _BACK_S),
    Expected(STORE, DURING, "a ticket", 201, _AT_ONCE_S),
    Expected(STORE, DURING, "its attachment", 503, _AT_ONCE_S),
    Expected(STORE, HEALED, "its attachment", 409, _BACK_S),
)


@dataclass(frozen=True, slots=True)
class _Questions:
    """The probe requests by name, sent by one customer, who has announced an attachment but never uploaded it."""

    shopper: Shopper
    attachment: str

    def ask(self, probe: str) -> HttpReply:
        who = self.shopper
        match probe:
            case "my orders":
                return who.ask("GET", "/api/orders?limit=1")
            case "the catalogue":
                return who.ask("GET", "/api/products?limit=1")
            case "my account":
                return who.ask("GET", "/api/auth/me")
            case "sign in":
                return who.ask("POST", LOGIN, {"email": who.login.email, "password": who.login.password})
            case "a ticket":
                return who.ask("POST", "/api/sav", {"subject": "Sim", "message": "In trouble."})
            case _:
                return who.ask("POST", f"{self.attachment}/complete")


def _run(context: ScenarioContext) -> None:
    shopper = enrol(context)
    ticket = done(shopper.ask("POST", "/api/sav", {"subject": "Sim", "message": "With a file."}))
    path = f"/api/sav/{ticket['ticket_id']}/attachments"
    file = {"file_name": "never.txt", "content_type": "text/plain", "size_bytes": 5}
    attachment = done(shopper.ask("POST", path, file))["attachment"]["attachment_id"]
    questions = _Questions(shopper, f"{path}/{attachment}")
    for trouble, server, ready in _servers(context):
        fault = Kill(server, ready=ready, name=f"kill -9 ({trouble})")
        with fault.inject(context) as killed:
            if killed:
                _probe(context, questions, trouble, DURING)
        _probe(context, questions, trouble, HEALED)


def _servers(context: ScenarioContext) -> Sequence[tuple[str, str, Callable[[], bool]]]:
    """(fault name, server, readiness check in the server's own protocol)."""
    servers, topology = context.servers, context.topology
    database = topology.databases[str(topology.services["orders"].database)].deployment
    node = context.rng.choice(servers.broker().nodes)
    return (
        (DATABASE, database, lambda: bool(servers.sql(database).version())),
        (NODE, node, lambda: node in servers.broker().running_nodes(node)),
        (CACHE, cache_of(topology).name, lambda: bool(servers.cache().version())),
        (STORE, topology.object_store.name, lambda: bool(servers.object_store().buckets())),
    )


def _probe(context: ScenarioContext, questions: _Questions, trouble: str, phase: str) -> None:
    began_s = context.clock.now_s()
    for wanted in EXPECTED:
        if (wanted.trouble, wanted.phase) != (trouble, phase):
            continue
        replies: list[HttpReply] = []

        def answered(wanted: Expected = wanted, replies: list[HttpReply] = replies) -> bool:
            replies.append(questions.ask(wanted.probe))
            return replies[-1].status == wanted.status

        until(context, answered, wanted.within_s, _POLL_S)
        last = replies[-1]
        context.record(
            ops.PROBE,
            context.servers.gateway().name,
            last.outcome if last.answered else Outcome.INDETERMINATE,
            actor="customer",
            trouble=trouble,
            phase=phase,
            probe=wanted.probe,
            status=last.status,
            message=last.message,
            asked=len(replies),
            after_s=round(context.clock.now_s() - began_s, 3),
        )


SCENARIO = Scenario(
    name="platform/service-trouble",
    claim="While a database, a broker node, Redis or the object store is down the rest keeps working; "
    "afterwards everything recovers.",
    section="12",
    needs=("gateway", "service", "mysql", "rabbitmq", "redis", "object-store"),
    all_services=True,
    run=_run,
    judge=judge_trouble(EXPECTED),
    essential=False,
    parameters={"at_once_s": _AT_ONCE_S, "failover_s": _FAILOVER_S, "back_s": _BACK_S},
)
