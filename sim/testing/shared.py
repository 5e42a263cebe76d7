"""One stack for all test processes of this user that need the same servers; one test at a time uses it.

This runs in their agents, so a process that a test forks inherits no lock. Drivers are imported while the servers
start, which takes longer.
"""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, TextIO

from sim.clock import SystemClock
from sim.errors import RigError
from sim.support.locks import lock, try_lock
from sim.support.state_folder import state_root
from sim.support.waiting import poll
from sim.testing import QUICK
from sim.testing.keeper import KEEPER, REQUEST, RESULT, USERS, KeeperRequest, save

if TYPE_CHECKING:
    from sim.testing.platform import Platform

_START, _TURN, _USED, _LOG = "start", "turn", "used", "keeper.log"
_START_DEADLINE_S = 900.0  # on a new machine images are built first
_TURN_DEADLINE_S = 900.0
_REMOVAL_DEADLINE_S = 900.0  # a borrowed stack gets all its files back
_POLL_S = 0.05
_HERE = str(Path(__file__).resolve().parents[2])


class SharedStack:
    """This process's use of a shared stack, from :func:`join` until ``leave``."""

    def __init__(self, folder: Path, users_lock: TextIO, stack_id: str) -> None:
        from sim.testing.starting import open_platform  # noqa: PLC0415 - see above

        self._folder = folder
        self._share = users_lock
        self.platform = open_platform(stack_id)

    @contextmanager
    def exclusive_use(self, baseline: str = "", how: str = QUICK) -> Iterator[Platform]:
        """The stack for one test: fresh, and used by nobody else. Raises RigError when it is not available.

        ``baseline`` names a test run with a migration. Until that has run, the stack is as it was after its start.
        """
        held = lock(self._folder / _TURN, deadline_s=_TURN_DEADLINE_S)
        if held is None:
            raise RigError(
                f"Another test has used stack {self.platform.name} for {_TURN_DEADLINE_S:.0f} s.",
                next_step="end the other pytest run; it may be waiting in a debugger",
            )
        with held:
            if _keeper_died(self._folder):
                raise RigError(
                    f"Stack {self.platform.name} is gone: the process that kept it ended.", next_step="run pytest again"
                )
            if baseline and self._failure(baseline).exists():
                raise RigError(
                    "pytest_sim_migrate failed earlier in this run.",
                    evidence=self._failure(baseline).read_text(),
                    next_step="correct the migration; the first test's error has its traceback",
                )
            used = self._folder / _USED
            if used.exists():
                self.platform._reset_to("" if self.needs_migration(baseline) else baseline, how)  # noqa: SLF001 - not for users
            used.touch()
            try:
                yield self.platform
            finally:
                self.platform.faults.heal_all()

    def needs_migration(self, baseline: str) -> bool:
        from sim.stacks.saved.freshness import is_recorded  # noqa: PLC0415 - see above

        return bool(baseline) and not is_recorded(self.platform.name, baseline)

    def fail_migration(self, baseline: str, reason: str) -> None:
        """Make the run's other tests fail at once, also in other processes."""
        self._failure(baseline).write_text(reason)

    def _failure(self, baseline: str) -> Path:
        return self._folder / f"migration-failed-{baseline}"

    def leave(self) -> None:
        """Return when the stack is gone, unless another process uses it or it is to stay for the next run."""
        leave(self._folder, self._share)


def folder_for(request: KeeperRequest) -> Path:
    """The same for every process that needs the same servers."""
    topology = Path(request.topology).read_bytes() if request.topology else b""
    key = json.dumps([_HERE, sorted(request.services), request.broker_cluster, hashlib.sha256(topology).hexdigest()])
    key += json.dumps(request.manifests) if request.manifests else ""
    key += "with its services" if request.runs_services else ""
    return state_root().parent / "tests" / hashlib.sha256(key.encode()).hexdigest()[:16]


