"""A static web server: what planning needs to know."""

from __future__ import annotations

from sim.documented.servers.kind import MIB, HttpReadiness, Kind
from tests.unit.samples.static_web.plan import KIND, plan_static_web

STATIC_WEB = Kind(
    name=KIND,
    package=__package__,
    plan=plan_static_web,
    image=KIND,
    memory_bytes=8 * MIB,
    readiness=HttpReadiness("http", "/"),
)
