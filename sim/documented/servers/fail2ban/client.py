"""Fail2Ban's own client, run in its container."""

from __future__ import annotations

import ast
from collections.abc import Callable, Collection, Mapping

from sim.errors import Unreachable

_RESTART = ("reload", "--restart", "--unban")


class Fail2BanServer:
    """Implements :class:`.protocol.BanServer`. ``run`` runs a command there: (exit code, output)."""

    def __init__(self, name: str, run: Callable[[tuple[str, ...]], tuple[int, str]]) -> None:
        self.name = name
        self._run = run

    def banned(self) -> Mapping[str, Collection[str]]:
        jails: list[Mapping[str, list[str]]] = ast.literal_eval(self._command("banned"))
        return {jail: tuple(addresses) for found in jails for jail, addresses in found.items()}

    def ban_time_s(self, jail: str) -> float:
        return float(self._command("get", jail, "bantime"))

    def set_ban_time(self, jail: str, ban_time_s: float) -> None:
        self._command("set", jail, "bantime", f"{ban_time_s:.0f}")

    def start_over(self, jail: str = "") -> None:
        self._command(*_RESTART, jail or "--all")

    def _command(self, *words: str) -> str:
        code, output = self._run(("fail2ban-client", *words))
        if code:
            raise Unreachable(f"{self.name} failed to run fail2ban-client {words[0]}.", evidence=output.strip()[-300:])
        return output.strip()
