"""The AMQP connection: pika's errors while it closes, and publisher confirms."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, cast

import pytest
from pika import spec
from pika.exceptions import ChannelWrongStateError, ConnectionWrongStateError

from sim.errors import Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.rabbitmq.messaging.amqp import AmqpLink, AmqpLogin, dial
from sim.servers.rabbitmq.messaging.confirms import Confirms


class _ClosingChannel:
    """A channel of a closing connection, on which every call raises ``error``."""

    def __init__(self, error: Exception) -> None:
        self._error = error

    def __getattr__(self, _: str) -> Any:
        def refuse(*_: Any, **__: Any) -> None:
            raise self._error

        return refuse


@pytest.mark.parametrize("error", [ConnectionWrongStateError("closed"), ChannelWrongStateError("closing")])
def test_every_operation_on_a_closing_connection_raises_unreachable(error: Exception) -> None:
    """Callers handle this error, but none of pika's."""
    link = AmqpLink("node", cast("Any", None))
    link._connection = link._channel = _ClosingChannel(error)
    for operation in (
        lambda: link.open_channel(0.1),
        lambda: link.acknowledge(1),
        lambda: link.reject(1, requeue=True),
        lambda: link.get("q", timeout_s=0.1),
        lambda: link.send("", "q", b"", persistent=True, headers=None),
        lambda: link.declare_queue("q", None, timeout_s=0.1),
    ):
        with pytest.raises(Unreachable, match="node"):
            operation()


def test_multiple_ack_confirms_all_messages_up_to_its_tag_except_returned_ones() -> None:
    """RabbitMQ also acknowledges a message that it returned as unroutable."""
    confirms = Confirms()
    tags = [confirms.sent(message_id) for message_id in ("a", "b", "c", "d")]
    assert not confirms.arrived
    no_route = SimpleNamespace(reply_code=312, reply_text="NO_ROUTE")
    confirms.on_returned(None, no_route, SimpleNamespace(message_id="b"), b"")
    confirms.on_confirm(SimpleNamespace(method=spec.Basic.Ack(delivery_tag=3, multiple=True)))
    confirms.on_confirm(SimpleNamespace(method=spec.Basic.Nack(delivery_tag=4, multiple=False)))
    assert [confirms.fate(tag) for tag in tags] == ["acked", "returned: 312 NO_ROUTE", "acked", "nacked"]
    assert confirms.take() == {1: "acked", 2: "returned: 312 NO_ROUTE", 3: "acked", 4: "nacked"}
    assert not confirms.arrived


def test_a_machine_without_a_free_socket_raises_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    def no_socket() -> None:
        raise OSError("Too many open files")

    monkeypatch.setattr("sim.servers.rabbitmq.messaging.amqp.IOLoop", no_socket)
    with pytest.raises(Unreachable, match="No socket could be opened for node") as raised:
        dial("node", Endpoint("127.0.0.1", 9), AmqpLogin("user", "password", "shop"), 0.1)
    assert raised.value.evidence == "Too many open files"
