"""SIGKILL for a container, through the API alone and without any capability."""

from __future__ import annotations

import json
import time
from contextlib import closing

from sim.cluster.api import KubernetesApi
from sim.cluster.probing.containers import NOBODY, restricted_context, run_in_pod
from sim.cluster.resources import Object, name_of
from sim.errors import RigError

_MODULES = ("sim.cluster.probing.in_pod.crash",)
_ENDS_S = 30.0


def kill(api: KubernetesApi, pod: Object, container: str, image: str) -> float:
    """Returns once the container has ended: how long ago it was killed. Raises SimError."""
    spec = pod["spec"]
    if spec.get("hostPID") or spec.get("shareProcessNamespace"):
        raise RigError(f"{name_of(pod)} is not killed: its container shares its processes with others.")
    own = next(
        declared for declared in (*spec["containers"], *spec.get("initContainers", ())) if declared["name"] == container
    )
    stated = spec.get("securityContext", {}) | own.get("securityContext", {})
    owner = [stated.get("runAsUser", NOBODY), stated.get("runAsGroup", NOBODY)]
    # Only the process's own user may end it, and an image or its entrypoint may have chosen that.
    for _ in range(2):
        settings = {"targetContainerName": container, "securityContext": restricted_context(*owner)}
        with closing(run_in_pod(api, pod, image, _MODULES, settings)) as session:
            try:
                found = json.loads(session.receive())
                if not found["shares"]:
                    raise RigError("This cluster's runtime does not let a container see another's processes.")
                if found["owner"] == owner:
                    began_s = time.monotonic()
                    session.send(b"\n")
                    session.receive(_ENDS_S)
                    if session.errors:
                        raise OSError(session.errors.decode(errors="replace").strip().rpartition("\n")[2])  # noqa: TRY301
                    return time.monotonic() - began_s
            except (OSError, ValueError) as error:
                raise RigError(f"{name_of(pod)} was not seen to end.", evidence=str(error)[:300]) from error
        owner = found["owner"]
    raise RigError(f"{name_of(pod)} is not killed: its process keeps changing its user.")
