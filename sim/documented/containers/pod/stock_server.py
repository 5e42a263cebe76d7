"""Starts a server as a manifest would: through its image's entrypoint, and without any of sim's settings."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.connection import engine_message
from sim.engine.container.local_container import container_of
from sim.engine.container.one_off_container import run_until_ready
from sim.engine.container.state import OneOffResult
from sim.engine.container.ulimits import ulimits
from sim.engine.images.golden import LABEL_GOLDEN_OF
from sim.engine.images.official import like_official
from sim.errors import RigError
from sim.stacks.control import ContainerManifest
from sim.topology.plan.model import ServerSpec
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker
    from docker.models.containers import Container

_DEADLINE_S = 180.0


@dataclass(frozen=True, slots=True)
class StockContainer:
    """Implements :class:`sim.stacks.control.StockServer`."""

    name: str
    container: Container

    def wait_until_ready(self, probe: Sequence[str]) -> OneOffResult:
        result = run_until_ready(self.container, probe, _DEADLINE_S)
        if result.ready_s is None and result.state.state == "running":
            raise RigError(f"{self.name} was not ready after {_DEADLINE_S:.0f} s.", evidence=self.logs()[-300:])
        return result

    def execute(self, argv: Sequence[str], environment: Mapping[str, str] | None = None) -> tuple[int, str]:
        result = self.container.exec_run(list(argv), environment=dict(environment or {}))
        return int(result.exit_code), result.output.decode(errors="replace")

    def logs(self) -> str:
        return str(self.container.logs().decode(errors="replace"))

    def crash(self) -> None:
        self.container.kill()
        self.container.wait(timeout=_DEADLINE_S)
        self.container.start()


@contextmanager
def stock_server(
    client: docker.DockerClient, server: ServerSpec, manifest: ContainerManifest, stack_labels: Mapping[str, str]
) -> Iterator[StockContainer]:
    """Runs the software of ``server`` for the duration of the block. Raises RigError when the engine refuses."""
    name = f"A stock copy of {server.name}"
    try:
        image = _stock_image(client, server.image)
        container = container_of(client, image.digest, manifest.files, env=dict(manifest.environment))
        container.with_command(list(manifest.args)).with_kwargs(
            labels=dict(stack_labels),
            network=None,
            network_mode="none",
            hostname="localhost",  # without a network, no other name resolves
            security_opt=["no-new-privileges"],
            ulimits=ulimits(client),
        )
        try:
            yield StockContainer(name, container.start().get_wrapped_container())
        finally:
            with suppress(DockerException, RequestException):  # the sweep by label removes what is left
                container.stop()
    except (DockerException, RequestException) as error:
        raise RigError(f"{name} could not be run.", evidence=engine_message(error), next_step="sim doctor") from error


def _stock_image(client: docker.DockerClient, image: ResolvedImage) -> ResolvedImage:
    """Finds the image without sim's initialised data directory, and gives a local build the official entrypoint."""
    labels = client.api.inspect_image(image.digest)["Config"].get("Labels") or {}
    uninitialised = replace(image, digest=labels.get(LABEL_GOLDEN_OF, image.digest))
    return like_official(client, uninitialised, image.documented, say=lambda _: None)
