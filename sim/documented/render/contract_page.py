"""Renders the requirements for a service's image as one page, from the topology and the published contract."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from sim.documented.servers.service.environment import AUTH
from sim.documented.topology.plan.access import COORDINATOR
from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract import message
from sim.services.contract.access import PERMISSIONS, ROLES
from sim.services.contract.environment import (
    AUTH_ONLY,
    BROKER_SERVICE_ONLY,
    BUCKET_URLS,
    EVERY_SERVICE,
    GATEWAY_ONLY,
    NEIGHBOURS,
    WITH_BUCKET,
    WITH_CACHE,
    WITH_DATABASE,
    WITH_TOKENS,
    WITH_TRACES,
)
from sim.services.contract.events import EVENTS, GATEWAY, ExchangeType
from sim.services.contract.queues import DELIVERY_LIMIT, QueueSpec, dead_letter_queue, service_queues
from sim.services.contract.route import INTERNAL, PUBLIC, SIGNED_IN
from sim.services.contract.signals import ERRORS_LABEL, GATEWAY_SIGNALS, SERVICE_SIGNALS, TRAFFIC
from sim.services.gateway.published import own_routes
from sim.topology.model import Topology
from sim.topology.plan.model import POD_GRACE_S

_HEAD = """\
# The contract of a service's image

Rendered by `sim render contract compose`; edit the topology or `sim/services/contract`, not this page. An image that
replaces a service (`services.<name>.image` in the topology, or `sim up --image orders-service=…`) must fulfil it;
`sim run 'contract/*'` checks that. A number in brackets is a section of the platform's document.
"""


def render_contract(topology: Topology) -> str:
    """Markdown."""
    parts = (
        _HEAD,
        _services(topology),
        _environment(topology),
        _ports(topology),
        _metrics(),
        _queues(topology),
        _wire(),
        _events(topology),
        _access(),
        _end(),
    )
    return "\n".join(parts)


def _services(topology: Topology) -> str:
    rows = [
        _row(
            f"`{service.name}`",
            f"`/api/{key}`",
            _describe_routes(key),
            f"`{topology.databases[service.database].schema_name}`" if service.database else "",
            service.cache_use or "",
            f"`{service.bucket}`" if service.bucket else "",
            f"{service.job} [{service.section}]",
        )
        for key, service in topology.services.items()
    ]
    head = ("deployment", "at the gateway", "routes", "database", "cache for", "bucket", "job")
    return "## Services\n\n" + _table(head, rows)


def _describe_routes(key: str) -> str:
    if key not in SERVICE_MODULES:
        return "its own: the gateway forwards every request with the identity of the signed-in user"
    routes = own_routes(key)
    kinds = {PUBLIC: 0, SIGNED_IN: 0, INTERNAL: 0, "with a permission": 0}
    for route in routes:
        kinds[route.access if route.access in kinds else "with a permission"] += 1
    kinds_text = ", ".join(f"{count} {kind}" for kind, count in kinds.items() if count)
    return f"{len(routes)}: {kinds_text}"


def _environment(topology: Topology) -> str:
    tables = (
        ("Every image, including the gateway's", EVERY_SERVICE),
        ("Every service", NEIGHBOURS),
        ("With a database of its own", WITH_DATABASE),
        ("With the cache", WITH_CACHE),
        ("With a bucket", {**WITH_BUCKET, **BUCKET_URLS}),
        (f"{_display_name(topology, AUTH)} and the gateway", WITH_TOKENS),
        (f"{_display_name(topology, AUTH)} only", AUTH_ONLY),
        (f"{_display_name(topology, COORDINATOR)} only", BROKER_SERVICE_ONLY),
        ("The gateway only", GATEWAY_ONLY),
        ("Every image, if traces are collected", WITH_TRACES),
    )
    parts = []
    for title, table in tables:
        variables = [_row(f"`{name}`", text) for name, text in table.items()]
        parts.append(f"### {title}\n\n" + _table(("variable", "what it is"), variables))
    return "## Environment\n\nThese variables hold the whole configuration, including secrets.\n\n" + "\n".join(parts)


def _display_name(topology: Topology, key: str) -> str:
    """A service's name on the page, whether or not it is in this topology."""
    return f"`{topology.services[key].name}`" if key in topology.services else f"A service `{key}`"


