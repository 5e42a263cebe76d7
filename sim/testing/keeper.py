"""The process that owns a stack shared by test processes: ``python -m sim.testing.keeper FOLDER``.

No test process can own it: with xdist each may end before the others. Each holds a shared lock on the folder's
``users`` file. When the last lock is released, the keeper removes the stack and the folder. Should the keeper itself be
killed, the stack's watchdog removes the stack.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import sys
import time
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO, TypedDict

from sim.support.gated_output import gated_streams
from sim.support.locks import lock, try_lock
from sim.support.redaction import GATE
from sim.support.whole_files import replace_file

if TYPE_CHECKING:
    from sim.testing.platform import Platform

REQUEST, RESULT, USERS, KEEPER = "request.json", "result.json", "users", "keeper"
_POLL_S = 0.1
_LOCK_DEADLINE_S = 5.0


class OwnManifests(TypedDict):
    """``paths`` are below ``root``. ``stack``: a developer's of either kind. ``run`` tells test runs apart."""

    root: str
    paths: list[str]
    images: dict[str, str]
    stack: str
    run: str


@dataclass(frozen=True, slots=True)
class KeeperRequest:
    """What the tests need. ``idle_s``: how long the stack stays up when nobody uses it."""

    services: tuple[str, ...]
    topology: str = ""
    broker_cluster: bool = False
    idle_s: float = 0.0
    manifests: OwnManifests | None = None
    runs_services: bool = False


def save(folder: Path, request: KeeperRequest) -> None:
    write(folder / REQUEST, asdict(request))


def load(folder: Path) -> KeeperRequest:
    document = json.loads((folder / REQUEST).read_text())
    return KeeperRequest(**{**document, "services": tuple(document["services"])})


def write(path: Path, document: dict[str, Any]) -> None:
    """Writes atomically."""
    replace_file(path, json.dumps(document).encode())


def main() -> None:
    folder = Path(sys.argv[1])
    # The terminal's Ctrl-C is for the tests; this process ends after they have.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, _exit_on_signal)
    # Another process that checks whether a keeper is alive holds the lock for an instant.
    alive = lock(folder / KEEPER, deadline_s=_LOCK_DEADLINE_S)
    if alive is None:
        raise SystemExit("another keeper has this folder")
    with alive, gated_streams():
        unused = _run_stack(folder)
        with unused:  # a process that joins now waits until all is removed, then starts a new stack
            shutil.rmtree(folder, ignore_errors=True)


def _exit_on_signal(_signal: int, _frame: object) -> None:
    raise SystemExit(1)


def _run_stack(folder: Path) -> TextIO:
    from sim.errors import SimError  # noqa: PLC0415 - the signals are handled before anything slow is loaded

    unused = None
    try:
        with _started(load(folder)) as found:
            write(folder / RESULT, {"stack": found.name})
            unused = _until_unused(folder)
    except SimError as error:
        write(folder / RESULT, {"error": GATE.redact(str(error))})
    return unused or _until_unused(folder)


def _started(wanted: KeeperRequest) -> AbstractContextManager[Platform]:
    from sim.stacks.saved.cluster_state import has_manifests  # noqa: PLC0415

    own = wanted.manifests
    if own is None:
        from sim.testing.starting import started  # noqa: PLC0415

        return started(
            wanted.services,
            topology=wanted.topology or None,
            services=wanted.runs_services,
            broker_cluster=wanted.broker_cluster,
        )
    if own["stack"] and not has_manifests(own["stack"]):
        from sim.testing.borrowed import borrowed_documented  # noqa: PLC0415

        return borrowed_documented(own["stack"])
    from sim.testing.manifests import borrowed_stack, started_manifests  # noqa: PLC0415

    os.chdir(own["root"])
    return borrowed_stack(own["stack"]) if own["stack"] else started_manifests(own["paths"], own["images"], print)


def _until_unused(folder: Path) -> TextIO:
    """Returns the ``users`` file, locked: from then on no process can join the stack."""
    last_used_s = time.monotonic()
    while True:
        unused = try_lock(folder / USERS)
        if unused is None:
            last_used_s = time.monotonic()
        elif time.monotonic() - last_used_s >= load(folder).idle_s:
            return unused
        else:
            unused.close()
        time.sleep(_POLL_S)


if __name__ == "__main__":
    main()
