"""Expected permissions of each RabbitMQ user, by the patterns that its work needs (sections 6 and 10)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.checks.ledger import named
from sim.documented.checks import tables
from sim.documented.checks.facts import exactly
from sim.documented.checks.intents import is_required
from sim.documented.servers.rabbitmq.plan import ADMIN_USER, APPLICATION_USER
from sim.documented.topology.plan.access import (
    ANY_POD,
    COORDINATOR,
    NUMBERED_POD,
    BrokerUser,
    broker_users,
    unclaimed_exchange,
    unclaimed_queue,
)
from sim.scenario import Evidence
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from sim.services.contract.queues import dead_letter_queue, events_queue, requests_queue
from sim.topology.model import Topology
from sim.topology.names import deployment_names

from .access import Access, AccessQuestion
from .name_patterns import alternatives

GUEST = "guest"
LOG_IN = "log in"
OWN_VHOST, ANOTHERS_VHOST, DEFAULT_VHOST = "its own virtual host", "another's virtual host", "/"
STRAY = "a queue of nobody's"
NEW = "a new queue"
KUBERNETES_PODS = "gateway queues of pods that Kubernetes names"
"""Earlier versions planned them for numbered pods only."""
PATHS = ("whoami", "overview", "queues", "connections", "users", "permissions", "definitions", "nodes")
"""Paths of the management API that an operator reads."""
_RIGHTS = ("configure", "write", "read")


def patterns(user: BrokerUser) -> Patterns:
    return Patterns(user.configure, user.write, user.read)


def operations(topology: Topology, user: BrokerUser) -> tuple[BrokerAttempt, ...]:
    """Everything to try as ``user``: all queues and exchanges of the contract, except what would disturb their owner.

    Allowed operations are tried only where they do no harm: the user's own queues are consumed for a moment, nothing
    that it may delete is deleted, and the coordinator, which has the widest rights, consumes no other service's
    messages.
    """
    allowed = patterns(user)
    every = (*_on_queues(topology), *_on_exchanges(topology))
    return tuple(
        operation for operation in every if not operation.allowed_by(allowed) or _harmless(topology, user, operation)
    )


def _harmless(topology: Topology, user: BrokerUser, operation: BrokerAttempt) -> bool:
    if operation.action == "consume":
        return user.name != topology.services[COORDINATOR].name
    return operation.action in {"publish", "unbind"}


def _on_queues(topology: Topology) -> Iterator[BrokerAttempt]:
    direct = next(e.name for e in topology.broker.exchanges if e.type == "direct")
    for queue in queues(topology):
        yield BrokerAttempt("delete-queue", queue)
        yield BrokerAttempt("consume", queue)
        yield BrokerAttempt("unbind", queue, direct)


def _on_exchanges(topology: Topology) -> Iterator[BrokerAttempt]:
    broker = topology.broker
    for exchange in (*(e.name for e in broker.exchanges), broker.dead_letter_exchange, unclaimed_exchange(broker)):
        yield BrokerAttempt("publish", exchange)
        yield BrokerAttempt("redeclare-exchange", exchange)
    yield BrokerAttempt("publish", "")


def queues(topology: Topology) -> tuple[str, ...]:
    """Every queue of the contract."""
    kinds = (requests_queue, events_queue, dead_letter_queue)
    # Every deployment owns three queues, whether it consumes events or not: permissions depend on names alone.
    named = [kind(owner) for owner in deployment_names(topology) if owner != topology.gateway.name for kind in kinds]
    return (*named, unclaimed_queue(topology.broker))


def asked(operation: BrokerAttempt) -> tuple[str, str]:
    """An operation as (action, resource), in words."""
    action = f"unbind from {operation.exchange}" if operation.action == "unbind" else operation.action
    return action, operation.resource or "the default exchange"


def expected_resources(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    topology = evidence.topology
    return {
        AccessQuestion(user.name, *asked(operation), topology.broker.name): _access_for(operation, patterns(user))
        for user in broker_users(topology)
        for operation in operations(topology, user)
    }


def stray_operations(stray: str, new: str, exchange: str) -> tuple[tuple[BrokerAttempt, str], ...]:
    """Operations on queues that are not in the contract, each with the kind of queue that it stands for."""
    return (
        (BrokerAttempt("declare-queue", new), NEW),
        (BrokerAttempt("consume", stray), STRAY),
        (BrokerAttempt("purge", stray), STRAY),
        (BrokerAttempt("delete-queue", stray), STRAY),
        (BrokerAttempt("unbind", stray, exchange), STRAY),
    )


def expected_strays(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    name = evidence.topology.broker.name
    return {
        AccessQuestion(user.name, operation.action, kind, name): Access.REFUSED
        for user in broker_users(evidence.topology)
        for operation, kind in stray_operations(STRAY, NEW, "")
    }


def expected_vhosts(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    name = evidence.topology.broker.name
    vhosts = {OWN_VHOST: Access.LET_IN, ANOTHERS_VHOST: Access.REFUSED, DEFAULT_VHOST: Access.REFUSED}
    return {
        AccessQuestion(user.name, LOG_IN, vhost, name): access
        for user in broker_users(evidence.topology)
        for vhost, access in vhosts.items()
    }


def expected_guest(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    return {
        AccessQuestion(GUEST, LOG_IN, vhost, node): Access.REFUSED
        for node in tables.broker_nodes(evidence)
        for vhost in (OWN_VHOST, DEFAULT_VHOST)
    }


def expected_management(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    name = evidence.topology.broker.name
    return {
        AccessQuestion(user.name, "read", path, name): Access.REFUSED
        for user in broker_users(evidence.topology)
        for path in PATHS
    }


def expected_users(evidence: Evidence) -> Mapping[str, Any]:
    """Every user with its tags and permission patterns, including the rig's own two."""
    everything = [".*", ".*", ".*"]
    pod = ANY_POD if is_required(KUBERNETES_PODS, {KUBERNETES_PODS}, evidence.observations) else NUMBERED_POD
    services = {
        u.name: {"tags": [], "patterns": [u.configure, u.write, u.read]} for u in broker_users(evidence.topology, pod)
    }
    rig = {
        ADMIN_USER: {"tags": ["administrator"], "patterns": everything},
        APPLICATION_USER: {"tags": [], "patterns": everything},
    }
    return {evidence.topology.broker.name: {"users": {**services, **rig}, "elsewhere": []}}


