"""Runs Python inside somebody's pod, as an ephemeral container that ends with sim's connection to it."""

from __future__ import annotations

import json
import secrets
from collections.abc import Sequence
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path

from sim.clock import SystemClock
from sim.cluster import streams
from sim.cluster.api import FORBIDDEN, STRATEGIC_MERGE_PATCH, KubernetesApi
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import Refused, RigError, SimError
from sim.support.waiting import poll

NOBODY = 65534
PYTHON = ("python3", "-I", "-S", "-c")
_START_S = 180.0
_ANSWER_S = 120.0
_HOPELESS = frozenset({"ErrImagePull", "ImagePullBackOff", "InvalidImageName", "CreateContainerConfigError"})
# The modules arrive as the first line, since the file system may be read-only. Without that line it ends by itself.
_LOADER = """\
import json, select, sys, types
if select.select([0], [], [], 300)[0]:
    for name, text in json.loads(sys.stdin.readline()):
        module = sys.modules[name] = types.ModuleType(name)
        exec(compile(text, name, "exec"), vars(module))
    print(json.dumps(open("/etc/resolv.conf").read()), flush=True)
    module.main()
"""


def source_of(module: str) -> str:
    found = find_spec(module)
    assert found is not None  # noqa: S101 - one of sim's own
    return Path(str(found.origin)).read_text(encoding="utf-8")


def restricted_context(user: int = NOBODY, group: int = NOBODY) -> Object:
    """A container's security context that the Pod Security Standard of that name admits, unless the user is root."""
    return {
        "runAsUser": user,
        "runAsGroup": group,
        "runAsNonRoot": user != 0,
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    }


class ExecSession:
    """Lines to and from a program in a pod. ``resolv_conf`` is the pod's. Raises OSError, as a pipe would."""

    def __init__(self, channels: streams.Channels) -> None:
        self._channels = channels
        self._heard = b""
        self.errors = b""
        self.resolv_conf = ""

    def send(self, line: bytes) -> None:
        try:
            self._channels.send(line)
        except SimError as error:
            raise OSError(error.what) from error

    def receive(self, timeout_s: float = _ANSWER_S) -> bytes:
        """Returns the next line. Empty once the program has ended."""
        try:
            while b"\n" not in self._heard and (message := self._channels.receive(timeout_s)):
                self._heard += message[1] if message[0] == streams.OUTPUT else b""
                self.errors += message[1] if message[0] == streams.ERRORS else b""
        except SimError as error:
            raise OSError(error.evidence) from error
        line, _, self._heard = self._heard.partition(b"\n")
        return line

    def close(self) -> None:
        with suppress(SimError):
            self._channels.end_input()
        self._channels.close()


def run_in_pod(
    api: KubernetesApi, pod: Object, image: str, modules: Sequence[str], settings: Object | None = None
) -> ExecSession:
    """Runs ``main()`` of the last of ``modules``; each may import those before it. Raises SimError."""
    name = f"sim-{secrets.token_hex(4)}"
    container = {"name": name, "image": image, "command": [*PYTHON, _LOADER], "stdin": True, "stdinOnce": True}

    def add(security: Object) -> None:
        api.request(
            "PATCH",
            PODS.path(namespace_of(pod), name_of(pod), "ephemeralcontainers"),
            {"spec": {"ephemeralContainers": [container | {"securityContext": security} | (settings or {})]}},
            headers={"Content-Type": STRATEGIC_MERGE_PATCH},
        )

    try:
        add(restricted_context())
    except Refused as error:
        # Admission may insist on certain users, as OpenShift does. It has accepted the pod's own.
        if error.code not in {FORBIDDEN, "422"} or settings or not (user := _user_of(pod)):
            raise
        add(restricted_context(user))
    state = poll(lambda: _state(api, pod, name), SystemClock(), deadline_s=_START_S, satisfied=_is_decided, poll_s=0.5)
    if "running" not in state:
        raise RigError(
            f"sim's container in {namespace_of(pod)}/{name_of(pod)} did not start.",
            evidence=json.dumps(state)[:400],
            next_step=f"--probe-image with an image that the nodes can pull and that has Python, in place of {image}",
        )
    session = ExecSession(streams.attach(api, pod, name))
    packages = {module.rsplit(".", cut)[0] for module in modules for cut in range(1, module.count(".") + 1)}
    sources = [*((package, "") for package in sorted(packages)), *((module, source_of(module)) for module in modules)]
    try:
        session.send(json.dumps(sources).encode() + b"\n")
        session.resolv_conf = json.loads(session.receive())
    except (OSError, ValueError) as error:
        session.close()
        evidence = session.errors.decode(errors="replace")[-300:] or str(error)
        raise RigError(f"sim's program in {name_of(pod)} did not answer.", evidence=evidence) from error
    return session


def _user_of(pod: Object) -> int | None:
    spec = pod["spec"]
    stated = (holder.get("securityContext", {}).get("runAsUser") for holder in (spec, *spec["containers"]))
    return next(filter(None, stated), None)


def _state(api: KubernetesApi, pod: Object, container: str) -> Object:
    live = api.get(PODS, namespace_of(pod), name_of(pod))
    if live is None:
        return {"terminated": "the pod is gone"}
    statuses = live["status"].get("ephemeralContainerStatuses", ())
    return next((status["state"] for status in statuses if status["name"] == container), {})


def _is_decided(state: Object) -> bool:
    return bool({"running", "terminated"} & state.keys()) or state.get("waiting", {}).get("reason") in _HOPELESS
