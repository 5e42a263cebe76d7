"""Sections 6 and 10: the permissions of each RabbitMQ user for every queue and exchange, and for nothing else."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, ask
from sim.documented.topology.plan.access import BrokerUser, broker_users
from sim.history import Outcome
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from sim.verdict import Verdict

from ..broker_cleanup import deleting_queues
from .attempts import control, new_name, new_password, one, record_attempts, with_expected_table
from .checks import broker as checks
from .checks.access import AMQP, HTTP, AccessCheck, controlled

_ACCESS_CONTROL = "RabbitMQ documentation: access control (authentication, authorisation)"
_EVERYTHING, _NOTHING = Patterns(".*", ".*", ".*"), Patterns("^$", "^$", "^$")


def _vhost(context: ScenarioContext) -> str:
    return context.topology.broker.vhost


def _password(context: ScenarioContext, user: BrokerUser) -> str:
    return context.servers.secret(user.password_secret)


@contextmanager
def _user(
    context: ScenarioContext, name: str, password: str, tags: tuple[str, ...] = (), patterns: Patterns = _EVERYTHING
) -> Iterator[None]:
    access = context.servers.broker_access()
    with context.undoing(f"the RabbitMQ user {name} is deleted", partial(access.delete_user, name)):
        access.make_user(name, password, tags)
        access.permit(name, _vhost(context), patterns)
        yield


def canary(context: ScenarioContext) -> None:
    """The control: create a user, see it publish, delete it, and see it refused."""
    access, name, password = context.servers.broker_access(), new_name(context, "canary"), new_password()
    operation = BrokerAttempt("publish", context.topology.broker.exchanges[0].name)
    control(
        context,
        context.topology.broker.name,
        partial(_user, context, name, password),
        lambda: access.attempts(name, password, _vhost(context), (operation,))[0],
    )


def _permission_canary(context: ScenarioContext) -> None:
    """Like :func:`canary`, but only the permission is granted and revoked, while the user remains."""
    access, name, password = context.servers.broker_access(), new_name(context, "canary"), new_password()
    operation = BrokerAttempt("publish", context.topology.broker.exchanges[0].name)

    @contextmanager
    def permitted() -> Iterator[None]:
        access.permit(name, _vhost(context), _EVERYTHING)
        yield
        access.permit(name, _vhost(context), _NOTHING)

    with _user(context, name, password, patterns=_NOTHING):
        control(
            context,
            context.topology.broker.name,
            permitted,
            lambda: access.attempts(name, password, _vhost(context), (operation,))[0],
        )


def _tag_canary(context: ScenarioContext) -> None:
    """A user can access the management API while it has a tag, and not without one."""
    access, name, password = context.servers.broker_access(), new_name(context, "canary"), new_password()

    @contextmanager
    def tagged() -> Iterator[None]:
        access.tag(name, ("monitoring",))
        yield
        access.tag(name, ())

    with _user(context, name, password, patterns=_NOTHING):
        control(context, context.topology.broker.name, tagged, lambda: access.management(name, password, "overview"))


def _guest(context: ScenarioContext) -> None:
    canary(context)
    cluster, guest = context.servers.broker(), checks.GUEST
    for node in context.plan.of_kind("rabbitmq"):
        vhosts = {checks.OWN_VHOST: _vhost(context), checks.DEFAULT_VHOST: checks.DEFAULT_VHOST}
        for label, vhost in vhosts.items():
            login = partial(cluster.handshake, node.name, guest, guest, vhost)
            record_attempts(context, guest, node.name, [(checks.LOG_IN, label)], one(login))


def _vhosts(context: ScenarioContext) -> None:
    canary(context)
    access, another = context.servers.broker_access(), new_name(context, "vhost")
    names = {
        checks.OWN_VHOST: _vhost(context),
        checks.ANOTHERS_VHOST: another,
        checks.DEFAULT_VHOST: checks.DEFAULT_VHOST,
    }
    with context.undoing(f"the vhost {another} is deleted", partial(access.delete_vhost, another)):
        access.make_vhost(another)
        vhosts(context, broker_users(context.topology), names)


def vhosts(context: ScenarioContext, users: tuple[BrokerUser, ...], names: Mapping[str, str]) -> None:
    """Try to open every virtual host (label → name) as each of ``users``."""
    for user in users:
        for label, vhost in names.items():
            login = partial(_enter, context, user, vhost)
            record_attempts(context, user.name, context.topology.broker.name, [(checks.LOG_IN, label)], one(login))


def _enter(context: ScenarioContext, user: BrokerUser, vhost: str) -> AccessAnswer:
    node = context.plan.of_kind("rabbitmq")[0].name
    return context.servers.broker().handshake(node, user.name, _password(context, user), vhost)


def resources(context: ScenarioContext, users: tuple[BrokerUser, ...]) -> None:
    """Try all operations on every queue and exchange of the contract as each of ``users``."""
    access = context.servers.broker_access()
    for user in users:
        operations = checks.operations(context.topology, user)
        asked = [checks.asked(operation) for operation in operations]
        attempts = partial(access.attempts, user.name, _password(context, user), _vhost(context), operations)
        if not record_attempts(context, user.name, context.topology.broker.name, asked, attempts):
            return  # if RabbitMQ does not answer one user, it answers none; the rest stays untested


def _resources(context: ScenarioContext) -> None:
    _permission_canary(context)
    resources(context, broker_users(context.topology))


def _strays(context: ScenarioContext) -> None:
    _permission_canary(context)
    strays(context, broker_users(context.topology))


def strays(context: ScenarioContext, users: tuple[BrokerUser, ...]) -> None:
    """Try to use a queue outside the contract, and to create a new one, as each of ``users``."""
    access, cluster = context.servers.broker_access(), context.servers.broker()
    stray, new = new_name(context, "stray"), new_name(context, "new")
    tried = checks.stray_operations(stray, new, context.topology.broker.exchanges[0].name)
    asked = [(operation.action, kind) for operation, kind in tried]
    operations = tuple(operation for operation, _ in tried)
    with deleting_queues(context, (stray, new)):
        cluster.declare_queue(stray)
        for user in users:
            attempts = partial(access.attempts, user.name, _password(context, user), _vhost(context), operations)
            record_attempts(context, user.name, context.topology.broker.name, asked, attempts)


def _users(context: ScenarioContext) -> None:
    _permission_canary(context)
    users(context)


def users(context: ScenarioContext) -> None:
    """Record all RabbitMQ users with their tags and permissions."""
    cluster, vhost = context.servers.broker(), _vhost(context)

    def everybody() -> Mapping[str, Any]:
        held, everyone = cluster.permissions(vhost), cluster.users()
        elsewhere = sorted(
            f"{user} in {other}" for other in cluster.vhosts() if other != vhost for user in cluster.permissions(other)
        )
        return {
            "users": {name: {"tags": tags, "patterns": held.get(name, ())} for name, tags in everyone.items()},
            "elsewhere": elsewhere,
        }

    context.record(ops.INTENT, "", Outcome.OK, tries=[checks.KUBERNETES_PODS])
    ask(context, ops.USERS, context.topology.broker.name, everybody)


def _management(context: ScenarioContext) -> None:
    _tag_canary(context)
    management(context, broker_users(context.topology))


def management(context: ScenarioContext, users: tuple[BrokerUser, ...]) -> None:
    """Try every path of the management API as each of ``users``."""
    access = context.servers.broker_access()
    for user in users:
        for path in checks.PATHS:
            read = partial(access.management, user.name, _password(context, user), path)
            record_attempts(context, user.name, context.topology.broker.name, [("read", path)], one(read))


def _scenario(
    name: str,
    claim: str,
    run: Callable[[ScenarioContext], None],
    judge: Callable[[Evidence], Verdict],
    *,
    section: str = "10",
    source: str = _ACCESS_CONTROL,
) -> Scenario:
    return Scenario(
        f"isolation/broker-{name}",
        claim,
        section,
        ("rabbitmq",),
        with_expected_table(judge, run),
        judge,
        source=source,
    )


SCENARIOS = (
    _scenario(
        "guest",
        "Every broker node refuses the default user guest over the network, whatever virtual host it names.",
        _guest,
        AccessCheck(checks.expected_guest, AMQP, "guest is refused by every node"),
        section="6",
    ),
    _scenario(
        "vhosts",
        "Each service's user can open the platform's virtual host and no other, not even a newly created one.",
        _vhosts,
        AccessCheck(checks.expected_vhosts, AMQP, "each user can open only its own virtual host"),
    ),
    _scenario(
        "resources",
        "A service can consume, bind, delete and publish only what its work needs; everything else is ACCESS_REFUSED.",
        _resources,
        AccessCheck(checks.expected_resources, AMQP, "each user can use its own queues and no other service's"),
    ),
    _scenario(
        "stray-queues",
        "No service's user can declare, consume, purge, bind or delete a queue that the contract does not give it.",
        _strays,
        AccessCheck(checks.expected_strays, AMQP, "every service is refused on queues outside the contract"),
    ),
    _scenario(
        "users",
        "The broker's users, tags and permission patterns are the planned ones, and no service's user is an "
        "administrator.",
        _users,
        controlled(
            Fact(ops.USERS, "10", checks.expected_users, checks.users_problem, "users and permissions as planned"),
            AMQP,
        ),
    ),
    _scenario(
        "management",
        "The management API refuses a service's credentials, for its own data and for all other data.",
        _management,
        AccessCheck(checks.expected_management, HTTP, "the management API refuses every service"),
        section="6",
        source="RabbitMQ documentation: management plugin, permissions by user tag",
    ),
)
