"""What an agent does for a test's process. Arguments and results are plain values."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import astuple
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO

from sim.errors import RigError, SimError
from sim.stacks.saved.cluster_state import has_manifests
from sim.support.locks import try_lock, wait_for_lock
from sim.support.redaction import GATE
from sim.support.settings.project import find_project, other_manifests
from sim.support.wording import Say
from sim.testing import QUICK, shared
from sim.testing.faults import ActiveFault
from sim.testing.keeper import KeeperRequest, OwnManifests
from sim.testing.marks import Mark, check_options, names_of, request_for, runs_services
from sim.testing.platform import Platform
from sim.testing.server_logs import logs_since
from sim.testing.starting import open_platform, started
from sim.topology.plan.model import ServerKind

if TYPE_CHECKING:
    from sim.stacks.live_stack import LiveStack
    from sim.testing.counting import Counting

_Stack = tuple[str, tuple[str, ...]]
"""Its name and its servers."""


class Operations:
    def __init__(self, say: Say) -> None:
        self._say = say
        self._held = ExitStack()
        self._turn = ExitStack()
        self._platform: Platform | None = None
        self._shared: shared.SharedStack | None = None
        self._stacks: dict[bool, tuple[shared.SharedStack, KeeperRequest] | SimError] = {}
        """By whether the services run: the stack that this agent has joined, or why it could not."""
        self._abandoned: TextIO | None = None
        self._services: tuple[str, ...] = ()
        self._turn_began_s = 0.0
        self._valid_marks: set[str] = set()
        self._faults: dict[str, ActiveFault] = {}
        self._countings: dict[str, Counting] = {}

    def start(self, only: Sequence[str], topology: str | None, services: bool, broker_cluster: bool) -> _Stack:
        """A stack of this agent's own, until :meth:`close`."""
        self._platform = self._held.enter_context(
            started(only, topology=topology, services=services, broker_cluster=broker_cluster, say=self._say)
        )
        os.chdir("/")  # the test may remove the folder that it was in
        return self._platform.name, self._platform.servers

    def start_manifests(self, paths: Sequence[str], images: Mapping[str, str]) -> _Stack:
        from sim.testing.manifests import started_manifests  # noqa: PLC0415 - slow to load

        self._platform = self._held.enter_context(started_manifests(paths, images, self._say))
        for caveat in self.caveats(self._platform.name):
            self._say(caveat)
        return self._platform.name, self._platform.servers

    def join_manifests(self, mark: Any, all_marks: Sequence[Any], manifests: OwnManifests) -> _Stack:
        """As :meth:`join`, for manifests or a borrowed stack. All that it has runs, so a mark need not name any."""
        own_mark = Mark(*mark) if mark else Mark((), {})
        check_options(own_mark)
        own_names = list(map(str, own_mark.args))
        is_documented = bool(manifests["stack"]) and not has_manifests(manifests["stack"])
        if is_documented:
            from sim.testing.borrowed import require_running  # noqa: PLC0415 - slow to load

            require_running(manifests["stack"], own_names)
        names = sorted({str(name) for arguments, _ in all_marks for name in arguments})
        platform = self._use(lambda: KeeperRequest(tuple(names), manifests=manifests), with_services=True)
        for name in () if is_documented else own_names:
            platform.service(name)
        return platform.name, platform.servers

    def default_deployment(self, folder: str) -> list[str]:
        """Returns its name, if the project has one."""
        return list(find_project(Path(folder)).deployments)[:1]

    def hint_at_manifests(self, settings: Sequence[str]) -> list[str]:
        _, root, topology, _ = settings
        if topology or not (own := other_manifests(Path(root))):
            return []
        return [f"this is the documented platform. For yours: sim_manifests = {os.path.relpath(own, root)}"]

    def caveats(self, stack_id: str, how: str = QUICK) -> list[str]:
        return self._opened(stack_id)._caveats(how)  # noqa: SLF001 - no part of the users' API

    def last_reset(self, stack_id: str) -> tuple[bool, list[str]]:
        return self._opened(stack_id)._last_reset()  # noqa: SLF001 - no part of the users' API

    def beyond_checkpoints(self, stack_id: str) -> list[str]:
        from sim.testing.manifests import not_held_of  # noqa: PLC0415 - slow to load

        return not_held_of(stack_id)

    def join(self, mark: Any, all_marks: Sequence[Any], settings: Sequence[str]) -> _Stack:
        """Checks one test's mark, then uses the stack that has what all tests need, until :meth:`close`."""
        folder, root, given, keep = settings

        def topology() -> Path | None:
            with suppress(OSError):
                os.chdir(folder)
            found = Path(root, given) if given else find_project(Path(root)).topology
            return found and found.resolve()

        if repr(mark) not in self._valid_marks:
            names_of(mark and Mark(*mark), topology())
            self._valid_marks.add(repr(mark))
        marks, with_services = [Mark(*each) for each in all_marks], runs_services(Mark(*mark))
        platform = self._use(
            lambda: request_for(marks, topology(), keep, with_services=with_services), with_services=with_services
        )
        return platform.name, platform.servers

    def _use(self, make_request: Callable[[], KeeperRequest], *, with_services: bool) -> Platform:
        """Makes that stack the one of the next turn. One that did not come up is not tried again for every test."""
        if with_services not in self._stacks:
            try:
                request = make_request()
                self._stacks[with_services] = self._join(request), request
            except SimError as error:
                self._stacks[with_services] = error
        if isinstance(joined := self._stacks[with_services], SimError):
            raise joined
        self._shared, request = joined
        self._services, self._platform = request.services, self._shared.platform
        return self._platform

    def _join(self, request: KeeperRequest) -> shared.SharedStack:
        from sim.stacks.saved.checkpoints import tests_lock  # noqa: PLC0415 - slow to load

        stack = shared.join(request)
        self._held.callback(stack.leave)
        if request.manifests and request.manifests["stack"]:
            self._held.enter_context(wait_for_lock(tests_lock(stack.platform.name), shared=True))
        return stack

    def begin_turn(self, baseline: str, how: str = QUICK) -> tuple[str, ...] | None:
        """Wait for the stack and reset it. Returns the services if the caller has to migrate them first."""
        assert self._shared is not None  # noqa: S101 - join comes first
        self.end_turn()
        self._turn.enter_context(self._shared.exclusive_use(baseline, how))
        self._turn_began_s = time.time()
        return self._services if self._shared.needs_migration(baseline) else None

    def adopt_contents(self, stack_id: str, baseline: str) -> None:
        """End a migration: resets to ``baseline`` restore what the servers hold now."""
        self.heal_all()
        self._opened(stack_id)._adopt(baseline)  # noqa: SLF001 - no part of the users' API
        self._turn_began_s = time.time()

    def fail_migration(self, stack_id: str, baseline: str, reason: str, trace: str) -> None:
        """Record the failure for the run's other tests, and raise it without the stack's secrets."""
        assert self._shared is not None  # noqa: S101 - join comes first
        self._opened(stack_id)  # the gate learns its secrets
        self._shared.fail_migration(baseline, GATE.redact(reason))
        raise RigError(f"pytest_sim_migrate failed, so no test can use the servers.\n{trace}")

    def logs_of_turn(self, stack_id: str) -> dict[str, str]:
        return logs_since(self._stack(stack_id), self._turn_began_s)

    def end_turn(self) -> None:
        with self._turn:
            try:
                self.heal_all()
            finally:
                for key in list(self._countings):
                    self.end_writes(key)

    def connect(self, stack_id: str, source: str, target: str, port: int | str | None, timeout_s: float) -> str:
        return self._opened(stack_id)._connect(source, target, port, timeout_s)  # noqa: SLF001 - as below

    def run(
        self, stack_id: str, pod: str, words: Sequence[str], timeout_s: float, container: str
    ) -> tuple[object, ...]:
        return astuple(self._opened(stack_id)._run(pod, words, timeout_s, container))  # noqa: SLF001 - as below

    def logs(self, stack_id: str, name: str, since_start: bool, until: str, timeout_s: float, container: str) -> str:  # noqa: PLR0917 - the link passes them by position
        since_s = None if since_start or not self._turn_began_s else self._turn_began_s
        return self._opened(stack_id)._logs(name, since_s, until, timeout_s, container)  # noqa: SLF001 - as below

    def begin_writes(self, stack_id: str, key: str, server: str, pace: Sequence[float]) -> None:
        """Writes to sim's ledger until :meth:`count_writes`. The caller ends with :meth:`end_writes` in any case."""
        from sim.testing.counting import Counting, Pace  # noqa: PLC0415 - slow to load

        self._countings[key] = Counting(self._opened(stack_id)._ledger(server), Pace(*pace))  # noqa: SLF001 - as below
        self._countings[key].start()

    def count_writes(self, key: str) -> tuple[object, ...]:
        return tuple(self._countings[key].finish())

    def end_writes(self, key: str) -> None:
        if counting := self._countings.pop(key, None):
            counting.close()

    def service(self, stack_id: str, name: str) -> tuple[object, ...]:
        found = self._opened(stack_id).service(name)
        return found.name, dict(found.environment), found.queues, found.url, found.servers

    def operator(self, stack_id: str, kind: ServerKind) -> Mapping[str, str]:
        return dict(self._opened(stack_id)._operator(kind))  # noqa: SLF001 - no part of the users' API

    def reset(self, stack_id: str, baseline: str, how: str = QUICK) -> None:
        self._opened(stack_id)._reset_to(baseline, how)  # noqa: SLF001 - no part of the users' API

    def inject(
        self, stack_id: str, name: str, targets: Sequence[str], against: tuple[str, ...], options: Mapping[str, float]
    ) -> tuple[str, tuple[str, ...]]:
        """The key for :meth:`heal`, and the servers that were hit."""
        fault = self._opened(stack_id).faults.inject(name, *targets, against=against, **options)
        key = os.urandom(8).hex()
        self._faults[key] = fault
        return key, fault.targets

    def heal(self, key: str) -> None:
        """Another agent's fault is left alone: a forked child leaves its parent's ``with`` blocks, too."""
        if fault := self._faults.pop(key, None):
            fault.heal()

    def heal_all(self) -> None:
        self._faults.clear()
        if self._platform is not None:
            self._platform.faults.heal_all()

    def abandon(self) -> None:
        """Its tests have ended. Commands wait from now on: healing their faults may delay the return for long."""
        from sim.stacks.saved.checkpoints import abandoned_lock  # noqa: PLC0415 - slow to load

        if self._shared:
            self._abandoned = try_lock(abandoned_lock(self._shared.platform.name), shared=True, create=False)

    def close(self) -> None:
        with self._held:
            self.end_turn()

    def _stack(self, stack_id: str) -> LiveStack:
        return self._opened(stack_id)._stack  # noqa: SLF001 - no part of the users' API

    def _opened(self, stack_id: str) -> Platform:
        """The agent of a forked child has not seen the stack yet."""
        if self._platform is None or self._platform.name != stack_id:
            self._platform = open_platform(stack_id)
        return self._platform
