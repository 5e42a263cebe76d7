"""Exceptions that end a handler, other than Problem."""

from __future__ import annotations

from sim.services.framework.service import Reply


class Contention(Exception):  # noqa: N818 - a temporary state, solved by a retry
    """Rolled back because of concurrent changes (deadlock, lock timeout); the whole handler runs again."""


class AlreadyAnswered(Exception):  # noqa: N818 - the normal result of a repeated request
    """This message was processed before; ``reply`` is the recorded answer, its body encoded as JSON."""

    def __init__(self, reply: Reply) -> None:
        super().__init__("answered before")
        self.reply = reply


class AlreadyDone(Exception):  # noqa: N818 - the normal result of a repeated event
    """This event was processed before."""
