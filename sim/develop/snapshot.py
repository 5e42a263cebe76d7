"""A snapshot of a stack of manifests: a checkpoint in a file, with the Secrets that its data needs.

It also has the manifests' objects, so that a stack can be started for it. Its checkpoint becomes the first
start of the stack that it is restored to.
"""

from __future__ import annotations

import json
import os
import re
import secrets
import shutil
import tarfile
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePosixPath
from typing import IO, cast

from pydantic import TypeAdapter

from sim.cluster.drilled import is_stand_in
from sim.cluster.resources import CLAIMS, NAMESPACES, PODS, SECRETS, Object, name_of, namespace_of
from sim.develop.checkpoints.members import changed_facts, claim_directory, claim_names, server_facts
from sim.develop.risks import Consent
from sim.develop.saved import SavedDeployment
from sim.develop.secret_values import with_secrets
from sim.develop.shared_secrets import SharedSecrets
from sim.develop.stack import ManifestStack
from sim.develop.workloads import Workloads
from sim.errors import BadInput, RigError
from sim.manifests.discover.inventory import discover
from sim.stacks.saved import active_faults, checkpoints, cluster_state, freshness
from sim.stacks.saved.checkpoints import FIRST_START, Checkpoint
from sim.stacks.saved.snapshot_file import OF_MANIFESTS, SnapshotFile, write_archive
from sim.support.waiting import wait_until
from sim.verify.left_out import LeftOut
from sim.verify.sources import Sources

_FILES, _ROWS = "files.tar", "rows/"
_ID = re.compile("[0-9a-f]{16}")
_BLOCK_BYTES = 4096
_BINDING_TIMEOUT_S = 60.0


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedStack:
    """``workloads``: those that are meant to run. ``sources`` only name files, and have no values."""

    id: str
    checkpoint: Checkpoint
    rows: list[str]
    """The members with what the files lack. Unlike the archive's table of contents, this list has a checksum."""
    workloads: list[str]
    objects: list[Object] = field(repr=False)
    sources: Sources | None
    images: Mapping[str, str]
    """By the reference in the objects, what ran in its place."""
    claims: list[Object] = field(default_factory=list)
    """The PVCs that no pod has, as after a StatefulSet was scaled down. The objects may not create them."""
    left_out: LeftOut = field(default_factory=LeftOut)


_SAVED = TypeAdapter(SavedStack)


def save_snapshot(stack: ManifestStack, target: Path, consent: Consent) -> list[Object]:
    """Returns the Secrets whose values it has saved. The caller owns the stack. Raises SimError."""
    if faults := [fault.fault for fault in active_faults.load(stack.id)]:
        raise BadInput(f"Active faults on stack {stack.id}: {', '.join(faults)}.", next_step="sim fault heal --all")
    if warning := freshness.unreturned_data(stack.id):
        raise BadInput(warning)
    with write_archive(target, OF_MANIFESTS) as archive:
        found = stack.checkpoints.survey()
        if (size_bytes := found.size_bytes(found.sources())) > (free_bytes := shutil.disk_usage(target.parent).free):
            evidence = f"the data has {size_bytes >> 20:,} MiB, and {free_bytes >> 20:,} MiB are free"
            raise BadInput(f"{target} may not fit. Nothing was stopped.", evidence=evidence, next_step="another place")
        with stack.checkpoints.taken("sim snapshot save", consent) as checkpoint:
            folder = stack.data.folder / checkpoint.id
            rows = {f"{_ROWS}{file.relative_to(folder)}": file for file in folder.glob("*/*")}
            saved = _describe(stack, checkpoint, list(rows))
            archive.describe(_SAVED.dump_python(saved, mode="json"))
            archive.add_member(_FILES, _if_restorable(found.pods.copies.export(checkpoint.id), checkpoint))
            for name, file in rows.items():
                with file.open("rb") as lines:
                    archive.add_member(name, lines)
    return saved.checkpoint.secrets


def _if_restorable(chunks: Iterator[bytes], checkpoint: Checkpoint) -> Iterator[bytes]:
    """Passes a tar archive on, and reads it as a restore does. Raises RigError at its end if that would fail."""
    reading, writing = os.pipe()

    def check() -> None:
        with os.fdopen(reading, "rb") as stream:
            _checked_size(stream, checkpoint)

    with ThreadPoolExecutor(1) as beside:
        checked = beside.submit(check)
        with suppress(BrokenPipeError), os.fdopen(writing, "wb") as pipe:  # the check has failed
            for chunk in chunks:
                pipe.write(chunk)
                yield chunk
    if error := checked.exception():
        what = "The snapshot could not be restored, so it was not saved. The stack has its data."
        raise RigError(what, evidence=str(error), next_step="try it again") from error


