"""``sim up --watch``: keeps a stack up to date with its manifests and its sources."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, NoReturn

import click

from sim.cli.manifests.copied_files import drop_copied_files
from sim.cli.manifests.status import print_workloads
from sim.cli.manifests.up import plan_for, stack_name, start_plan
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.spinner import note_output, say, spinner
from sim.cli.verify.plan import Plan
from sim.develop.stack import ManifestStack
from sim.develop.starting import refuse_unreadable
from sim.develop.watch.copying import Copier
from sim.develop.watch.routes import SyncRoute, WatchedFiles, Work
from sim.errors import BadInput, RigError, SimError, Unreachable
from sim.manifests.read.streams import is_pipe
from sim.report.printable import one_line, printable
from sim.stacks.saved import cluster_state, state
from sim.support.file_watcher import FileWatcher, with_content
from sim.support.locks import try_lock_file
from sim.support.waiting import poll
from sim.support.wording import counted, some
from sim.verify.images import compose_files_near, images_of, paired_builds, paired_syncs

_STEADY_S = 10.0
"""A program that the first copy has saved counts as ready only once it has run for a moment."""


def watch_manifests(manifests: Mapping[str, Any], name: str, ports: Sequence[str], *, yes: bool) -> NoReturn:
    """Ends with Ctrl-C, and leaves the stack up. Raises SimError if that cannot be started."""
    if any(map(is_pipe, manifests["paths"])):
        raise BadInput("--watch reads the manifests again, and a pipe is read once.", next_step="sim docs deployments")
    _Watch({**manifests, "build": False}, name, ports, yes=yes).run()


class _Watch:
    def __init__(self, manifests: Mapping[str, Any], name: str, ports: Sequence[str], *, yes: bool) -> None:
        self._manifests, self._ports, self._yes = manifests, ports, yes
        self._plan = plan_for(manifests, as_json=False)
        self._name = name or stack_name(self._plan)
        refuse_unreadable(self._plan.units[0], self._plan.sources)
        self._watched = _watched(self._plan)
        self._unbuilt = set(self._watched.builds)
        self._uncopied: dict[SyncRoute, set[Path]] = {}
        self._failures: Mapping[str, str] = {}
        self._unapplied = frozenset[str]()
        self._never_up: set[str] = set()
        """What has failed since the first start is not explained again with each change."""
        self._notes: set[str] = set()
        self._held = ExitStack()
        self._watcher = FileWatcher(self._watched.roots, self._is_ignored)

    def run(self) -> NoReturn:
        with self._held, self._watcher:  # before the start, which takes long enough for an edit
            if cluster_state.is_kept(self._name):
                self._lock()
            stack = self._start(self._plan, None)
            try:
                self._copy_first()
                if stack.deployment.failures:
                    poll(
                        lambda: all(row.state != "starting" for row in stack.rows()), stack.clock, deadline_s=_STEADY_S
                    )
            except SimError as error:
                _print_error("The first copy has failed.", error)
            self._never_up = set(self._failures)
            print_workloads(stack, as_json=False)
            say("Watching for changes. Ctrl-C ends that, and leaves the stack up.")
            while True:
                note_output()  # an idle watch needs no sign of life
                if (work := self._watched.work_for(self._watcher.changes())).files:
                    self._react(work)
                try:
                    self._copier.require_no_crash()
                except SimError as error:
                    _print_error(f"{time.strftime('%H:%M:%S')} after that copy:", error)

    def _is_ignored(self, path: Path) -> bool:
        return self._watched.is_ignored(path)

    def _lock(self) -> None:
        lock = self._held.enter_context((state.folder(self._name) / "watch.lock").open("w"))
        if not try_lock_file(lock):
            raise BadInput(f"Stack {self._name} is being watched already.", next_step="end that first")

    def _react(self, work: Work) -> None:
        began_s = time.monotonic()
        files = sorted(os.path.relpath(file) for file in work.files if not file.is_dir()) or ["a folder"]
        head = f"{time.strftime('%H:%M:%S')} {files[0] if len(files) == 1 else counted(len(files), 'file')}:"
        try:
            with spinner(one_line(head)) as shown:
                done = list(self._update(work, lambda text: shown.show(one_line(f"{head} {text}"))))
        except (SimError, OSError) as error:
            _print_error(f"{head} failed after {time.monotonic() - began_s:.1f} s", error)
        else:
            click.echo(one_line(f"{head} {', '.join(done)} in {time.monotonic() - began_s:.1f} s"))

    def _update(self, work: Work, progress: Callable[[str], None]) -> Iterator[str]:
        """Yields what it has done. What a failed update has not built waits for the next."""
        self._unbuilt |= work.images
        needs_a_rollout = bool(work.images or work.has_manifests)
        if work.copies:
            # A program that now crashes may need just what that rollout brings, which then judges it.
            with suppress(Unreachable) if needs_a_rollout else nullcontext():
                self._copy(work.copies, replaced_images=work.images)
                yield f"copied to {some(sorted({route.workload.name for route in work.copies}))}"
        if needs_a_rollout:
            yield from self._roll_out(progress)

    def _copy(self, copies: Mapping[SyncRoute, Collection[Path]], replaced_images: Collection[str] = ()) -> None:
        """Asks before a restart drops files. What it was not allowed to copy waits for the next copy."""
        for route, files in copies.items():
            self._uncopied.setdefault(route, set()).update(files)
        if not self._yes:  # a look into the pods would slow down each restart
            risks = self._copier.risks_of_copy(self._uncopied, replaced_images)
            require_consent("The restart after a copy", risks, yes=False)
        due, self._uncopied = self._uncopied, {}
        self._copier.copy(due, replaced_images)

    def _roll_out(self, progress: Callable[[str], None]) -> Iterator[str]:
        plan = plan_for(self._manifests, as_json=True)
        refuse_unreadable(plan.units[0], plan.sources)
        before, self._watched = self._watched, _watched(plan)
        if self._watched.roots != before.roots:
            self._watcher.watch(self._watched.roots)
        has_other_routes = _described(before.routes) != _described(self._watched.routes)
        self._unbuilt |= {
            image
            for image, build in self._watched.builds.items()
            if has_other_routes or before.builds.get(image) != build
        }
        built = set(self._unbuilt)
        self._start(plan, progress, drops_copies=has_other_routes)
        if has_other_routes:
            self._copy_first()
        rebuilt = {
            str(user.id) for image, users in images_of(plan.inventory, {}).items() if image in built for user in users
        }
        self._never_up &= self._failures.keys() - rebuilt
        if news := [subject for subject in self._failures if subject not in self._never_up]:
            raise RigError("\n".join(f"{subject}: {self._failures[subject]}" for subject in news))
        yield "built and rolled out" if built else "applied"
        if self._failures:
            yield f"except for {some(list(self._failures))} (see sim status),"

    def _start(self, plan: Plan, progress: Callable[[str], None] | None, *, drops_copies: bool = True) -> ManifestStack:
        builds = {image: build for image, build in self._watched.builds.items() if image in self._unbuilt}
        live = replace(plan.live, obtaining=replace(plan.live.obtaining, builds=builds))
        is_new = not cluster_state.is_kept(self._name)
        if drops_copies:
            drop_copied_files(self._name, yes=self._yes)
            self._uncopied.clear()  # the builds and the first copy have them
        stack = start_plan(replace(plan, live=live), self._name, self._ports, self._yes, progress, self._notes)
        if is_new:
            self._lock()
        self._copier = Copier(stack, self._watcher.has_changes)
        self._failures, self._unapplied = stack.deployment.failures, stack.deployment.unapplied
        self._unbuilt.clear()
        return stack

    def _copy_first(self) -> None:
        """An image that sim has built has the files already, unless it relies on a bind mount and so did not start."""
        built, routes = self._watched.builds, self._watched.routes
        routes = [route for route in routes if route.image not in built or str(route.workload.id) in self._failures]
        copies = self._watched.work_for(filter(Path.exists, with_content(route.sync.path for route in routes))).copies
        if routes:
            self._copy({route: copies.get(route, ()) for route in routes})
            saved = {str(route.workload.id) for route in routes} - self._unapplied
            self._failures = {subject: why for subject, why in self._failures.items() if subject not in saved}


def _print_error(head: str, error: Exception) -> None:
    click.echo(printable("\n  ".join([one_line(head), *str(error).splitlines()])))


def _watched(plan: Plan) -> WatchedFiles:
    """Raises BadInput."""
    sources, project, inventory = plan.sources, plan.live.project, plan.inventory
    for sync in (sync for sync in project.sync if not sync.path.exists()):
        raise BadInput(f"{project.file}: the path {sync.path} of sync does not exist.", next_step="correct it")
    paired = paired_syncs(plan.units[0].inventory, sources.folder, project.sync)
    paired = [each for each in paired if each[1].id in inventory.objects]  # of a part, only its own workloads
    return WatchedFiles(
        unit=plan.units[0],
        named=[*sources.files, *sources.values, *filter(None, [project.file]), *compose_files_near(sources.folder)],
        builds=paired_builds(inventory, sources.folder, project.build),
        routes=[SyncRoute(sync, workload, container.name, container.image) for sync, workload, container in paired],
        supplied=project.supply.files(),
    )


def _described(routes: Sequence[SyncRoute]) -> set[object]:
    return {(route.sync, route.workload.id, route.container) for route in routes}
