"""The ingress controller of a local cluster starts on whichever version of Traefik this machine has."""

from __future__ import annotations

import docker
import requests

from sim.cluster.operators.traefik import traefik_objects
from sim.servers.traefik.entry_points import PING_PATH
from tests.docker.deadlines import DEADLINE_S
from tests.docker.test_servers.conftest import container, image_of


def test_alias_headers_are_deleted_by_each_version_that_has_the_option(engine: docker.DockerClient) -> None:
    (pod,) = traefik_objects("traefik", "traefik", {}, "127.0.0.1")[-1]["spec"]["template"]["spec"]["containers"]
    with container(engine, "traefik", pod["command"], files={"/etc/traefik/dynamic/routes.yaml": ""}) as running:

        def ping() -> str | None:
            try:
                requests.get(f"http://{running.endpoint(8080)}{PING_PATH}", timeout=5).raise_for_status()
            except requests.RequestException as error:
                return str(error)
            return None

        running.wait_ready(ping, DEADLINE_S)
        _, arguments = running.execute("traefik", ("cat", "/proc/1/cmdline"), {})
    assert arguments.startswith("traefik\0")
    assert ("aliasHeadersStrategy=delete" in arguments) is (image_of("traefik").version_tuple >= (3, 7, 12))
