"""Tells whether the gateway or Traefik itself answered a request. The names are stored in histories."""

from __future__ import annotations

from collections.abc import Mapping

from sim.servers.protocols.http_protocol import HttpReply

GATEWAY, NOBODY = "the gateway", "nobody"
REDIRECT, NO_ROUTE = "the redirect", "no route"
RATE_LIMIT, BREAKER = "the rate limit", "the circuit breaker"
UNREACHED = "Traefik, to which the gateway accepted no connection"
UNHEALTHY = "Traefik, which knows no healthy gateway"

OWN_ANSWERS: Mapping[str, tuple[int, bytes]] = {
    REDIRECT: (301, b"Moved Permanently"),
    NO_ROUTE: (404, b"404 page not found\n"),
    RATE_LIMIT: (429, b"Too Many Requests"),
    BREAKER: (503, b"Service Unavailable"),
    UNREACHED: (502, b"Bad Gateway"),
    UNHEALTHY: (503, b"no available server\n"),
}


def answered_by(reply: HttpReply) -> str:
    """One of the names above. The gateway's own errors are JSON and never look like Traefik's."""
    if not reply.answered:
        return NOBODY
    return next((who for who, own in OWN_ANSWERS.items() if own == (reply.status, reply.body)), GATEWAY)
