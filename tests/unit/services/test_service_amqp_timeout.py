"""A service whose process gets no CPU for seconds must go on trying to reach the broker."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest
from pika.adapters.utils.connection_workflow import AMQPConnectorWrongState

from sim.services.framework.broker import amqp


@pytest.mark.parametrize("complaint", [AMQPConnectorWrongState, AssertionError])
def test_a_timeout_that_pika_has_noticed_too_is_only_a_failed_attempt(
    monkeypatch: pytest.MonkeyPatch, complaint: type[Exception]
) -> None:
    def abort() -> None:
        raise complaint

    monkeypatch.setattr(amqp, "CONNECT_TIMEOUT_S", 0.001)
    monkeypatch.setattr(amqp.PatchedConnection, "create_connection", lambda *_, **__: SimpleNamespace(abort=abort))
    settings = SimpleNamespace(vhost="shop", user="orders", password="none", heartbeat_s=5)

    with pytest.raises(amqp.NotConnected, match="did not answer"):
        asyncio.run(amqp.connect(settings, "broker", 5672, "orders"))
