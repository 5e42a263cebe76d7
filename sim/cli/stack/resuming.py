"""Resumes a stopped stack for ``sim up`` and ``sim reset``, and says what that has changed."""

from __future__ import annotations

from sim.cli.terminal.progress import startup_progress
from sim.cli.terminal.spinner import say, spinner
from sim.documented.containers.resuming import Resumed, resume
from sim.documented.containers.stack import DocumentedStack
from sim.errors import RigError, SimError
from sim.stacks.inventory import has_stopped_pods
from sim.stacks.saved import state
from sim.support.hints import for_stack
from sim.support.locks import lock, try_lock
from sim.support.wording import counted

_OTHER_RESUME_S = 1200.0


def resume_stack(stack: DocumentedStack) -> bool:
    """Start what has stopped; False if nothing had. Waits for another process that resumes the same stack."""
    path = state.folder(stack.id) / "resume.lock"
    turn = try_lock(path)
    if turn is None:
        with spinner(f"waiting for another sim process that resumes stack {stack.id}"):
            turn = lock(path, deadline_s=_OTHER_RESUME_S)
    if turn is None:
        raise RigError(f"Another sim process still resumes stack {stack.id}.", next_step="end it, and try again")
    with turn:
        if state.owner_alive(stack.id) and not has_stopped_pods(stack.engine.client, stack.id):
            return False  # a run or a restart stops servers on purpose
        with state.ownership(stack.id):
            try:
                done = resume(stack, startup_progress)
            except SimError as error:
                error.next_step = for_stack(error.next_step, stack.id)
                raise
    if done is not None:
        _report(stack.id, done)
    return done is not None


def _report(stack_id: str, done: Resumed) -> None:
    say(f"resumed: stack {stack_id}, {counted(len(done.servers), 'server')} started")
    for fault in done.healed:
        say(f"healed: {fault.fault} of {', '.join(fault.targets)}")
    if done.unprotected:
        say(f"warning: {counted(len(done.unprotected), 'pod')} ran without NetworkPolicies; they are enforced again")
    if done.ports_changed:
        say(f"warning: its ports have changed, because an earlier sim started it. Try: sim env --stack {stack_id}")
