"""``sim snapshot`` for a stack of manifests."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import yaml

from sim.cli.manifests.status import print_workloads
from sim.cli.manifests.up import free_name, print_note, resume_manifests, start_manifests
from sim.cli.stack.other_project import require_only_candidate
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.spinner import say, spinner
from sim.cluster.resources import name_of, namespace_of
from sim.develop.checkpoints.members import beyond_checkpoints
from sim.develop.opening import has_stopped, open_manifests
from sim.develop.saved import load_deployment, save_deployment
from sim.develop.shared_secrets import with_new_tls_keys
from sim.develop.snapshot import SavedStack, StackSnapshot, save_snapshot
from sim.engine.connection import connect
from sim.errors import BadInput
from sim.report.printable import one_line
from sim.stacks.inventory import developed_here
from sim.stacks.saved import cluster_state, freshness, state
from sim.stacks.saved.checkpoints import take_notes
from sim.stacks.saved.snapshot_file import SnapshotFile
from sim.verify.sources import Sources


def save_manifests(stack_id: str, file: Path, *, yes: bool) -> list[str]:
    """Returns the Secrets whose values the file has, each with its keys."""
    stack = open_manifests(stack_id, only_started=True)
    for line in beyond_checkpoints(stack.workloads):
        print_note(line)
    consent = partial(require_consent, "This stack has to restart for a whole copy, and that", yes=yes)
    with state.ownership(stack_id), spinner(f"saving stack {stack_id}"):
        secrets = save_snapshot(stack, file, consent)
    for line in dict.fromkeys((*take_notes(stack_id), *stack.checkpoints.notes)):
        print_note(line)
    return [f"Secret {namespace_of(each)}/{name_of(each)}: {', '.join(each['data'])}" for each in secrets]


def restore_manifests(
    file: SnapshotFile, name: str, ports: Sequence[str], *, is_named: bool, yes: bool, as_json: bool
) -> int:
    """Restores it to the stack of that name or of this project, or else to a new one. Returns the exit code."""
    with spinner(f"checking {file.source}"):
        snapshot = StackSnapshot.read(file)
    if not name and len(own := developed_here()) > 1:
        raise BadInput(f"This project has several stacks: {', '.join(own)}.", next_step=f"--stack {own[0]}")
    name = name or next(iter(developed_here()), "") or free_name(snapshot.saved.id)
    if cluster_state.has_manifests(name):
        require_only_candidate("sim snapshot restore", name, is_named=is_named)
    say(one_line(f"{file.source}: stack {snapshot.saved.id}, saved at {file.saved_at}"))
    if is_new := not (cluster_state.is_kept(name) and cluster_state.has_manifests(name)):
        _start_for(snapshot.saved, name, ports)
    elif ports:
        raise BadInput(f"--port is for a new stack, and {name} is up.", next_step="sim up PATH --port …")
    elif has_stopped(name):
        resume_manifests(name)
    stack = open_manifests(name, only_started=True)
    with state.ownership(name):
        if freshness.is_set_aside(name):
            raise BadInput(freshness.unreturned_data(name))
        snapshot.require_fit(stack, is_its_own=is_new)
        risks = [f"stack {name}: its data, its Secrets and what sim reset returns to are replaced"]
        require_consent(
            "Restoring this snapshot", risks, yes=yes or is_named or is_new, consent="--yes, or --stack with a new name"
        )
        with spinner(f"restoring stack {name}"):
            snapshot.make_first_start(stack)
            problem = stack.reset().problem
    for line in filter(None, (*stack.checkpoints.notes, problem)):
        print_note(line)
    return print_workloads(open_manifests(name), as_json=as_json)


def _start_for(saved: SavedStack, name: str, ports: Sequence[str]) -> None:
    """Starts the objects that the snapshot has. If their files are here, too, ``sim up PATH`` goes on with it."""
    images = {image: ran for image, ran in saved.images.items() if connect().images.list(ran)}
    replaced = tuple(f"{image}={ran}" for image, ran in images.items())
    with tempfile.TemporaryDirectory(prefix="sim-") as folder:
        manifests = Path(folder, "snapshot.yaml")
        manifests.write_text(yaml.safe_dump_all(with_new_tls_keys(saved.objects)), encoding="utf-8")
        start_manifests({"paths": (str(manifests),), "images": replaced}, name, ports, yes=False, as_json=False)
        sources = Sources((Path(shutil.copy(manifests, state.folder(name))),))
    if saved.sources and all(path.exists() for path in saved.sources.files):
        sources = _with_own_values(replace(saved.sources, base=Path.cwd()), sources)
    save_deployment(name, replace(load_deployment(name), sources=sources, built=images, left_out=saved.left_out))


def _with_own_values(saved: Sources, of_snapshot: Sources) -> Sources:
    """A snapshot has no values of ``sim.toml``, and no text of a pipe: its own objects stand for that."""
    if saved.named.streams:
        (manifests,) = of_snapshot.paths
        first = {next(iter(saved.named.streams)): manifests.read_text(encoding="utf-8")}
        streams = saved.named.streams if saved.paths else {**saved.named.streams, **first}
        return replace(saved, named=replace(saved.named, streams=streams))
    with suppress(BadInput):  # the project's settings may be wrong
        return saved.named_deployments().get(saved.named.name, saved)
    return saved
