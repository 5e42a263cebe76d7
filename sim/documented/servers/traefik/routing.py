"""Traefik's routing rules and middlewares, shared by its configuration file and the Kubernetes manifests."""

from __future__ import annotations

from typing import Any

from sim.servers.traefik.entry_points import PLAIN, SECURE
from sim.topology.model import Ingress

TLS_OPTIONS = {"sniStrict": True}
"""Refuse the handshake for an unknown host instead of presenting a default certificate."""
REDIRECT = "https-redirect"
BREAKER = "circuit-breaker"
RATE_LIMIT = "rate-limit"

# Open: a circuit breaker is documented without figures. It counts 502 alone, Traefik's answer where no gateway takes a
# connection: a gateway answers 504 for one silent service, which must not cut off all the others. One dead
# gateway of two or three must not either, hence more than half. A few seconds keep no restarted gateway waiting.
_BREAKER = {
    "expression": "ResponseCodeRatio(502, 503, 0, 600) > 0.50",
    "checkPeriod": "100ms",
    "fallbackDuration": "3s",
    "recoveryDuration": "3s",
}


def routing_rule(ingress: Ingress, host: str) -> str:
    """Which requests are for the gateway: those to ``host``, on the documented paths if there are any."""
    rule = f"Host(`{host}`)"
    paths = [f"Path(`{path}`)" if path == "/" else f"PathPrefix(`{path}`)" for path in ingress.paths]
    return f"{rule} && ({' || '.join(paths)})" if paths else rule


def middlewares(ingress: Ingress) -> dict[str, dict[str, Any]]:
    """Name → definition, for those that the topology asks for."""
    found: dict[str, dict[str, Any]] = {}
    if ingress.https_redirect:
        found[REDIRECT] = {"redirectScheme": {"scheme": "https", "permanent": True}}
    limit = ingress.rate_limit
    if limit and limit.requests_per_s:
        found[RATE_LIMIT] = {"rateLimit": {"average": limit.requests_per_s, "period": "1s", "burst": limit.burst}}
    if ingress.circuit_breaker:
        found[BREAKER] = {"circuitBreaker": _BREAKER}
    return found


def entrances(ingress: Ingress) -> dict[str, list[str]]:
    """Entry point → the middlewares that a request passes there, in order."""
    through = [name for name in middlewares(ingress) if name != REDIRECT]
    found = {SECURE: through} if ingress.tls_termination else {}
    if ingress.https_redirect:
        found[PLAIN] = [REDIRECT]
    elif not ingress.tls_termination:
        found[PLAIN] = through
    return found
