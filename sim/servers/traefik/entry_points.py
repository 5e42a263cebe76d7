"""Traefik's entry points, the same in a stack and on a cluster."""

from __future__ import annotations

KIND = "traefik"
PING_PATH = "/ping"
HTTP_PORT = 8000

PLAIN, SECURE = "web", "websecure"
"""The entry points, as Traefik's Helm chart calls them."""
