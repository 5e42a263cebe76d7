"""Users and permissions on the shared servers: one user per service, with only the permissions its work needs.

RabbitMQ permissions are per exchange and queue, Redis ACLs per key, object store permissions per bucket (section 10).
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace

from sim.documented.topology.plan.draft import secret_name
from sim.errors import BadInput
from sim.services.contract.events import EVENTS
from sim.services.contract.queues import broadcasts_queue, dead_letter_queue, events_queue, requests_queue
from sim.services.contract.shop import ASKS
from sim.topology.model import Broker, Topology
from sim.topology.names import deployment_names
from sim.topology.program import Program
from sim.topology.programs import contract_services, programs

COORDINATOR = "messages-broker"
"""The service (its key) that declares the others' queues."""

# RabbitMQ checks permissions for the default exchange under this name. Every direct reply is published to it.
_DEFAULT_EXCHANGE = r"amq\.default"
_NOTHING = "^$"
NUMBERED_POD = r"\d+"
ANY_POD = rf"({NUMBERED_POD}|[a-z0-9]+-[a-z0-9]{{5}})"
"""A pod's number in a stack; in Kubernetes, its ReplicaSet's hash and five random characters."""


@dataclass(frozen=True, slots=True)
class BrokerUser:
    """``configure``, ``write`` and ``read`` are RabbitMQ permissions: regular expressions for resource names."""

    name: str
    password_secret: str
    configure: str
    write: str
    read: str


@dataclass(frozen=True, slots=True)
class CacheUser:
    """The user may access only keys that begin with ``prefix``."""

    name: str
    password_secret: str
    prefix: str


@dataclass(frozen=True, slots=True)
class BucketUser:
    """``name`` is also the S3 access key."""

    name: str
    secret_key_secret: str
    bucket: str


def exchange(broker: Broker, kind: str) -> str:
    """The documented exchange of this type. Raises BadInput when the topology has none."""
    for documented in broker.exchanges:
        if documented.type == kind:
            return documented.name
    raise BadInput(f"broker.exchanges has no {kind} exchange, and the services need one.", next_step="add one")


def unclaimed_exchange(broker: Broker) -> str:
    """The exchange for dead letters whose routing key matches no service's dead-letter queue."""
    return f"{broker.dead_letter_exchange}.unclaimed"


def unclaimed_queue(broker: Broker) -> str:
    return f"{broker.dead_letter_exchange}.queue"


def broker_secret(deployment: str) -> str:
    return secret_name(deployment, "rabbitmq-password")


def cache_users(topology: Topology) -> tuple[CacheUser, ...]:
    return tuple(
        CacheUser(service.name, secret_name(service.name, "redis-password"), f"{service.name}:")
        for service in topology.services.values()
        if service.cache_use
    )


def cache_commands(version: tuple[int, ...]) -> tuple[str, ...]:
    """The ACL command rules for a service on this version of Redis.

    Key patterns restrict only commands that take key names. So these rules deny the commands that list or affect other
    services' keys without naming them (``CLIENT TRACKING`` in broadcast mode reports each key that is written), and
    access to other services' scripts and functions. Redis does not start when a rule names a command that this version
    lacks.
    """
    own_connection = ["id", "info", "getname", "setname", "reply", *(["setinfo"] if version >= (7, 2) else [])]
    return (
        *("+@all", "-@dangerous", "-@admin", "-scan", "-randomkey", "-dbsize", "-pubsub", "-cluster"),
        *("-memory", "+memory|usage"),
        *("-@scripting", "+eval", "+evalsha", "+script|load", "+script|exists"),
        *("-client", *(f"+client|{word}" for word in own_connection)),
    )


def bucket_users(topology: Topology) -> tuple[BucketUser, ...]:
    return tuple(
        BucketUser(service.name, secret_name(service.name, "s3-secret-key"), service.bucket)
        for service in topology.services.values()
        if service.bucket
    )


def broker_users(topology: Topology, gateway_pod: str = ANY_POD) -> tuple[BrokerUser, ...]:
    """``gateway_pod``: a pattern for the end of a gateway pod's name."""
    contract = (
        _gateway(topology, gateway_pod),
        *(
            _coordinator(topology, service.name) if key == COORDINATOR else _service(topology, key, service.name)
            for key, service in topology.services.items()
        ),
    )
    return tuple(
        _with_own_queues(topology.broker, user, program)
        for user, program in zip(contract, programs(topology).values(), strict=True)
    )


