"""Starts a control plane without nodes and without a network: etcd and the API server, and controllers on request."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.clock import SystemClock
from sim.cluster.api import KubernetesApi
from sim.cluster.cluster import Cluster
from sim.cluster.control_plane.certificates import write_credentials
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.control_plane.prerequisites import COMPONENT, cluster_images, free_api_port, require_fit_engine
from sim.cluster.control_plane.programs import API_SERVER, ETCD
from sim.cluster.inspection.readiness import api_unready
from sim.engine.connection import engine_message
from sim.engine.images.ensure import resolve_present
from sim.errors import RigError
from sim.stacks.owning import watched_ownership
from sim.stacks.sweeping import sweep
from sim.support.waiting import wait_until

if TYPE_CHECKING:
    import docker

_PROGRAMS = (ETCD, API_SERVER)
_READY_DEADLINE_S = 240.0
_POLL_S = 0.2


@contextmanager
def bare_api_server(client: docker.DockerClient, build: Callable[[str], None] | None = None) -> Iterator[KubernetesApi]:
    """Starts an API server without controllers. See ``bare_control_plane``."""
    with bare_control_plane(client, build) as (api, _):
        yield api


@contextmanager
def bare_control_plane(
    client: docker.DockerClient, build: Callable[[str], None] | None, controllers: Sequence[str] = ()
) -> Iterator[tuple[KubernetesApi, ControlPlane]]:
    """Starts an API server without nodes. The caller starts the ``controllers``.

    It is removed on leaving the block, and by the watchdog if this process dies. Raises RigError. A missing image is
    built only if ``build`` is given, which receives the progress.
    """
    name = f"dry-run-{secrets.token_hex(3)}"
    try:
        require_fit_engine(client)
        present = resolve_present((COMPONENT,), client=client)
        if not present and build is None:
            raise RigError("The control plane's image is not present.", next_step="--server builds it")
        if build:  # without the tools, sim cannot find out how to reach a port
            present = cluster_images(client, build, (COMPONENT, "network-tools"))
        with watched_ownership(client, name) as watchdog:
            try:
                cluster = Cluster(
                    id=name,
                    subnet="",
                    api_port=free_api_port(),
                    nodes={},
                    topology="",
                    pause_image="",
                    tools_image="",
                    control_plane_image=present[COMPONENT].reference,
                )
                yield _start(client, cluster, controllers)
            finally:
                sweep(client, name)
                watchdog.release()
    except (DockerException, RequestException) as error:
        evidence = engine_message(error)
        raise RigError("The engine could not run an API server.", evidence=evidence, next_step="sim doctor") from error


def _start(
    client: docker.DockerClient, cluster: Cluster, controllers: Sequence[str]
) -> tuple[KubernetesApi, ControlPlane]:
    write_credentials(cluster)
    plane = ControlPlane(client, cluster)
    api = KubernetesApi(cluster.context)
    plane.create((*_PROGRAMS, *controllers))
    plane.start(_PROGRAMS)

    def unready() -> str | None:
        plane.require_not_exited(_PROGRAMS)
        return api_unready(api)

    what = "The API server is ready"
    wait_until(unready, what, SystemClock(), deadline_s=_READY_DEADLINE_S, poll_s=_POLL_S, next_step="sim doctor")
    return api, plane