def join(request: KeeperRequest) -> SharedStack:
    """Use the stack that is up for ``request``, or have one started. Raises RigError when it does not come up."""
    folder = folder_for(request)
    users_lock = lock(folder / USERS, deadline_s=_START_DEADLINE_S, shared=True)
    if users_lock is None:
        raise RigError("The test stack of an earlier run is still being removed.", next_step="sim sweep")
    try:
        return SharedStack(folder, users_lock, _stack_id(folder, request))
    except BaseException:
        leave(folder, users_lock)
        raise


def leave(folder: Path, users_lock: TextIO) -> None:
    users_lock.close()
    poll(
        lambda: not folder.exists() or _stays_up(folder), SystemClock(), deadline_s=_REMOVAL_DEADLINE_S, poll_s=_POLL_S
    )


def _stays_up(folder: Path) -> bool:
    """True while another process uses the stack, when it is to outlast this run, or when its keeper died."""
    if _keeper_died(folder):
        return True
    try:
        idle_s = json.loads((folder / REQUEST).read_text())["idle_s"]
    except (OSError, ValueError):
        return False
    if idle_s:
        return True
    alone = try_lock(folder / USERS, create=False)
    if alone is not None:
        alone.close()
        return False
    other = try_lock(folder / USERS, shared=True, create=False)  # refused while the keeper removes the stack
    if other is not None:
        other.close()
    return other is not None


def _keeper_died(folder: Path) -> bool:
    """If so, the watchdog removes the stack, and the next run removes the folder."""
    free = try_lock(folder / KEEPER, shared=True, create=False)  # others may ask at the same time
    if free is not None:
        free.close()
    return free is not None


def _stack_id(folder: Path, request: KeeperRequest) -> str:
    starting = lock(folder / _START, deadline_s=_START_DEADLINE_S)
    if starting is None:
        raise _timed_out(folder)
    with starting:
        save(folder, replace(request, topology=str(Path(request.topology).resolve()) if request.topology else ""))
        if not (folder / KEEPER).exists() or _keeper_died(folder):
            if not (request.manifests and request.manifests["stack"]):
                _remove_abandoned_stack(folder)
            for stale in (RESULT, _USED):
                (folder / stale).unlink(missing_ok=True)
            _start_keeper(folder)
        result = json.loads((folder / RESULT).read_text())
    if "error" in result:
        raise RigError(result["error"])
    return str(result["stack"])


def _remove_abandoned_stack(folder: Path) -> None:
    """Remove the stack of a keeper that died. A reboot also ends the watchdog, which would do that."""
    with suppress(OSError, ValueError, KeyError, RigError):  # there is none, or its watchdog is at work
        stack_id = json.loads((folder / RESULT).read_text())["stack"]
        from sim.stacks.sweeping import remove_owned  # noqa: PLC0415 - see above

        remove_owned(stack_id)


def _start_keeper(folder: Path) -> None:
    """Returns when the keeper has written its result: the stack's id, or an error."""
    with (folder / _LOG).open("w") as log:
        process = subprocess.Popen(
            [sys.executable, "-m", "sim.testing.keeper", str(folder)],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            cwd="/",
            env={**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, (_HERE, os.environ.get("PYTHONPATH"))))},
        )
    import_module("sim.documented.containers.stack")
    import_module("sim.testing.resetting")
    poll(
        lambda: (folder / RESULT).exists() or process.poll() is not None,
        SystemClock(),
        deadline_s=_START_DEADLINE_S,
        poll_s=_POLL_S,
    )
    if (folder / RESULT).exists():
        return
    if process.poll() is None:
        raise _timed_out(folder)
    said = (folder / _LOG).read_text()[-600:]
    raise RigError("The process that keeps the test stack ended.", evidence=said, next_step="sim doctor")


def _timed_out(folder: Path) -> RigError:
    return RigError(
        f"The test stack did not come up within {_START_DEADLINE_S:.0f} s.",
        evidence=f"see {folder / _LOG}",
        next_step="sim doctor",
    )
