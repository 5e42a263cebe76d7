"""The user's own manifests for tests: starts them, or borrows a developer's stack. It runs in sim's processes."""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from sim.backends.containers.data import freshness
from sim.backends.containers.inventory import meant_manifests
from sim.backends.containers.saved import state
from sim.backends.preparing import Say
from sim.errors import BadInput, RigError
from sim.manifest_stack.opening import open_manifests
from sim.manifest_stack.stack import ManifestStack
from sim.manifest_stack.starting import started_stack
from sim.support.settings.project import find_project
from sim.testing.platform import Platform, Service
from sim.testing.resetting import reset_contents
from sim.topology.plan.model import ServerKind
from sim.verdict import Fidelity
from sim.verify.images import ImageOptions, paired_builds, with_repositories
from sim.verify.options import LiveOptions
from sim.verify.sources import Sources


class ManifestPlatform(Platform):
    _stack: ManifestStack

    def __init__(self, stack_id: str) -> None:
        super().__init__(open_manifests(stack_id, only_started=True))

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

    def _caveats(self) -> list[str]:
        stack = self._stack
        lines = [f"{subject} did not start." for subject in stack.deployment.failures]
        if stand_ins := {server.app for server in stack.plan.servers if server.image.fidelity is Fidelity.STAND_IN}:
            lines.append(f"A stand-in runs for {', '.join(sorted(stand_ins))}. Set build or pull, or sim_images.")
        left_out = freshness.load(stack.id, freshness.own_data_baseline(self.name)).other["left_out"]
        return lines + [f"Not reset between tests: {what}" for what in left_out]

    def _operator(self, kind: ServerKind) -> Mapping[str, str]:
        return self.service(kind).environment

    def _reset_to(self, baseline: str) -> None:
        super()._reset_to(baseline or freshness.own_data_baseline(self.name))


@contextmanager
def started_manifests(paths: Sequence[str], images: Mapping[str, str], say: Say) -> Iterator[ManifestPlatform]:
    """Builds the images that the current folder's project says how to build."""
    project, first = find_project(), Path(paths[0])
    sources = Sources(
        tuple(map(Path, paths)), units=project.units if project.verify == (first,) else (), pull=project.pull
    )
    units = sources.read()
    builds = paired_builds(units[0].inventory, first if first.is_dir() else first.parent, project.build)
    options = LiveOptions(
        stack=f"tests-{secrets.token_hex(3)}",
        images=with_repositories(units[0].inventory, images),
        obtaining=ImageOptions(project.pull, builds, frozenset(builds)),
        supply=project.supply,
        project=project,
    )
    with started_stack(sources, units, options, say) as started:
        started.stack.publish_addresses({})
        yield ManifestPlatform(options.stack)


@contextmanager
def borrowed_stack(stack_id: str) -> Iterator[ManifestPlatform]:
    """Tests begin with the data that it has now, and it gets that back after the last."""
    if not meant_manifests(stack_id):
        raise BadInput(f"--sim-stack: no stack {stack_id!r} runs your manifests.", next_step="sim ls, or sim up PATH")
    if warning := freshness.unreturned_data_warning(stack_id):  # this run would overwrite the only copy
        raise RigError(warning)
    stack = open_manifests(stack_id, only_started=True)
    with state.ownership(stack_id):
        freshness.save(stack_id, stack.record_contents(), freshness.BEFORE_TESTS)
        try:
            yield ManifestPlatform(stack_id)
        finally:
            reset_contents(stack, freshness.BEFORE_TESTS)
            freshness.forget(stack_id, freshness.BEFORE_TESTS)
