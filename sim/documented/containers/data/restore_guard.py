"""Has the watchdog end a restore whose process dies, and lifts the databases' memory limits meanwhile."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.mysql_cluster.plan import APP, NODE_KIND
from sim.errors import RigError, SimError
from sim.stacks.undo import ActiveFault, UndoStep, apply_all
from sim.stacks.watchdog import start_watchdog

RESTORE = "restore"


@contextmanager
def guarded_restore(stack: DocumentedStack, databases: Collection[str]) -> Iterator[None]:
    """For the block, the restore is an active fault of the stack, whose lock the caller holds.

    The block ends the restore itself. After an error that is tried again, with a server that has died started first.
    A large row needs many times its size in the client and the server, which share the container's limit.
    """
    names = [name for name in databases if name != APP]
    nodes = [node.name for node in stack.plan.of_kind(NODE_KIND)] if APP in databases else []
    states = {name: stack.engine.state(name) for name in (*names, *nodes)}
    running = {name: state.memory_limit_bytes for name, state in states.items() if state.state == "running"}
    ending = (
        *(UndoStep("start", name) for name in running),
        UndoStep("access", next(iter(states)), ("databases", *databases)),
    )
    limits = [UndoStep("shrink", name, memory_bytes=limit) for name, limit in running.items() if limit]
    began_at = datetime.now(UTC).isoformat(timespec="seconds")
    record = ActiveFault(RESTORE, tuple(databases), (*ending, *limits), began_at)
    with start_watchdog(stack.id) as watchdog:
        stack.engine.record_fault(record)
        try:
            for step in limits:
                stack.engine.limit(step.server, memory_bytes=0)
            yield
        except BaseException as error:
            try:
                apply_all(record.undo_steps, stack.engine)
            except SimError as still:
                raise RigError(
                    f"The restore did not finish. {', '.join(databases)}: what was there is kept, but may be closed.",
                    evidence=f"{error}\n{still}",
                    next_step=f"sim fault heal --all --stack {stack.id}, once the servers run",
                ) from error
            stack.engine.clear_fault(record)
            watchdog.release()
            raise
        apply_all(limits, stack.engine)
        stack.engine.clear_fault(record)
        watchdog.release()
