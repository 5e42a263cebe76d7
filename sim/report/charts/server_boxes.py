"""The boxes of the platform diagram: one per server or deployment, with its state and how close its image is."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from markupsafe import Markup

from sim.report.charts.svg import box, clipped, element, text
from sim.report.labels import FIDELITY_MARKS, FIDELITY_WORDS

if TYPE_CHECKING:
    from sim.stacks.server_rows import ServerRow
    from sim.topology.model import NotSimulated


RUNNING = frozenset({"ready", "running"})
SERVICE_KINDS = frozenset({"gateway", "service"})
BOX_HEIGHT = 27.0
_CHARACTER = 6.9


@dataclass(frozen=True, slots=True)
class Box:
    """The content of a box: its name, a note at its right end, CSS classes, and a longer text on hover.

    ``app`` names the deployment of which the box is a replica, if it has another name.
    """

    name: str
    note: str
    classes: str
    title: str
    glyph: str = ""
    app: str = ""


def server_box(server: ServerRow) -> Box:
    good = server.state in RUNNING
    return Box(
        server.name,
        FIDELITY_MARKS[server.fidelity],
        "box up" if good else "box down",
        f"{server.name}: {server.kind}, {server.state}, {server.address}, {FIDELITY_WORDS[server.fidelity]}, "
        f"section {server.section}",
        "✓" if good else "✗",
        server.app,
    )


def absent_box(name: str) -> Box:
    return Box(name, "", "box absent", f"{name}: documented, not part of this run")


def not_simulated_box(component: NotSimulated) -> Box:
    return Box(component.name, "", "box off", f"{component.what}: {component.reason} (section {component.section})")


def named_box(servers: Mapping[str, ServerRow], name: str) -> Box:
    return server_box(servers[name]) if name in servers else absent_box(name)


def deployment_box(servers: Mapping[str, ServerRow], name: str, absent: Box) -> Box:
    """One box for all replicas of a deployment. It is down when one replica is; hovering shows each of them."""
    pods = [server for server in servers.values() if server.app == name and server.kind in SERVICE_KINDS]
    if not pods:
        return absent
    boxes = [server_box(pod) for pod in pods]
    worst = next((drawn for drawn in boxes if drawn.classes != "box up"), boxes[0])
    count = f"{len(pods)}x " if len(pods) > 1 else ""
    return Box(name, count + worst.note, worst.classes, " · ".join(drawn.title for drawn in boxes), worst.glyph, name)


def draw_box(x: float, y: float, width: float, content: Box) -> Markup:
    room = int((width - (24 if content.glyph else 12) - (20 if content.note else 4)) / _CHARACTER)
    parts = [box(x, y, width, BOX_HEIGHT, content.classes, radius=6)]
    if content.glyph:
        parts.append(text(x + 9, y + 18, content.glyph, "glyph"))
    parts.append(text(x + (24 if content.glyph else 11), y + 18, clipped(content.name, room), "name"))
    if content.note:
        parts.append(text(x + width - 10, y + 18, content.note, "mark", "end"))
    return element("g", element("title", content.title), *parts, class_="server", data_name=content.app or content.name)
