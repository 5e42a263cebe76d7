"""Restores databases, all or none: what was there is set aside, and dropped only when every server has its part."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from threading import Event

from sim.documented.backup.catalogue import RestorePlan
from sim.documented.backup.content import Content, read
from sim.documented.backup.keys import BackupKey
from sim.documented.backup.parallel import at_once, until_stopped
from sim.documented.backup.places import BackupLocation
from sim.documented.backup.progress import BackupStep, Progress, counted, unreported
from sim.documented.servers.ending_restores import end_restores
from sim.errors import EXIT_INTERRUPTED, BadInput, RigError, SimError
from sim.servers.protocols.dump_protocol import DumpClient, RestoreEnd

Ends = Mapping[str, RestoreEnd | SimError]


class RestoreFailedError(RigError):
    """Says how each server was left. ``unfinished``: those that could not be reached, and are still closed."""

    def __init__(self, ends: Ends, cause: BaseException) -> None:
        self.cause = cause
        self.unfinished = tuple(name for name, end in ends.items() if isinstance(end, SimError))
        if all(end == RestoreEnd(replaced=False) for end in ends.values()):
            states = "Every database was rolled back"
        else:
            states = "; ".join(f"{name}: {_state(end)}" for name, end in ends.items())
        evidence = f"{cause.what} {cause.evidence}" if isinstance(cause, SimError) else str(cause)
        super().__init__(f"The restore did not finish. {states}.", evidence=evidence or "interrupted")
        if isinstance(cause, KeyboardInterrupt):
            self.exit_code = EXIT_INTERRUPTED


def _state(end: RestoreEnd | SimError) -> str:
    if isinstance(end, SimError):
        return "closed to its clients, with its tables kept aside"
    return "restored" if end.replaced else "as it was" + "".join(f", except for {lost}" for lost in end.lost)


def verify(
    recoveries: Sequence[RestorePlan],
    servers: Mapping[str, DumpClient],
    place: BackupLocation,
    key: BackupKey,
    progress: Progress = unreported,
) -> None:
    """Read everything that a restore will need. Raises BadInput with the name of what is damaged or missing."""
    stop = Event()

    def check(recovery: RestorePlan) -> None:
        def reading(content: Content) -> Iterator[bytes]:
            step = BackupStep(recovery.server, "checking the backup", total_bytes=content.size_bytes)
            return counted(until_stopped(read(place, key, content), stop), progress, step)

        if not servers[recovery.server].is_complete(reading(recovery.dump)):
            raise BadInput(
                f"The backup is incomplete: {recovery.dump.name} ends before its last line.",
                evidence="the program that wrote it had stopped",
                next_step="another backup (sim backup --list)",
            )
        for _, content in recovery.logs:
            for _ in reading(content):
                """Reading verifies every part."""
        progress(BackupStep(recovery.server, ""))

    at_once(check, recoveries, stop)


@contextmanager
def all_or_nothing(
    servers: Collection[DumpClient], progress: Progress = unreported, *, logs_end_s: float = 0.0
) -> Iterator[None]:
    """Close the servers to their clients. What the block loads stays only if it ends without an error.

    Raises RestoreFailedError, also on an interrupt; but the block's BadInput, if every server is as it was.
    ``logs_end_s``: no binary log from elsewhere that the block replays is newer, by the clock that wrote it.
    """
    for end in end_restores(servers).values():  # of a process that was killed
        if isinstance(end, SimError):
            raise end
    restore_id = int(1000 * max(next(iter(servers)).now_s(), logs_end_s))

    def begin(server: DumpClient) -> None:
        progress(BackupStep(server.name, "locking out clients"))
        server.begin_restore(restore_id)
        progress(BackupStep(server.name, ""))

    try:
        at_once(begin, tuple(servers), Event())
        yield
        at_once(lambda server: server.commit_restore(restore_id), tuple(servers), Event())
    except BaseException as cause:
        ends = _ended(servers, progress, "rolling back")
        untouched = all(end == RestoreEnd(replaced=False) for end in ends.values())
        if not isinstance(cause, SimError | KeyboardInterrupt) or (untouched and isinstance(cause, BadInput)):
            raise
        raise RestoreFailedError(ends, cause) from cause
    ends = _ended(servers, progress, "dropping the old tables")
    if error := next((end for end in ends.values() if isinstance(end, SimError)), None):
        raise RestoreFailedError(ends, error) from error


def _ended(servers: Collection[DumpClient], progress: Progress, activity: str) -> Ends:
    for server in servers:
        progress(BackupStep(server.name, activity))
    return end_restores(servers)


def load_and_replay(
    recoveries: Sequence[RestorePlan],
    servers: Mapping[str, DumpClient],
    place: BackupLocation,
    key: BackupKey,
    progress: Progress = unreported,
    *,
    loaded: Callable[[str], None] = lambda _: None,
) -> None:
    """Inside :func:`all_or_nothing`. ``loaded`` is called with a server's name between its dump and its logs."""
    stop = Event()

    def replace(recovery: RestorePlan) -> None:
        server, name = servers[recovery.server], recovery.server

        def reading(content: Content) -> Iterator[bytes]:
            return until_stopped(read(place, key, content), stop)

        progress(BackupStep(name, "setting aside the old tables"))
        server.load(counted(reading(recovery.dump), progress, BackupStep(name, "loading", 0, recovery.dump.size_bytes)))
        loaded(name)
        if recovery.position and recovery.logs:
            step = BackupStep(name, "replaying binary logs")
            server.replay(
                {log: reading(content) for log, content in recovery.logs},
                recovery.position,
                recovery.before_s,
                lambda statements: counted(until_stopped(statements, stop), progress, step),
            )
        progress(BackupStep(name, ""))

    at_once(replace, recoveries, stop)


def restore(
    recoveries: Sequence[RestorePlan],
    servers: Mapping[str, DumpClient],
    place: BackupLocation,
    key: BackupKey,
    *,
    loaded: Callable[[str], None] = lambda _: None,
) -> None:
    """Replace the databases of each server, or of none. Raises RestoreFailedError with the state of each."""
    with all_or_nothing([servers[one.server] for one in recoveries]):
        load_and_replay(recoveries, servers, place, key, loaded=loaded)
