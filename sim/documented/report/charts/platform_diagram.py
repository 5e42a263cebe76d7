"""Diagram of the documented platform: namespaces as frames, the servers that ran, and the documented connections."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.documented.record import Record
from sim.documented.servers.kinds import KINDS
from sim.report.charts.server_boxes import (
    BOX_HEIGHT,
    RUNNING,
    SERVICE_KINDS,
    Box,
    absent_box,
    deployment_box,
    draw_box,
    named_box,
    not_simulated_box,
    server_box,
)
from sim.report.charts.svg import box, drawing, element, line, path, text
from sim.stacks.server_rows import ServerRow
from sim.topology.model import Service, Topology

_WIDTH = 980.0
_FRAME_X, _FRAME_WIDTH = 6.0, 968.0
_DATABASE_X, _DATABASE_WIDTH = 24.0, 232.0
_SERVICE_X, _SERVICE_WIDTH = 330.0, 204.0
_BUS_X = 566.0
_SCRAPE_LEFT, _SCRAPE_SERVICES, _SCRAPE_RIGHT = 15.0, 320.0, 967.0
_USED_X, _USED_WIDTH = 668.0, 284.0
_ROW, _MIDDLE = 36.0, BOX_HEIGHT / 2
_HEADER = 38.0
_GAP = 14.0
_COLUMNS = 4


@dataclass(frozen=True, slots=True)
class DrawnPart:
    """Part of the diagram, and the y coordinate where it ends."""

    parts: tuple[Markup, ...]
    bottom: float


def platform_diagram(topology: Topology, record: Record) -> Markup:
    """The whole platform. Servers that did not run are dashed; components that the rig does not simulate are grey."""
    servers = one_of_each(record)
    main = _main_frame(topology, record, servers)
    tops: dict[str, float] = {}
    placed = _in_main(topology, record)
    outside = [server for server in servers.values() if server.name not in placed]
    parts = [*main.parts]
    bottom = main.bottom
    namespaces = (topology.broker.namespace, topology.monitoring.namespace, *(s.namespace for s in outside))
    for namespace in dict.fromkeys(namespaces):
        present = [server for server in outside if server.namespace == namespace]
        boxes = [server_box(server) for server in present]
        # A planned cluster in the broker's namespace must not be taken for the broker.
        if all(server.kind in KINDS and KINDS[server.kind].on_request for server in present):
            boxes = [*map(absent_box, _documented_names(topology, namespace)), *boxes]
        if namespace == topology.broker.namespace:
            parts.append(line(_BUS_X, bottom, _BUS_X, bottom + _GAP, "edge broker"))
        tops[namespace] = bottom + _GAP
        drawn = _flow_frame(namespace, bottom + _GAP, boxes)
        parts += drawn.parts
        bottom = drawn.bottom
    parts += _scrape_edges(topology, servers, tops)
    if topology.not_simulated:
        drawn = _flow_frame(
            "documented, not simulated",
            bottom + _GAP,
            [not_simulated_box(n) for n in topology.not_simulated],
            "frame off",
        )
        parts += drawn.parts
        bottom = drawn.bottom
    return drawing(_WIDTH, bottom + 6, summary(topology, record), *parts)


def summary(topology: Topology, record: Record) -> str:
    """The diagram as a sentence."""
    servers = one_of_each(record).values()
    running = sum(server.state in RUNNING for server in servers)
    each = "each of " if len(record.servers) == len(servers) * len(record.stacks) else ""
    where = f" on {each}{len(record.stacks)} stacks" if record.stacks else ""
    return (
        f"{running} of {len(servers)} servers running{where}; {len(topology.services)} documented services and their "
        f"{len(topology.databases)} databases, broker, cache and buckets; {len(topology.not_simulated)} components not "
        "simulated."
    )


def one_of_each(record: Record) -> dict[str, ServerRow]:
    """Servers by name. If several stacks have a server of that name, one that is not running is shown."""
    found: dict[str, ServerRow] = {}
    for server in sorted(record.servers, key=lambda row: row.state in RUNNING):
        found.setdefault(server.name, server)
    return {server.name: found[server.name] for server in record.servers}


def _link(kind: str, ends: Iterable[str], points: str) -> Markup:
    """A connection. ``ends`` are the names at its ends, by which the page's filter finds it."""
    return element("g", path(points, f"edge {kind}"), class_="link", data_ends=" ".join(ends))