def _describe(stack: ManifestStack, checkpoint: Checkpoint, rows: list[str]) -> SavedStack:
    applied = json.loads((stack.running.cluster.folder / cluster_state.APPLIED_FILE).read_bytes())
    namespaces = {workload.namespace for workload in stack.workloads.by_name.values()}
    pods = [pod for pod in stack.running.api.items(PODS) if namespace_of(pod) in namespaces]
    live_secrets = [secret for secret in stack.running.api.items(SECRETS) if namespace_of(secret) in namespaces]
    shared = _shared_secrets(stack, applied, pods, live_secrets)
    return SavedStack(
        id=stack.id,
        checkpoint=replace(checkpoint, secrets=shared.logins(live_secrets)),
        rows=rows,
        workloads=_lasting(stack.workloads),
        objects=list(_written_objects(stack.deployment, applied, shared)),
        images=dict(_replaced_images(stack.workloads, applied)),
        sources=stack.deployment.sources and _without_values(stack.deployment.sources),
        claims=list(_unused_claims(stack.running.api.items(CLAIMS), stack.running.api.items(PODS))),
        left_out=stack.deployment.left_out,
    )


def _shared_secrets(
    stack: ManifestStack, applied: Mapping[str, Object], pods: list[Object], live_secrets: list[Object]
) -> SharedSecrets:
    workloads = [applied[str(each.id)] for each in stack.workloads.inventory.workloads if str(each.id) in applied]
    resources = [applied[str(resource)] for resource, _, _ in stack.deployment.created if str(resource) in applied]
    roles = [body for body in applied.values() if body["kind"] == "Role"]
    config_maps = [body for body in applied.values() if body["kind"] == "ConfigMap"]
    return SharedSecrets.find([*pods, *workloads], [*resources, *roles], [*live_secrets, *config_maps])


def _without_values(sources: Sources) -> Sources:
    """Whoever has the same files has those values, too."""
    named = replace(
        sources.named,
        releases=tuple(replace(release, settings={}) for release in sources.named.releases),
        variables={},
        streams=dict.fromkeys(sources.named.streams, ""),
    )
    return replace(sources, base=Path(), settings=(), named=named, target_file=None)


def _written_objects(
    deployment: SavedDeployment, applied: Mapping[str, Object], shared: SharedSecrets
) -> Iterator[Object]:
    """Without what operators and Jobs have created."""
    created = {each for _, own, _ in deployment.created for each in own}
    for known, body in deployment.objects:
        written: Object | None = body
        if known.kind == SECRETS.kind:
            written = shared.manifest(applied[str(known)]) if str(known) in applied else None
        if written and known not in created:
            # Each keeps its id, which has a namespace only if its manifest has one.
            metadata = {key: value for key, value in written["metadata"].items() if key != "namespace"}
            yield written | {"metadata": metadata | ({"namespace": known.namespace} if known.namespace else {})}


def _unused_claims(claims: Iterable[Object], pods: Iterable[Object]) -> Iterator[Object]:
    used = {(namespace_of(pod), name) for pod in pods for name in claim_names(pod).values()}
    for claim in claims:
        if claim["spec"].get("volumeName") and (namespace_of(claim), name_of(claim)) not in used:
            metadata = {"namespace": namespace_of(claim), "name": name_of(claim)}
            yield {"metadata": metadata, "spec": {key: claim["spec"][key] for key in ("accessModes", "resources")}}


def _replaced_images(workloads: Workloads, applied: Mapping[str, Object]) -> Iterator[tuple[str, str]]:
    ran = discover({known: applied[str(known)] for known in workloads.names if str(known) in applied}).workloads
    images = {(workload.id, each.name): each.image for workload in ran for each in workload.containers}
    for workload in workloads.by_name.values():
        for container in workload.containers:
            image = images.get((workload.id, container.name), container.image)
            if image != container.image and not is_stand_in(image):
                yield container.image, image


def _lasting(workloads: Workloads) -> list[str]:
    return [str(workload.id) for workload in workloads.by_name.values() if not workload.runs_to_completion]


