"""Readiness of the gateway and the services, from their own health endpoint."""

from __future__ import annotations

import json
from collections.abc import Mapping

from sim.documented.servers.readiness import HTTP_TIMEOUT_S, greeting, is_http, staged
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.web import HttpAnswer, http_get
from sim.topology.plan.model import ServerSpec

_READY_PATH = "/health/ready"
_LIVE_HELLO = b"GET /health/live HTTP/1.0\r\n\r\n"


def health_probe(_server: ServerSpec, endpoint: PortLookup, _secrets: Mapping[str, str]) -> Probe:
    """Ready when the service's readiness endpoint says so; until then, the dependencies it reports as missing."""

    def answers() -> str | None:
        answer = http_get(endpoint("http"), _READY_PATH, timeout_s=HTTP_TIMEOUT_S)
        return None if answer.status == 200 else _not_ready(answer)

    return staged(lambda: greeting(endpoint("http"), _LIVE_HELLO, is_http), answers)


def _not_ready(answer: HttpAnswer) -> str:
    """The missing dependencies or the reason from the service's health document.

    Only the status when the body is no such document.
    """
    try:
        document = json.loads(answer.body)
        waiting = document.get("waiting_for") or {}
        why = "; ".join(f"{name}: {state}" for name, state in waiting.items()) or str(document.get("reason") or "")
    except (ValueError, TypeError, AttributeError):
        why = ""
    return f"{_READY_PATH} answered {answer.status}" + (f" ({why})" if why else "")


PROBE = health_probe
