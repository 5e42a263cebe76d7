"""Starts containers as sim does, for ``sim doctor``: an engine may answer, and yet run none of them."""

from __future__ import annotations

import json
import tarfile
from contextlib import ExitStack

import docker
from docker.errors import DockerException

from sim.engine.connection import engine_message
from sim.engine.container.ulimits import ulimits
from sim.engine.doctor.doctor_checks import Check, Level
from sim.engine.host_helper import helper_image, host_helper
from sim.engine.images.leftovers import task_labels
from sim.engine.on_host import machine
from sim.engine.tunnel.route import open_route
from sim.errors import RigError

_NAME = "containers"
_TIMEOUT_S = 60
_SNAP_ADVICE = "if this is Ubuntu's Docker snap, which cannot set no-new-privileges, replace it with docker.io from apt"
_HELPER_ADVICE = (
    "let containers share the host's namespaces; Docker Desktop's Enhanced Container Isolation forbids that"
)


def try_containers(client: docker.DockerClient) -> Check:
    try:
        image = helper_image(client)
        code, output = _run_confined(client, image)
    except (DockerException, OSError) as error:
        code, output = 1, engine_message(error)
    if code:
        # Without an image the trial needs docker-init, which sim itself does not.
        level = Level.WARNING if "docker-init" in output and "not permitted" not in output else Level.PROBLEM
        return Check(_NAME, level, f"one did not run: {output.strip()[-200:]}", _SNAP_ADVICE)
    try:
        if image:
            host_helper(client).call(machine.load)
    except RigError as error:
        return Check(_NAME, Level.PROBLEM, f"{error.what} {error.evidence}", _HELPER_ADVICE)
    return Check(_NAME, Level.OK, "one ran with a server's restrictions")


def try_published_port(client: docker.DockerClient) -> Check:
    name = "published ports"
    try:
        if helper_image(client) is None:
            return Check(name, Level.OK, "not checked before the images are built")
        route = open_route(client)
    except (RigError, OSError) as error:
        found = f"{error.what} {error.evidence}" if isinstance(error, RigError) else engine_message(error)
        return Check(name, Level.PROBLEM, found, "let the engine publish ports of its default bridge on 127.0.0.1")
    if not route.was_tried:
        return Check(name, Level.WARNING, "not checked without a default bridge", "run sim on the engine's machine")
    way = "through a tunnel in the engine's API" if route.is_tunnelled else "directly"
    return Check(name, Level.OK, f"reached {way}; pods see {route.source_address or 'their gateway'} as the source")


def _run_confined(client: docker.DockerClient, image: str | None) -> tuple[int, str]:
    """Returns the exit code and the output. Before sim has images, it runs the engine's init in an empty one."""
    with ExitStack() as undo:
        container = client.containers.create(
            image or _empty_image(client, undo),
            ["true"] if image else ["/sbin/docker-init", "--version"],
            init=not image,
            user="65534",
            network_mode="none",
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            mem_limit="64m",
            ulimits=ulimits(client),
            log_config={"type": "json-file"},
            labels=task_labels("doctor"),
        )
        undo.callback(container.remove, force=True)
        container.start()
        return int(container.wait(timeout=_TIMEOUT_S)["StatusCode"]), container.logs().decode(errors="replace")


def _empty_image(client: docker.DockerClient, undo: ExitStack) -> str:
    answer = json.loads(client.api.import_image_from_data(bytes(tarfile.RECORDSIZE)).splitlines()[-1])
    if "error" in answer:
        raise DockerException(answer["error"])
    undo.callback(client.api.remove_image, answer["status"])
    return str(answer["status"])
