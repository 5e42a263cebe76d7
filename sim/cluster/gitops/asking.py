"""What a person asks of Argo CD, in the way that its own client does: through the Application."""

from __future__ import annotations

from collections.abc import Callable

from sim.clock import Clock
from sim.cluster.api import KubernetesApi
from sim.cluster.gitops.application import APPLICATIONS, NAMESPACE, REFRESH, STAND_IN, SUCCEEDED
from sim.cluster.resources import Object, name_of
from sim.errors import BadInput
from sim.support.waiting import wait_until

_DEADLINE_S = 300.0
_SHORT_COMMIT = 8


def sync(api: KubernetesApi, clock: Clock, name: str, *, prune: bool = False) -> Object:
    """Sync once, whatever the policy; returns the status afterwards. Raises BadInput for an unknown name."""
    change = {"operation": {"sync": {"prune": prune}}}
    return _ask_and_wait(api, clock, name, change, lambda application: "operation" not in application)


def refresh(api: KubernetesApi, clock: Clock, name: str) -> Object:
    """Compare with Git now; returns the status afterwards. An automated sync that is due has then been made."""
    change = {"metadata": {"annotations": {REFRESH: "normal"}}}
    return _ask_and_wait(
        api, clock, name, change, lambda found: REFRESH not in found["metadata"].get("annotations", {})
    )


def succeeded(status: Object) -> bool:
    """Tells the success of the last sync."""
    return bool(status.get("operationState", {}).get("phase") == SUCCEEDED)


def result_lines(name: str, status: Object) -> list[str]:
    """What a sync has led to, for people."""
    sync = status["sync"]
    kept = [row for row in status.get("resources", ()) if row["requiresPruning"]]
    at = f" at {sync['revision'][:_SHORT_COMMIT]}" if sync["revision"] else ""
    return [
        f"{name}: {sync['status']}{at}, {status['health']['status']}  [{STAND_IN}]",
        status["operationState"]["message"],
        *(f"no longer in Git; --prune deletes it: {row['kind']} {row['name']}" for row in kept),
    ]


def _ask_and_wait(
    api: KubernetesApi, clock: Clock, name: str, change: Object, done: Callable[[Object], bool]
) -> Object:
    def read() -> Object:
        found = api.get(APPLICATIONS, NAMESPACE, name)
        if found is None:
            known = ", ".join(map(name_of, api.items(APPLICATIONS, NAMESPACE))) or "none"
            raise BadInput(
                f"No Application {name!r} in the namespace {NAMESPACE}.",
                evidence=f"known: {known}",
                next_step="kubectl apply -f DIR/k8s/manifests/argocd/applications.yaml",
            )
        return found

    read()
    api.patch(APPLICATIONS, NAMESPACE, name, change)
    wait_until(
        lambda: None if done(read()) else "the request is still open",
        f"The {STAND_IN} has answered for {name}",
        clock,
        deadline_s=_DEADLINE_S,
        next_step="sim cluster status",
    )
    status: Object = read()["status"]
    return status
