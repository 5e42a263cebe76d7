"""Starts sim's guard: a pod that cleans up when sim stops renewing its Lease."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from sim.clock import SystemClock
from sim.cluster.drilled import DrilledCluster
from sim.cluster.permissions import RBAC
from sim.cluster.probing import own_pods
from sim.cluster.probing.containers import source_of
from sim.cluster.probing.relay import ready_pod
from sim.cluster.resources import DEPLOYMENTS, LEASES, PODS, SERVICE_ACCOUNTS, Object, Resource, name_of
from sim.cluster.shared import lease, roles
from sim.errors import SimError
from sim.support.waiting import wait_until

GUARD = "guard"
ON_THE_LEASE = [rule | {"resourceNames": [lease.NAME]} for rule in roles.rules_of(roles.LEASE)]
ROLES, BINDINGS, CLUSTER_ROLES, CLUSTER_BINDINGS = (
    Resource(f"{RBAC}/v1", f"{kind.lower()}s", kind)
    for kind in ("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")
)
_ACCOUNT = f"sim-{GUARD}"
_WATCHING_S = 60.0


def binding(role: Object, home: str) -> Object:
    return {
        "metadata": {key: role["metadata"][key] for key in ("name", "namespace", "labels") if key in role["metadata"]},
        "roleRef": {"apiGroup": RBAC, "kind": role["kind"], "name": name_of(role)},
        "subjects": [{"kind": SERVICE_ACCOUNTS.kind, "name": _ACCOUNT, "namespace": home}],
    }


def grant(cluster: DrilledCluster, namespace: str, rules: Sequence[Object]) -> None:
    role = cluster.create(ROLES, {"metadata": own_pods.named(GUARD, namespace), "rules": list(rules)})
    cluster.create(BINDINGS, binding(role, cluster.home))


def start(cluster: DrilledCluster, *namespaces: str) -> None:
    """Returns once it watches. It is to remove the ``namespaces``, the first of which owns the others."""
    home = cluster.home
    cluster.create(SERVICE_ACCOUNTS, {"metadata": own_pods.named(GUARD, home, _ACCOUNT)})
    program = source_of("sim.cluster.probing.in_pod.guard")
    arguments = (LEASES.path(home, lease.NAME), lease.WATCHED, lease.DUTIES, *namespaces)
    spec = own_pods.python_spec(cluster.probe_image, program, *arguments)
    spec |= {"serviceAccountName": _ACCOUNT, "automountServiceAccountToken": True}
    cluster.create(DEPLOYMENTS, own_pods.deployment(GUARD, home, spec))
    log = PODS.path(home, name_of(ready_pod(cluster, GUARD)), "log")

    def unguarded() -> str | None:
        found = cluster.api.get(LEASES, home, lease.NAME) or {"metadata": {}}
        if lease.WATCHED in found["metadata"].get("annotations", {}):
            return None
        said = ""
        with suppress(SimError):
            said = cluster.api.request("GET", log, parameters={"tailLines": "1"}).text.strip()
        return f"it has not reached the API server; its log: {said or 'empty'}"

    wait_until(unguarded, "sim's guard watches its Lease", SystemClock(), deadline_s=_WATCHING_S, poll_s=0.5)
