"""One run of a pod's container. What a later agent must know about it is kept in the container's labels. Pure."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace

from sim.backends.kubernetes import naming
from sim.backends.kubernetes.node.pod_spec import epoch_seconds, timestamp
from sim.backends.kubernetes.resources import Object

_HISTORY = "sim.history"
_SCHEME = "docker://"
_FIRST_BACK_OFF_S, _LONGEST_BACK_OFF_S, _FORGIVEN_AFTER_S = 10, 300, 600
_KILLED, _NOT_STARTED = 137, 128


@dataclass(frozen=True, slots=True)
class Exit:
    code: int
    reason: str
    at_s: float
    message: str = ""


@dataclass(frozen=True, slots=True)
class Run:
    """Times are seconds since the epoch. ``asked_image`` is the manifest's reference, ``image`` what runs for it."""

    id: str
    pause_id: str
    asked_image: str
    image: str
    image_id: str
    started_s: float
    exit: Exit | None = None
    restarts: int = 0
    back_off_s: int = 0
    last_state: Object | None = None
    stop_signal: str = "SIGTERM"

    @property
    def url(self) -> str:
        return f"{_SCHEME}{self.id}"

    @property
    def delay_s(self) -> int:
        """How long after its end the next run begins: at once, then after 10 s, 20 s and so on, as in Kubernetes."""
        return 0 if self.exit and self.exit.at_s - self.started_s >= _FORGIVEN_AFTER_S else self.back_off_s

    def state(self) -> Object:
        if self.exit is None:
            return {"running": {"startedAt": timestamp(self.started_s)}}
        ended = {
            "exitCode": self.exit.code,
            "reason": self.exit.reason,
            "startedAt": timestamp(self.started_s),
            "finishedAt": timestamp(self.exit.at_s),
            "containerID": self.url,
        }
        return {"terminated": ended | ({"message": self.exit.message} if self.exit.message else {})}

    def lost(self, now_s: float) -> Run:
        """The run after its container was removed behind the node's back."""
        gone = Exit(_KILLED, "ContainerStatusUnknown", now_s, "The container was removed from the engine")
        return replace(self, exit=self.exit or gone)


def run_labels(container: Object, image: str, previous: Run | None, *, crashed: bool) -> dict[str, str]:
    """``crashed``: the previous run ended by itself, so that the back-off grows."""
    history: Object = {"asked_image": container["image"], "image": image}
    if previous is not None:
        longer_s = min(max(2 * previous.delay_s, _FIRST_BACK_OFF_S), _LONGEST_BACK_OFF_S)
        history |= {
            "restarts": previous.restarts + 1,
            "back_off_s": longer_s if crashed else 0,
            "last_state": previous.state(),
        }
    return {naming.CONTAINER: container["name"], _HISTORY: json.dumps(history)}


def inspected_run(found: Object) -> Run | None:
    """From the engine's description of a container. None when nobody has tried to start it."""
    state = found["State"]
    started_s = max(epoch_seconds(state["StartedAt"]), epoch_seconds(found["Created"]))
    ended = None
    if state["Status"] == "created":
        if not state["Error"]:
            return None
        ended = Exit(_NOT_STARTED, "StartError", started_s, state["Error"])
    elif not state["Running"]:
        reason = "Completed" if state["ExitCode"] == 0 else "OOMKilled" if state["OOMKilled"] else "Error"
        ended = Exit(state["ExitCode"], reason, max(epoch_seconds(state["FinishedAt"]), started_s))
    return Run(
        id=found["Id"],
        pause_id=found["HostConfig"]["NetworkMode"].removeprefix("container:"),
        image_id=found["Image"],
        started_s=started_s,
        exit=ended,
        stop_signal=found["Config"].get("StopSignal") or "SIGTERM",
        **json.loads(found["Config"]["Labels"][_HISTORY]),
    )


def reported_run(container: Object, status: Object, now_s: float) -> Run | None:
    """From a container's status in the API, for one that the engine no longer has. None when it never ran."""
    if "containerID" not in status:
        return None
    ended = status["state"].get("terminated") or status.get("lastState", {}).get("terminated")
    running = status["state"].get("running")
    run = Run(
        id=status["containerID"].removeprefix(_SCHEME),
        pause_id="",
        asked_image=container["image"],
        image=status["image"],
        image_id=status["imageID"],
        started_s=epoch_seconds((running or ended or {}).get("startedAt") or timestamp(now_s)),
        restarts=status["restartCount"],
    )
    if running or not ended:
        return run.lost(now_s)
    return replace(run, exit=Exit(ended["exitCode"], ended.get("reason", ""), epoch_seconds(ended["finishedAt"])))
