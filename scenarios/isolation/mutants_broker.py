"""Mutants that extend the permissions of RabbitMQ users."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from sim.documented.topology.plan.access import COORDINATOR, BrokerUser, broker_users
from sim.scenario import ScenarioContext
from sim.servers.rabbitmq.permission_probes import Patterns

from . import broker
from .attempts import new_name, new_password
from .checks.broker import DEFAULT_VHOST, GUEST, patterns
from .mutant import Mutant, Probes

_USERS: Probes = {"isolation/broker-users": broker.users}
_ANYTHING = ".*"


def mutants(context: ScenarioContext) -> Iterator[Mutant]:
    for user in broker_users(context.topology):
        yield from _widened(context, user)
        yield from _tagged(context, user)
    yield from _elsewhere(context)
    yield from _strangers(context)


def _widened(context: ScenarioContext, user: BrokerUser) -> Iterator[Mutant]:
    own = patterns(user)
    tried: Probes = {"isolation/broker-resources": partial(broker.resources, users=(user,))}
    if user.name == context.topology.services[COORDINATOR].name:
        # The contract gives this user access to all of its queues, so excessive permissions show only on other queues.
        tried = {"isolation/broker-stray-queues": partial(broker.strays, users=(user,))}
    for how, operator, wider, probes in (
        ("may configure everything", "widen a pattern", replace(own, configure=_ANYTHING), tried),
        ("may write everything", "widen a pattern", replace(own, write=_ANYTHING), tried),
        ("may read everything", "widen a pattern", replace(own, read=_ANYTHING), tried),
        # An unanchored pattern also matches longer names. Only the check of the users' patterns can detect that.
        (
            "may write what holds a name of its own",
            "unanchor a pattern",
            replace(own, write=own.write.strip("^$")),
            _USERS,
        ),
        (
            "may read what holds a name of its own",
            "unanchor a pattern",
            replace(own, read=own.read.strip("^$")),
            _USERS,
        ),
    ):
        access, vhost = context.servers.broker_access(), context.topology.broker.vhost
        yield Mutant(
            f"broker: {user.name} {how}",
            operator,
            context.topology.broker.name,
            partial(access.permit, user.name, vhost, wider),
            _restoring(context, user.name, vhost),
            probes,
        )


def _restoring(context: ScenarioContext, user: str, vhost: str) -> Callable[[], None]:
    """Gives the user the permissions that it has now."""
    access, found = context.servers.broker_access(), context.servers.broker().permissions(vhost).get(user)
    return partial(access.permit, user, vhost, Patterns(*found)) if found else partial(access.forbid, user, vhost)


def _tagged(context: ScenarioContext, user: BrokerUser) -> Iterator[Mutant]:
    access = context.servers.broker_access()
    for tag in ("management", "administrator"):
        found = context.servers.broker().users().get(user.name)
        yield Mutant(
            f"broker: {user.name} is tagged {tag}",
            "tag a service's user",
            context.topology.broker.name,
            partial(access.tag, user.name, (tag,)),
            partial(access.tag, user.name, tuple(found or ())),
            {"isolation/broker-management": partial(broker.management, users=(user,))},
            "there is no such user" if found is None else "",
        )


def _elsewhere(context: ScenarioContext) -> Iterator[Mutant]:
    """Access to the default virtual host. One that is missing is created once for all users: that takes a second."""
    access = context.servers.broker_access()
    with ExitStack() as undos:
        if DEFAULT_VHOST not in context.servers.broker().vhosts():
            delete = partial(access.delete_vhost, DEFAULT_VHOST)
            undos.enter_context(context.undoing(f"the vhost {DEFAULT_VHOST} is deleted", delete))
            access.make_vhost(DEFAULT_VHOST)
        for user in broker_users(context.topology):
            yield Mutant(
                f"broker: {user.name} may enter the default virtual host",
                "open another virtual host",
                context.topology.broker.name,
                partial(access.permit, user.name, DEFAULT_VHOST, Patterns(_ANYTHING, _ANYTHING, _ANYTHING)),
                _restoring(context, user.name, DEFAULT_VHOST),
                {
                    "isolation/broker-vhosts": partial(
                        broker.vhosts, users=(user,), names={DEFAULT_VHOST: DEFAULT_VHOST}
                    )
                },
            )


def _strangers(context: ScenarioContext) -> Iterator[Mutant]:
    access, vhost = context.servers.broker_access(), context.topology.broker.vhost
    for name, password in ((GUEST, GUEST), (new_name(context, "stranger"), new_password())):

        def loosen(name: str = name, password: str = password) -> None:
            access.make_user(name, password)
            access.permit(name, vhost, Patterns(_ANYTHING, _ANYTHING, _ANYTHING))

        yield Mutant(
            f"broker: a user {name if name == GUEST else 'nobody planned'}",
            "make a user",
            context.topology.broker.name,
            loosen,
            partial(access.delete_user, name),
            _USERS,
            "that user exists" if name in context.servers.broker().users() else "",
        )
