"""A ledger on a user's RabbitMQ, in a queue of sim's that has the type of theirs, or else in a quorum queue."""

from __future__ import annotations

from functools import partial

from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import Persistence, RunningPod
from sim.servers.ledger_store import LedgerAccess, LedgerStore
from sim.servers.rabbitmq.administration.flushing import flush_metadata
from sim.servers.rabbitmq.discovered.persistence import read_persistence
from sim.servers.rabbitmq.discovered.usage import USAGE, get_from_api
from sim.servers.rabbitmq.ledger_store import QueueLedgerStore
from sim.servers.rabbitmq.messaging.amqp import AmqpLink, AmqpLogin, dial
from sim.servers.scratch import SCRATCH

_ABOUT_THE_SESSION = frozenset({"403", "530"})
"""The login, a permission, or a limit on connections."""
_DIAL_S = 5.0
"""A handshake takes several round trips, each through the API server's port-forward."""


def _dial(login: Login, wait_s: float = _DIAL_S) -> AmqpLink:
    account = login.account
    amqp = AmqpLogin(text_of(account.user), text_of(account.password), text_of(account.database) or "/")
    return dial(login.server, login.route(), amqp, max(wait_s, _DIAL_S))


def _open(login: Login, name: str) -> LedgerStore:
    return QueueLedgerStore(f"{SCRATCH}_{name}", login.queue_type or "quorum", partial(_dial, login), login.clock)


def _persistence(login: Login, pod: RunningPod) -> Persistence:
    """Asks the management API. AMQP tells neither the node's name nor its directory."""
    return read_persistence(partial(get_from_api, login, pod.endpoint_at), pod)


LEDGER = LedgerAccess(
    open=_open,
    shows_damage=lambda refusal: refusal.code not in _ABOUT_THE_SESSION,
    log_in=lambda login: _dial(login).close(),
    persistence=_persistence,
    flush_definitions=flush_metadata,
    usage=USAGE,
)
