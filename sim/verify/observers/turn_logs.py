"""Records what the workloads log from a fault until its turn ends, also in the pods that it deletes."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import NamedTuple

from sim.cluster.inspection.pod_status import container_statuses, is_ending
from sim.cluster.resources import PODS, Object, name_of, namespace_of, uid_of
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.model import Workload
from sim.report.printable import printable
from sim.support.log_excerpts import telling_lines
from sim.support.redaction import without_generated_passwords
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import controller_of, owner_of
from sim.verify.events.drills import LoggedLine, TurnLog

_MAX_READ_LINES = 2000
_MAX_KEPT_LINES = 8
_MAX_READ_PODS = 4
_PARALLEL_READS = 8
_READ_TIMEOUT_S = 5.0

_Owner = tuple[str, str, str]


class _Line(NamedTuple):
    unix_s: float
    text: str


@dataclass(slots=True)
class _Turn:
    """``ended``: the stamped lines of each container of a pod that was deleted, by the pod's uid and its name."""

    began_unix_s: float
    ended: dict[tuple[str, str], tuple[_Owner, deque[str]]] = field(default_factory=dict)


class TurnLogs:
    """Only on sim's own cluster, where it knows every secret and no log has a real customer's data."""

    def __init__(self, platform: Deployed) -> None:
        self._platform = platform
        self._turn: _Turn | None = None
        self._owners: set[_Owner] = set()

    def start(self) -> None:
        self._platform.view.follow(self._follow_ending_pod, lambda _type, _event: None)

    def fault_begins(self) -> None:
        if self._platform.cluster.capabilities.knows_all_secrets:
            self._turn = _Turn(time.time())

    @contextmanager
    def recording(self, recorder: Recorder, workloads: Sequence[Workload]) -> Iterator[None]:
        """Records their logs at the end of the block, if a fault has begun in it."""
        self._owners = {(workload.namespace, *controller_of(workload)) for workload in workloads}
        try:
            yield
        finally:
            turn, self._turn = self._turn, None
        if turn is None:
            return
        with ThreadPoolExecutor(_PARALLEL_READS, thread_name_prefix="log") as pool:
            logs = list(pool.map(lambda workload: self._lines_of(workload, turn), workloads))
        for workload, lines in zip(workloads, logs, strict=True):
            kept = tuple(
                LoggedLine(after_s=round(lines[at].unix_s - turn.began_unix_s, 1), log=lines[at].text, times=times)
                for at, times in telling_lines([line.text for line in lines], _MAX_KEPT_LINES).items()
            )
            if kept:
                recorder.record(TurnLog(target=str(workload.id), outcome=Outcome.OK, lines=kept))

    def _follow_ending_pod(self, event_type: str, pod: Object) -> None:
        """The kubelet deletes a pod's log with it, so that has to be read while the pod stops."""
        turn, owner = self._turn, (namespace_of(pod), *owner_of(pod))
        if turn is None or event_type == "DELETED" or not is_ending(pod) or owner not in self._owners:
            return
        for container in container_statuses(pod):
            if (uid_of(pod), container) not in turn.ended:
                lines: deque[str] = deque(maxlen=_MAX_READ_LINES)
                turn.ended[uid_of(pod), container] = owner, lines
                query = _query(container, turn) | {"follow": "true"}
                threading.Thread(target=self._stream, args=(pod, query, lines), name="log", daemon=True).start()

    def _stream(self, pod: Object, query: dict[str, str], lines: deque[str]) -> None:
        with suppress(SimError):  # a log only illustrates a finding
            for line in self._platform.cluster.api.follow(_log_path(pod), query):
                lines.append(line.decode(errors="replace"))

    def _lines_of(self, workload: Workload, turn: _Turn) -> list[_Line]:
        owner = workload.namespace, *controller_of(workload)
        logs = [list(lines.copy()) for its_owner, lines in turn.ended.copy().values() if its_owner == owner]
        for pod in self._platform.view.pods(workload)[:_MAX_READ_PODS]:
            for container, status in container_statuses(pod).items():
                if (uid_of(pod), container) not in turn.ended:
                    logs.append(self._read(pod, _query(container, turn)))
                if "terminated" in status.get("lastState", {}) and "waiting" not in status["state"]:
                    logs.append(self._read(pod, _query(container, turn) | {"previous": "true"}))
        lines = [line for log in logs for line in _parsed(log) if line.unix_s >= turn.began_unix_s]
        return sorted(lines, key=lambda line: line.unix_s)

    def _read(self, pod: Object, query: dict[str, str]) -> list[str]:
        with suppress(SimError):
            api = self._platform.cluster.api
            return api.request("GET", _log_path(pod), parameters=query, timeout_s=_READ_TIMEOUT_S).text.split("\n")
        return []


def _log_path(pod: Object) -> str:
    return PODS.path(namespace_of(pod), name_of(pod), "log")


def _query(container: str, turn: _Turn) -> dict[str, str]:
    since = f"{datetime.fromtimestamp(turn.began_unix_s, UTC):%FT%TZ}"
    return {"container": container, "timestamps": "true", "sinceTime": since, "tailLines": str(_MAX_READ_LINES)}


def _parsed(stamped_lines: Sequence[str]) -> list[_Line]:
    """Passwords are removed from the whole log, since one may be in the line after the words that announce it."""
    times_s, texts = [], []
    for line in stamped_lines:
        stamp, _, text = line.partition(" ")
        with suppress(ValueError):  # the kubelet says without a time that a log is gone
            times_s.append(datetime.fromisoformat(stamp).timestamp())
            texts.append(printable(text).rstrip())
    redacted = without_generated_passwords("\n".join(texts)).split("\n")
    return list(map(_Line, times_s, redacted))