def _scrape_edges(topology: Topology, servers: Mapping[str, ServerRow], tops: Mapping[str, float]) -> Iterable[Markup]:
    """From the monitoring namespace along the margins to what Prometheus scrapes in the other namespaces.

    ``tops`` are the upper ends of the frames below the main one.
    """
    prometheus, end = topology.monitoring.prometheus, tops[topology.monitoring.namespace]
    targets = {job.target for job in prometheus.scrape_jobs}
    if "microservices" in targets:
        rows = [_service_y(number) + _MIDDLE for number in range(len(topology.services) + 1)]
        ticks = "".join(f"M{_SCRAPE_SERVICES:g} {y:g}H{_SERVICE_X:g}" for y in rows)
        points = f"M{_SCRAPE_LEFT:g} {end:g}V{rows[0]:g}H{_SCRAPE_SERVICES:g}V{rows[-1]:g}{ticks}"
        yield _link("metrics", (prometheus.name,), points)
    if "broker" in targets:
        y = tops[topology.broker.namespace] + _HEADER + _MIDDLE
        yield _link(
            "metrics", (prometheus.name, topology.broker.name), f"M{_DATABASE_X:g} {y:g}H{_SCRAPE_LEFT:g}V{end:g}"
        )
    if "object-store" in targets:
        store, y = topology.object_store.name, _store_y(_caches(topology, servers)) + _MIDDLE
        points = f"M{_USED_X + _USED_WIDTH:g} {y:g}H{_SCRAPE_RIGHT:g}V{end:g}"
        yield _link("metrics", (prometheus.name, store), points)


def _service_y(number: int) -> float:
    """The row of the gateway (0) and of each service."""
    return 6 + _HEADER + number * _ROW


def _store_y(caches: Sequence[Box]) -> float:
    return _service_y(2) + (len(caches) + 3) * _ROW


def _caches(topology: Topology, servers: Mapping[str, ServerRow]) -> Sequence[Box]:
    return _of_kind(servers, "redis", topology.cache.name) if topology.cache else ()


def _main_frame(topology: Topology, record: Record, servers: Mapping[str, ServerRow]) -> DrawnPart:
    services = tuple(topology.services.values())
    top = _service_y(0)
    height = _HEADER + (len(services) + 1) * _ROW + 8
    environment = topology.environments.get(record.environment)
    namespace = environment.namespace if environment else record.environment
    rows = {service.name: _service_y(number) for number, service in enumerate(services, 1)}
    broker = topology.broker.name
    edges: list[Markup] = [line(_BUS_X, top + _MIDDLE, _BUS_X, 6 + height, "edge broker")]
    boxes: list[Markup] = [
        draw_box(
            _SERVICE_X,
            top,
            _SERVICE_WIDTH,
            deployment_box(servers, topology.gateway.name, absent_box(topology.gateway.name)),
        )
    ]
    edges.append(_to_bus(top, topology.gateway.name, broker))
    for service in services:
        y = rows[service.name]
        edges.append(_to_bus(y, service.name, broker))
        boxes.append(draw_box(_SERVICE_X, y, _SERVICE_WIDTH, _service_box(service, servers)))
        if service.database in topology.databases:
            deployment = topology.databases[service.database].deployment
            points = f"M{_SERVICE_X:g} {y + _MIDDLE:g}H{_DATABASE_X + _DATABASE_WIDTH:g}"
            edges.append(_link("database", (service.name, deployment), points))
            boxes.append(draw_box(_DATABASE_X, y, _DATABASE_WIDTH, named_box(servers, deployment)))
    used = _used_column(topology, servers, rows)
    frame = (
        box(_FRAME_X, 6, _FRAME_WIDTH, height, "frame", radius=10),
        text(_FRAME_X + 16, 29, namespace, "frame-name"),
        text(_SERVICE_X + 2, 29, "services", "label quiet"),
        text(_BUS_X + 8, 6 + height - 12, "AMQP", "label quiet"),
    )
    return DrawnPart((*frame, *edges, *used, *boxes), 6 + height)


def _service_box(service: Service, servers: Mapping[str, ServerRow]) -> Box:
    planned = " · planned" if service.planned else ""
    absent = Box(
        service.name,
        "",
        "box absent",
        f"{service.name}{planned}: {service.job} (section {service.section}); not started",
    )
    return deployment_box(servers, service.name, absent)


