"""Fail2Ban in memory: reads the modelled Traefik's access log by the configuration that the real one gets."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from configparser import ConfigParser
from dataclasses import dataclass, field, replace

from sim.documented.servers.fail2ban.plan import JAILS
from sim.topology.plan.model import ServerSpec
from tests.memory.servers.model import Model
from tests.memory.servers.processes import FakeProcesses

_OPTIONS = re.compile(r'(\w+)="([^"]*)"')
# One polling interval for the log, and one for the bans that are due.
_BAN_DELAY_S = 0.4


@dataclass(slots=True)
class Fail2BanBugs:
    """Each switch turns on one fault that a check must detect."""

    never_bans: bool = False
    late_s: float = 0.0
    strict: int = 0  # so many failures fewer than documented are enough
    bans_everybody: bool = False
    never_lifts: bool = False
    loses_bans: bool = False  # a restart loses the bans


@dataclass(frozen=True, slots=True)
class _Jail:
    status: int
    path: str
    max_retry: int
    find_time_s: float
    ban_time_s: float


@dataclass(slots=True)
class _Ban:
    from_s: float
    until_s: float


class FakeFail2Ban:
    """Implements :class:`sim.documented.servers.fail2ban.protocol.BanServer`; ``refuses`` is its packet filter."""

    def __init__(self, spec: ServerSpec, processes: FakeProcesses) -> None:
        self.name = spec.name
        self.bugs = Fail2BanBugs()
        self._traefik = spec.pod
        self._processes = processes
        self._configured = dict(_jails(next(file.content for file in spec.files if file.path == JAILS)))
        self._state = _State(dict(self._configured))

    def banned(self) -> Mapping[str, Collection[str]]:
        self._processes.require(self.name)
        self._read()
        now_s = self._processes.clock.now_s()
        found: dict[str, list[str]] = {jail: [] for jail in self._state.jails}
        for (jail, address), ban in self._state.bans.items():
            if ban.from_s <= now_s < ban.until_s:
                found[jail].append(address)
        return found

    def ban_time_s(self, jail: str) -> float:
        self._processes.require(self.name)
        return self._state.jails[jail].ban_time_s

    def set_ban_time(self, jail: str, ban_time_s: float) -> None:
        self._processes.require(self.name)
        self._state.jails[jail] = replace(self._state.jails[jail], ban_time_s=ban_time_s)

    def start_over(self, jail: str = "") -> None:
        self._processes.require(self.name)
        jails = {**self._state.jails, jail: self._configured[jail]} if jail else dict(self._configured)
        self._state = _State(jails, read=len(self._processes[self._traefik].log))

    def refuses(self, address: str) -> bool:
        """The packet filter belongs to the pod: it holds while Fail2Ban is down."""
        self._read()
        starts = self._processes[self.name].starts
        if self.bugs.loses_bans and starts != self._state.starts:
            self._state.bans.clear()
        self._state.starts = starts
        now_s = self._processes.clock.now_s()
        held = [(who, ban) for (_, who), ban in self._state.bans.items() if ban.from_s <= now_s < ban.until_s]
        return any(who == address or self.bugs.bans_everybody for who, _ in held)

    def _read(self) -> None:
        """Process the log lines that are new since the last call."""
        if self.bugs.never_bans or not self._processes.answers(self.name):
            return
        log = self._processes[self._traefik].log
        for at_s, text in log[self._state.read :]:
            line = json.loads(text) if text.startswith("{") else {}
            if "ClientHost" in line:
                self._count(at_s, line["ClientHost"], line["DownstreamStatus"], line["RequestPath"])
        self._state.read = len(log)

    def _count(self, at_s: float, address: str, status: int, path: str) -> None:
        for name, jail in self._state.jails.items():
            if status != jail.status or not path.startswith(jail.path):
                continue
            failures = self._state.failures[name, address]
            failures[:] = [one_s for one_s in (*failures, at_s) if one_s > at_s - jail.find_time_s]
            if len(failures) >= jail.max_retry - self.bugs.strict:
                failures.clear()
                from_s = at_s + _BAN_DELAY_S + self.bugs.late_s
                until_s = float("inf") if self.bugs.never_lifts else at_s + jail.ban_time_s
                self._state.bans.setdefault((name, address), _Ban(from_s, until_s))


@dataclass(slots=True)
class _State:
    jails: dict[str, _Jail]
    read: int = 0
    starts: int = 1
    failures: dict[tuple[str, str], list[float]] = field(default_factory=lambda: defaultdict(list))
    bans: dict[tuple[str, str], _Ban] = field(default_factory=dict)


def _jails(text: str) -> Iterator[tuple[str, _Jail]]:
    parser = ConfigParser(interpolation=None)
    parser.read_string(text)
    for name in parser.sections():
        section = parser[name]
        if section.getboolean("enabled"):
            options = dict(_OPTIONS.findall(section["filter"]))
            yield (
                name,
                _Jail(
                    int(options["status"]),
                    options["path"].replace("\\", ""),
                    int(section["maxretry"]),
                    float(section["findtime"]),
                    float(section["bantime"]),
                ),
            )


MODEL = Model(client=FakeFail2Ban, filters_packets=True)
