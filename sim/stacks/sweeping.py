"""Removes everything that carries a stack's label: used by teardown, by the watchdog and by ``sim sweep``."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import docker
from docker.errors import APIError, DockerException, NotFound
from requests.exceptions import RequestException

from sim.clock import SystemClock
from sim.engine import labels
from sim.engine.connection import address_of, connect, no_answer
from sim.engine.container.container_limits import remove_variants
from sim.errors import BadInput, RigError
from sim.stacks.saved import cluster_state, state
from sim.support.waiting import wait_until
from sim.support.wording import counted

QUIET_S = 1.5
"""How long the engine may take to complete a creation whose client has died."""
_DEADLINE_S = 60.0
_PARALLEL_REMOVALS = 8
_POLL_S = 0.2


@dataclass(frozen=True, slots=True)
class Swept:
    """How much was removed."""

    containers: int = 0
    networks: int = 0
    volumes: int = 0

    def __add__(self, other: Swept) -> Swept:
        return Swept(self.containers + other.containers, self.networks + other.networks, self.volumes + other.volumes)

    def __str__(self) -> str:
        counts = {"container": self.containers, "network": self.networks, "volume": self.volumes}
        return ", ".join(counted(count, noun) for noun, count in counts.items())

    @property
    def nothing(self) -> bool:
        return not (self.containers or self.networks or self.volumes)


def _label(stack_id: str) -> dict[str, Any]:
    return {"label": f"{labels.STACK}={stack_id}"}


def stacks_present(client: docker.DockerClient) -> frozenset[str]:
    """Stack ids found on any container, network or volume of this engine."""
    return frozenset(found[labels.STACK] for found in _all_labels(client))


def _all_labels(client: docker.DockerClient) -> list[Mapping[str, str]]:
    everything = {"label": labels.STACK}
    things = (
        *client.api.containers(all=True, filters=everything),
        *client.api.networks(filters=everything),
        *(client.api.volumes(filters=everything)["Volumes"] or ()),
    )
    return [thing["Labels"] for thing in things]


def _state_folders(all_labels: Iterable[Mapping[str, str]]) -> Mapping[str, Path | None]:
    """Stack → the state folder of its owner; None when its labels do not name one."""
    found: dict[str, Path | None] = {}
    for stack_labels in all_labels:
        root = Path(stack_labels[labels.STATE]) if stack_labels.get(labels.STATE) else None
        found[stack_labels[labels.STACK]] = root or found.get(stack_labels[labels.STACK])
    return found


def sweep_once(client: docker.DockerClient, stack_id: str) -> Swept:
    """Remove everything that carries the stack's label now. Ignores what another process has already removed."""
    cluster_state.stop_agent(stack_id)  # it would start a cluster's pods again
    containers = client.api.containers(all=True, filters=_label(stack_id))
    # Servers before the pause containers that own their network namespaces.
    containers.sort(key=lambda c: c["Labels"].get(labels.ROLE) == labels.ROLE_PAUSE)
    with ThreadPoolExecutor(_PARALLEL_REMOVALS) as pool:
        gone = sum(
            pool.map(lambda c: _remove_if_present(client.api.remove_container, c["Id"], v=True, force=True), containers)
        )
        # A node's volume has tens of thousands of files.
        names = [volume["Name"] for volume in client.api.volumes(filters=_label(stack_id))["Volumes"] or ()]
        volumes = sum(pool.map(lambda name: _remove_if_present(client.api.remove_volume, name, force=True), names))
    networks = sum(
        _remove_if_present(client.api.remove_network, n["Id"]) for n in client.api.networks(filters=_label(stack_id))
    )
    remove_variants(client, stack_id)
    return Swept(gone, networks, volumes)


def _remove_if_present(remove: Callable[..., object], name: str, **options: bool) -> int:
    """1 when this call removed it. A conflict means that a removal is in progress; the next round checks again."""
    with suppress(NotFound):
        try:
            remove(name, **options)
        except APIError as error:
            if error.status_code in {403, 404, 409, 500}:
                return 0
            raise
        return 1
    return 0


