"""Certificates by ACME: issuance, renewal under load, an outage of the ACME server, and expiry.

They belong to an additional host of the platform and last two minutes. Traefik renews them every minute.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing

from sim.checks import operations as ops
from sim.documented.servers.acme_server.plan import VALID_S
from sim.documented.servers.traefik.answers import GATEWAY, answered_by
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.protocols.ingress_protocol import Handshake, IngressServer
from sim.support.waiting import poll
from sim.topology.plan.model import ServerSpec

from ..alerting import AlertCause, see_alerts
from .asking import health, shake_hands
from .checks.certificates import EXPIRED, OVERDUE_S
from .checks.outages import AFTER, BEFORE, DURING
from .checks.routing import KNOWN, OUTSIDER

_ISSUED_S = 60.0
_PACE_S = 0.05
_REQUESTS_PER_HANDSHAKE = 10
_SHOWN_FAILURES = 3


def acme_server(context: ScenarioContext) -> ServerSpec:
    (server,) = context.plan.of_kind("acme-server")
    return server


def acme_site(context: ScenarioContext, phase: str) -> tuple[IngressServer, Handshake]:
    """The ingress under the host that has such a certificate, and the first successful handshake."""
    server = acme_server(context)
    root: str = context.servers.client(server.name).root()
    site = context.servers.ingress().site(server.facts["certified_host"], root)
    shown = poll(
        lambda: shake_hands(context, site, phase),
        context.clock,
        deadline_s=_ISSUED_S,
        satisfied=lambda found: found.serial,
        poll_s=0.5,
    )
    return site, shown


def issued(context: ScenarioContext) -> None:
    """The control is a client that does not trust the authority: it must refuse the same certificate."""
    site, _ = acme_site(context, KNOWN)
    shake_hands(context, site, OUTSIDER, trusts_authority=False)


def renewed(context: ScenarioContext) -> None:
    site, first = acme_site(context, BEFORE)
    _send_load(context, site, DURING, until=lambda shown: shown.serial not in {"", first.serial})


def authority_away(context: ScenarioContext) -> None:
    """Freeze the ACME server until a renewal is overdue, then thaw it and wait for the renewal."""
    site, _ = acme_site(context, BEFORE)
    with Pause(acme_server(context).name).inject(context):
        last = _send_load(context, site, DURING, until=lambda shown: 0 < shown.valid_for_s < VALID_S - OVERDUE_S)
    _send_load(context, site, AFTER, until=lambda shown: shown.serial not in {"", last.serial})


def _send_load(
    context: ScenarioContext, site: IngressServer, phase: str, *, until: Callable[[Handshake], bool]
) -> Handshake:
    """Send requests over a keep-alive connection and new ones, until the condition holds or a lifetime has passed.

    Returns the last handshake.
    """
    path, sent, failed = health(context), 0, list[str]()
    ends_s = context.clock.now_s() + VALID_S
    with closing(site.visitor()) as kept:
        while True:
            for _ in range(_REQUESTS_PER_HANDSHAKE):
                with closing(site.visitor()) as new:
                    replies = [visitor.request("GET", path) for visitor in (kept, new)]
                sent += len(replies)
                failed += [reply.message or by for reply in replies if (by := answered_by(reply)) != GATEWAY]
                context.clock.sleep_s(_PACE_S)
            shown = shake_hands(context, site, phase)
            if until(shown) or context.clock.now_s() > ends_s:
                break
    first = failed[:_SHOWN_FAILURES]
    context.record(
        ops.INGRESS_LOAD, path, Outcome.OK, phase=phase, sent=sent, failed=len(failed), first=first, lifetime_s=VALID_S
    )
    return shown


def expired(context: ScenarioContext) -> None:
    """Freeze the ACME server until the certificate has expired and its alert fires."""
    site, _ = acme_site(context, BEFORE)

    def look(context: ScenarioContext, phase: str) -> None:
        shake_hands(context, site, phase)

    fires_s, clears_s = context.parameters["fires_within_s"], context.parameters["clears_within_s"]
    see_alerts(context, AlertCause(EXPIRED, Pause(acme_server(context).name).inject, fires_s, clears_s, meanwhile=look))
