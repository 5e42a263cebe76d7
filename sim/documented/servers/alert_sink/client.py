"""The local receiver for every alert channel."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sim.servers.endpoint import Endpoint
from sim.servers.protocols.monitoring_protocol import Delivery
from sim.servers.web import http_get
from sim.services.alert_sink.messages import Format


@dataclass(frozen=True, slots=True)
class SentMessage:
    """One mail or message as it arrived."""

    channel: str
    receiver: str
    received_at: str
    title: str
    body: str
    written_in: Format


class SinkServer:
    def __init__(self, name: str, endpoint: Callable[[], Endpoint]) -> None:
        self.name = name
        self._endpoint = endpoint

    def deliveries(self, alert: str) -> tuple[Delivery, ...]:
        """The deliveries of one alert, in order of arrival."""
        found = http_get(self._endpoint(), "/deliveries", parameters={"alert": alert}).json()
        return tuple(
            Delivery(str(d["channel"]), str(d["receiver"]), str(d["alert"]), str(d["status"]), str(d.get("title", "")))
            for d in found
            if d["alert"] == alert
        )

    def messages(self, alert: str = "") -> tuple[SentMessage, ...]:
        """The last messages, in order of arrival; with a name only those about this alert."""
        found = http_get(self._endpoint(), "/messages", parameters={"alert": alert} if alert else None).json()
        names = SentMessage.__dataclass_fields__
        return tuple(SentMessage(**{name: one[name] for name in names}) for one in found)
