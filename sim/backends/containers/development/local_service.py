"""Replaces a service with a program on this machine, which answers under the service's name on the pod network."""

from __future__ import annotations

import fcntl
import secrets
import socket
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.backends.containers import labels, pod_relay
from sim.backends.containers.development.guard import start_guard
from sim.backends.containers.development.tunnels import open_tunnels
from sim.backends.containers.engine import engine_message
from sim.backends.containers.pod.pod_containers import PodContainers
from sim.backends.containers.saved import active_faults, state
from sim.backends.containers.stack import LiveStack, pod_settings
from sim.backends.undo import ActiveFault, UndoStep
from sim.errors import EXIT_UNKNOWN, BadInput, RigError
from sim.support.pipes import close_pipes
from sim.support.waiting import poll
from sim.topology.plan.model import LOOPBACK, ServerSpec

_LOCK_TIMEOUT_S = 120.0
_HEAL = f'for _ in $(seq 60); do "$@"; [ $? = {EXIT_UNKNOWN} ] || break; sleep 5; done'
"""Tries again while another sim process has the stack."""


@dataclass(frozen=True, slots=True)
class Place:
    """What a local program needs to stand in for pods. ``port`` is where it is to listen; None for a worker."""

    variables: Mapping[str, str]
    port: int | None
    take_over: Callable[[], AbstractContextManager[object]] = nullcontext
    """What is left to do once it listens."""


def free_port(wish: int = 0) -> int:
    with suppress(OSError), socket.create_server((LOOPBACK, wish)):
        if wish:
            return wish
    with socket.create_server((LOOPBACK, 0)) as listening:
        return int(listening.getsockname()[1])


def relay_command(verb: str, token: str, *ports: int) -> tuple[str, ...]:
    return ("python3", "-I", "-c", Path(pod_relay.__file__).read_text(), verb, token, *map(str, ports))


@contextmanager
def reserved(stack: LiveStack, pods: Sequence[ServerSpec]) -> Iterator[None]:
    """Admits one ``sim dev`` for these pods, and heals them if it is killed. Raises BadInput for a second."""
    names = [pod.name for pod in pods]
    with (state.folder(stack.id) / f"dev-{pods[0].app}.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise BadInput(
                f"Another sim dev stands in for {pods[0].app}, or is still restoring its pods.",
                next_step="end it with Ctrl-C in its terminal",
            ) from None
        for name in names:  # a reboot ends the guard, too
            _restore(stack, name)
        # The guard inherits the lock, so that it cannot heal the pods under the next sim dev.
        heal = (sys.executable, "-P", "-m", "sim", "fault", "heal", "--stack", stack.id, *names)
        guard = start_guard(_HEAL, *heal, inherited=[lock.fileno()])
        try:
            yield
        finally:
            if not any(active_faults.is_replaced(stack.id, name) for name in names):
                guard.communicate(b"\n")
            close_pipes(guard)


@contextmanager
def replaced(
    stack: LiveStack, pods: Sequence[str], undo: Sequence[UndoStep], replace: Callable[[], None]
) -> Iterator[None]:
    """Calls ``replace``, and undoes it after the block. The steps are stored, so that any sim process can do that."""
    now = datetime.now(UTC).isoformat(timespec="microseconds")
    were_ready = [pod for pod in pods if stack.engine.ready(pod)]
    try:
        with _owning(stack):
            stack.engine.record_fault(ActiveFault(active_faults.DEV, tuple(pods), tuple(undo), now, by_hand=True))
            replace()
        yield
    finally:
        if _restore(stack, pods[0]):
            for pod in were_ready:
                stack.wait_ready(pod)


def _restore(stack: LiveStack, pod: str) -> bool:
    """False if there is nothing to undo: another command has done it, or has removed the stack."""
    if not active_faults.is_replaced(stack.id, pod):
        return False
    with _owning(stack):
        return bool(active_faults.heal(stack.id, stack.engine, partial(active_faults.replaces, pod)))


def _owning(stack: LiveStack) -> ExitStack:
    """Waits for the stack's lock, which the ``sim dev`` of another service may have for a moment."""
    held = ExitStack()

    def take() -> bool:
        held.enter_context(state.ownership(stack.id))
        return True

    poll(take, stack.clock, deadline_s=_LOCK_TIMEOUT_S, retry=RigError)
    return held


@contextmanager
def in_place_of(stack: LiveStack, servers: Sequence[ServerSpec], port: int) -> Iterator[None]:
    """In the block, clients of these documented services reach ``port`` of this machine."""
    token = secrets.token_hex(16)
    with ExitStack() as undo:
        for server in servers:
            inside = server.port("http").number
            steps = (
                UndoStep("network", server.name, relay_command("end", token, inside)),
                UndoStep("start", server.name),
            )
            undo.enter_context(replaced(stack, [server.name], steps, partial(stack.engine.stop, server.name)))
            _start_relay(stack, server, relay_command("serve", token, inside))
            undo.enter_context(open_tunnels(partial(stack.engine.endpoint, server.name, "http"), token, {inside: port}))
        yield


def _start_relay(stack: LiveStack, server: ServerSpec, command: tuple[str, ...]) -> None:
    """Start the relay in a container of the tools image that shares the pod's network; removed when the relay ends."""
    api, image = stack.engine.client.api, stack.plan.tools_image
    if image is None:
        raise RigError("This stack has no tools image: an earlier sim started it.", next_step="sim down, then sim up")
    options = api.create_host_config(
        network_mode=f"container:{labels.pause_name(stack.id, server.name)}", cap_drop=["ALL"], auto_remove=True
    )
    stack_labels = PodContainers(stack.engine.client, pod_settings(stack.saved)).stack_labels(server)
    try:
        api.start(api.create_container(image.reference, list(command), host_config=options, labels=stack_labels)["Id"])
    except (DockerException, RequestException) as error:
        raise RigError(
            f"The relay that replaces {server.name} could not be started.", evidence=engine_message(error)
        ) from error
