"""Fills a shop through a gateway client, real or modelled. Requests use many client addresses to avoid rate limits."""

from __future__ import annotations

import random
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlencode

import requests

from sim.clock import Clock
from sim.documented.seeding.client import ShopClient, ShopResponse
from sim.servers.protocols.http_protocol import HttpGateway


class GatewayAdapter(ShopClient):
    """A missing answer is reported as 503, a temporary failure, which ShopClient retries."""

    def __init__(self, gateway: HttpGateway, clock: Clock, rng: random.Random, token: str = "") -> None:
        super().__init__(gateway.name, requests.Session(), clock, token)
        self._gateway = gateway
        self._rng = rng

    def as_bearer(self, token: str) -> GatewayAdapter:
        return GatewayAdapter(self._gateway, self._clock, self._rng, token)

    def _once(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None,
        query: Mapping[str, str | int] | None,
        headers: Mapping[str, str],
    ) -> tuple[ShopResponse, float]:
        # An address from the range reserved for benchmarks (RFC 2544), which belongs to no real client.
        address = f"198.18.{self._rng.randrange(256)}.{self._rng.randrange(1, 255)}"
        reply = self._gateway.request(
            method,
            f"{path}?{urlencode(query)}" if query else path,
            json=body,
            token=self._token,
            headers={"X-Forwarded-For": address, **headers},
        )
        return ShopResponse(reply.status or requests.codes.service_unavailable, reply.document()), 0.0
