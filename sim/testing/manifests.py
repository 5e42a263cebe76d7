"""The user's own manifests for tests: starts them, or borrows a developer's stack. It runs in sim's processes."""

from __future__ import annotations

import argparse
import re
import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from sim.develop.checkpoints import lending
from sim.develop.checkpoints.members import beyond_checkpoints
from sim.develop.opening import open_manifests
from sim.develop.saved import load_deployment
from sim.develop.stack import ManifestStack
from sim.develop.starting import started_stack
from sim.develop.workloads import Workloads
from sim.errors import BadInput, RigError, SimError
from sim.manifests.read.chart_options import DEFAULT_RELEASE
from sim.stacks.inventory import meant_manifests
from sim.stacks.saved import checkpoints
from sim.stacks.saved.checkpoints import FIRST_START, restarting
from sim.support.settings.project import Project, find_project
from sim.support.wording import Say
from sim.testing import NO_RESET, QUICK, RESTART
from sim.testing.manifest_resets import Resets
from sim.testing.platform import Platform, Service
from sim.topology.plan.model import ServerKind
from sim.verdict import Fidelity
from sim.verify.images import ImageOptions, paired_builds, with_repositories
from sim.verify.options import LiveOptions
from sim.verify.part import with_part
from sim.verify.sources import Sources


class ManifestPlatform(Platform):
    _stack: ManifestStack

    def __init__(self, stack_id: str) -> None:
        super().__init__(open_manifests(stack_id, only_started=True))
        self._resets = Resets(self._stack)

    def service(self, name: str) -> Service:
        """Raises RigError, with step 3's diagnosis, if it or something that it needs did not start."""
        stack, local = self._stack, self._stack.variables()
        workload = stack.workload_called(name)
        used = [workload] if stack.workloads.main_server(workload) else [workload, *stack.workloads.needed_by(workload)]
        environment = local.of(workload)
        bucket = next((text for variable, text in environment.items() if re.search("BUCKET(_NAME)?$", variable)), "")
        servers: dict[str, list[Mapping[str, str]]] = {}
        for needed in used:
            if why := stack.deployment.failures.get(str(needed.id)):
                raise RigError(f"{needed.id} did not start.\n{why}")
            for server in stack.workloads.servers_in(needed):
                servers.setdefault(server.kind, []).append({"AWS_BUCKET": bucket, **local.of_server(server, workload)})
        return Service(stack.workloads.names[workload.id], environment, (), local.url_of(workload), servers)

    def _caveats(self, _how: str) -> list[str]:
        stack = self._stack
        lines = [f"{subject} did not start." for subject in stack.deployment.failures]
        if stand_ins := {server.app for server in stack.plan.servers if server.image.fidelity is Fidelity.STAND_IN}:
            lines.append(f"A stand-in runs for {', '.join(sorted(stand_ins))}. Set build or pull, or sim_images.")
        return lines + self._resets.never_reset()

    def _last_reset(self) -> tuple[bool, list[str]]:
        notes = [*self._resets.notes, *self._stack.checkpoints.notes]
        del self._resets.notes[:], self._stack.checkpoints.notes[:]
        return self._resets.was_quick, notes

    def _absent(self, name: str) -> BadInput | None:  # noqa: ARG002 - workload_called says what was left out
        return None

    def _operator(self, kind: ServerKind) -> Mapping[str, str]:
        return self.service(kind).environment

    def _reset_to(self, baseline: str, how: str = QUICK) -> None:
        self._resets.was_quick = False
        with suppress(SimError):  # the checkpoint's turn
            self.faults.heal_all()
        if how != NO_RESET:
            self._resets.reset(baseline, restarts=how == RESTART)

    def _adopt(self, baseline: str) -> None:
        self._resets.adopt(baseline)


@contextmanager
def started_manifests(arguments: Sequence[str], images: Mapping[str, str], say: Say) -> Iterator[ManifestPlatform]:
    """Builds the images that the current folder's project says how to build."""
    project = find_project()
    sources = _sources_of(arguments, project)
    units = sources.read()
    builds = paired_builds(units[0].inventory, sources.folder, project.build)
    options = LiveOptions(
        stack=f"tests-{secrets.token_hex(3)}",
        images=with_repositories(units[0].inventory, images),
        obtaining=ImageOptions(project.pull, builds, frozenset(builds)),
        supply=project.supply,
        project=project,
    )
    if sources.part:
        options, _ = with_part(options, units[0], sources.part)
    with started_stack(sources, units, options, say) as started:
        started.stack.publish_addresses({})
        if FIRST_START not in checkpoints.names(options.stack):
            raise RigError("The stack has no checkpoint, so no test can use it.", evidence=" ".join(started.notes[-1:]))
        Resets(open_manifests(options.stack, only_started=True)).record_rows()
        yield ManifestPlatform(options.stack)


def _sources_of(arguments: Sequence[str], project: Project) -> Sources:
    """Reads the arguments as ``sim up`` does. Raises BadInput."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
    parser.add_argument("-f", "--values", action="append", default=[], type=Path)
    parser.add_argument("--set", action="append", default=[])
    parser.add_argument("--release", default=DEFAULT_RELEASE)
    parser.add_argument("-n", "--namespace", default="")
    parser.add_argument("--only", action="append", default=[])
    try:
        given, paths = parser.parse_known_args(arguments)
    except argparse.ArgumentError as error:
        raise BadInput(f"sim_manifests: {error}.") from error
    units = project.units if project.verify == tuple(map(Path, paths)) else ()
    sources = Sources((), tuple(given.values), given.release, given.namespace, units=units, settings=tuple(given.set))
    only = tuple(name for names in given.only for name in names.split(","))
    return replace(sources, pull=project.pull, only=only).with_arguments(paths, project)


def not_held_of(stack_id: str) -> list[str]:
    """Says what a checkpoint of that stack would lack. It touches nothing."""
    return list(beyond_checkpoints(Workloads(load_deployment(stack_id)))) if meant_manifests(stack_id) else []


@contextmanager
def borrowed_stack(stack_id: str) -> Iterator[ManifestPlatform]:
    """Tests begin with the data that it has now, and it gets that back after the last."""
    with lending.lent(stack_id, checkpoints.BY_TESTS, afterwards=lambda stack: Resets(stack).forget()) as stack:
        with restarting(stack_id):
            Resets(stack).record_rows()
        yield ManifestPlatform(stack_id)
