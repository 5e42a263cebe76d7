"""The node's calls to the container engine. The expensive ones take turns, so that many pods do not starve it."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from http import HTTPStatus

import docker
from docker.errors import APIError, DockerException

from sim.backends.containers import labels
from sim.backends.containers.engine import engine_message
from sim.backends.kubernetes import naming
from sim.backends.kubernetes.resources import Object
from sim.errors import RigError, SimError

_AT_ONCE = 4
_RETRY_S = 1.0
_log = logging.getLogger(__name__)


@contextmanager
def engine_call(what: str, *harmless: HTTPStatus) -> Iterator[None]:
    """Turns the engine's errors into RigError, and ignores answers with a ``harmless`` status."""
    try:
        yield
    except (DockerException, OSError) as error:
        if not (isinstance(error, APIError) and error.status_code in harmless):
            raise RigError(f"The engine did not {what}.", evidence=engine_message(error)) from error


class Engine:
    """Sees only what belongs to one cluster. Raises RigError."""

    def __init__(self, client: docker.DockerClient, cluster_id: str) -> None:
        self.api = client.api
        self._own = f"{labels.STACK}={cluster_id}"
        self._turns = threading.Semaphore(_AT_ONCE)

    def containers(self, pod_uid: str = "") -> list[Object]:
        """Short descriptions of the containers of one pod, or of all pods."""
        label = f"{naming.POD_UID}={pod_uid}" if pod_uid else naming.POD_UID
        with engine_call("list containers"):
            return list(self.api.containers(all=True, filters={"label": [self._own, label]}))

    def inspect(self, container: str) -> Object | None:
        with engine_call("describe a container", HTTPStatus.NOT_FOUND):
            return dict(self.api.inspect_container(container))
        return None

    def image(self, reference: str) -> Object | None:
        with engine_call(f"describe the image {reference}", HTTPStatus.NOT_FOUND, HTTPStatus.BAD_REQUEST):
            return dict(self.api.inspect_image(reference))
        return None

    def run(self, name: str, options: Object) -> Object:
        """Creates and starts a container, and describes it. When its program cannot start, the description says why."""
        with self._turns, engine_call("create the container"):
            container = self.api.create_container_from_config(options, name)["Id"]
            try:
                self.api.start(container)
            except APIError:
                if not self.api.inspect_container(container)["State"]["Error"]:
                    raise
            return dict(self.api.inspect_container(container))

    def signal(self, container: str, signal: str) -> None:
        with engine_call(f"send {signal}", HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT):
            self.api.kill(container, signal)

    def rename(self, container: str, name: str) -> None:
        with engine_call("rename a container", HTTPStatus.NOT_FOUND):
            self.api.rename(container, name)

    def remove(self, container: str) -> None:
        with self._turns, engine_call("remove a container", HTTPStatus.NOT_FOUND):
            self.api.remove_container(container, force=True, v=True)

    def volumes(self, label: str) -> list[Object]:
        with engine_call("list volumes"):
            return list(self.api.volumes(filters={"label": [self._own, label]})["Volumes"] or ())

    def create_volume(self, name: str, volume_labels: Mapping[str, str], options: Mapping[str, str]) -> str:
        """Returns its path on the engine's machine. A volume that exists stays as it is."""
        with engine_call("create a volume"):
            return str(self.api.create_volume(name, "local", dict(options), dict(volume_labels))["Mountpoint"])

    def remove_volume(self, name: str) -> None:
        with engine_call(f"remove the volume {name}", HTTPStatus.NOT_FOUND):
            self.api.remove_volume(name)

    def follow_exits(self, exited: Callable[[str | None], None], stopping: threading.Event) -> None:
        """Calls ``exited`` with the pod's uid whenever a container ends; with None when some may have been missed."""
        filters = {"type": "container", "event": "die", "label": [self._own, naming.POD_UID]}
        while not stopping.is_set():
            try:
                with engine_call("report events"):
                    events = self.api.events(filters=filters, decode=True)
                    exited(None)
                    for event in events:
                        exited(event["Actor"]["Attributes"][naming.POD_UID])
            except (SimError, ValueError) as error:
                _log.warning("%s", error)
            stopping.wait(_RETRY_S)
