"""Receives broadcasts of revoked tokens in a queue of this pod, and fetches the full list after each connection."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from random import Random
from typing import Any, Final
from uuid import uuid4

import msgspec

from sim.services.auth.api import LIST_REVOCATIONS, RevocationList
from sim.services.contract.events import SessionRevoked
from sim.services.contract.queues import broadcasts_queue
from sim.services.framework.backoff import Backoff
from sim.services.framework.broker.amqp import Channel
from sim.services.framework.broker.caller import Caller, Unavailable, Unsure
from sim.services.framework.broker.link import Link, Log
from sim.services.framework.telemetry.tracing import background_trace
from sim.services.gateway.admission.revocations import Revocations

_EVENT: Final = "session.revoked"
_PREFETCH: Final = 100
_UNUSED_FOR_MS: Final = 600_000
"""The queue of a pod that does not return is deleted after ten minutes; one that returns earlier has missed nothing."""
_ARGUMENTS: Final[Mapping[str, Any]] = {"x-queue-type": "quorum", "x-expires": _UNUSED_FOR_MS}
_LIST_TIMEOUT_S: Final = 3.0
_LONGEST_WAIT_S: Final = 15.0


class Broadcasts:
    """``listed``: auth's list was fetched since the last connection. ``auth`` is empty on a platform without auth.

    ``caller`` must not use the gateway's own app id, for which services refuse internal routes.
    """

    def __init__(
        self,
        link: Link,
        caller: Caller,
        revocations: Revocations,
        *,
        pod: str,
        exchange: str,
        auth: str,
        log: Log,
        random: Random,
    ) -> None:
        self._queue = broadcasts_queue(pod)
        self._exchange = exchange
        self._caller = caller
        self._auth = auth
        self._revocations = revocations
        self._log = log
        self._random = random
        self._listing: asyncio.Task[None] | None = None
        self._channel: Channel | None = None
        self.listed = False
        link.keep_channel("broadcasts", self._set_up, self._lost)

    async def _set_up(self, channel: Channel) -> None:
        await channel.queue_declare(self._queue, _ARGUMENTS)
        await channel.queue_bind(self._queue, self._exchange, "", {})
        await channel.prefetch(_PREFETCH)
        self._channel = channel
        await channel.consume(self._queue, self._on_message)
        # The consumer is running, so revocations missing from the list will arrive as broadcasts.
        self._stop_listing()
        self._listing = asyncio.get_running_loop().create_task(self._list(), name="revocations")

    def _lost(self, _reason: str) -> None:
        self._channel = None
        self.listed = False
        self._stop_listing()

    def _stop_listing(self) -> None:
        if self._listing is not None:
            self._listing.cancel()
            self._listing = None

    def _on_message(self, _channel: Any, method: Any, properties: Any, body: bytes) -> None:
        if properties.type == _EVENT:
            try:
                self._revocations.add(msgspec.json.decode(body, type=SessionRevoked))
            except (msgspec.DecodeError, RecursionError) as error:
                self._log("warning", "undecodable broadcast", type=_EVENT, reason=str(error)[:200])
        # Acknowledge every broadcast, including those that do not concern the gateway.
        if self._channel is not None:
            self._channel.ack(method.delivery_tag)

    async def _list(self) -> None:
        """Retry until auth answers: it may start after the gateway, or be down when the gateway reconnects."""
        if not self._auth:
            self.listed = True  # a platform without auth revokes nothing
            return
        backoff = Backoff(self._random, longest_s=_LONGEST_WAIT_S)
        while True:
            try:
                reply = await self._caller.ask(
                    self._auth,
                    LIST_REVOCATIONS.method,
                    LIST_REVOCATIONS.path,
                    query="",
                    body=b"",
                    identity_json=None,
                    message_id=str(uuid4()),
                    traceparent=background_trace().traceparent,
                    timeout_s=_LIST_TIMEOUT_S,
                )
                if reply.status == LIST_REVOCATIONS.status:
                    break
                reason = f"answered {reply.status}"
            except (Unavailable, Unsure) as error:
                reason = str(error)
            self._log("debug", "revocations not listed yet", reason=reason)
            await asyncio.sleep(backoff.next_s())
        revoked = msgspec.json.decode(reply.body, type=RevocationList).items
        for one in revoked:
            self._revocations.add(SessionRevoked(one.token_id, one.expires_at_s))
        self.listed = True
        self._log("info", "revocations listed", count=len(revoked))
