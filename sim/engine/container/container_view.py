"""Reads from a server's container (state, logs, commands), whether sim or Compose created it."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from docker.errors import DockerException
from docker.models.containers import Container

from sim.engine.connection import engine_message
from sim.engine.container.exec_stream import stream_command
from sim.engine.container.state import ServerState
from sim.engine.host_channels import Channel, open_socket
from sim.engine.output import log_lines
from sim.errors import RigError, Unreachable

_NANO = 1_000_000_000


class ContainerView(ABC):
    """Every ``server`` argument is a server name from the plan."""

    @abstractmethod
    def _container(self, server: str) -> Container:
        """Raises Unreachable when there is no container, RigError when the engine does not answer."""

    def state(self, server: str) -> ServerState:
        try:
            attributes = self._container(server).attrs
        except Unreachable:
            return ServerState("missing")
        status, host = attributes["State"], attributes["HostConfig"]
        return ServerState(
            state=status["Status"],
            exit_code=status["ExitCode"] if status["Status"] == "exited" else None,
            oom_killed=bool(status["OOMKilled"]),
            started_at=status["StartedAt"],
            pid=int(status["Pid"]),
            memory_limit_bytes=int(host["Memory"]),
            cpu_limit_cores=host["NanoCpus"] / _NANO,
            command=tuple(attributes["Config"]["Cmd"] or ()),
            image_digest=attributes["Image"],
        )

    def execute(
        self, server: str, argv: Sequence[str], environment: Mapping[str, str] | None = None
    ) -> tuple[int, str]:
        """Run a command in the server's container; returns (exit code, combined standard output and error)."""
        try:
            result = self._container(server).exec_run(list(argv), environment=dict(environment or {}))
        except (DockerException, OSError) as error:
            raise Unreachable(f"{server} cannot run a command now.", evidence=engine_message(error)) from error
        return int(result.exit_code), result.output.decode(errors="replace")

    def stream(
        self, server: str, argv: Sequence[str], environment: Mapping[str, str], stdin: Iterable[bytes] = ()
    ) -> Iterator[bytes]:
        """As :class:`sim.servers.endpoint.ExecStream`."""
        container = self._container(server)
        return stream_command(container.client, str(container.name), argv, environment, stdin)

    def local_socket(self, server: str, path: str) -> Channel | None:
        """Connects to a Unix socket in the container. Not while that is paused: it would accept and never answer."""
        container = self._container(server)
        state = container.attrs["State"]
        return None if state["Paused"] else open_socket(container.client, str(container.id), int(state["Pid"]), path)

    def environment(self, server: str) -> tuple[str, ...]:
        """Names only: the values contain secrets."""
        given = self._container(server).attrs["Config"]["Env"] or ()
        return tuple(sorted(entry.partition("=")[0] for entry in given))

    def exposed(self, server: str, values: Mapping[str, str]) -> tuple[str, ...]:
        """The names of those values that appear in the container's environment or command line."""
        given = self._container(server).attrs["Config"]
        texts = [*(given["Env"] or ()), *(given["Entrypoint"] or ()), *(given["Cmd"] or ())]
        return tuple(sorted(name for name, value in values.items() if any(value in text for text in texts)))

    def resolve(self, server: str, name: str) -> tuple[str, ...]:
        code, output = self.execute(server, ("getent", "ahostsv4", name))
        if code not in {0, 2}:
            raise RigError(f"{server} cannot resolve names.", evidence=output[-300:])
        return tuple(sorted({line.split()[0] for line in output.splitlines() if line.strip()}))

    def _log(self, server: str, **options: Any) -> bytes:
        raw: bytes = self._container(server).logs(**options)
        return raw

    def logs(self, server: str, tail: int | str = "all") -> str:
        try:
            raw = self._log(server, tail=tail)
        except Unreachable as error:
            return str(error)
        return raw.decode(errors="replace")

    def log_stream(
        self,
        server: str,
        *,
        since_s: float | None = None,
        until_s: float | None = None,
        tail: int | None = None,
        follow: bool = False,
    ) -> Iterator[bytes]:
        """The log in chunks as the engine returns them, each line with its timestamp.

        ``since_s`` and ``until_s`` are Unix times.
        """
        try:
            pieces: Iterator[bytes] = self._container(server).logs(
                stream=True,
                timestamps=True,
                follow=follow,
                since=since_s,
                until=until_s,
                tail="all" if tail is None else tail,
            )
            yield from pieces
        except (DockerException, OSError) as error:
            raise Unreachable(f"The log of {server} cannot be read.", evidence=str(error)[:500]) from error

    def log_lines_since(self, server: str, since_s: float) -> Sequence[tuple[float, str]]:
        began_s = time.time() - time.monotonic()
        raw = self._log(server, timestamps=True, since=began_s + since_s)
        return log_lines.parse_log(raw.decode(errors="replace"), began_s)
