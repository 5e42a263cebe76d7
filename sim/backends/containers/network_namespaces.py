"""Finds the network namespaces of a stack's pods and runs programs in them.

A pause container owns each namespace. Root on the engine's own host enters it directly (about 5 ms); otherwise the
engine starts a container of the tools image that joins it (about 0.3 s).
"""

from __future__ import annotations

import io
import os
import shutil
import subprocess
import tarfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import docker
from docker.errors import DockerException, NotFound
from requests.exceptions import RequestException

from sim.backends.containers import labels
from sim.backends.containers.engine import no_answer
from sim.backends.containers.prober import ChildProcessConnection, ContainerConnection, Prober, start
from sim.backends.containers.state import state_root
from sim.errors import RigError

_PROC = Path("/proc")
_DEADLINE_S = 60
_STDIN_FILE = "stdin"
# The engine returns a finished container's whole output, but its input must be a file.
_WITH_INPUT = ("/bin/sh", "-c", f'exec "$@" < /{_STDIN_FILE}', "sh")
_SEARCH = "/usr/sbin:/sbin"


@dataclass(frozen=True, slots=True)
class PauseContainer:
    """A pause container and its process id."""

    container: str
    pid: int

    @property
    def seen_here(self) -> bool:
        return is_process_of(self.container, self.pid)


def is_process_of(container: str, pid: int) -> bool:
    """Whether the process id belongs to this container on this machine. A remote engine's ids do not."""
    try:
        return container in (_PROC / str(pid) / "cgroup").read_text()
    except OSError:
        return False


class NetworkNamespaces:
    """Namespaces by server name.

    ``tools_image`` is used where this process may not enter a namespace itself. ``holder`` returns the name of the
    container that owns a server's network namespace.
    """

    def __init__(
        self, client: docker.DockerClient, stack_id: str, tools_image: str, holder: Callable[[str], str]
    ) -> None:
        self._holder_name = holder
        self._client = client
        self._stack_id = stack_id
        self._tools_image = tools_image
        self._holders: dict[str, PauseContainer] = {}

    def pid(self, server: str) -> int:
        """Process id of the pause container, which lives as long as the pod. Raises RigError when there is none."""
        return self._holder(server).pid

    def _holder(self, server: str) -> PauseContainer:
        if server not in self._holders:
            name = self._holder_name(server)
            try:
                inspected = self._client.api.inspect_container(name)
            except NotFound as error:
                raise RigError(f"{server} has no pod.", evidence=str(error)[:200], next_step="sim status") from error
            except (DockerException, RequestException) as error:
                raise no_answer(error) from error
            pid = int(inspected["State"]["Pid"])
            if not pid:
                raise RigError(
                    f"The pod of {server} has ended; its network namespace is gone.",
                    evidence=f"pause container {inspected['State']['Status']}",
                    next_step=f"sim up --stack {self._stack_id}",
                )
            self._holders[server] = PauseContainer(str(inspected["Id"]), pid)
        return self._holders[server]

    def forget(self, servers: Iterable[str]) -> None:
        """Drop the cached containers of removed pods; new pods may reuse the names."""
        for server in servers:
            self._holders.pop(server, None)

    def enterable(self, server: str) -> bool:
        """Whether this process can enter the namespace itself: it needs root, on the engine's machine."""
        return os.geteuid() == 0 and self._holder(server).seen_here

    def run(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Run a program in the server's network namespace: (exit code, combined output); see ``Control.in_network``."""
        path = f"{os.environ.get('PATH', '')}:{_SEARCH}"
        program, nsenter = shutil.which(argv[0], path=path), shutil.which("nsenter", path=path)
        if program is not None and nsenter is not None and self.enterable(server):
            return self._entered(server, [nsenter, "-t", str(self.pid(server)), "-n", program, *argv[1:]], stdin)
        return self.start_container(server, argv, stdin)

    def prober(self, pods: Mapping[str, str]) -> Prober:
        """Start a prober in the namespaces of ``pods`` (the prober's name for each → server)."""
        pids = {name: self.pid(server) for name, server in pods.items()}
        if os.geteuid() == 0 and all(self._holder(server).seen_here for server in pods.values()):
            return start(ChildProcessConnection(), pids)
        return start(ContainerConnection(self._client, self._tools(), self._marks()), pids)

    def _entered(self, server: str, command: Sequence[str], stdin: str) -> tuple[int, str]:
        try:
            done = subprocess.run(
                command,
                input=stdin,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                errors="replace",
                timeout=_DEADLINE_S,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise RigError(
                f"No command could be run in the network namespace of {server}.", evidence=str(error)[:300]
            ) from error
        return done.returncode, done.stdout

    def _tools(self) -> str:
        if not self._tools_image:
            raise RigError(
                "The pods' networks cannot be entered from here.",
                evidence="the stack was started without the tools image",
                next_step="run as root on the engine's host, or start the stack again: sim down, then sim up",
            )
        return self._tools_image

    def _marks(self) -> dict[str, str]:
        return {labels.STACK: self._stack_id, labels.STATE: str(state_root())}

    def _joining(self, server: str) -> tuple[dict[str, object], Sequence[str]]:
        """How a container gets into the pod's network: its options, and the words before its command."""
        return {"network_mode": f"container:{self._holder_name(server)}", "cap_add": ["NET_ADMIN", "NET_RAW"]}, ()

    def start_container(self, server: str, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Run a container of the tools image in the pod's network until it exits: (exit code, output)."""
        api, (joining, prefix) = self._client.api, self._joining(server)
        options, argv = api.create_host_config(cap_drop=["ALL"], **joining), (*prefix, *argv)
        stack_labels = {**self._marks(), labels.SERVER: server}
        try:
            made = api.create_container(
                self._tools(), [*_WITH_INPUT, *argv], user="root", host_config=options, labels=stack_labels
            )["Id"]
            try:
                api.put_archive(made, "/", _archived(stdin))
                api.start(made)
                code = int(api.wait(made, timeout=_DEADLINE_S)["StatusCode"])
                output: bytes = api.logs(made)
            finally:
                with suppress(DockerException, RequestException):  # the sweep by label removes what is left
                    api.remove_container(made, force=True)
        except (DockerException, RequestException) as error:
            raise RigError(
                f"No command could be run in the network namespace of {server}.",
                evidence=str(error)[:300],
                next_step="sim doctor",
            ) from error
        return code, output.decode(errors="replace")


def _archived(text: str) -> bytes:
    held = io.BytesIO()
    with tarfile.open(fileobj=held, mode="w") as tar:
        data = text.encode()
        info = tarfile.TarInfo(_STDIN_FILE)
        info.size = len(data)
        tar.addfile(info, io.BytesIO(data))
    return held.getvalue()
