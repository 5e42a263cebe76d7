"""Fail2Ban at the ingress: which clients are banned, how soon and for how long.

The clients are pods, because each has its own address. All clients on the host share one, which is never banned.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.servers.fail2ban.protocol import BanServer
from sim.documented.servers.traefik.answers import GATEWAY, NOBODY, RATE_LIMIT, answered_by
from sim.faults.terminate import Terminate
from sim.history import Outcome
from sim.policies.objects import Pod
from sim.scenario import ScenarioContext
from sim.servers.protocols.http_protocol import HttpReply
from sim.stacks.probing.calls import Called, CallTarget, Series
from sim.stacks.probing.network import PodNetwork
from sim.stacks.undo import ActiveFault, UndoStep
from sim.topology.cluster import Ban

from ..failover.serving import serves
from .asking import health
from .checks.bans import (
    AFTER_RESTART,
    FAILING,
    LIFTED,
    OTHERS,
    SERVED_AGAIN,
    WATCHED,
    WITHIN,
    WITHIN_A_SECOND,
    ban_for,
)
from .outages import repeat_doubtful_flood

_CULPRIT, _BYSTANDER = (Pod(name, "default", {"app": name}) for name in ("culprit", "bystander"))
_SERVED, _SILENT = 200, 0
_LOGIN, _SCAN, _FLOOD = 401, 404, 429
_WATCH_S = 30.0
_PACE_S = 0.05
_TIMEOUT_S = 20.0
_UNDO = ("fail2ban-client", "reload", "--restart", "--unban")


@dataclass(frozen=True, slots=True)
class _Clients:
    """The two pods at the ingress, and the ban under test."""

    context: ScenarioContext
    network: PodNetwork
    target: CallTarget
    ban: Ban
    bans: BanServer

    def call(self, pod: Pod, *phases: tuple[str, Series]) -> tuple[tuple[Called, ...], ...]:
        """Send the series one after the other, and record each request with its phase."""
        began_s = self.context.clock.now_s()
        answered = self.network.call(pod.full_name, self.target, [series for _, series in phases])
        for (phase, series), calls in zip(phases, answered, strict=True):
            for one in calls:
                by = _by(one)
                self.context.record_at(
                    began_s + one.sent_s,
                    ops.INGRESS_REQUEST,
                    series.path,
                    Outcome.INDETERMINATE if by == NOBODY else Outcome.OK,
                    actor=pod.name,
                    phase=phase,
                    by=by,
                    status=one.status,
                    took_s=round(one.took_s, 4),
                    message=one.text if by == NOBODY else "",
                )
        return answered

    def address(self, pod: Pod) -> str:
        return self.network.cluster.pod(pod.full_name).addresses[0]

    def record_banned(self) -> None:
        addresses = sorted(self.bans.banned().get(self.ban.name, ()))
        self.context.record(ops.BANNED, self.ban.name, Outcome.OK, addresses=addresses, culprit=self.address(_CULPRIT))

    def fail_and_watch(self, failures: Sequence[Series], *watches: tuple[str, Series]) -> None:
        """Send the culprit's failures and then the watches, without a pause."""
        self.call(_CULPRIT, *((FAILING, failure) for failure in failures), *watches)

    def health_check(self) -> Series:
        return Series(health(self.context), timeout_s=_TIMEOUT_S)

    def watch(self, *, until: int, for_s: float = _WATCH_S) -> Series:
        """Poll over new connections until a request gets the status ``until``."""
        most = int(for_s / _PACE_S)
        return Series(
            health(self.context),
            times=most,
            every_s=_PACE_S,
            until=(until,),
            lasts_s=for_s,
            timeout_s=_TIMEOUT_S,
            afresh=True,
        )


def _by(one: Called) -> str:
    return answered_by(HttpReply(one.status, one.took_s, body=one.text.encode("latin-1")))


@contextmanager
def _clients(context: ScenarioContext, status: int) -> Iterator[_Clients]:
    """Lifts the jail's bans and clears its failure counts at the end, even if this process dies."""
    (fail2ban,), (traefik,) = context.plan.of_kind("fail2ban"), context.plan.of_kind("traefik")
    bans: BanServer = context.servers.client(fail2ban.name)
    ban = ban_for(context.topology, status)
    target = CallTarget(traefik.address, traefik.port("https").number, context.servers.ingress().host)
    undo = UndoStep("inside", fail2ban.name, (*_UNDO, ban.name))
    held = ActiveFault("bans", (fail2ban.name,), (undo,), datetime.now(UTC).isoformat(timespec="seconds"))
    with context.control.network((_CULPRIT, _BYSTANDER)) as network:
        context.control.record_fault(held)
        try:
            yield _Clients(context, network, target, ban, bans)
        finally:
            bans.start_over(ban.name)
            context.control.clear_fault(held)


def _failures(context: ScenarioContext, ban: Ban, count: int, *, forged_address: str = "") -> Sequence[Series]:
    """``count`` requests that get the status which the ban counts; each login attempt uses another account.

    ``forged_address``: an address that the client forges in its headers, to get that one banned instead.
    """
    headers = {"X-Forwarded-For": forged_address, "X-Real-Ip": forged_address} if forged_address else {}
    if ban.status == _LOGIN:
        guesses = (context.rng.getrandbits(64) for _ in range(count))
        bodies = [json.dumps({"email": f"sim-{g:x}@example.com", "password": f"guess-{g:x}"}) for g in guesses]
        return [Series(ban.path, "POST", body, headers, timeout_s=_TIMEOUT_S) for body in bodies]
    paths = [f"{ban.path}/sim-{context.rng.getrandbits(48):x}.php" for _ in range(count)]
    return [Series(path, headers=headers, timeout_s=_TIMEOUT_S) for path in paths]


