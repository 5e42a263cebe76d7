"""Stops a pod as Kubernetes does: the image's stop signal first, SIGKILL when the grace period is over."""

from __future__ import annotations

from http import HTTPStatus

from docker.errors import APIError
from docker.models.containers import Container
from requests.exceptions import ConnectionError as Dropped
from requests.exceptions import ReadTimeout

from sim.errors import RigError
from sim.topology.plan.model import ServerSpec

LONGEST_WAIT_S = 300.0
"""The longest that sim waits. A pod's grace period may be longer: RabbitMQ's cluster operator gives a node a week."""


def terminate(container: Container, server: ServerSpec, patience_s: float = LONGEST_WAIT_S) -> None:
    """Return when the container has exited.

    Raises RigError when its grace period is longer than ``patience_s`` and it has not exited by then.
    """
    if server.stop_grace_s <= patience_s:
        container.stop(timeout=round(server.stop_grace_s))
        return
    try:
        container.kill(signal=container.attrs["Config"].get("StopSignal") or "SIGTERM")
        container.wait(timeout=patience_s)
    except APIError as error:
        if error.status_code != HTTPStatus.CONFLICT:  # the container had already exited
            raise
    except (ReadTimeout, Dropped) as error:
        raise RigError(
            f"{server.name} has not exited {patience_s:g} s after its stop signal.",
            evidence=f"Kubernetes would wait {server.stop_grace_s:g} s before it kills the pod",
            next_step=f"sim logs {server.name}",
        ) from error
