"""A shared cluster for the time of one command; see :class:`sim.cluster.drilled.DrilledCluster`."""

from __future__ import annotations

import re
import secrets
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from typing import NoReturn

from sim.cluster.api import KubernetesApi
from sim.cluster.capabilities import ON_EXISTING_WORKLOADS
from sim.cluster.drilled import KeptCluster, Provided, Undo, Work, is_stand_in
from sim.cluster.permissions import RBAC, Disruption
from sim.cluster.probing import own_pods
from sim.cluster.processes import ShellProcesses
from sim.cluster.resources import NAMESPACES, NETWORK_POLICIES, Object, Resource
from sim.cluster.shared import guarding, lease, roles
from sim.cluster.shared.consent import Consent
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.limits import RunLimits
from sim.engine.host_channels import Channel
from sim.engine.host_facts import HostLoad
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.stacks.effects import Effect
from sim.support.contention import Meter, NoMeter

_UID_RANGE = "openshift.io/sa.scc.uid-range"


@dataclass(frozen=True, slots=True)
class Authorization:
    """What is to be done, where, and within which limits."""

    consent: Consent
    activities: Collection[Work]
    limits: RunLimits

    def does(self, activity: Work) -> bool:
        return activity in self.activities and activity not in self.consent.left_out


class SharedCluster:
    def __init__(self, api: KubernetesApi, authorization: Authorization, hold: lease.Hold, gate: Gate) -> None:
        self.api = api
        self.gate = gate
        self.capabilities = ON_EXISTING_WORKLOADS
        self.kept: KeptCluster | None = None
        self.namespaces: Sequence[str] = tuple(authorization.consent.namespaces)
        self.home = authorization.consent.home
        self.probe_image = authorization.limits.probe_image
        self.left_out: Mapping[Work, str] = authorization.consent.left_out
        self._authorization = authorization
        self.hold = hold

    def create(self, resource: Resource, new: Object) -> Object:
        return self.hold.create(resource, own_pods.fitted(resource, new, self.user_in(self.home)))

    def user_in(self, namespace: str) -> int | None:
        """Returns the user of sim's pods.

        The one that was given, or the first that OpenShift has allotted to the namespace.
        """
        found = self.api.get(NAMESPACES, "", namespace) or {"metadata": {}}
        allotted = re.match(r"\d+", (found["metadata"].get("annotations") or {}).get(_UID_RANGE, ""))
        return self._authorization.limits.probe_user or (int(allotted[0]) if allotted else None)

    def image_for(self, reference: str) -> Provided | None:
        return None if is_stand_in(reference) else Provided()

    def endpoint(self, address: str, port: int) -> Endpoint | None:  # noqa: ARG002 - none
        return None

    def in_network(self, pod: Object, argv: Sequence[str], stdin: str = "") -> tuple[int, str]:  # noqa: ARG002 - never
        raise RigError("sim does not change a pod's network in your cluster.")

    def open_in_network(self, pod: Object, module: str) -> Channel:  # noqa: ARG002 - never
        raise RigError("sim does not change a pod's network in your cluster.")

    def remember(self, undo: Undo) -> None:
        self.raise_if_stopped()
        self.hold.remember(undo)

    def forget(self, undo: Undo) -> None:
        self.hold.forget(undo)

    def raise_if_stopped(self) -> None:
        self.gate.raise_if_stopped()

    def allows(self, effect: Effect, namespace: str) -> bool:
        return self.gate.allows(effect, namespace)

    def permit(self, effect: Effect, namespace: str) -> None:
        self.gate.permit(effect, namespace)

    def cleaning_up(self) -> AbstractContextManager[None]:
        return self.gate.cleaning_up()

    def kill(self, pod: Object, status: Object) -> None:  # noqa: ARG002 - never
        raise RigError("sim does not signal processes from the nodes of your cluster.")

    def freeze(self, pod: Object, status: Object, *, frozen: bool) -> None:  # noqa: ARG002 - never
        raise RigError("sim does not stop processes in your cluster.")

    def host(self) -> HostLoad | None:
        return None

    def metering(self) -> AbstractContextManager[Meter]:
        return nullcontext(NoMeter())

    def disks_of(self, pods: Sequence[Object], container: str) -> NoReturn:  # noqa: ARG002 - never
        raise RigError("sim does not cut the power of a disk in your cluster.")

    def cgroup_of(self, pod: Object, status: Object) -> NoReturn:  # noqa: ARG002 - never
        raise RigError("sim does not read the cgroups of pods in your cluster.")

    def file_reader(self) -> NoReturn:
        raise RigError("sim does not read the files of pods in your cluster.")

    def attempts(self) -> NoReturn:
        raise RigError("sim does not watch the connections of pods in your cluster.")

    def process_reader(self) -> ShellProcesses:
        return ShellProcesses(self.api)


@contextmanager
def shared_cluster(
    api: KubernetesApi, authorization: Authorization, say: Callable[[str], None]
) -> Iterator[SharedCluster]:
    """Nothing is done to a workload before the guard watches. At the end, faults are undone and sim's objects gone."""
    gate = Gate(authorization.consent, authorization.limits)
    api = api.behind(gate)
    with lease.holding(api, gate, authorization.consent, say) as hold:
        cluster = SharedCluster(api, authorization, hold, gate)
        say(f"starting sim's guard in {cluster.home}")
        _start_guard(cluster, authorization, hold)
        try:
            yield cluster
        finally:
            if stop := gate.reached:
                say(stop)
        say("removing sim's objects")


def _start_guard(cluster: SharedCluster, authorization: Authorization, hold: lease.Hold) -> None:
    allowed = filter(authorization.does, authorization.activities)
    undoing = roles.rules_of(
        permission for work in allowed if isinstance(work, Disruption) for permission in work.undoing
    )
    for namespace in cluster.namespaces:
        guarding.grant(cluster, namespace, [*guarding.ON_THE_LEASE, *undoing])
    if authorization.consent.nodes:
        name = f"sim-{guarding.GUARD}-{secrets.token_hex(3)}"
        rules = [
            {
                "apiGroups": [""],
                "resources": ["nodes"],
                "verbs": ["patch"],
                "resourceNames": list(authorization.consent.nodes),
            },
            {"apiGroups": [RBAC], "resources": ["clusterroles"], "verbs": ["delete"], "resourceNames": [name]},
        ]
        metadata = {"name": name, "labels": {own_pods.ROLE: guarding.GUARD}}
        role = hold.create(guarding.CLUSTER_ROLES, {"metadata": metadata, "rules": rules})
        hold.create(guarding.CLUSTER_BINDINGS, guarding.binding(role, cluster.home), owner=role)
    cluster.create(NETWORK_POLICIES, own_pods.way_out(cluster.home))
    guarding.start(cluster)
