"""Replaces a service with a program on this machine, which answers under the service's name on the pod network."""

from __future__ import annotations

import socket
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from sim.errors import EXIT_UNKNOWN, BadInput, RigError
from sim.stacks.development import pod_relay
from sim.stacks.development.guard import start_guard
from sim.stacks.live_stack import LiveStack
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault, UndoStep
from sim.support.locks import try_lock_file
from sim.support.pipes import close_pipes
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK, ServerSpec

_LOCK_TIMEOUT_S = 120.0
_HEAL = f'for _ in $(seq 60); do "$@"; [ $? = {EXIT_UNKNOWN} ] || break; sleep 5; done'
"""Tries again while another sim process has the stack."""


@dataclass(frozen=True, slots=True)
class LocalProgramSettings:
    """What a local program needs to stand in for pods. ``port`` is where it is to listen; None for a worker."""

    variables: Mapping[str, str]
    port: int | None
    take_over: Callable[[], AbstractContextManager[object]] = nullcontext
    """What is left to do once it listens."""


def free_port(wish: int = 0) -> int:
    with suppress(OSError), socket.create_server((LOOPBACK, wish)):
        if wish:
            return wish
    with socket.create_server((LOOPBACK, 0)) as listening:
        return int(listening.getsockname()[1])


def relay_command(verb: str, token: str, *ports: int) -> tuple[str, ...]:
    return ("python3", "-I", "-c", Path(pod_relay.__file__).read_text(), verb, token, *map(str, ports))


@contextmanager
def reserved(stack: LiveStack, pods: Sequence[ServerSpec]) -> Iterator[None]:
    """Admits one ``sim dev`` for these pods, and heals them if it is killed. Raises BadInput for a second."""
    names = [pod.name for pod in pods]
    with (state.folder(stack.id) / f"dev-{pods[0].app}.lock").open("w") as lock:
        if not try_lock_file(lock):
            raise BadInput(
                f"Another sim dev stands in for {pods[0].app}, or is still restoring its pods.",
                next_step="end it with Ctrl-C in its terminal",
            )
        for name in names:  # a reboot ends the guard, too
            _restore(stack, name)
        # The guard inherits the lock, so that it cannot heal the pods under the next sim dev.
        heal = (sys.executable, "-P", "-m", "sim", "fault", "heal", "--stack", stack.id, *names)
        guard = start_guard(_HEAL, *heal, inherited=[lock.fileno()])
        try:
            yield
        finally:
            if not any(active_faults.is_replaced(stack.id, name) for name in names):
                guard.communicate(b"\n")
            close_pipes(guard)


@contextmanager
def replaced(
    stack: LiveStack, pods: Sequence[str], undo: Sequence[UndoStep], replace: Callable[[], None]
) -> Iterator[None]:
    """Calls ``replace``, and undoes it after the block. The steps are stored, so that any sim process can do that."""
    now = datetime.now(UTC).isoformat(timespec="microseconds")
    were_ready = [pod for pod in pods if stack.engine.ready(pod)]
    try:
        with _owning(stack):
            stack.engine.record_fault(ActiveFault(active_faults.DEV, tuple(pods), tuple(undo), now, by_hand=True))
            replace()
        yield
    finally:
        if _restore(stack, pods[0]):
            for pod in were_ready:
                stack.wait_ready(pod)


def _restore(stack: LiveStack, pod: str) -> bool:
    """False if there is nothing to undo: another command has done it, or has removed the stack."""
    if not active_faults.is_replaced(stack.id, pod):
        return False
    with _owning(stack):
        return bool(active_faults.heal(stack.id, stack.engine, partial(active_faults.replaces, pod)))


def _owning(stack: LiveStack) -> ExitStack:
    """Waits for the stack's lock, which the ``sim dev`` of another service may have for a moment."""
    held = ExitStack()

    def take() -> bool:
        held.enter_context(state.ownership(stack.id))
        return True

    poll(take, stack.clock, deadline_s=_LOCK_TIMEOUT_S, retry=RigError)
    return held
