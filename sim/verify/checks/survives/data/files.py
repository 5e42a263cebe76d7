"""Step 5, for an application: whether the databases and uploads among its files outlive its pods."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.audit.storage_advice import files_fix
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries
from sim.not_checked import NotChecked
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import FieldPath
from sim.support.wording import counted, some
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, container_named
from sim.verify.events.event import copy_of
from sim.verify.events.files import DATABASE, DIRECTORY, DataFiles, FilesCompared
from sim.verify.events.journey_names import journey_name
from sim.verify.events.journeys import JourneyCounted, JourneyTried, JourneyWrite

FILES_LOST = Rule(
    "files-lost",
    Step.SURVIVES,
    Severity.WARNING,
    "An application loses its files with its pod",
    promise="The applications' files outlive their pods",
    finds="On sim's own cluster: a database file or an upload that an application has written is missing after a "
    "drill has replaced its pod or container, or was created anew. It is critical if a journey's writes were in it. "
    "Logs, caches, temporary files and what every pod generates at its start do not count. Where no journey writes "
    "through it, an emptyDir that is named for data, such as `/data`, is a warning even while it is empty.",
    reason="The new pod starts without that data and becomes Ready, so every rollout and node drain loses it "
    "unnoticed.",
    fix="Mount a PersistentVolumeClaim at the directory with these files, or keep the data in a database server or "
    "in object storage.",
)
_MAX_EVIDENCE_LINES = 6


@dataclass(frozen=True, slots=True)
class _Loss:
    """``journeys``: the names of those whose writes were in these files."""

    files: DataFiles
    turn: FilesCompared
    journeys: tuple[str, ...]


def judge_files(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """One result for each application that had data among its files when a drill replaced its containers."""
    subjects = Subjects(inventory)
    compared = FilesCompared.all_in(observations)
    for subject in dict.fromkeys(turn.target for turn in compared):
        turns = [turn for turn in compared if turn.target == subject]
        losses = [
            _Loss(files, turn, tuple(_journeys_in(files, turn, observations)))
            for turn in turns
            for files in turn.data
            if files.lost
        ]
        at_risk = next((turn for turn in turns if turn.at_risk), None)
        if losses:
            yield _lost(subjects.workloads[subject], losses, subjects)
        elif at_risk and not _is_on_a_journey(subject, observations):
            yield _at_risk(subjects.workloads[subject], at_risk, subjects)
        elif kept := [turn for turn in turns if turn.is_ok and turn.data]:
            yield _kept(subject, kept, subjects)
        elif unchecked := [turn for turn in turns if not turn.at_risk]:
            message = f"Its files were not checked: {unchecked[0].message or 'it had none'}."
            reason = NotChecked.NO_ACCESS if unchecked[0].message else NotChecked.NOTHING_TO_TEST
            yield FILES_LOST.unknown(subject, message, **not_checked(reason) | {"place": subjects.place(subject)})


def _is_on_a_journey(subject: str, observations: Sequence[Observation]) -> bool:
    """Whether writes have gone through it, which shows where it really keeps them."""
    journeys = (journey for journey in JourneyTried.all_in(observations) if journey.is_ok)
    return any(subject in (*journey.entries, *journey.workers) for journey in journeys)


def _at_risk(workload: Workload, turn: FilesCompared, subjects: Subjects) -> Result:
    first = turn.at_risk[0]
    directories = [volume.directory for volume in turn.at_risk]
    remark = "A journey would show whether it keeps data there; if it does not, accept this finding."
    return FILES_LOST.failed(
        workload.id,
        f"{first.directory} looks like its data directory, and is on the {first.volume_type} {first.volume}: "
        "whatever it stores there is lost with each pod.",
        *map(where_it_was, turn.at_risk[1:]),
        place=subjects.inventory.locate(workload.id, *_field_of(first, workload)),
        fix=files_fix(workload, directories, remark, has_database=False),
        facts=Facts(
            predicted=True, container=first.container, data_directory=first.directory, volume_type=first.volume_type
        ),
    )


def _journeys_in(files: DataFiles, turn: FilesCompared, observations: Sequence[Observation]) -> Iterator[str]:
    for journey in JourneyTried.all_in(observations):
        names = {store.location.name for store in journey.stores if store.workload == turn.target}
        if journey.is_ok and files.name in names and not _are_all_back(journey, turn, observations):
            yield journey_name(journey.target)


def _are_all_back(journey: JourneyTried, turn: FilesCompared, observations: Sequence[Observation]) -> bool:
    """Whether the journey's earlier writes were all found afterwards: the files were a copy, or were restored."""
    own = [seen for seen in observations if seen.target == journey.target and copy_of(seen) == turn.copy]
    earlier = {write.id for write in JourneyWrite.all_in(own) if write.is_ok and write.t_s < turn.listed_s}
    counts = (count for count in JourneyCounted.all_in(own) if count.part == turn.part and count.t_s > turn.listed_s)
    count = next(counts, None)
    tallies = count.tallies if count and count.is_ok else ()
    found = [tally.found[write] for tally in tallies for write in earlier.intersection(tally.found)]
    return bool(found) and all(found)


