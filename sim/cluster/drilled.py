"""What ``sim verify`` needs of a cluster beyond the Kubernetes API. Its steps do not know who made it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from sim.cluster.capabilities import (
    Activity,
    Capabilities,
)
from sim.cluster.permissions import Disruption
from sim.cluster.resources import NODES, Object, Resource, name_of, namespace_of, uid_of
from sim.engine.host_channels import Channel
from sim.engine.host_facts import HostLoad
from sim.engine.images.reference import repository_of, short_reference
from sim.errors import Refused
from sim.servers.endpoint import Endpoint
from sim.stacks.effects import Effect
from sim.verdict import Fidelity

if TYPE_CHECKING:
    from sim.cluster.api import KubernetesApi
    from sim.cluster.inspection.written_files import FileReader
    from sim.cluster.nodes.attempts import NodeAttempts
    from sim.cluster.nodes.pods import ControlGroup
    from sim.cluster.processes import ProcessReader
    from sim.stacks.power_loss import Canary
    from sim.support.contention import Meter

CORDONED = "sim.local/cordoned"
ON_ANY_NODES = "sim.local/on-any-nodes"
"""An annotation of a ReadWriteOnce PVC on sim's own cluster: several nodes may mount its volume at a time."""


@dataclass(frozen=True, slots=True)
class Provided:
    """What runs for an image reference. ``software`` and ``version`` are empty for the very image that was named."""

    fidelity: Fidelity = Fidelity.DOCUMENTED
    software: str = ""
    version: str = ""
    reason: str = ""
    content: str = field(default="", compare=False)
    """Differs between two builds under one tag."""


Work = Activity | Disruption


@dataclass(frozen=True, slots=True)
class Undo:
    """A JSON patch that takes a fault back. Its tests make it fail where somebody has changed the same thing since."""

    what: str
    path: str
    patch: Sequence[Object]


@dataclass(frozen=True, slots=True)
class KeptCluster:
    """A cluster that stays after the verification. ``folder`` has its state, for the next run."""

    id: str
    folder: Path


class VolatileDisks(Protocol):
    """Disks that can lose power, for the PVCs of some pods. The methods are called in this order."""

    def move_onto_disks(self) -> None:
        """Restarts the containers with their volumes on the disks. Raises NoDiskError before it has touched a pod."""
        ...

    def sync(self) -> None: ...

    def cut(self, now_s: Callable[[], float]) -> float:
        """Cuts the power, and returns when that was."""
        ...

    def restore(self) -> Canary:
        """Restarts the containers on what the disks have kept."""
        ...

    def roll_back(self, pods: Sequence[Object]) -> None:
        """Gives a server that does not start its old files back."""
        ...

    def close(self) -> None: ...


