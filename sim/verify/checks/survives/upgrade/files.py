"""Whether an application still has its PVCs, and the files on them, after the upgrade."""

from __future__ import annotations

from collections.abc import Sequence

from sim.facts import Facts
from sim.not_checked import NotChecked
from sim.result import Details, Place, Result, Severity
from sim.support.wording import some
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.files import what_is_kept, what_is_lost, where_it_was
from sim.verify.checks.survives.upgrade.data import LOSES_DATA
from sim.verify.events.files import DataFiles, FilesUpgraded, MountAfterUpgrade


def judge_upgraded_files(seen: FilesUpgraded, subjects: Subjects) -> Result:
    subject = seen.target
    details: Details = {"aspect": predicted.OF_FILES, "place": subjects.place(subject)}
    if not seen.is_ok or not seen.mounts:
        message = f"Its files were not checked: {seen.message or 'its pod had no PVC'}."
        return LOSES_DATA.unknown(subject, message, **details | not_checked(NotChecked.NO_ACCESS))
    left = [mount for mount in seen.mounts if mount.moved and not mount.is_still_mounted]
    if with_data := [mount for mount in left if not mount.has_only_transient_files]:
        return _left_behind(seen, with_data, subjects)
    if unused := [files for files in seen.data if files.is_made_anew and _is_not_migrated(files, seen.mounts)]:
        return _not_found_again(subject, unused, subjects)
    with_losses = {files.mount_path for files in seen.data if files.lost}
    if others := [mount.path for mount in seen.mounts if not mount.is_still_mounted or mount.path in with_losses]:
        why = "had only logs, caches or temporary files" if left else "may be filled in a way that sim cannot follow"
        message = f"Its files were not checked: its new pods have another volume at {some(others)}, which {why}."
        return LOSES_DATA.unknown(subject, message, **details | not_checked(NotChecked.NO_ACCESS))
    message = f"Its new pods have the volume that the old ones had at {some([mount.path for mount in seen.mounts])}"
    if kept := list(map(what_is_kept, seen.data)):
        message += f", with {some(kept)}"
    return LOSES_DATA.passed(subject, f"{message}.", **details)


def _is_not_migrated(files: DataFiles, mounts: Sequence[MountAfterUpgrade]) -> bool:
    """Whether the old file's volume is now mounted elsewhere, and nothing took its place to receive a copy."""
    return any(mount.path == files.mount_path and mount.is_still_mounted and not mount.is_replaced for mount in mounts)


def _left_behind(seen: FilesUpgraded, left: Sequence[MountAfterUpgrade], subjects: Subjects) -> Result:
    paths = [mount.path for mount in left]
    lost = [files for files in seen.data if files.lost and files.mount_path in paths]
    # Without any volume there, the new version may keep its data in another way.
    is_needed = any(mount.is_replaced for mount in left) or any(files.is_made_anew for files in lost)
    message = f"Its new pods do not have the volume that the old ones had at {some(paths)}"
    if lost:
        message += f", with {some([what_is_lost(files) for files in lost])}"
    if_needed = Severity.CRITICAL if lost else Severity.ERROR
    return LOSES_DATA.failed(
        seen.target,
        f"{message}.",
        *(mount.moved for mount in left),
        *map(where_it_was, lost),
        aspect=predicted.OF_FILES,
        severity=if_needed if is_needed else Severity.WARNING,
        place=_place(seen.target, paths[0], subjects),
        fix=predicted.KEEP_THE_PVC,
        facts=Facts(data_directory=paths[0]),
    )


def _not_found_again(subject: str, unused: Sequence[DataFiles], subjects: Subjects) -> Result:
    path = unused[0].mount_path
    return LOSES_DATA.failed(
        subject,
        f"Its PVC is no longer mounted at {path}, where it has created {some(list(map(what_is_lost, unused)))} anew.",
        *map(where_it_was, unused),
        aspect=predicted.OF_FILES,
        severity=Severity.CRITICAL,
        place=_place(subject, path, subjects),
        fix=f"Keep the mountPath {path}, or tell the application where its files are now.",
        facts=Facts(data_directory=path),
    )


def _place(subject: str, path: str, subjects: Subjects) -> Place:
    workload = subjects.workloads[subject]
    mounts = ((container, mount) for container in workload.containers for mount in container.mounts)
    container, mount = next((pair for pair in mounts if pair[1].path == path), (workload.containers[0], None))
    return predicted.mount_place(workload, container, mount, subjects.inventory)
