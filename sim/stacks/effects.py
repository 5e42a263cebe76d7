"""What a scenario or a drill does to the platform that it runs on. On the user's cluster this decides if it may run."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from enum import IntEnum

from sim.errors import RigError


class Effect(IntEnum):
    """From harmless to harmful: each includes those before it. Whatever declares none counts as the last."""

    READS = 0
    """Changes nothing."""
    ADDS_TEST_DATA = 1
    """Creates rows, keys, messages, objects or pods of its own, and changes or removes only those."""
    DISRUPTS_PODS = 2
    """Kills, deletes, evicts or restarts pods whose data survives that."""
    CHANGES_USER_DATA = 3
    """Changes or removes data, accounts or settings that were there before. It needs ``--disposable NAMESPACE``."""


class Stopped(RigError):  # noqa: N818 - no failure: the user's limit, or the owner's word
    """The run has to stop: a limit is reached, the Lease is lost, or the namespace's label was removed."""


class NotAllowed(RigError):  # noqa: N818 - as above
    """The action has an effect that the user has not allowed there. Nothing was sent."""


class Safeguard:
    """What keeps scenarios within the user's consent. This one is for a stack where everything is allowed."""

    def declaring(self, effect: Effect) -> AbstractContextManager[None]:  # noqa: ARG002 - any
        """Around a scenario with that effect."""
        return nullcontext()

    def raise_if_stopped(self) -> None:
        """Raises Stopped once the run has to stop."""

    @contextmanager
    def undoing(self, what: str, undo: Callable[[], object]) -> Iterator[None]:  # noqa: ARG002 - nobody is told
        """See :meth:`sim.scenario.ScenarioContext.undoing`."""
        try:
            yield
        finally:
            undo()
