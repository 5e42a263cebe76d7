"""Revokes the certificate that Traefik got by ACME, and waits for the alert and for a replacement."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.servers.certificate_monitor.exporter import LOOKUP_SUCCESS, WINDOW_END
from sim.documented.servers.certificate_monitor.plan import MONITOR
from sim.faults.pause import Pause
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.servers.exposition import samples
from sim.servers.protocols.ingress_protocol import IngressServer
from sim.support.waiting import poll

from ..alerting import AlertCause, see_alerts
from .asking import shake_hands
from .certificates import acme_server, acme_site
from .checks.outages import BEFORE, DURING
from .checks.revocation import REVOKED, REVOKED_STATUS

_WAIT_S = 30.0
_POLL_S = 0.5


def revoked(context: ScenarioContext) -> None:
    """The control is the same certificate before: valid and monitored, it must not raise the alert."""
    site, first = acme_site(context, BEFORE)
    prometheuses = [context.servers.prometheus(spec.name) for spec in context.plan.of_kind("prometheus")]
    monitored = poll(
        lambda: all(one.query(WINDOW_END) for one in prometheuses), context.clock, deadline_s=_WAIT_S, poll_s=_POLL_S
    )
    _record_status(context, first.serial, BEFORE, monitored=monitored)

    def look(context: ScenarioContext, phase: str) -> None:
        shake_hands(context, site, phase)

    fires_s, clears_s = context.parameters["fires_within_s"], context.parameters["clears_within_s"]
    see_alerts(context, AlertCause(REVOKED, partial(_revoked_certificate, site), fires_s, clears_s, meanwhile=look))


@contextmanager
def _revoked_certificate(site: IngressServer, context: ScenarioContext) -> Iterator[bool]:
    """Traefik presents a revoked certificate while the block runs.

    The ACME server is frozen meanwhile: a renewal, due every minute here, could end that before the alert can fire.
    """
    poll(partial(_revoke, site, context), context.clock, deadline_s=_WAIT_S, poll_s=_POLL_S)
    with Pause(acme_server(context).name).inject(context) as effective:
        yield effective


def _revoke(site: IngressServer, context: ScenarioContext) -> bool:
    """False if the monitor could not look the certificate up, or a renewal came in between."""
    authority = context.servers.client(acme_server(context).name)
    serial, stored = site.handshake().serial, site.acme_certificate()
    if not serial or stored.serial != serial:
        return False
    if authority.status(serial) != REVOKED_STATUS:
        authority.revoke(stored.certificate, stored.key)
    _record_status(context, serial, DURING)
    # Each scrape makes the monitor ask the ACME server, and this is its last chance before that is frozen.
    page = context.servers.exporter(MONITOR).metrics()
    return any(sample.value for sample in samples(page, LOOKUP_SUCCESS)) and site.handshake().serial == serial


def _record_status(context: ScenarioContext, serial: str, phase: str, **detail: Any) -> None:
    name = acme_server(context).name
    status = context.servers.client(name).status(serial) if serial else ""
    context.record(ops.CERTIFICATE_STATUS, name, Outcome.OK, phase=phase, serial=serial, status=status, **detail)
