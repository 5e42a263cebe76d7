"""The events of step 5 that tell what the servers know of their clients, and what these keep in them."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sim.servers.discovered.usage_access import Contents
from sim.verify.events import operations as ops
from sim.verify.events.event import Event


@dataclass(frozen=True, kw_only=True)
class Connected(Event):
    """A workload of which ``server`` has shown an authenticated session, or a consumer."""

    op = ops.CONNECTED

    server: str
    is_consumer: bool = False
    queues: tuple[str, ...] = ()
    """Those that it consumes, if the server tells."""


@dataclass(frozen=True, kw_only=True)
class LoginRejected(Event):
    """A workload whose logins ``server`` keeps rejecting, before any fault. The figures are those of one ``pod``."""

    op = ops.LOGIN_REJECTED

    server: str
    count: int
    during_s: float = 0.0
    pod: str = ""
    has_session: bool = False
    """The server has accepted another of that pod's logins."""
    log: str = ""
    doubt: str = ""
    """Why its login may work on the user's cluster."""


@dataclass(frozen=True, kw_only=True)
class ClientRefused(Event):
    """A server that lacks what a ``client`` asks of it, which fails before any fault."""

    op = ops.CLIENT_REFUSED

    client: str
    is_login: bool
    """Then no application has a session there. Otherwise a database, a table or a column is missing."""
    message: str
    """The server's words, from its own log or the client's."""
    set_up_with: str = ""


@dataclass(frozen=True, kw_only=True)
class Reconnected(Event):
    """A worker that is at work on a new connection to ``server`` after a drill."""

    op = ops.RECONNECTED

    server: str


@dataclass(frozen=True, kw_only=True)
class ContentsRead(Event):
    """What the applications keep in a server, before the drills or before one of them."""

    op = ops.CONTENTS

    contents: Contents


class Severance(StrEnum):
    RESET = "reset"
    SILENT = "silent"
    REFUSED = "refused"
    """They were reset, and new ones were refused for a while."""


@dataclass(frozen=True, kw_only=True)
class ConnectionCut(Event):
    """A program's connections to one peer, which kept receiving data until sim severed them.

    OK if they returned; FAILED if they did only after a restart; UNSURE if not even then.
    """

    op = ops.CONNECTION_CUT

    peer: str
    waited_s: float
    how: Severance = Severance.RESET
    message: str = ""
    """The work that stopped, and that the restart brought back."""
    log: str = ""