def users_problem(observed: Any, documented: Any) -> str:
    found, wanted = observed["users"], documented["users"]
    lines = [exactly("users")(sorted(found), sorted(wanted)), exactly("rights elsewhere")(observed["elsewhere"], [])]
    for name in sorted(found.keys() & wanted.keys()):
        lines.append(exactly(f"tags of {name}")(found[name]["tags"], wanted[name]["tags"]))
        lines += _pattern_differences(name, found[name]["patterns"], wanted[name]["patterns"])
    return "; ".join(line for line in lines if line)


def _pattern_differences(name: str, found: Sequence[str], wanted: Sequence[str]) -> Iterator[str]:
    """Compare patterns by the names they match, because their spelling may change from one version to the next."""
    if len(found) != len(_RIGHTS):
        yield f"{name} has {len(found)} patterns, planned {len(_RIGHTS)}"
        return
    for right, seen, planned in zip(_RIGHTS, found, wanted, strict=True):
        if seen == planned:
            continue
        allowed, due = alternatives(seen), alternatives(planned)
        if beyond := tuple(sorted(allowed - due)):
            yield f"{name} may {right} {named(beyond)}, which is not planned"
        if missing := tuple(sorted(due - allowed)):
            yield f"{name} may not {right} {named(missing)}, which is planned"


def _access_for(operation: BrokerAttempt, allowed: Patterns) -> Access:
    return Access.LET_IN if operation.allowed_by(allowed) else Access.REFUSED
