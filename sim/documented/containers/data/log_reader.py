"""A container with ``mysqlbinlog``, for servers whose image lacks it, as the official one of MySQL 8.0 does."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.connection import engine_message
from sim.engine.container.exec_stream import stream_command
from sim.errors import RigError
from sim.servers.mysql.dump_session import Run

if TYPE_CHECKING:
    import docker

_COMPONENT = "mysqlbinlog"


@contextmanager
def log_reader(
    client: docker.DockerClient, stack_labels: Mapping[str, str], say: Callable[[str], None] = lambda _: None
) -> Iterator[Run]:
    """Without a network. Its one process waits for our end of its input, so it is gone even if we are killed."""
    from sim.engine.images.ensure import ensure_images  # noqa: PLC0415 - that module imports this package

    image = ensure_images([_COMPONENT], say=say, client=client)[_COMPONENT]
    container = ""
    try:
        container = client.api.create_container(
            image.reference,
            entrypoint=["cat"],
            stdin_open=True,
            labels=dict(stack_labels),
            host_config=client.api.create_host_config(
                auto_remove=True, network_mode="none", cap_drop=["ALL"], security_opt=["no-new-privileges"]
            ),
        )["Id"]
        with closing(client.api.attach_socket(container, {"stdin": 1, "stream": 1})):
            client.api.start(container)
            yield lambda argv, stdin: stream_command(client, container, argv, {}, stdin)
    except (DockerException, RequestException) as error:
        raise RigError(
            "The container for mysqlbinlog could not be started.",
            evidence=engine_message(error),
            next_step="sim doctor",
        ) from error
    finally:
        if container:
            with suppress(DockerException, RequestException):
                client.api.remove_container(container, force=True, v=True)
