"""The protocol for scenarios about Fail2Ban, which bans clients based on the ingress' access log."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Protocol


class BanServer(Protocol):
    """Each jail has the name of its entry in ``ingress.bans``."""

    name: str

    def banned(self) -> Mapping[str, Collection[str]]:
        """Jail → the addresses that it bans now. Raises Unreachable when Fail2Ban does not answer."""
        ...

    def ban_time_s(self, jail: str) -> float:
        """How long its next bans last."""
        ...

    def set_ban_time(self, jail: str, ban_time_s: float) -> None:
        """Change that, until :meth:`start_over`."""
        ...

    def start_over(self, jail: str = "") -> None:
        """Lift the bans, forget the failures, and read the configuration again: of one jail, or of all."""
        ...
