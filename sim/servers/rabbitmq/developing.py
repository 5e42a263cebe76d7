"""A user's RabbitMQ: its variables, and the reset of its queues. It need not have the management API."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sim.errors import RigError
from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData, url_of
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.rabbitmq.administration.holders import closing_expression
from sim.servers.rabbitmq.discovered.inspecting import value_of
from sim.servers.rabbitmq.discovered.usage import QUEUE_ROWS
from sim.servers.scratch import SCRATCH
from sim.support.waiting import poll
from sim.support.wording import counted

_PURGE = f"""
lists:sum([Count || Queue <- rabbit_amqqueue:list(), {{ok, Count}} <- [case amqqueue:get_name(Queue) of
  {{_, _, _, <<"{SCRATCH}_", _/binary>>}} -> rabbit_amqqueue:delete(Queue, false, false, <<"sim">>);
  _ -> catch rabbit_amqqueue:purge(Queue)
end]])
"""
# A quorum queue and a stream write all their messages to disk.
_TRANSIENT = """
lists:sum([case amqqueue:is_durable(Queue) of true -> All - Persistent; false -> All end
  || Queue <- rabbit_amqqueue:list(), amqqueue:get_type(Queue) =:= rabbit_classic_queue,
     [{_, All}, {_, Persistent}] <- [catch rabbit_amqqueue:info(Queue, [messages, messages_persistent])]])
"""
_WORKERS_TIMEOUT_S = 5.0


def _variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    vhost = text_of(account.database) or "/"
    return {
        "RABBITMQ_HOSTS": endpoint.host,
        "RABBITMQ_PORT": str(endpoint.port),
        "RABBITMQ_VHOST": vhost,
        "RABBITMQ_USER": text_of(account.user),
        "RABBITMQ_PASSWORD": text_of(account.password),
        "RABBITMQ_URL": url_of("amqp", endpoint, account, vhost),
    }


def _filled(queues: Sequence[Mapping[str, Any]]) -> list[str]:
    counts = ((row["name"], row.get("messages_ready", 0) + row.get("messages_unacknowledged", 0)) for row in queues)
    return [f"{name} holds {count}" for name, count in counts if count]


class _Queues(OwnData):
    """They are emptied, and stay: an application may declare one at its first use, and never again."""

    kind = "broker"
    lost_with_memory = "its transient messages"

    def unrecordable(self) -> str:
        count = self._value_of(_TRANSIENT)
        return counted(count, "transient message") if count else ""

    def record(self) -> None:
        """Raises RigError for messages that no worker takes: only the checkpoint can give them to each test."""
        clock = self.client.login.clock
        if left := poll(self.differences, clock, deadline_s=_WORKERS_TIMEOUT_S, satisfied=lambda left: not left):
            raise RigError(f"its queue {left[0]}, and the quick reset would empty it.")

    def differences(self) -> Sequence[str]:
        return _filled(self._value_of(QUEUE_ROWS))

    def restore(self) -> tuple[int, int]:
        """Lets workers finish what they hold, and then takes it from them."""
        removed = 0

        def purge() -> bool:
            nonlocal removed
            count, queues = self._value_of(f"[{_PURGE}, {QUEUE_ROWS}]")
            removed += count
            return not _filled(queues)

        if not poll(purge, self.client.login.clock, deadline_s=_WORKERS_TIMEOUT_S):
            self.release(())
            purge()
        return removed, 0

    def release(self, spared: Collection[str]) -> Sequence[str]:
        closed = self._value_of(f"length(begin {closing_expression(spared)} end)")
        return ["a connection holds a consumer, a message or an exclusive queue"] * int(closed)

    def _value_of(self, expression: str) -> Any:
        return value_of(lambda argv: self.client.execute(self.name, argv, {}), expression)


DEVELOPING = Developing(variables=_variables, data=_Queues)
