"""Resets a stack of manifests between two tests: quickly where that gives the same data, and else by its checkpoint."""

from __future__ import annotations

import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from operator import methodcaller

from sim.cluster.nodes.changes import GONE
from sim.develop.checkpoints.lending import require_ready
from sim.develop.checkpoints.resetting import heal
from sim.develop.data import ROWS
from sim.develop.stack import ManifestStack
from sim.errors import RigError, SimError
from sim.report.printable import one_line
from sim.servers.data_parts import RecordedContents
from sim.stacks.saved import checkpoints, freshness
from sim.stacks.saved.checkpoints import FIRST_START, SET_ASIDE, Checkpoint, restarting
from sim.support.wording import some
from sim.testing.manifest_files import StackFiles, servers_without_client
from sim.testing.resetting import release_databases, reset_contents

_WITHOUT_MIGRATION = "rows"
_QUICK_DEADLINE_S = 5.0
_UNREAD = "unread"


@dataclass(slots=True)
class Resets:
    """``baseline`` names a test run with a migration, and is empty for any other. Raises SimError."""

    stack: ManifestStack
    was_quick: bool = False
    notes: list[str] = field(default_factory=list)
    _files: dict[str, StackFiles] = field(default_factory=dict)
    """By baseline, where they were last found."""

    def checkpoint(self, baseline: str = "") -> tuple[str, Checkpoint]:
        """Returns that with which each test begins, and its name."""
        name = baseline or (SET_ASIDE if SET_ASIDE in checkpoints.names(self.stack.id) else FIRST_START)
        if (checkpoint := checkpoints.load(self.stack.id, name)) is None:
            raise RigError(f"Stack {self.stack.id} has no checkpoint, so no test can use it.")
        return name, checkpoint

    def record_rows(self, baseline: str = "") -> None:
        """With the list of files. Both are read with the applications running, and have what those write at first."""
        _, checkpoint = self.checkpoint(baseline)
        fresh = RecordedContents({}, None, None, other={ROWS: f"{checkpoint.id}/.rows"})
        shutil.rmtree(self.stack.data.folder / fresh.other[ROWS], ignore_errors=True)
        servers = {
            name: each for name, each in self.stack.data.servers() if str(each.workload.id) not in checkpoint.left_out
        }
        failures = self.stack.data.record(fresh, methodcaller("record"), servers)
        fresh.other[_UNREAD] = [f"{name} could not be recorded: {error.what}" for name, error in failures.items()]
        if unknown := servers_without_client(self.stack, checkpoint.left_out):
            fresh.other[_UNREAD].append(f"sim has no client to reset {some(unknown)}.")
        if not fresh.other[_UNREAD]:
            files = self._find_files(baseline)
            fresh.other[_UNREAD] += map(files.describe, files.record())
        freshness.save(self.stack.id, fresh, baseline or _WITHOUT_MIGRATION)

    def adopt(self, baseline: str) -> None:
        """Makes what a migration has left the beginning of each test."""
        release_databases(self.stack, freshness.load(self.stack.id, _WITHOUT_MIGRATION))
        self.stack.checkpoints.take_running(baseline or FIRST_START)
        self.record_rows(baseline)
        if not self._unread(baseline):
            self.reset(baseline, restarts=False)

    def reset(self, baseline: str, *, restarts: bool) -> None:
        self.was_quick = False
        if not restarts and not freshness.is_half_reset(self.stack.id):
            if not (why_not := self._unread(baseline) or self._reset_quickly(baseline)):
                self.was_quick = True
                return
            self.notes.append(f"A reset returned to the checkpoint, and restarted all pods. {why_not}")
        with restarting(self.stack.id):
            with suppress(SimError):  # a fault that cannot be undone ends with its container
                heal(self.stack.checkpoints)
            require_ready(self.stack.checkpoints.return_to(self.checkpoint(baseline)[0]))
        freshness.begin(self.stack.id)  # until the record is whole
        self.record_rows(baseline)
        freshness.end(self.stack.id)

    def _unread(self, baseline: str) -> str:
        return " ".join(freshness.load(self.stack.id, baseline or _WITHOUT_MIGRATION).other[_UNREAD])

    def _reset_quickly(self, baseline: str) -> str:
        """Returns why that has failed."""
        try:
            with ThreadPoolExecutor(1) as beside:
                left_in_files = beside.submit(self._reset_files, baseline)
                reset_contents(self.stack, baseline or _WITHOUT_MIGRATION, _QUICK_DEADLINE_S)
            return one_line(left_in_files.result())[:200]
        except SimError as error:
            return one_line(error.evidence or error.what)[:200]

    def _reset_files(self, baseline: str) -> str:
        """Returns a change that remains. A container that has restarted has its files in another place."""
        files = self._files.get(baseline) or self._find_files(baseline)
        changes = files.delete_added()
        if any(change.what == GONE for change in changes):
            earlier, files = files, self._find_files(baseline)
            if missing := earlier.mounts.keys() - files.mounts.keys():
                return f"{earlier.owner_of(min(missing))} does not run."
            changes = files.delete_added()
        return " ".join(map(files.describe, changes))

    def _find_files(self, baseline: str) -> StackFiles:
        self._files[baseline] = StackFiles.find(self.stack, baseline, self.checkpoint(baseline)[1].left_out)
        return self._files[baseline]

    def never_reset(self) -> list[str]:
        left_out, names = self.checkpoint()[1].left_out, self.stack.workloads.names
        return [
            f"Never reset: {name}, since {left_out[str(each)]}" for each, name in names.items() if str(each) in left_out
        ]

    def forget(self) -> None:
        """Deletes what the tests have added to a stack that stays."""
        migrated = set(checkpoints.names(self.stack.id)) - {FIRST_START, SET_ASIDE}
        for baseline in (*migrated, _WITHOUT_MIGRATION):
            freshness.forget(self.stack.id, baseline)
        self.stack.checkpoints.forget(*migrated)