def _ports(topology: Topology) -> str:
    gateway = topology.gateway
    service = next(iter(topology.services.values()))
    well = service.health_path
    return f"""\
## Ports and health

| port | path | answers |
| --- | --- | --- |
| `HTTP_PORT` ({gateway.http_port}) | `{well}`, `{well}/ready` | 200 when it is ready, \
503 with the reason when it is not |
| `HTTP_PORT` ({gateway.http_port}) | `{well}/live` | 200 while the process runs, even if its dependencies are down |
| `METRICS_PORT` ({service.metrics_port}) | `{service.metrics_path}` | Prometheus' text format |

Services never call each other's ports: requests and responses go through RabbitMQ. Each service answers `GET /ping`
there, without a token, with `{{"service": "<deployment>", "pod": "<host name>"}}`.
"""


def _metrics() -> str:
    rows = [_row(signal, f"`{SERVICE_SIGNALS[signal]}`", f"`{GATEWAY_SIGNALS[signal]}`") for signal in SERVICE_SIGNALS]
    rows.append(_row("errors", f"label `{ERRORS_LABEL}` of {TRAFFIC}", f"label `{ERRORS_LABEL}` of {TRAFFIC}"))
    return "## The four golden signals\n\n" + _table(("signal", "a service", "the gateway"), rows)


def _queues(topology: Topology) -> str:
    deployments = {key: service.name for key, service in topology.services.items()}
    names = {exchange.type: exchange.name for exchange in topology.broker.exchanges}
    rows = [_row(f"`{queue.name}`", _bound(queue, names)) for queue in service_queues(deployments)]
    dead = dead_letter_queue("<deployment>")
    coordinator = topology.services.get(COORDINATOR)
    declared = f"`{coordinator.name}`" if coordinator else "the broker's definitions"
    return f"""\
## Queues

Quorum queues with the delivery limit {DELIVERY_LIMIT}, declared by {declared}; dead letters go by \
`{topology.broker.dead_letter_exchange}` to `{dead}`, at least once, by a policy of the broker's. An image consumes \
its own queues with its own user (`RABBITMQ_USER`), acknowledges manually, rejects invalid messages and requeues \
those that it could not process. Both use `basic.reject`: since RabbitMQ 4.3 a message requeued by `basic.nack` \
does not count towards the limit and is redelivered forever. The user has no configure permission; it may write to the \
exchanges that the service publishes to, and read its own queues. [{topology.broker.section}]

{_table(("queue", "bound to"), rows)}"""


def _bound(queue: QueueSpec, names: Mapping[ExchangeType, str]) -> str:
    bindings = []
    for binding in queue.bindings:
        attributes = {name: value for name, value in binding.arguments.items() if name != "x-match"}
        how = " ".join(f"{name}={value}" for name, value in attributes.items()) or binding.routing_key
        bindings.append(f"`{names[binding.exchange]}`" + (f" ({how})" if how else ""))
    return ", ".join(bindings)


def _wire() -> str:
    """The docstring of the contract's message module, as text of the page."""
    return f"## On the wire\n\n{_prose(message.__doc__ or '')}\n"


def _prose(docstring: str) -> str:
    lines = docstring.strip().replace(":class:`~sim.services.contract.access.Identity`", "the caller's identity")
    return lines.replace("``", "`")


def _events(topology: Topology) -> str:
    names = {exchange.type: exchange.name for exchange in topology.broker.exchanges}
    rows = []
    for event in (event for event in EVENTS if event.publisher in topology.services):
        attributes = ", ".join(f"{name}={value}" for name, value in event.attributes.items())
        exchange = f"`{names[event.exchange]}`" + (f" ({attributes})" if attributes else "")
        carried = ", ".join(f"`{field}`" for field in event.carries.__struct_fields__)
        heard = [name for name in event.subscribers if name == GATEWAY or name in topology.services]
        rows.append(_row(f"`{event.name}`", exchange, event.publisher, ", ".join(heard), carried))
    head = ("event", "exchange", "publisher", "subscribers", "carries")
    return (
        "## Events\n\nPublished through an outbox, after the transaction has committed; each subscriber processes an "
        "event once, by its `message_id` (an inbox).\n\n" + _table(head, rows)
    )


def _access() -> str:
    rows = []
    for permission, text in PERMISSIONS.items():
        roles = [role for role, held in ROLES.items() if permission in held]
        rows.append(_row(f"`{permission}`", text, ", ".join(roles)))
    return "## Permissions\n\n" + _table(("permission", "allows", "roles"), rows)


def _end() -> str:
    return (
        "## Termination\n\nOn SIGTERM an image accepts no new work, finishes its current work and exits with code 0 "
        "within "
        f"{POD_GRACE_S:g} s.\nIf it is killed, it restarts in a consistent state: everything answered with 2xx "
        "happened exactly once.\n"
    )


def _table(head: Sequence[str], rows: Iterable[str]) -> str:
    return f"{_row(*head)}{_row(*['---'] * len(head))}{''.join(rows)}"


def _row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"
