"""One RabbitMQ node's configuration in memory, read from the files that the plan gives it."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any

from sim.topology.plan.model import ServerSpec


@dataclass(slots=True)
class FakeNode:
    """One node's own configuration. ``withheld`` lists metrics that it does not offer."""

    version: str
    settings: dict[str, Any]
    plugins: list[str]
    withheld: set[str] = field(default_factory=set)


def planned_file(spec: ServerSpec, name: str) -> str:
    return next((f.content for f in spec.files if f.path.endswith(f"/{name}")), "")


def boot_node(spec: ServerSpec) -> FakeNode:
    """Read ``rabbitmq.conf`` and ``enabled_plugins`` as the node does."""
    lines = (line.partition("=") for line in planned_file(spec, "rabbitmq.conf").splitlines() if "=" in line)
    settings = {key.strip(): _value(value.strip()) for key, _, value in lines}
    plugins = re.findall(r"\w+", planned_file(spec, "enabled_plugins"))
    return FakeNode(spec.image.version, settings, plugins)


def _value(text: str) -> Any:
    try:
        return int(text)
    except ValueError:
        pass
    try:
        return float(text)
    except ValueError:
        return text
