"""The gate and the Lease as scenarios meet them; see :class:`sim.stacks.effects.Safeguard`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress

from sim.cluster.shared.gate import Gate
from sim.cluster.shared.lease import Hold
from sim.documented.kubernetes.shared.leftovers import apply_leftover, as_leftover, effect_of
from sim.errors import SimError, Unreachable
from sim.servers.protocol import Servers
from sim.stacks.effects import Effect, Safeguard

_REPEATS = 2


class ContextSafeguard(Safeguard):
    def __init__(self, gate: Gate, hold: Hold, secrets: Mapping[str, str]) -> None:
        self._gate = gate
        self._hold = hold
        self._secrets = secrets

    def declaring(self, effect: Effect) -> AbstractContextManager[None]:
        return self._gate.declaring(effect)

    def raise_if_stopped(self) -> None:
        self._gate.raise_if_stopped()

    @contextmanager
    def undoing(self, what: str, undo: Callable[[], object]) -> Iterator[None]:
        """An undo that fails stays in the Lease. When the run ends it is tried again, or else printed."""
        self._gate.raise_if_stopped()
        leftover = as_leftover(what, undo, self._secrets)
        try:
            self._hold.add_leftover(leftover)
        except BaseException:
            self._hold.settle(leftover)
            raise
        try:
            yield
        finally:
            with self._gate.cleaning_up():
                try:
                    _patiently(undo)
                except SimError as error:
                    leftover["why"] = error.what
                    raise
                self._hold.settle(leftover)

    def heal(self, servers: Servers, say: Callable[[str], None]) -> None:
        """Applies what this run or an earlier one has left open on servers, newest first."""
        with self._gate.cleaning_up():
            for leftover in reversed([duty for duty in self._hold.leftovers() if "path" not in duty]):
                try:
                    with self._gate.declaring(effect_of(leftover)):
                        apply_leftover(leftover, servers, self._secrets)
                except SimError as error:
                    leftover["why"] = f"{error.what} {error.next_step and f'Try: {error.next_step}'}".strip()
                else:
                    self._hold.settle(leftover)
                    say(f"healed: {leftover['what']}")


def _patiently(undo: Callable[[], object]) -> None:
    """A busy server, or the relay, may drop a connection."""
    for _ in range(_REPEATS):
        with suppress(Unreachable):
            undo()
            return
    undo()
