"""Resets a stack between two tests: heals faults, ends what a test left open, and restores settings and data.

``sim reset`` closes no connection. It also compares network policies and limits, and proves by canaries that its
comparison works, which takes seconds.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial

from sim.documented.containers.data.configured import ConfiguredServer
from sim.documented.containers.lifecycle import record_baseline
from sim.documented.containers.resuming import has_stopped_parts, resume
from sim.documented.containers.stack import CLIENTS, DocumentedStack
from sim.documented.containers.startup import NoProgress
from sim.errors import Refused, RigError, SimError, Unreachable
from sim.servers.data_parts import Part, RecordedContents
from sim.stacks.live_stack import LiveStack
from sim.stacks.saved import active_faults, freshness
from sim.support.waiting import poll

_THREADS = 6
_DEADLINE_S = 30.0
_RELEASED_S = 10.0
_RELEASED_POLL_S = 0.01


def adopt_contents(stack: DocumentedStack, baseline: str) -> None:
    """Make what a migration has left the state that resets to ``baseline`` restore.

    A reset follows, so that the first test finds the same as all others: queues and the cache are empty.
    """
    release_databases(stack, freshness.load(stack.id))
    record_baseline(stack, baseline)
    reset_contents(stack, baseline)


def release_databases(stack: LiveStack, fresh: RecordedContents) -> None:
    """A lock that a migration still holds would block the reading."""
    for part in stack.data_parts(fresh):
        if part.kind == "database":
            _release(stack, part)


def reset_contents(stack: LiveStack, baseline: str = "", deadline_s: float = _DEADLINE_S) -> None:
    """Raises RigError, which names what is left, when something cannot be restored."""
    heal(stack)
    fresh = freshness.load(stack.id, baseline)
    parts = {part.name: part for part in stack.data_parts(fresh)}
    known = fresh.settings or {}
    settings = {
        name: ConfiguredServer(name, one, known[name]) for name, one in stack.settings().items() if name in known
    }
    names = list({**parts, **settings})
    with ThreadPoolExecutor(_THREADS) as pool:

        def restore() -> str:
            # All are restored before any is compared: a service may write to one what it has read from another.
            touched = list(pool.map(lambda name: _restore(stack, parts.get(name), settings.get(name)), names))
            left = pool.map(_leftovers, (one for some in touched for one in some))
            return "; ".join(what for found in left for what in found)

        # A server that was just restarted, or a busy machine, can let one call time out.
        try:
            left = poll(restore, stack.clock, deadline_s=deadline_s, satisfied=lambda left: not left, retry=Unreachable)
        except SimError as error:
            left = f"{error.what} {error.evidence}"
    if left:
        raise RigError(
            f"Stack {stack.id} could not be reset.",
            evidence=left,
            next_step="end the threads and processes that an earlier test started;"
            f" for new servers, sim down --stack {stack.id} after this run",
        )


def reset_server(stack: LiveStack, part: Part, settings: ConfiguredServer | None, deadline_s: float) -> str:
    """Returns what is left, or why the reset has failed."""

    def restore() -> str:
        return "; ".join(what for one in _restore(stack, part, settings) for what in _leftovers(one))

    try:
        return poll(restore, stack.clock, deadline_s=deadline_s, satisfied=lambda left: not left, retry=Unreachable)
    except SimError as error:
        return f"{error.what} {error.evidence}"


def await_services(stack: DocumentedStack) -> None:
    """After a fault of their servers they reconnect, and the gateway has to ask them again."""
    services = [server.name for server in stack.plan.servers if server.kind in CLIENTS]
    if services:
        with ThreadPoolExecutor(_THREADS) as pool:
            list(pool.map(stack.wait_ready, services))
        stack.close_circuits()


def heal(stack: LiveStack) -> None:
    """Needed after a test process was killed, which leaves its faults active, and after the engine's restart."""
    if isinstance(stack, DocumentedStack):
        if has_stopped_parts(stack):
            resume(stack, lambda _servers: nullcontext(NoProgress()))
        stack.engine.forget_pods()  # another test process may have resumed it
    active_faults.heal(stack.id, stack.engine, lambda _: True)
    for server, state in stack.engine.states().items():
        if state == "paused":
            stack.engine.unpause(server)
        elif state != "running":
            stack.engine.start(server)
        else:
            continue
        stack.wait_ready(server)


def _restore(stack: LiveStack, part: Part | None, settings: ConfiguredServer | None) -> list[Part | ConfiguredServer]:
    """Restore one server; returns what has to be compared afterwards.

    Locks would block the other two steps, and the data is restored with an account that is one of the settings.
    """
    touched: list[Part | ConfiguredServer] = []
    if part:
        _release(stack, part)
    if settings and (changed := settings.differences()):
        settings.restore(changed)
        touched.append(settings)
    if part:
        part.restore()
        touched.append(part)
    return touched


def _release(stack: LiveStack, part: Part) -> None:
    """Returns when no client outside the stack holds anything on that server."""
    release = partial(part.release, stack.pod_addresses())
    try:
        held = release()
    except (Refused, Unreachable):
        if not part.restart_unlocks:
            raise
        _restart(stack, part.server.name)
        held = release()
    if held:
        held = poll(release, stack.clock, deadline_s=_RELEASED_S, satisfied=lambda h: not h, poll_s=_RELEASED_POLL_S)
    if held:
        raise RigError(f"{part.name} is still in use after {_RELEASED_S:.0f} s:", evidence="; ".join(held))


def _restart(stack: LiveStack, server: str) -> None:
    if stack.engine.state(server).state == "running":
        stack.engine.kill(server)
    poll(lambda: stack.engine.state(server).state != "running", stack.clock, deadline_s=_DEADLINE_S)
    stack.engine.start(server)
    stack.wait_ready(server)


def _leftovers(one: Part | ConfiguredServer) -> Sequence[str]:
    return [f"{one.name}: {what}" for what in one.differences()]