def _lost(workload: Workload, losses: Sequence[_Loss], subjects: Subjects) -> Result:
    ranked = sorted(losses, key=lambda loss: (not loss.journeys, loss.files.kind != DATABASE))
    worst = ranked[0]
    distinct = [next(loss.files for loss in ranked if loss.files.name == name) for name in _names(ranked)]
    message = f"It lost {some([what_is_lost(files) for files in distinct], 2)} when {worst.turn.when}"
    if worst.journeys:
        message += f", with the writes of the journey {some(worst.journeys)}"
    drills = tuple(dict.fromkeys(loss.turn.part for loss in ranked))
    directories = list(dict.fromkeys(map(_directory_for_a_pvc, distinct)))
    return FILES_LOST.failed(
        workload.id,
        f"{message}.",
        *map(where_it_was, distinct[:_MAX_EVIDENCE_LINES]),
        f"seen in: {', '.join(drills)}",
        severity=Severity.CRITICAL if worst.journeys else Severity.WARNING,
        place=subjects.inventory.locate(workload.id, *_field_of(worst.files, workload)),
        fix=_fix(workload, worst, directories, has_database=any(files.kind == DATABASE for files in distinct)),
        numbers={"lost_files": sum(files.lost for files in distinct)},
        facts=Facts(
            drills=drills,
            container=worst.files.container,
            data_directory=directories[0],
            volume_type=worst.files.volume_type,
        ),
    )


def _names(losses: Sequence[_Loss]) -> list[str]:
    return list(dict.fromkeys(loss.files.name for loss in losses))


def _fix(workload: Workload, worst: _Loss, directories: Sequence[str], *, has_database: bool) -> str:
    if worst.files.volume_type == "persistentVolumeClaim":
        return f"Mount the same directory of the PVC at {worst.files.mount_path} in every pod: remove its subPathExpr."
    remarks = []
    if worst.files.mount_path == "/":
        remarks.append("A volume hides the image's files: if that directory has some, write the data elsewhere.")
    if not worst.journeys:
        remarks.append("Accept this finding if it can do without these files.")
    return files_fix(workload, directories, *remarks, has_database=has_database)


def _kept(subject: str, turns: Sequence[FilesCompared], subjects: Subjects) -> Result:
    latest = {files.name: files for turn in turns for files in turn.data}
    kept = some([what_is_kept(files) for files in latest.values()])
    drills = tuple(dict.fromkeys(turn.part for turn in turns))
    evidence = list(map(where_it_was, latest.values()))[:_MAX_EVIDENCE_LINES]
    message = f"It still had {kept} after: {', '.join(drills)}."
    return FILES_LOST.passed(subject, message, *evidence, place=subjects.place(subject), facts=Facts(drills=drills))


def what_is_lost(files: DataFiles) -> str:
    return f"{counted(files.lost, 'file')} in {files.name}" if files.kind == DIRECTORY else f"the {files}"


def what_is_kept(files: DataFiles) -> str:
    return f"{counted(files.files, 'file')} in {files.name}" if files.kind == DIRECTORY else f"the {files}"


def where_it_was(files: DataFiles) -> str:
    """Its volume, and what the new pod has in its place."""
    volume_type = "PVC of the volume" if files.volume_type == "persistentVolumeClaim" else files.volume_type
    text = f"{files.name} was on the {volume_type} {files.volume}" if files.volume else f"{files.name} was on no volume"
    if files.is_made_anew:
        text += "; the application has created it anew"
    if files.lost_rows:
        text += f"; {counted(files.lost_rows, 'row')} fewer"
    return text


def _directory_for_a_pvc(files: DataFiles) -> str:
    return files.directory if files.mount_path == "/" else files.mount_path


def _field_of(files: DataFiles, workload: Workload) -> FieldPath:
    """Its volume, or else the mounts of its container."""
    volumes = [at(volume, "name") for volume in entries(workload.spec.get("volumes"))]
    if files.volume in volumes:
        return *workload.path, "volumes", volumes.index(files.volume)
    container = container_named(workload, files.container)
    return (*container.path, "volumeMounts") if container else workload.path
