"""Names the files that a developer would lose with some pods: those that no start and no watch writes again."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from sim.cluster.inspection.pod_status import has_ended, is_ending
from sim.cluster.nodes.copies import NodeCopies
from sim.cluster.nodes.listing import digests_of
from sim.cluster.nodes.synced import SyncedFiles
from sim.cluster.resources import JOBS, Object, namespace_of, uid_of
from sim.cluster.running import RunningCluster
from sim.develop.ephemeral.pod_files import PodFile, PodFiles
from sim.develop.ephemeral.scratch import is_build_output
from sim.develop.ephemeral.start_files import (
    StartFiles,
    load_start_files,
    record_left_copies,
    revision_key,
    seems_written_at_start,
)
from sim.develop.ephemeral.start_times import has_never_served
from sim.engine.connection import connect
from sim.errors import SimError
from sim.support.wording import counted, some
from sim.verify.cluster.view import owner_of


def files_at_risk(running: RunningCluster, pods: Sequence[Object], *, replaced: bool, container: str = "") -> list[str]:
    """Says for each workload which files would end with these pods, or unless they are ``replaced``, with a restart.

    That restart is of all their containers, unless it names one.
    """
    serving = [pod for pod in pods if may_have_data(pod) and not has_never_served(pod)]
    if not serving:
        return []
    try:
        files = PodFiles(running.api, NodeCopies(connect(), running.cluster))
        found = files.find(serving, with_volumes=replaced)
        found = [file for file in found if container in {"", file.container}]
        data = _without_copies(files, _without_start_files(running.cluster.id, files, found))
    except SimError as error:  # what was not seen may be there
        names = sorted({owner_of(pod)[1] for pod in serving})
        return [f"{some(names)}: the files on no persistent volume could not be listed. {error.what}"]
    paths: dict[str, set[str]] = defaultdict(set)
    for file in data:
        paths[owner_of(file.pod)[1]].add(file.path)
    return [
        f"{name}: it has {counted(len(own), 'file')} on no persistent volume, written after its start: "
        f"{some(sorted(own))}"
        for name, own in sorted(paths.items())
    ]


def remember_copies(running: RunningCluster, pods: Sequence[Object]) -> None:
    """Is called before a watch's copies are dropped, so that those on a volume do not become data. Raises SimError."""
    files = PodFiles(running.api, NodeCopies(connect(), running.cluster))
    found = files.find(pods, with_volumes=True)
    others = set(_without_copies(files, found))
    record_left_copies(running.cluster.id, [file for file in found if file not in others])


def may_have_data(pod: Object) -> bool:
    """A Job's files are its work in progress."""
    return not (is_ending(pod) or has_ended(pod) or owner_of(pod)[0] == JOBS.kind)


def _without_start_files(stack_id: str, files: PodFiles, found: Sequence[PodFile]) -> list[PodFile]:
    record = load_start_files(stack_id)
    recorded = [(file, record.get(revision_key(file.pod))) for file in found]
    digest_of = files.digests([file for file, known in recorded if known and known.needs_digest(file)])
    data = []
    for file, known in recorded:
        is_of_a_start = known.has(file, digest_of(file)) if known else seems_written_at_start(file)
        is_a_left_copy = record.get(uid_of(file.pod), StartFiles()).is_untouched(file)
        if not is_of_a_start and not is_a_left_copy:
            data.append(file)
    return data


def _without_copies(files: PodFiles, found: Sequence[PodFile]) -> list[PodFile]:
    """Without what a watch has copied and no program has changed since, and without what was built from that."""
    copies = SyncedFiles(files.nodes).copied() if found else {}
    originals: dict[PodFile, Sequence[str]] = {}
    others = []
    for file in found:
        own = copies.get((namespace_of(file.pod), file.container), {})
        if file.path in own:
            originals[file] = own[file.path]
        elif not (own and is_build_output(file.path)):
            others.append(file)
    digest_of = files.digests(list(originals))
    sources = sorted({source for own_sources in originals.values() for source in own_sources})
    copied = digests_of(files.nodes, files.nodes.nodes[0], sources)
    changed = [file for file, own_sources in originals.items() if digest_of(file) not in map(copied.get, own_sources)]
    return [*others, *changed]