class DrilledCluster(Protocol):
    """A cluster that the live steps run on.

    ``namespaces`` are those that sim may see, where ``""`` is all; ``home`` has sim's own pods. ``left_out``: what may
    not be done here, each with the reason.
    """

    api: KubernetesApi
    capabilities: Capabilities
    kept: KeptCluster | None
    namespaces: Sequence[str]
    home: str
    probe_image: str
    left_out: Mapping[Work, str]

    def create(self, resource: Resource, new: Object) -> Object:
        """An object of sim's own, which does not outlast the verification."""
        ...

    def user_in(self, namespace: str) -> int | None:
        """The UID that sim's pods need in that namespace; None if the usual one is admitted."""
        ...

    def image_for(self, reference: str) -> Provided | None:
        """Says what runs for that reference.

        None if nothing can run for it. Raises RigError when an image that had to be built could not be.
        """
        ...

    def endpoint(self, address: str, port: int) -> Endpoint | None:
        """Returns where this process reaches a pod's port without the API server in between; None if it does not."""
        ...

    def in_network(self, pod: Object, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:
        """Runs a network tool as root in the pod's network namespace. Raises RigError, always without own nodes."""
        ...

    def open_in_network(self, pod: Object, module: str) -> Channel:
        """Starts a program of sim's there, and connects to it. Raises RigError, always without own nodes."""
        ...

    def remember(self, undo: Undo) -> None:
        """Saves an undo before its fault: it is applied even if this process dies."""
        ...

    def forget(self, undo: Undo) -> None: ...

    def raise_if_stopped(self) -> None:
        """Raises Stopped once the drills have to stop."""
        ...

    def allows(self, effect: Effect, namespace: str) -> bool: ...

    def permit(self, effect: Effect, namespace: str) -> None:
        """Asks for permission before an action.

        Raises Stopped if the run has to stop, and NotAllowed unless it ``allows`` the effect.
        """
        ...

    def cleaning_up(self) -> AbstractContextManager[None]:
        """Around an undo: no limit, lost Lease or removed label refuses a connection, command or request in it."""
        ...

    def kill(self, pod: Object, status: Object) -> None:
        """Sends SIGKILL to the container with that status. Raises RigError, always without own nodes."""
        ...

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:
        """Stops or resumes the container with that status. Raises RigError, always without own nodes."""
        ...

    def host(self) -> HostLoad | None:
        """The CPU time of the machine under the nodes; None if it cannot be read."""
        ...

    def metering(self) -> AbstractContextManager[Meter]:
        """Measures what the run loses to other work on that machine. Without own nodes it measures nothing."""
        ...

    def disks_of(self, pods: Sequence[Object], container: str) -> VolatileDisks:
        """The disks for a power loss of that container's PVCs. Raises RigError, always without own nodes."""
        ...

    def cgroup_of(self, pod: Object, status: Object) -> ControlGroup:
        """Returns the cgroup of the container with that status. Raises RigError, always without own nodes."""
        ...

    def file_reader(self) -> FileReader:
        """Returns a reader for the files that its pods write. Raises RigError without own nodes."""
        ...

    def attempts(self) -> NodeAttempts:
        """Returns a reader for what the pods try to reach. Raises RigError without own nodes."""
        ...

    def process_reader(self) -> ProcessReader:
        """Returns a reader for the pods' processes.

        Without own nodes it runs commands in the pods, which takes ``may_change_workloads``.
        """
        ...


def apply_undo(api: KubernetesApi, undo: Undo) -> bool:
    """False where the object is gone or was changed since. Raises SimError."""
    from sim.cluster.api import JSON_PATCH, NOT_FOUND  # noqa: PLC0415 - step 1 needs no HTTP library

    try:
        api.request("PATCH", undo.path, list(undo.patch), headers={"Content-Type": JSON_PATCH})
    except Refused as error:
        if error.code not in {NOT_FOUND, "422"}:
            raise
        return False
    return True


def undo_of(resource: Resource, found: Object, what: str, pointer: str, values: tuple[object, object]) -> Undo:
    """Returns the undo of a change to one field.

    ``pointer`` leads to the field; ``values`` are the one before the fault (None: absent) and the fault's.
    """
    before, during = values
    back = {"op": "remove"} if before is None else {"op": "replace", "value": before}
    tests = [
        {"op": "test", "path": path, "value": value}
        for path, value in (("/metadata/uid", uid_of(found)), (pointer, during))
    ]
    return Undo(what, resource.path(namespace_of(found), name_of(found)), [*tests, back | {"path": pointer}])


def cordon_of(node: Object) -> tuple[Object, Undo]:
    """The merge patch and its undo. The annotation tells whoever finds the node cordoned where that comes from."""
    note = "by a drill of sim; if none is running: kubectl uncordon"
    undo = undo_of(NODES, node, f"{name_of(node)} is uncordoned", "/spec/unschedulable", (None, True))
    unmarking = {"op": "remove", "path": f"/metadata/annotations/{CORDONED.replace('/', '~1')}"}
    change = {"metadata": {"annotations": {CORDONED: note}}, "spec": {"unschedulable": True}}
    # Added first, so that the undo does not fail where somebody has removed the annotation.
    return change, replace(undo, patch=[*undo.patch, unmarking | {"op": "add", "value": ""}, unmarking])


STAND_IN = "sim/stand-in"
"""An image that sim's own clusters run: it answers 200 on its container's ports, and ignores its command."""


def is_stand_in(reference: str) -> bool:
    """Whether this is the stand-in's image, with any tag: a kustomization that replaces only the name keeps the tag."""
    return repository_of(short_reference(reference)) == STAND_IN