def has_coordinator(topology: Topology) -> bool:
    """Whether a service declares the queues of the contract."""
    return COORDINATOR in contract_services(topology)


def _with_own_queues(broker: Broker, user: BrokerUser, program: Program) -> BrokerUser:
    """Adds what the program's ``queues`` and ``exchanges`` need. One that does not keep the contract has only that.

    Binding takes the right to write to the queue and to read from the exchange.
    """
    if not program.keeps_contract:
        user = replace(user, configure=_NOTHING, write=_NOTHING, read=_NOTHING)
    names = (*program.queues, *program.exchanges)
    if not names:
        return user
    documented = {one.name for one in broker.exchanges}
    declared = [name for name in names if name not in documented] if program.declares_queues else []
    return replace(
        user,
        configure=_widened(user.configure, map(_pattern, declared)),
        write=_widened(user.write, (_DEFAULT_EXCHANGE, *map(_pattern, names))),
        read=_widened(user.read, map(_pattern, names)),
    )


def _pattern(name: str) -> str:
    return ".*".join(map(literal, name.split("*")))


def _widened(permission: str, patterns: Iterable[str]) -> str:
    present = () if permission == _NOTHING else (permission.removeprefix("^(").removesuffix(")$"),)
    alternatives = tuple(dict.fromkeys((*present, *patterns)))
    return _any_of(alternatives) if alternatives else _NOTHING


def _service(topology: Topology, key: str, deployment: str) -> BrokerUser:
    """Permissions of a service: consume its own queues, reply, publish its own events, send requests if it has any."""
    broker = topology.broker
    asks = bool(ASKS.get(key) or topology.services[key].depends_on)
    kinds = {event.exchange for event in EVENTS if event.publisher == key} | ({"direct"} if asks else set())
    exchanges = [exchange(broker, kind) for kind in sorted(kinds)]
    return BrokerUser(
        deployment,
        broker_secret(deployment),
        _NOTHING,
        _any_of((_DEFAULT_EXCHANGE, *map(re.escape, exchanges))),
        _any_of(map(re.escape, (requests_queue(deployment), events_queue(deployment)))),
    )


def _coordinator(topology: Topology, deployment: str) -> BrokerUser:
    """Permissions of the coordinator: declare, bind and read contract and dead-letter queues; requeue dead letters."""
    broker = topology.broker
    exchanges = (*(e.name for e in broker.exchanges), broker.dead_letter_exchange, unclaimed_exchange(broker))
    everything = (queues_pattern(deployment_names(topology)), *map(literal, (unclaimed_queue(broker), *exchanges)))
    return BrokerUser(
        deployment,
        broker_secret(deployment),
        _any_of(everything),
        _any_of((_DEFAULT_EXCHANGE, *everything)),
        _any_of(everything),
    )


def queues_pattern(deployments: Iterable[str], *, dead_letters: bool = True) -> str:
    """A pattern for the queue names of these deployments.

    It contains each deployment's name once, because newer RabbitMQ releases refuse long patterns.
    """
    endings = [events_queue(""), *([dead_letter_queue("")] if dead_letters else [])]
    return f"({'|'.join(map(literal, deployments))})({'|'.join(map(literal, endings))})?"


def literal(name: str) -> str:
    """``name`` escaped for a RabbitMQ pattern."""
    return re.escape(name).replace(r"\-", "-")


def _gateway(topology: Topology, pod: str) -> BrokerUser:
    """Permissions of the gateway: send requests to services, and receive broadcasts on one queue per gateway pod."""
    broker, name = topology.broker, topology.gateway.name
    own = re.escape(broadcasts_queue(f"{name}-N")).replace("N", pod)
    return BrokerUser(
        name,
        broker_secret(name),
        _any_of((own,)),
        _any_of((own, re.escape(exchange(broker, "direct")))),
        _any_of((own, re.escape(exchange(broker, "fanout")))),
    )


def _any_of(patterns: Iterable[str]) -> str:
    return f"^({'|'.join(patterns)})$"
