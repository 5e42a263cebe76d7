"""The files that a workload writes at its start. A new pod writes them again, so they are no data."""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from pydantic import TypeAdapter

from sim.cluster.inspection.pod_status import restarts_of
from sim.cluster.resources import Object, name_of, namespace_of, uid_of
from sim.develop.ephemeral.pod_files import PodFile, PodFiles
from sim.develop.ephemeral.scratch import is_database
from sim.develop.ephemeral.start_times import end_of_start_s, has_never_served, was_starting
from sim.stacks.saved import state
from sim.support.whole_files import replace_file
from sim.verify.cluster.rollout import revision_of
from sim.verify.cluster.view import owner_of

_FILE = "start-files.json"
_MOST_READ_BYTES = 32 * 2**20
_MOST_READ_FILES = 2000
"""Of a start that unpacks a whole application, the others are known by their size and time alone."""


@dataclass(frozen=True, slots=True)
class Version:
    """A file as one start has left it. The ``digest`` is empty if it was not read."""

    size_bytes: int
    modified_s: float
    digest: str = ""


@dataclass(slots=True)
class StartFiles:
    """What ``sim up`` has found in the new pods of one revision of a workload.

    ``restarts``: by the UIDs of those pods, how often their containers had restarted by then.
    """

    versions: dict[str, list[Version]] = field(default_factory=dict)
    restarts: dict[str, int] = field(default_factory=dict)

    def add(self, file: PodFile, digest: str) -> None:
        version = Version(file.stored.size_bytes, file.stored.modified_s, digest)
        self.versions.setdefault(_key_of(file), []).append(version)

    def needs_digest(self, file: PodFile) -> bool:
        """Whether only its content can tell that it is one of them."""
        return any(version.digest for version in self._of_equal_size(file)) and not self.is_untouched(file)

    def has(self, file: PodFile, digest: str) -> bool:
        versions = self._of_equal_size(file)
        if self.is_untouched(file) or (digest and any(version.digest == digest for version in versions)):
            return True
        # Another start writes another time or random key into it. A database has its rows in pages of a fixed size.
        is_another_start = self.restarts.get(uid_of(file.pod)) != restarts_of(file.pod)
        return bool(versions) and is_another_start and _is_of_a_start(file) and not is_database(file.path)

    def _of_equal_size(self, file: PodFile) -> list[Version]:
        return [each for each in self.versions.get(_key_of(file), ()) if each.size_bytes == file.stored.size_bytes]

    def is_untouched(self, file: PodFile) -> bool:
        """An archive may have dropped the fraction of its time."""
        times_s = [version.modified_s for version in self._of_equal_size(file)]
        return file.stored.modified_s in {*times_s, *map(math.floor, times_s)}


_RECORD = TypeAdapter(dict[str, StartFiles])


def seems_written_at_start(file: PodFile) -> bool:
    """By its times alone, for a revision whose start ``sim up`` has not recorded."""
    if restarts_of(file.pod):  # a checkpoint may have put it back, and a program opens its database at each start
        return _is_of_a_start(file) and not is_database(file.path)
    return _is_of_a_start(file) or was_starting(file.pod, file.stored.changed_s)


def _is_of_a_start(file: PodFile) -> bool:
    return was_starting(file.pod, file.stored.modified_s)


def _key_of(file: PodFile) -> str:
    """The same in all pods of the workload."""
    return f"{file.container}:{file.path.replace(name_of(file.pod), '$HOSTNAME')}"


def revision_key(pod: Object) -> str:
    return "/".join((namespace_of(pod), *owner_of(pod), revision_of(pod)))


def load_start_files(stack_id: str) -> dict[str, StartFiles]:
    """By :func:`revision_key`, and those of :func:`record_left_copies` by a pod's UID. Release 0.7 has left none."""
    with suppress(FileNotFoundError, ValueError):
        return _RECORD.validate_json((state.folder(stack_id) / _FILE).read_bytes())
    return {}


def record_start_files(stack_id: str, files: PodFiles, pods: Sequence[Object], old_uids: Collection[str]) -> None:
    """Adds those of the pods that are new, and forgets the revisions that have none. Raises SimError."""
    new = [pod for pod in pods if uid_of(pod) not in old_uids and not has_never_served(pod)]
    if not new:
        return
    present = {*map(revision_key, pods), *map(uid_of, pods)}
    record = {revision: known for revision, known in load_start_files(stack_id).items() if revision in present}
    for pod in new:
        record.setdefault(revision_key(pod), StartFiles()).restarts[uid_of(pod)] = restarts_of(pod)
    # A pod that is up has its clients, while sim still waits for others.
    ends_s = {uid_of(pod): end_of_start_s(pod) for pod in new}
    found = [file for file in files.find(new, with_volumes=True) if file.stored.modified_s <= ends_s[uid_of(file.pod)]]
    digest_of = files.digests(_cheap_to_read(found))
    for file in found:
        record[revision_key(file.pod)].add(file, digest_of(file))
    _save(stack_id, record)


def record_left_copies(stack_id: str, copies: Sequence[PodFile]) -> None:
    """Adds a watch's files, which an emptyDir still has once the watch's own record is gone."""
    record = load_start_files(stack_id)
    for file in copies:
        record.setdefault(uid_of(file.pod), StartFiles()).add(file, digest="")
    _save(stack_id, record)


def _save(stack_id: str, record: dict[str, StartFiles]) -> None:
    replace_file(state.folder(stack_id) / _FILE, _RECORD.dump_json(record))


def _cheap_to_read(files: Sequence[PodFile]) -> list[PodFile]:
    chosen, total_bytes = [], 0
    for file in sorted(files, key=lambda file: file.stored.size_bytes)[:_MOST_READ_FILES]:
        total_bytes += file.stored.size_bytes
        if total_bytes <= _MOST_READ_BYTES:
            chosen.append(file)
    return chosen
