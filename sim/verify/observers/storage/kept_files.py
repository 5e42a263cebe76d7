"""Whether the files that an application has written outlive its containers, in each drill that replaces them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial

from sim.errors import RigError
from sim.history import Observation, Outcome
from sim.manifests.discover.model import Workload
from sim.servers.discovered.usage import Location
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.files import DIRECTORY, DataFiles, FilesCompared
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.storage.data_volumes import temporary_data_volumes
from sim.verify.observers.storage.file_kinds import AppFile
from sim.verify.observers.storage.file_snapshots import Snapshot, compare, data_in, successor_of, take_snapshots
from sim.verify.observers.storage.pod_files import AppContainer, app_containers
from sim.verify.observers.turn_observer import Disturbance, TurnObserver

_GENERATION_TIMEOUT_S = 3.0
"""How long a new container gets to write files that look lost: without a probe it is Ready before it has."""
_NOT_LISTED = "its containers ended meanwhile, or have too many files"


def journey_stores(observations: Iterable[Observation], workload: Workload) -> list[Location]:
    """The locations in that workload at which a journey's writes have come to rest."""
    stores = (store for journey in JourneyTried.all_in(observations) for store in journey.stores)
    return [store.location for store in stores if store.workload == str(workload.id)]


@dataclass(slots=True)
class KeptFiles(TurnObserver):
    """For sim's own cluster. It lists the targets' files before the fault, and again only where there was data."""

    platform: Deployed
    _before: dict[ObjectId, dict[AppContainer, Snapshot | None]] = field(default_factory=dict)
    _listed_s: float = 0.0

    def before_fault(self, turn: Disturbance) -> None:
        programs = {program.id for program in self.platform.programs()}
        running = {
            target.id: app_containers(self.platform, target).running for target in turn.targets if target.id in programs
        }
        self._listed_s = turn.recorder.clock.now_s() - turn.recorder.origin_s
        snapshots = self._snapshots([container for containers in running.values() for container in containers])
        self._before = {
            target: {container: snapshots.get(container) for container in containers}
            for target, containers in running.items()
        }

    def after_fault(self, turn: Disturbance, down: Collection[ObjectId]) -> None:
        for target in turn.targets:
            if target.id in self._before and target.id not in down:
                self._record(turn, target)

    def _record(self, turn: Disturbance, workload: Workload) -> None:
        before = self._before[workload.id]
        running = app_containers(self.platform, workload).running
        ended = [snapshot for container, snapshot in before.items() if container not in running]
        new = [container for container in running if container not in before]
        stores = journey_stores(turn.recorder.history, workload)
        with_data = [snapshot for snapshot in ended if snapshot and data_in(snapshot, stores)]
        by_container = {snapshot.container.name: snapshot for snapshot in ended if snapshot}
        at_risk: list[DataFiles] = []
        for snapshot in by_container.values():
            at_risk += temporary_data_volumes(workload, snapshot)
        if not new or (all(ended) and not with_data and not at_risk):
            return
        data = poll(
            lambda: self._compare(with_data, new, stores),
            turn.recorder.clock,
            deadline_s=_GENERATION_TIMEOUT_S,
            satisfied=lambda data: not any(files.lost and files.kind == DIRECTORY for files in data or ()),
            poll_s=1.0,
        )
        compared = partial(FilesCompared, target=str(workload.id), when=turn.facts.when, listed_s=self._listed_s)
        if data is None or not (data or all(ended)):
            turn.recorder.record(compared(outcome=Outcome.FAILED, message=_NOT_LISTED))
        elif data or at_risk:
            turn.recorder.record(compared(outcome=Outcome.OK, data=tuple(data), at_risk=tuple(at_risk)))

    def _compare(
        self, old: Sequence[Snapshot], new: Sequence[AppContainer], stores: Collection[Location]
    ) -> list[DataFiles] | None:
        """None if the files of a new container could not be listed."""
        pairs = [(snapshot, successor) for snapshot in old if (successor := successor_of(snapshot.container, new))]
        now = self._snapshots(list(dict.fromkeys(successor for _, successor in pairs)))
        if any(successor not in now for _, successor in pairs):
            return None
        compared = (files for snapshot, successor in pairs for files in compare(snapshot, now[successor], stores))
        return list(dict.fromkeys(compared))

    def _snapshots(self, containers: Sequence[AppContainer]) -> dict[AppContainer, Snapshot]:
        try:
            return take_snapshots(self.platform, containers, counts_rows_of=_is_on_no_pvc)
        except RigError:  # the drill goes on, and the files are reported as not checked
            return {}


def _is_on_no_pvc(file: AppFile) -> bool:
    return not (file.volume and file.volume.claim)
