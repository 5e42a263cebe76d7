"""Runs an empty database server beside the stack's own, to restore a backup into: no network, removed afterwards."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.clock import SystemClock
from sim.documented.containers.data.log_reader import log_reader
from sim.documented.servers.mysql.backup.dumping import MySqlDumpClient
from sim.engine.connection import engine_message
from sim.engine.container.exec_stream import stream_command
from sim.engine.container.ulimits import ulimits
from sim.errors import RigError, SimError
from sim.support.waiting import wait_until
from sim.topology.plan.model import ServerSpec

if TYPE_CHECKING:
    import docker
    from docker.models.containers import Container

_DEADLINE_S = 90.0
_INIT_FILE = "--init-file="
"""It creates the server's database and accounts; a spare one keeps the image's root without a password."""


@contextmanager
def spare_database(
    client: docker.DockerClient, server: ServerSpec, stack_labels: Mapping[str, str]
) -> Iterator[MySqlDumpClient]:
    """A server like ``server``. Raises RigError when it does not start."""
    name = f"spare {server.name}"
    container: Container | None = None
    try:
        container = client.containers.run(
            server.image.reference,
            [word for word in server.command if not word.startswith(_INIT_FILE)],
            detach=True,
            network_mode="none",
            labels=dict(stack_labels),
            security_opt=["no-new-privileges"],
            ulimits=ulimits(client),
        )
        spare = _dump_client(client, container, name)
        spare.log_reader = partial(log_reader, client, stack_labels)
        wait_until(lambda: _problem(spare), f"{name} ready", SystemClock(), deadline_s=_DEADLINE_S)
        yield spare
    except (DockerException, RequestException) as error:
        raise RigError(
            f"{name} could not be started.", evidence=engine_message(error), next_step="sim doctor"
        ) from error
    finally:
        if container is not None:
            with suppress(DockerException, RequestException):
                container.remove(force=True, v=True)


def _dump_client(client: docker.DockerClient, container: Container, name: str) -> MySqlDumpClient:
    def execute(_server: str, argv: Sequence[str], environment: Mapping[str, str]) -> tuple[int, str]:
        result = container.exec_run(list(argv), environment=dict(environment))
        return int(result.exit_code), result.output.decode(errors="replace")

    def stream(
        _server: str, argv: Sequence[str], environment: Mapping[str, str], stdin: Iterable[bytes] = ()
    ) -> Iterator[bytes]:
        return stream_command(client, str(container.name), argv, environment, stdin)

    return MySqlDumpClient(name, "", execute, stream)


def _problem(spare: MySqlDumpClient) -> str | None:
    try:
        spare.now_s()
    except SimError as error:
        return str(error)
    return None
