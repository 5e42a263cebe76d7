"""Tries logins on every RabbitMQ node: the application's must be accepted, others refused (document, section 6)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, accepted, ask, every, refused
from sim.scenario import ScenarioContext
from sim.servers.protocols.messaging_protocol import BrokerCluster
from sim.topology.plan.model import ServerSpec

from .broker import broker_scenario, each_node

_SECTION = "6"


def _own_handshake(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
    facts, password = spec.facts, context.servers.secret(spec.facts["password_secret"])
    ask(
        context, ops.HANDSHAKE, spec.name, lambda: cluster.handshake(spec.name, facts["user"], password, facts["vhost"])
    )


def _handshake_with(
    op: str, login: Callable[[ScenarioContext, ServerSpec], tuple[str, str, str]]
) -> Callable[[ScenarioContext, ServerSpec, BrokerCluster], None]:
    """Try the correct login as well as the wrong one, because a node that refuses everybody proves nothing."""

    def observe(context: ScenarioContext, spec: ServerSpec, cluster: BrokerCluster) -> None:
        _own_handshake(context, spec, cluster)
        user, password, vhost = login(context, spec)
        ask(context, op, spec.name, lambda: cluster.handshake(spec.name, user, password, vhost))

    return observe


_LOGIN_ACCEPTED = Fact(
    ops.HANDSHAKE, _SECTION, lambda e: tables.on_brokers(e, None), accepted, "the application's user is accepted"
)


def _login_refused(op: str, code: str, holds: str) -> Fact:
    return Fact(op, _SECTION, lambda e: tables.on_brokers(e, (code,)), refused, holds)


def _guest(context: ScenarioContext) -> None:
    cluster = context.servers.broker()
    ask(context, ops.USERS, context.topology.broker.name, lambda: sorted(cluster.users()))
    each_node(_handshake_with(ops.HANDSHAKE_GUEST, lambda _context, spec: ("guest", "guest", spec.facts["vhost"])))(
        context
    )


def _no_guest(observed: Any, _documented: Any) -> str:
    return "the default user guest exists" if "guest" in observed else ""


SCENARIOS = (
    broker_scenario(
        "no-guest",
        "The default guest account does not exist, and logging in as guest is refused.",
        _guest,
        every(
            Fact(ops.USERS, _SECTION, lambda e: {e.topology.broker.name: None}, _no_guest, "there is no user guest"),
            _LOGIN_ACCEPTED,
            _login_refused(ops.HANDSHAKE_GUEST, "403", "guest is refused (403)"),
        ),
    ),
    broker_scenario(
        "wrong-password",
        "Every node refuses a wrong password and accepts the right one.",
        each_node(
            _handshake_with(
                ops.HANDSHAKE_WRONG_PASSWORD,
                lambda context, s: (s.facts["user"], f"wrong-{context.rng.getrandbits(64):016x}", s.facts["vhost"]),
            )
        ),
        every(
            _LOGIN_ACCEPTED, _login_refused(ops.HANDSHAKE_WRONG_PASSWORD, "403", "a wrong password is refused (403)")
        ),
    ),
    broker_scenario(
        "foreign-vhost",
        "The application's user can open no virtual host but its own.",
        each_node(
            _handshake_with(
                ops.HANDSHAKE_FOREIGN_VHOST,
                lambda context, s: (s.facts["user"], context.servers.secret(s.facts["password_secret"]), "/"),
            )
        ),
        every(
            _LOGIN_ACCEPTED, _login_refused(ops.HANDSHAKE_FOREIGN_VHOST, "530", "another virtual host is refused (530)")
        ),
    ),
)
