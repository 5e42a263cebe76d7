"""Publisher confirms: tracks the result of each message that was sent on a channel."""

from __future__ import annotations

import itertools
from collections.abc import Mapping
from typing import Any

from pika import spec

from sim.servers.rabbitmq.messaging.amqp_errors import text_of


class Confirms:
    """The confirms of one channel, whose delivery tags begin at 1.

    Results: ``acked``, ``nacked``, ``returned: why``.
    """

    def __init__(self) -> None:
        self._last_tag = 0
        self._waiting: dict[int, str] = {}
        self._fates: dict[int, str] = {}
        self._returned: dict[str, str] = {}

    def sent(self, message_id: str) -> int:
        """Count a message as sent and return its delivery tag."""
        self._last_tag += 1
        self._waiting[self._last_tag] = message_id
        return self._last_tag

    def fate(self, tag: int) -> str | None:
        """None while the broker has not answered."""
        return self._fates.get(tag)

    def forget(self, tag: int) -> None:
        self._fates.pop(tag, None)
        self._waiting.pop(tag, None)

    @property
    def arrived(self) -> bool:
        return bool(self._fates)

    def take(self) -> Mapping[int, str]:
        """All results received since the last call, by tag; they are then removed."""
        fates, self._fates = self._fates, {}
        return fates

    def on_returned(self, _channel: Any, method: Any, properties: Any, _body: bytes) -> None:
        self._returned[properties.message_id or ""] = f"returned: {method.reply_code} {text_of(method.reply_text)}"

    def on_confirm(self, frame: Any) -> None:
        """Record the results. A return arrives before its message's ack: an ack after it means "not routed"."""
        method = frame.method
        acked = isinstance(method, spec.Basic.Ack)
        tags = [method.delivery_tag]
        if method.multiple:  # tags are stored in the order they were sent
            tags = list(itertools.takewhile(lambda tag: tag <= method.delivery_tag, self._waiting))
        for tag in tags:
            returned = self._returned.pop(self._waiting.pop(tag, ""), "")
            self._fates[tag] = (returned or "acked") if acked else "nacked"
