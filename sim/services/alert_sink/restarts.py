"""Counts how often each container of the stack restarted, as kube-state-metrics does in a cluster.

The kernel creates a control group whenever a container starts, whatever started it, so watching that directory is
enough and needs no access to the container engine's socket. The rig writes a file that maps containers to pods.
"""

from __future__ import annotations

import ctypes
import json
import os
import re
import struct
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from sim.services.alert_sink.memory import labelled

GROUPS = Path("/host/cgroup")
"""The host's control groups, mounted read-only."""
PODS = Path("/tmp/pods.json")  # noqa: S108 - in its own container
"""Container id → ``namespace``, ``pod`` and ``container``."""
METRIC = "kube_pod_container_status_restarts_total"

_ID = re.compile(r"[0-9a-f]{64}")
_CREATED = 0x100  # IN_CREATE
_EVENT = struct.Struct("iIII")
_BUFFER_BYTES = 1 << 16
_POLL_S = 1.0
_HELP = f"# HELP {METRIC} The number of container restarts per container.\n# TYPE {METRIC} counter\n"


class Restarts:
    """``text`` is the metric for each known container, counted since watching began."""

    def __init__(self, groups: Path = GROUPS, pods: Path = PODS) -> None:
        self._groups = groups
        self._pods = pods
        self._starts: Counter[str] = Counter()
        self._watched = False

    def text(self) -> str:
        counts = self.counts()
        return _HELP + "".join(
            f"{METRIC}{labelled({**labels, 'uid': container})} {counts[container]}\n"
            for container, labels in self.containers().items()
            if container in counts
        )

    def counts(self) -> Mapping[str, int]:
        """Container id → restarts; empty while the control groups are not watched."""
        known = self.containers() if self._watched else {}
        return {container: max(0, self._starts[container] - 1) for container in known}

    def containers(self) -> Mapping[str, Mapping[str, str]]:
        """The stack's containers: id → ``namespace``, ``pod`` and ``container``."""
        try:
            found: Mapping[str, Mapping[str, str]] = json.loads(self._pods.read_text())
        except (OSError, ValueError):
            return {}
        return found

    def watch(self) -> None:
        """Watch in a background thread until the process exits."""
        threading.Thread(target=self._watch, name="restarts", daemon=True).start()

    def started(self, names: Iterable[str]) -> None:
        """Count newly created control groups, given by name."""
        self._starts.update(found[0] for name in names if (found := _ID.search(name)))

    def _watch(self) -> None:
        while (folder := self._folder()) is None:
            time.sleep(_POLL_S)
        try:
            made = _made_in(folder)
            # Every container known at this point has started once, even if it has stopped since.
            self._starts.update(dict.fromkeys(self.containers(), 1))
            self._watched = True
            for names in made:
                self.started(names)
        except OSError as error:
            sys.stderr.write(f"restarts are not counted: {error}\n")
            self._watched = False

    def _folder(self) -> Path | None:
        """The directory of the engine's container control groups, found by looking for one of the stack's."""
        known = self.containers()
        for place, folders, _ in os.walk(self._groups) if known else ():
            if any((found := _ID.search(name)) and found[0] in known for name in folders):
                return Path(place)
        return None


def _made_in(folder: Path) -> Iterator[list[str]]:
    """Yields the names of directories as they are created in ``folder``. Raises OSError."""
    system = ctypes.CDLL(None, use_errno=True)
    descriptor = system.inotify_init1(os.O_CLOEXEC)
    if descriptor < 0 or system.inotify_add_watch(descriptor, os.fsencode(folder), _CREATED) < 0:
        raise OSError(ctypes.get_errno(), "inotify", str(folder))
    return _read(descriptor)


def _read(descriptor: int) -> Iterator[list[str]]:
    while True:
        events, offset, names = os.read(descriptor, _BUFFER_BYTES), 0, []
        while offset < len(events):
            *_, length = _EVENT.unpack_from(events, offset)
            offset += _EVENT.size
            names.append(events[offset : offset + length].rstrip(b"\0").decode())
            offset += length
        yield names