def sweep(
    client: docker.DockerClient, stack_id: str, *, deadline_s: float = _DEADLINE_S, quiet_s: float = 0.0
) -> Swept:
    """Remove a stack until nothing of it is left, then delete its saved state.

    ``quiet_s``: how long it must stay empty, because the engine may still complete a creation whose client has died.
    Raises RigError naming what is left at the deadline.
    """
    try:
        return _sweep_until_empty(client, stack_id, deadline_s, quiet_s)
    except (DockerException, RequestException) as error:
        raise RigError(
            f"The engine stopped answering while stack {stack_id} was being removed.",
            evidence=str(error)[:300],
            next_step="sim doctor, then sim sweep",
        ) from error


def _sweep_until_empty(client: docker.DockerClient, stack_id: str, deadline_s: float, quiet_s: float) -> Swept:
    total = Swept()
    started_s = time.monotonic()
    empty_since_s: float | None = None
    while True:
        total += sweep_once(client, stack_id)
        now_s = time.monotonic()
        if stack_id in stacks_present(client):
            empty_since_s = None
        else:
            empty_since_s = empty_since_s if empty_since_s is not None else now_s
            if now_s - empty_since_s >= quiet_s:
                state.forget(stack_id)
                return total
        if empty_since_s is None and now_s - started_s > deadline_s:
            left = [c["Names"][0].lstrip("/") for c in client.api.containers(all=True, filters=_label(stack_id))]
            raise RigError(
                f"Stack {stack_id} could not be removed within {deadline_s:.0f} s.",
                evidence=f"still there: {', '.join(left) or 'a network or a volume'}",
                next_step="the same command again, after a restart of the engine if need be",
            )
        time.sleep(_POLL_S)


def remove_bare_pods(client: docker.DockerClient, stack_id: str) -> None:
    """Remove the test pods and their network that a dead sim process left on a kept stack.

    The caller holds the stack's lock. Raises RigError naming what is left at the deadline.
    """
    try:
        wait_until(
            lambda: ", ".join(_remove_bare_pods_once(client, stack_id)) or None,
            f"Removing an earlier run's test pods from stack {stack_id}",
            SystemClock(),
            deadline_s=_DEADLINE_S,
            poll_s=QUIET_S,
            next_step="sim doctor",
        )
    except (DockerException, RequestException) as error:
        raise no_answer(error) from error


def _remove_bare_pods_once(client: docker.DockerClient, stack_id: str) -> list[str]:
    """Remove the test pods and their network as they exist now, and return what it found."""
    found = []
    bare = {"label": [f"{labels.STACK}={stack_id}", f"{labels.ROLE}={labels.ROLE_BARE}"]}
    for container in client.api.containers(all=True, filters=bare):
        found.append(container["Id"][:12])
        _remove_if_present(client.api.remove_container, container["Id"], force=True)
    for network in client.api.networks(filters=_label(stack_id)):
        if network["Name"] == labels.bare_network_name(stack_id):
            found.append(network["Name"])
            _remove_if_present(client.api.remove_network, network["Id"])
    return found


def orphans(client: docker.DockerClient) -> frozenset[str]:
    """Stacks without a running owner that were not kept on purpose. Of another machine's, neither is known."""
    all_labels = _all_labels(client)
    foreign = {found[labels.STACK] for found in all_labels if labels.is_of_another_machine(found)}
    unwanted = (stack_id for stack_id, root in _state_folders(all_labels).items() if not _wanted(stack_id, root))
    return frozenset(unwanted) - foreign


def _wanted(stack_id: str, root: Path | None) -> bool:
    if state.owner_alive(stack_id, root) or cluster_state.is_kept(stack_id, root):
        return True
    try:
        return state.load(stack_id, root).kept
    except BadInput:
        return False


def sweep_all(client: docker.DockerClient, stack_ids: Iterable[str]) -> Swept:
    return sum((sweep(client, stack_id) for stack_id in sorted(stack_ids)), Swept())


def forget_vanished(client: docker.DockerClient) -> None:
    """Delete the saved state of stacks that the engine no longer has and that no process is starting."""
    present, address = stacks_present(client), address_of(client)
    for stack_id in state.folders():
        file = state.engine_file(stack_id)
        is_elsewhere = address and file.exists() and file.read_text() != address.url
        if stack_id not in present and not is_elsewhere and not state.owner_alive(stack_id):
            state.forget(stack_id)


def remove_owned(stack_id: str) -> str:
    """Remove a stack or a cluster that no other process uses; returns how much that was."""
    client = connect()
    with state.ownership(stack_id):
        return str(sweep(client, stack_id))
