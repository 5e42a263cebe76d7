"""What sim's processes share with the tunnel's: whether an engine needs one, who uses it, and how it is.

Each engine has a folder. The tunnel's process locks ``running``, and each user holds a shared lock on ``users``.
"""

from __future__ import annotations

import hashlib
import json
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Collection
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import IO

from sim.clock import SystemClock
from sim.errors import RigError
from sim.support.locks import try_lock_file, wait_for_lock
from sim.support.pipes import child_environment
from sim.support.state_folder import state_root
from sim.support.waiting import poll
from sim.support.whole_files import replace_file

CROSSED = "sim's load has crossed a tunnel through the engine's API"
_START_TIMEOUT_S = 60.0
_PORTS_TIMEOUT_S = 30.0
_POLL_S = 0.02


@dataclass(frozen=True, slots=True)
class Status:
    """``connected_at_s`` is of the wall clock, and 0 while it is not. ``cause``: why it was last lost."""

    connected_at_s: float = 0.0
    cause: str = ""
    ports: Collection[int] = ()


@dataclass(frozen=True, slots=True)
class Tunnel:
    url: str
    certificates: Path | None = None

    @property
    def folder(self) -> Path:
        """A development container may have its host's home folder."""
        key = hashlib.sha256(f"{socket.gethostname()} {self.url}".encode()).hexdigest()[:16]
        return state_root().with_name("tunnels") / key

    @property
    def is_needed(self) -> bool:
        return (self.folder / "needed").exists()

    def note_need(self, *, is_needed: bool) -> None:
        if is_needed:
            self.folder.mkdir(parents=True, exist_ok=True, mode=0o700)
            (self.folder / "needed").touch()
        else:
            (self.folder / "needed").unlink(missing_ok=True)
            _joined.pop(self, None)

    def try_to_lock(self, name: str, *, shared: bool = False) -> IO[str] | None:
        """The lock lasts until the file is closed."""
        file = (self.folder / name).open("a")
        if not try_lock_file(file, shared=shared):
            file.close()
            return None
        return file

    def lock_as_running(self) -> IO[str]:
        """Waits, since whoever asks whether it runs holds that lock for a moment."""
        return wait_for_lock(self.folder / "running")

    def is_running(self) -> bool:
        if unused := self.try_to_lock("running", shared=True):
            unused.close()
        return unused is None

    def status(self) -> Status:
        try:
            return Status(**json.loads((self.folder / "status.json").read_text()))
        except (OSError, ValueError, TypeError):
            return Status()

    def save(self, status: Status) -> None:
        replace_file(self.folder / "status.json", json.dumps(asdict(status)).encode())

    def join(self) -> None:
        """Starts it unless it runs, and keeps it running for as long as this process does. Raises RigError."""
        with _joining:
            if self not in _joined:
                _joined[self] = wait_for_lock(self.folder / "users", shared=True)
            with wait_for_lock(self.folder / "starting"):
                if not self.is_running():
                    self._start()

    def _start(self) -> None:
        self.save(Status())
        certificates = [str(self.certificates.absolute())] if self.certificates else []
        with (self.folder / "log").open("w") as log:
            process = subprocess.Popen(
                [sys.executable, "-m", "sim.engine.tunnel.forwarder", self.url, *certificates],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                cwd="/",
                env=child_environment(),
            )
        threading.Thread(target=process.wait, name="tunnel", daemon=True).start()

        def has_answered() -> bool:
            status = self.status()
            return bool(status.connected_at_s or status.cause) or process.returncode is not None

        poll(has_answered, SystemClock(), deadline_s=_START_TIMEOUT_S, poll_s=_POLL_S)
        if not self.status().connected_at_s:
            evidence = self.status().cause or (self.folder / "log").read_text(errors="replace")[-300:]
            raise RigError(
                "sim's tunnel through the engine's API did not start.", evidence=evidence, next_step="sim doctor"
            )


_joined: dict[Tunnel, IO[str]] = {}
_joining = threading.Lock()


def is_tunnelled() -> bool:
    return bool(_joined)


def why_tunnel_was_lost(since_s: float) -> str:
    """Says why connections were cut after that time of the monotonic clock; empty if sim's tunnel has cut none."""
    for tunnel in list(_joined):
        status = tunnel.status()
        is_new = time.time() - status.connected_at_s < time.monotonic() - since_s
        if is_new or not status.connected_at_s or not tunnel.is_running():
            return (
                f"sim has lost its connection to the engine at {tunnel.url}: {status.cause or 'its tunnel has ended'}"
            )
    return ""


def await_ports(ports: Collection[int]) -> None:
    """Waits until ports that the engine has just published are offered here too. Raises RigError."""
    for tunnel in list(_joined):

        def missing(tunnel: Tunnel = tunnel) -> set[int]:
            return set(ports).difference(tunnel.status().ports)

        if left := poll(missing, SystemClock(), deadline_s=_PORTS_TIMEOUT_S, satisfied=lambda m: not m, poll_s=_POLL_S):
            evidence = tunnel.status().cause or "another program may be using it"
            raise RigError(f"sim's tunnel does not offer port {min(left)}.", evidence=evidence, next_step="sim doctor")