def _jail_runs(context: ScenarioContext, status: int) -> bool:
    """A jail that does not run is recorded and left alone: the clean-up after an attempt would start it."""
    (fail2ban,) = context.plan.of_kind("fail2ban")
    bans: BanServer = context.servers.client(fail2ban.name)
    jail, running = ban_for(context.topology, status).name, sorted(bans.banned())
    if jail not in running:
        context.record(ops.JAIL, jail, Outcome.FAILED, running=running)
    return jail in running


def _time(context: ScenarioContext, status: int, measure: Callable[[_Clients], None]) -> None:
    if _jail_runs(context, status):
        context.record(ops.INTENT, "", Outcome.OK, tries=[WITHIN_A_SECOND])
        with _clients(context, status) as clients:
            measure(clients)


def guessed_passwords(context: ScenarioContext) -> None:
    _time(context, _LOGIN, _time_ban)


def scanned_paths(context: ScenarioContext) -> None:
    _time(context, _SCAN, _time_ban)


def ban_ends(context: ScenarioContext) -> None:
    _time(context, _SCAN, _time_unban)


def _time_ban(clients: _Clients) -> None:
    """One client reaches the limit and forges the address of the other, which stays one failure below it."""
    context, ban = clients.context, clients.ban
    few = _failures(context, ban, ban.max_retry - 1)
    enough = _failures(context, ban, ban.max_retry, forged_address=clients.address(_BYSTANDER))
    clients.call(_BYSTANDER, *((WITHIN, one) for one in few), (WITHIN, clients.health_check()))
    clients.fail_and_watch(enough, (WATCHED, clients.watch(until=_SILENT)))
    clients.record_banned()
    clients.call(_BYSTANDER, (OTHERS, clients.health_check()))


def _time_unban(clients: _Clients) -> None:
    """The ban time is shortened to a few seconds."""
    context, ban = clients.context, clients.ban
    shortened_s, configured_s = context.parameters["ban_s"], clients.bans.ban_time_s(ban.name)
    clients.bans.set_ban_time(ban.name, shortened_s)
    context.record(ops.BAN_TIME, ban.name, Outcome.OK, configured_s=configured_s, shortened_s=shortened_s)
    clients.fail_and_watch(
        _failures(context, ban, ban.max_retry),
        (WATCHED, clients.watch(until=_SILENT)),
        (SERVED_AGAIN, clients.watch(until=_SERVED, for_s=shortened_s + _WATCH_S)),
    )


def ban_outlives_restart(context: ScenarioContext) -> None:
    """Restart Fail2Ban as Kubernetes would. The control: once the ban is lifted, the client is served."""
    (fail2ban,) = context.plan.of_kind("fail2ban")
    if not _jail_runs(context, _SCAN):
        return
    with _clients(context, _SCAN) as clients:
        clients.call(
            _CULPRIT,
            *((FAILING, one) for one in _failures(context, clients.ban, clients.ban.max_retry)),
            (WATCHED, clients.watch(until=_SILENT)),
        )
        with Terminate(fail2ban.name, lambda: serves(context, fail2ban.name)).inject(context):
            pass
        clients.call(_CULPRIT, (AFTER_RESTART, clients.watch(until=_SILENT)))
        clients.record_banned()
        clients.call(_BYSTANDER, (OTHERS, clients.health_check()))
        clients.bans.start_over(clients.ban.name)
        clients.call(_CULPRIT, (LIFTED, clients.watch(until=_SERVED)))


def flood(context: ScenarioContext) -> None:
    if _jail_runs(context, _FLOOD):
        repeat_doubtful_flood(context, partial(_flood_until_banned, context))


def _flood_until_banned(context: ScenarioContext) -> Mapping[str, Any]:
    """One client sends requests without a pause, over several connections, until it is banned."""
    parameters = context.parameters
    with _clients(context, _FLOOD) as clients:
        clients.call(_BYSTANDER, (WITHIN, clients.health_check()))
        series = Series(
            health(context),
            times=int(parameters["requests"]),
            until=(_SILENT,),
            lasts_s=parameters["longest_s"],
            timeout_s=_TIMEOUT_S,
            at_once=int(parameters["connections"]),
        )
        (calls,) = clients.network.call(_CULPRIT.full_name, clients.target, [series])
        answered = [one for one in calls if one.status != _SILENT]
        by = [_by(one) for one in answered]
        ended_s = max((one.sent_s + one.took_s for one in answered), default=calls[0].sent_s)
        figures: dict[str, Any] = {
            "sent": len(answered),
            "refused": by.count(RATE_LIMIT),
            "silent": len(answered) - by.count(RATE_LIMIT) - by.count(GATEWAY),
            "lasted_s": round(ended_s - calls[0].sent_s, 4),
            "slowest_s": round(max((one.took_s for one in answered), default=0.0), 4),
        }
        context.record(ops.FLOOD, series.path, Outcome.OK, actor=_CULPRIT.name, **figures)
        clients.call(_CULPRIT, (WATCHED, clients.watch(until=_SILENT)))
        clients.record_banned()
        clients.call(_BYSTANDER, (OTHERS, clients.health_check()))
    return figures