@dataclass(frozen=True, slots=True)
class StackSnapshot:
    """One that has been read to its end, and found whole. ``size_bytes``: what its files take on a disk."""

    file: SnapshotFile
    saved: SavedStack
    size_bytes: int

    @classmethod
    def read(cls, file: SnapshotFile) -> StackSnapshot:
        """Raises BadInput."""
        saved = file.description(_SAVED)
        if not _ID.fullmatch(saved.checkpoint.id):
            raise file.damaged("its checkpoint has no valid id")
        for name in saved.rows:
            if not _is_plain(name):
                raise file.damaged(f"the path {name!r} leaves its folder")
            sum(map(len, file.chunks(name)))  # which compares its checksum
        try:
            with file.member(_FILES) as stream:
                size_bytes = _checked_size(stream, saved.checkpoint)
        except (tarfile.TarError, ValueError) as error:
            raise file.damaged(str(error)) from error
        return cls(file, saved, size_bytes)

    def require_fit(self, stack: ManifestStack, *, is_its_own: bool) -> None:
        """Raises BadInput unless the stack has the same workloads, PVCs and servers, and room for the files.

        In a stack that was started for it, a server may still be a stand-in.
        """
        checkpoint = self.saved.checkpoint
        facts = server_facts(with_secrets(stack.deployment, checkpoint.secrets))
        found = stack.checkpoints.survey()
        differences = [f"it lacks {each}" for each in self.saved.workloads if each not in _lasting(stack.workloads)]
        for workload, saved in () if is_its_own else checkpoint.servers.items():
            differences += [f"{workload} has another {fact}" for fact in changed_facts(saved, facts.get(workload, {}))]
        unused = {claim_directory(namespace_of(claim), name_of(claim)) for claim in self.saved.claims}
        absent = found.absent_pvcs(replace(checkpoint, directories=checkpoint.directories - unused))
        if differences := differences or [f"it lacks the {pvc}" for pvc in absent]:
            raise BadInput(
                f"{self.file.source} is of other manifests than stack {stack.id}. Nothing was changed.",
                evidence="; ".join(differences[:3]),
                next_step="--stack with a new name, which starts the snapshot's own",
            )
        found.require_room(2 * self.size_bytes)  # the checkpoint, and the volumes

    def make_first_start(self, stack: ManifestStack) -> None:
        """The next reset then restores it. The caller owns the stack."""
        saved = self.saved.checkpoint
        checkpoint = replace(saved, id=secrets.token_hex(8), version=stack.deployment.version, is_complete=True)
        self._create_claims(stack)
        copies = stack.checkpoints.survey().pods.copies
        copies.import_as(checkpoint.id, saved.id, self.file.chunks(_FILES))
        for name in self.saved.rows:
            file = stack.data.folder / checkpoint.id / name.removeprefix(_ROWS)
            file.parent.mkdir(parents=True, exist_ok=True)
            with file.open("wb") as rows:
                rows.writelines(self.file.chunks(name))
        freshness.begin(stack.id)
        checkpoints.save(stack.id, FIRST_START, checkpoint)
        stack.checkpoints.prune()

    def _create_claims(self, stack: ManifestStack) -> None:
        api = stack.running.api
        for namespace in set(map(namespace_of, self.saved.claims)):
            if api.get(NAMESPACES, "", namespace) is None:
                api.create(NAMESPACES, {"metadata": {"name": namespace}})

        def unbound() -> str | None:
            for claim in self.saved.claims:
                live = api.get(CLAIMS, namespace_of(claim), name_of(claim)) or api.create(CLAIMS, claim)
                if not live["spec"].get("volumeName"):
                    return name_of(claim)
            return None

        wait_until(unbound, "The snapshot's PVCs are bound", stack.clock, deadline_s=_BINDING_TIMEOUT_S)


def _is_plain(path: str) -> bool:
    return not {"", ".", ".."}.intersection(path.split("/"))


def _checked_size(stream: IO[bytes], checkpoint: Checkpoint) -> int:
    """Reads a tar archive to its end, and returns what its files take on a disk. Raises TarError or ValueError."""
    with tarfile.open(fileobj=stream, mode="r|") as archive:
        size_bytes = _size_inside_volumes(archive, checkpoint)
    while stream.read(1 << 20):
        pass
    return size_bytes


def _size_inside_volumes(archive: tarfile.TarFile, checkpoint: Checkpoint) -> int:
    """Raises ValueError unless each path is inside one of the checkpoint's volumes, and behind no link."""
    links: set[PurePosixPath] = set()
    missing, size_bytes = set(checkpoint.directories), 0
    while member := archive.next():
        archive.members.clear()  # type: ignore[attr-defined]  # it would remember them all
        path = PurePosixPath(member.name)
        volume = _volume_of(member.name, checkpoint)
        is_inside = volume is not None and links.isdisjoint((path, *path.parents))
        if member.islnk():
            target = PurePosixPath(member.linkname)
            is_inside = (
                is_inside and _volume_of(member.linkname, checkpoint) == volume and links.isdisjoint(target.parents)
            )
        if not is_inside or (path == volume and not member.isdir()):
            raise ValueError(f"the path {member.name!r} leaves its volume")
        if member.issym() or (member.islnk() and PurePosixPath(member.linkname) in links):
            links.add(path)
        missing.difference_update(path.parts[1:2])
        extents = cast("list[tuple[int, int]] | None", member.sparse) or [(0, member.size)]
        size_bytes += sum(length_bytes for _, length_bytes in extents) + _BLOCK_BYTES
    if missing:
        raise ValueError(f"{min(missing)} is missing")
    return size_bytes


def _volume_of(name: str, checkpoint: Checkpoint) -> PurePosixPath | None:
    """Returns the directory that stands for a volume, or the path itself above those. None for any other path."""
    parts = name.split("/")
    if not _is_plain(name) or parts[0] != checkpoint.id or not checkpoint.directories.issuperset(parts[1:2]):
        return None
    is_of_a_container = len(parts) > 1 and parts[1].startswith("container,")
    return PurePosixPath(*parts[: 3 if is_of_a_container else 2])
