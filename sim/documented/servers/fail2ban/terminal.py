"""``sim shell fail2ban unban ADDRESS``: Fail2Ban's own client."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import ServerSpec


def terminal(
    _server: ServerSpec, _secrets: Mapping[str, str], _administrator: bool
) -> tuple[tuple[str, ...], dict[str, str]]:
    return ("fail2ban-client",), {}
