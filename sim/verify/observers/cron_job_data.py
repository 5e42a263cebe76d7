"""Notes the data within a CronJob's reach before its run, and records what is left of it afterwards."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TypeVar

from sim.errors import RigError, SimError
from sim.history import History, Outcome
from sim.load.journeys.site import Counts
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.usage import DataPlace, LocationRole
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.deployment.placement import named_pvcs
from sim.verify.events.cron_jobs import ContentsCompared, WritesReadBack
from sim.verify.observers.journeys.observer import Journeys, WorkingJourney
from sim.verify.observers.servers.ledgers import open_ledger
from sim.verify.observers.servers.server_data import contents_of
from sim.verify.observers.sessions import servers_to_ask
from sim.verify.observers.storage.file_snapshots import take_snapshots
from sim.verify.observers.storage.pod_files import app_containers

_T = TypeVar("_T")
_LEDGER = "cronjob"
_ANSWER_TIMEOUT_S = 5.0


@contextmanager
def watching_data(platform: Deployed, journeys: Journeys, subject: str, reach: Collection[ObjectId]) -> Iterator[None]:
    """The CronJob ``subject`` runs in the block. A server or a volume that cannot be read before it is left out."""
    with ExitStack() as watches:
        for journey in journeys.working:
            if not journey.path.workloads.isdisjoint(reach):
                watches.enter_context(_watching_writes(platform, subject, journey, reach))
        for server in (server for server in servers_to_ask(platform) if server.workload.id in reach):
            with suppress(SimError):
                watches.enter_context(_watching_server(platform, subject, server))
        for program in (program for program in platform.programs() if program.id in reach and named_pvcs(program)):
            with suppress(SimError):
                watches.enter_context(_watching_files(platform, subject, program))
        yield


@contextmanager
def _watching_writes(
    platform: Deployed, subject: str, journey: WorkingJourney, reach: Collection[ObjectId]
) -> Iterator[None]:
    """Makes new writes: a clean-up may rightly delete those that are some minutes old."""
    recorder, settler, writer = platform.recorder, journey.settler, journey.writer
    read = partial(WritesReadBack, target=subject, journey=journey.path.journey.name)
    # An archive may be on a server that only the CronJob uses.
    site = replace(
        journey.site, platform=platform, path=replace(journey.path, workloads=journey.path.workloads.union(reach))
    )
    unrecorded = replace(recorder, history=History())  # the drills' checks would count these writes
    try:
        if journey.has_stopped or not writer.write_until_acknowledged(unrecorded, _ANSWER_TIMEOUT_S):
            raise RigError("it had stopped working before")
        settler.begin_anew(unrecorded)
    except SimError as error:
        journey.has_stopped = True
        recorder.record(read(outcome=Outcome.FAILED, message=error.what))
        yield
        return
    ids, before = settler.arrived, site.search_everywhere(writer.prefix)
    unsearched = set(site.search_failures)
    yield
    try:
        missing, failure = _answer(platform, partial(settler.baseline.missing_among, ids)), ""
    except SimError as error:  # as when its table is gone
        missing, failure = ids, error.what
    had, has = (
        (_having(missing, before), _having(missing, site.search_everywhere(writer.prefix))) if missing else ((), ())
    )
    is_shown_by_search = set(had) - set(has) and site.search_failures.keys() <= unsearched
    outcome = Outcome.FAILED if failure and not is_shown_by_search else Outcome.OK
    recorder.record(
        read(outcome=outcome, written=len(ids), missing=len(missing), before=had, after=has, message=failure)
    )


def _answer(platform: Deployed, ask: Callable[[], _T]) -> _T:
    """Asks again after an error: the CronJob may have restarted a pod. Raises SimError."""
    clock = platform.recorder.clock
    return poll(ask, clock, deadline_s=_ANSWER_TIMEOUT_S, satisfied=lambda _: True, retry=SimError, poll_s=1.0)


def _having(ids: Collection[str], counts: Counts) -> tuple[DataPlace, ...]:
    stores = (place for place in sorted(counts) if place.location.role is LocationRole.STORED)
    return tuple(place for place in stores if all(counts[place][entry_id] for entry_id in ids))


@contextmanager
def _watching_server(platform: Deployed, subject: str, server: Server) -> Iterator[None]:
    """Only a cache gets a test write: a backup's account may have no permission on a table that sim has added."""
    compared = partial(ContentsCompared, target=subject, holder=str(server.workload.id))
    before = contents_of(platform, server)
    with closing(open_ledger(platform, server, _LEDGER)) as ledger:
        is_written = server.store.often_a_cache and ledger.write(_LEDGER).outcome is Outcome.OK
        yield
        try:
            after = _answer(platform, partial(contents_of, platform, server))
            event = compared(
                outcome=Outcome.OK,
                emptied=tuple(sorted({*before.filled} - {*after.filled})),
                is_wiped=not any(after.counts.values()),
                is_flushed=is_written and _LEDGER not in ledger.inventory(),
                holds_jobs=bool(before.queue_signs),
            )
            if is_written:
                ledger.clear()
        except SimError:
            event = compared(outcome=Outcome.FAILED)
    platform.recorder.record(event)


@contextmanager
def _watching_files(platform: Deployed, subject: str, program: Workload) -> Iterator[None]:
    compared = partial(ContentsCompared, target=subject, holder=str(program.id))
    before = _filled_directories(platform, program)
    yield
    try:
        event = compared(outcome=Outcome.OK, emptied=tuple(sorted(before - _filled_directories(platform, program))))
    except SimError:
        event = compared(outcome=Outcome.FAILED)
    platform.recorder.record(event)


def _filled_directories(platform: Deployed, program: Workload) -> set[str]:
    """Those on its PVCs that have data. Raises RigError."""
    containers = app_containers(platform, program).running
    snapshots = take_snapshots(platform, containers, counts_rows_of=lambda _: False)
    if not containers or len(snapshots) < len(containers):
        raise RigError(f"The files of {program.name} could not be listed.")
    files = (file for snapshot in snapshots.values() for file in snapshot.files.values())
    on_pvcs = (file for file in files if file.volume and file.volume.claim)
    return {f"directory {file.directory}" for file in on_pvcs if file.role is LocationRole.STORED}
