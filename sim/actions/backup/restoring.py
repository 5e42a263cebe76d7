"""Restores databases: everything is read and checked first, and only then is anything overwritten."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from threading import Event

from sim.actions.backup.catalogue import Recovery
from sim.actions.backup.content import read
from sim.actions.backup.keys import BackupKey
from sim.actions.backup.parallel import StoppedError, at_once, until_stopped
from sim.actions.backup.places import Place
from sim.errors import EXIT_INTERRUPTED, RigError, SimError
from sim.servers.dump_protocol import DumpClient


class RestoreFailedError(RigError):
    """Lists each server's state. Servers with incomplete databases stay closed to their clients."""

    def __init__(self, states: Mapping[str, str], cause: BaseException) -> None:
        told = "; ".join(f"{server}: {state}" for server, state in states.items())
        super().__init__(f"The restore did not end. {told}.", evidence=str(cause) or "interrupted")
        if isinstance(cause, KeyboardInterrupt):
            self.exit_code = EXIT_INTERRUPTED


def verify(recoveries: Sequence[Recovery], servers: Mapping[str, DumpClient], place: Place, key: BackupKey) -> None:
    """Read everything that a restore will need. Raises BadInput with the name of what is damaged or missing."""
    stop = Event()

    def check(recovery: Recovery) -> None:
        if recovery.logs:
            servers[recovery.server].require_replay()
        for content in recovery.contents:
            for _ in until_stopped(read(place, key, content), stop):
                """Reading verifies every part."""

    at_once(check, recoveries, stop)


@contextmanager
def closed_to_clients(servers: Collection[DumpClient]) -> Iterator[None]:
    """Disconnect all clients and refuse new ones, whose writes would be overwritten. Undone after an error."""
    try:
        for server in servers:
            server.close_to_clients()
        yield
    except BaseException:
        _open_again(servers)
        raise


def _open_again(servers: Iterable[DumpClient]) -> None:
    """A server that died meanwhile must not keep the others closed."""
    for server in servers:
        with suppress(SimError):
            server.open_to_clients()


def restore(
    recoveries: Sequence[Recovery],
    servers: Mapping[str, DumpClient],
    place: Place,
    key: BackupKey,
    *,
    loaded: Callable[[str], None] = lambda _: None,
) -> None:
    """Replace the databases of each server.

    ``loaded`` is called with its name after its dump is loaded, before its logs are replayed.

    A server is closed to its clients meanwhile, and stays closed when its restore fails. Raises RestoreFailedError,
    also on an interrupt, with the state of each server.
    """
    states = dict.fromkeys((one.server for one in recoveries), _UNTOUCHED)
    failures: list[SimError] = []
    stop = Event()

    def replace(recovery: Recovery) -> None:
        server, name = servers[recovery.server], recovery.server
        if stop.is_set():
            return
        try:
            server.close_to_clients()
            states[name] = "incomplete, its dump was being loaded; closed to clients"
            server.load(until_stopped(read(place, key, recovery.dump), stop))
            loaded(name)
            if recovery.position and recovery.logs:
                states[name] = "incomplete, its binary logs were being replayed; closed to clients"
                logs = {log: until_stopped(read(place, key, content), stop) for log, content in recovery.logs}
                server.replay(logs, recovery.position, recovery.before_s, lambda chunks: until_stopped(chunks, stop))
            server.open_to_clients()
            states[name] = _RESTORED
        except SimError as error:  # the other servers are still restored
            failures.append(error)

    try:
        at_once(replace, recoveries, stop)
    except (StoppedError, KeyboardInterrupt) as interrupt:
        _open_again(servers[name] for name, state in states.items() if state == _UNTOUCHED)
        raise RestoreFailedError(states, interrupt) from interrupt
    if failures:
        raise RestoreFailedError(states, failures[0]) from failures[0]


_UNTOUCHED = "as it was"
_RESTORED = "restored"
