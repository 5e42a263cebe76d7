"""A developer's stack of the documented platform for tests. It runs in sim's processes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sim.documented.containers.data import checkpoints, lending
from sim.documented.containers.data.configured import ConfiguredServer
from sim.documented.containers.stack import CLIENTS, DocumentedStack
from sim.errors import BadInput, RigError
from sim.report.printable import one_line
from sim.servers.data_parts import Part, RecordedContents
from sim.stacks.inventory import resolve_stack_id
from sim.stacks.saved import freshness, state
from sim.stacks.saved.checkpoints import SET_ASIDE, restarting
from sim.testing import NO_RESET, QUICK, RESTART
from sim.testing.platform import Platform
from sim.testing.resetting import await_services, heal, release_databases, reset_server
from sim.topology.plan.resolver import servers_to_start

_QUICK_DEADLINE_S = 5.0


class BorrowedPlatform(Platform):
    """Each test begins with the data of a checkpoint: the developer's own, or what a migration has made of that."""

    _stack: DocumentedStack

    def __init__(self, stack: DocumentedStack) -> None:
        super().__init__(stack)
        self._was_quick = False
        self._notes: list[str] = []

    def _last_reset(self) -> tuple[bool, list[str]]:
        notes, self._notes = self._notes, []
        return self._was_quick, notes

    def _reset_to(self, baseline: str, how: str = QUICK) -> None:
        self._was_quick = False
        self.faults.heal_all()
        if how == NO_RESET:
            return
        name = baseline or SET_ASIDE
        if how == RESTART:
            self._return_to(name, None)
        else:
            heal(self._stack)
            if servers := self._reset_quickly(name):
                self._return_to(name, servers)
            self._was_quick = True
        await_services(self._stack)

    def _reset_quickly(self, name: str) -> set[str]:
        """Returns the servers that need their files back."""
        stack, recorded = self._stack, freshness.load(self._stack.id, name)
        servers: set[str] = set()
        for part in checkpoints.quick_parts(stack, name, recorded):
            left = self._why_not_reset(part, recorded)  # in any case, or services would consume a test's messages
            if why_not := recorded.other[checkpoints.BY_FILES].get(part.name) or left:
                self._notes.append(f"A reset restarted {part.name} on its checkpoint: {one_line(why_not)[:200]}")
                servers |= checkpoints.servers_of(stack, part)
        return servers

    def _why_not_reset(self, part: Part, recorded: RecordedContents) -> str:
        settings, known = self._stack.settings(), recorded.settings or {}
        configured = ConfiguredServer(part.name, settings[part.name], known[part.name]) if part.name in known else None
        return reset_server(self._stack, part, configured, _QUICK_DEADLINE_S)

    def _return_to(self, name: str, servers: set[str] | None) -> None:
        with restarting(self._stack.id):
            checkpoints.put_files_back(self._stack, name, servers)
            if left := checkpoints.start_again(self._stack, name, servers):
                raise RigError(f"Stack {self._stack.id} could not be reset.", evidence="; ".join(left))
        _empty_unread_queues(self._stack)

    def _adopt(self, baseline: str) -> None:
        release_databases(self._stack, freshness.load(self._stack.id))
        try:
            checkpoints.take(self._stack, baseline)
        except BaseException:
            freshness.forget(self._stack.id, baseline)  # the next test migrates again
            raise
        _empty_unread_queues(self._stack)


def _empty_unread_queues(stack: DocumentedStack) -> None:
    """The quick reset does that, so each test has to begin that way. The checkpoint keeps their messages."""
    if stack.plan.of_kind("rabbitmq"):
        broker = stack.servers.broker()
        filled = [queue for queue, count in broker.depths().items() if count]
        for queue in checkpoints.queues_of_absent_services(stack, filled):
            broker.purge(queue)


def require_running(stack_id: str, names: Sequence[str]) -> None:
    """Raises BadInput for an unknown stack, or for a name in a test's mark that it does not run. It touches nothing."""
    try:
        plan = state.load(resolve_stack_id(stack_id)).plan
    except BadInput as error:
        raise BadInput(f"--sim-stack: {error.what}", evidence=error.evidence, next_step=error.next_step) from error
    for name in names:
        try:
            servers_to_start(name, plan.servers)
        except BadInput as error:
            services = ", ".join(dict.fromkeys(each.app for each in plan.servers if each.kind in CLIENTS))
            raise BadInput(
                f"The test is marked for {name}, which stack {stack_id} does not run.",
                evidence=f"its services: {services or 'none'}",
                next_step="a stack that was started with that service, or pytest without --sim-stack",
            ) from error


@contextmanager
def borrowed_documented(stack_id: str) -> Iterator[BorrowedPlatform]:
    """Tests begin with the data that it has now, and it gets that back after the last."""
    with lending.lent(stack_id) as stack:
        _empty_unread_queues(stack)
        yield BorrowedPlatform(stack)