def _to_bus(y: float, name: str, broker: str) -> Markup:
    return _link("broker", (name, broker), f"M{_SERVICE_X + _SERVICE_WIDTH:g} {y + _MIDDLE:g}H{_BUS_X:g}")


def _used_column(topology: Topology, servers: Mapping[str, ServerRow], rows: Mapping[str, float]) -> tuple[Markup, ...]:
    """The cache, the object store and its buckets, each beside the services that use it."""
    caches = _caches(topology, servers)
    store = topology.object_store.name
    stores = _of_kind(servers, "object-store", store)
    parts: list[Markup] = []
    cache_y = _service_y(2)
    for index, cache in enumerate(caches):
        parts.append(draw_box(_USED_X, cache_y + index * _ROW, _USED_WIDTH, cache))
    if topology.cache:
        ends = {s.name: (s.name, topology.cache.name) for s in topology.services.values() if s.cache_use}
        parts = [*(_link("cache", ends[name], _curve(rows[name], cache_y)) for name in ends), *parts]
    store_y = _store_y(caches)
    group_height = (len(stores) + len(topology.object_store.buckets)) * _ROW + 4
    parts.append(box(_USED_X - 8, store_y - 8, _USED_WIDTH + 16, group_height + 8, "group", radius=9))
    for index, content in enumerate(stores):
        parts.append(draw_box(_USED_X, store_y + index * _ROW, _USED_WIDTH, content))
    for index, bucket in enumerate(topology.object_store.buckets):
        y = store_y + (len(stores) + index) * _ROW
        users = [s.name for s in topology.services.values() if s.bucket == bucket.name]
        app = f"{store}/{bucket.name}"
        title = f"bucket {bucket.name}: {bucket.policy}, {bucket.purpose}"
        parts = [*(_link("bucket", (user, app, store), _curve(rows[user], y, 24)) for user in users), *parts]
        content = Box(f"{bucket.name} · {bucket.policy}", "", "box bucket", title, app=app)
        parts.append(draw_box(_USED_X + 24, y, _USED_WIDTH - 24, content))
    return tuple(parts)


def _of_kind(servers: Mapping[str, ServerRow], kind: str, documented: str) -> list[Box]:
    return [server_box(s) for s in servers.values() if s.kind == kind] or [absent_box(documented)]


def _curve(from_y: float, to_y: float, indent: float = 0) -> str:
    x1, y1 = _SERVICE_X + _SERVICE_WIDTH, from_y + _MIDDLE
    x2, y2 = _USED_X + indent, to_y + _MIDDLE
    middle = (x1 + x2) / 2
    return f"M{x1:.1f} {y1:.1f}C{middle:.1f} {y1:.1f} {middle:.1f} {y2:.1f} {x2:.1f} {y2:.1f}"


def _in_main(topology: Topology, record: Record) -> frozenset[str]:
    names = {database.deployment for database in topology.databases.values()}
    names |= {server.name for server in record.servers if server.kind in {"redis", "object-store", *SERVICE_KINDS}}
    return frozenset(names)


def _documented_names(topology: Topology, namespace: str) -> tuple[str, ...]:
    if namespace == topology.broker.namespace:
        return (topology.broker.name,)
    monitoring = topology.monitoring
    parts: Iterable[str] = (
        monitoring.prometheus.name,
        monitoring.alertmanager.name,
        monitoring.node_exporter.name,
        monitoring.mysql_exporter.name,
    )
    return tuple(parts) if namespace == monitoring.namespace else ()


def _flow_frame(name: str, top: float, contents: Sequence[Box], class_: str = "frame") -> DrawnPart:
    """A frame with its boxes arranged in rows."""
    width = (_FRAME_WIDTH - 36 - (_COLUMNS - 1) * 10) / _COLUMNS
    rows = -(-len(contents) // _COLUMNS)
    height = _HEADER + rows * _ROW + 4
    parts = [
        box(_FRAME_X, top, _FRAME_WIDTH, height, class_, radius=10),
        text(_FRAME_X + 16, top + 23, name, "frame-name"),
    ]
    for index, content in enumerate(contents):
        column, row = index % _COLUMNS, index // _COLUMNS
        parts.append(draw_box(_FRAME_X + 18 + column * (width + 10), top + _HEADER + row * _ROW, width, content))
    return DrawnPart(tuple(parts), top + height)
