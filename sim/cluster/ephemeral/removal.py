"""Removes a run's namespaces: its own at its end, and those of runs that have died. The guard does the same.

Every namespace of a run is owned by the one with sim's pods, its home. That is how they are told from the user's.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress

from sim.clock import SystemClock
from sim.cluster.api import CONFLICT, KubernetesApi
from sim.cluster.probing.own_pods import ROLE, named
from sim.cluster.resources import LEASES, NAMESPACES, PODS, VOLUMES, Object, Resource, name_of, uid_of
from sim.cluster.shared import lease
from sim.cluster.shared.consent import Consent
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.limits import RunLimits
from sim.errors import Refused, RigError
from sim.support.waiting import poll

HOME_ROLE = "deploy"
HOME_NAME = re.compile(r"sim-deploy-[0-9a-f]{6}")
_QUOTAS = Resource("v1", "resourcequotas", "ResourceQuota")
_NO_PODS = "sim-no-pods"
_REMOVED_S = 300.0


def owned_by(home: Object, namespaces: Sequence[Object]) -> list[Object]:
    def is_owned(namespace: Object) -> bool:
        return any(owner["uid"] == uid_of(home) for owner in namespace["metadata"].get("ownerReferences", ()))

    return list(filter(is_owned, namespaces))


def remove_dead_runs(api: KubernetesApi, say: Callable[[str], None]) -> None:
    """Removes what killed runs have left. Raises RigError."""
    homes = api.items(NAMESPACES, labelSelector=f"{ROLE}={HOME_ROLE}")
    for home in (home for home in homes if HOME_NAME.fullmatch(name_of(home))):
        if "deletionTimestamp" in home["metadata"] or not _is_alive(api, name_of(home), say):
            say(f"removing what the dead run {name_of(home)} has deployed")
            remove(api, home)


def _is_alive(api: KubernetesApi, home: str, say: Callable[[str], None]) -> bool:
    say(f"checking whether the run {home} is still alive")
    return lease.is_renewed(api, home, api.get(LEASES, home, lease.NAME))


def remove(reading: KubernetesApi, home: Object) -> None:
    """Returns when the namespaces and their volumes are gone. Raises RigError."""
    owned = owned_by(home, reading.items(NAMESPACES))
    uids = {name_of(namespace): uid_of(namespace) for namespace in (home, *owned)}
    gate = Gate(
        Consent(
            context=reading.context.name,
            server=reading.server,
            namespaces=uids,
            refused={},
            left_out={},
            nodes=(),
            disposable=frozenset(uids),
        ),
        RunLimits(),
    )
    api = reading.behind(gate)
    clock = SystemClock()

    def with_pods() -> list[str]:
        return [name for name in map(name_of, owned) if not _is_emptied(api, name)]

    if poll(with_pods, clock, deadline_s=_REMOVED_S, satisfied=lambda found: not found, poll_s=1.0):
        raise _not_removed(api, uids, "Their pods are stuck in Terminating.")
    for name in reversed(uids):
        gate.created(NAMESPACES.path("", name))
        try:
            api.delete(NAMESPACES, "", name, {"preconditions": {"uid": uids[name]}})
        except Refused as error:
            if error.code != CONFLICT:  # it is being deleted, or the name is another's by now
                raise

    def left() -> list[str]:
        found = [
            f"Namespace {name_of(namespace)}"
            for namespace in api.items(NAMESPACES)
            if uid_of(namespace) in uids.values()
        ]
        with suppress(Refused):
            volumes = (volume for volume in api.items(VOLUMES) if uid_of(volume) in own_volumes)
            found += (f"PersistentVolume {name_of(volume)}" for volume in volumes)
        return found

    own_volumes = _volumes_of(api, home, uids)
    if remaining := poll(left, clock, deadline_s=_REMOVED_S, satisfied=lambda found: not found, poll_s=1.0):
        raise _not_removed(api, uids, f"Still being deleted: {', '.join(remaining)}.")


def _volumes_of(api: KubernetesApi, home: Object, namespaces: Collection[str]) -> set[str]:
    """An older one is from an earlier namespace of the same name."""
    with suppress(Refused):
        return {
            uid_of(volume)
            for volume in api.items(VOLUMES)
            if volume["spec"].get("claimRef", {}).get("namespace") in namespaces
            if volume["metadata"]["creationTimestamp"] >= home["metadata"]["creationTimestamp"]
        }
    return set()


def _is_emptied(api: KubernetesApi, namespace: str) -> bool:
    """Whether its pods are gone.

    Before Kubernetes 1.33, a namespace's NetworkPolicies may be deleted while its pods still run.
    """
    with suppress(Refused):  # it exists, or the namespace is being deleted
        api.create(_QUOTAS, {"metadata": named("quota", namespace, _NO_PODS), "spec": {"hard": {"pods": "0"}}})
    quota = api.get(_QUOTAS, namespace, _NO_PODS)
    is_closed = quota is None or bool(quota.get("status", {}).get("hard"))
    if not api.items(PODS, namespace):
        return is_closed
    api.request("DELETE", PODS.path(namespace), {"gracePeriodSeconds": 1})
    return False


def _not_removed(api: KubernetesApi, names: Collection[str], evidence: str) -> RigError:
    return RigError(
        f"sim's namespaces {', '.join(names)} are not removed yet.",
        evidence=evidence,
        next_step=f"kubectl --context {shlex.quote(api.context.name)} describe namespace {' '.join(names)}",
    )
