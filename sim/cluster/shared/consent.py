"""What a cluster's owners allow: by labels on namespaces, nodes and workloads, and by the account's permissions."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from sim.cluster.api import FORBIDDEN, UNAUTHORIZED, KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Work
from sim.cluster.permissions import Disruption, Permission
from sim.cluster.resources import NAMESPACES, NODES, Object, name_of, uid_of
from sim.cluster.shared.roles import missing_permissions
from sim.errors import BadInput, Refused
from sim.stacks.effects import Effect

LABEL, ALLOWED, NEVER = "sim.local/drills", "allowed", "never"
"""``allowed`` on a namespace or a node; ``never`` on a pod that is to be spared."""
_SYSTEM = "kube-"


@dataclass(frozen=True, slots=True)
class Consent:
    """Where a cluster's owners allow drills.

    ``namespaces``: name → uid, which tells this cluster from any other. ``refused``: the others, with the reason.
    ``disposable``: those of ``namespaces`` in which the user's data, accounts and settings may be changed or lost.
    ``disposable_elsewhere``: hosts and other namespaces that a journey's writes may reach. sim does nothing there.
    """

    context: str
    server: str
    namespaces: Mapping[str, str]
    refused: Mapping[str, str]
    left_out: Mapping[Work, str]
    nodes: tuple[str, ...]
    disposable: frozenset[str] = frozenset()
    disposable_elsewhere: frozenset[str] = frozenset()

    def allows(self, effect: Effect, namespace: str) -> bool:
        return namespace in self.namespaces and (effect < Effect.CHANGES_USER_DATA or namespace in self.disposable)

    @property
    def home(self) -> str:
        return next(iter(self.namespaces))

    def __str__(self) -> str:
        named = ", ".join(f"{name} (uid {uid})" for name, uid in self.namespaces.items())
        return f"context {self.context} at {self.server}: {named}"


def label_of(found: Object | None) -> str:
    return str(((found or {}).get("metadata", {}).get("labels") or {}).get(LABEL, ""))


def ask_consent(
    api: KubernetesApi, namespaces: Iterable[str], activities: Collection[Work], disposable: Collection[str] = ()
) -> Consent:
    """Changes nothing. The first of ``namespaces`` that is allowed gets sim's pods. Raises BadInput if none is."""
    allowed: dict[str, str] = {}
    refused: dict[str, str] = {}
    left_out: dict[Work, str] = {}
    for name in dict.fromkeys(namespaces):
        missing = lacking_permissions(api, name, (Activity.OBSERVE, *activities))
        found = None if Activity.OBSERVE in missing else api.get(NAMESPACES, "", name)
        if name.startswith(_SYSTEM):
            refused[name] = "it is a Kubernetes system namespace"
        elif Activity.OBSERVE in missing:
            refused[name] = lacking(missing[Activity.OBSERVE])
        elif found is None or label_of(found) != ALLOWED:
            refused[name] = f"it has no label {LABEL}={ALLOWED}" if found else "it does not exist"
        else:
            allowed[name] = uid_of(found)
            left_out |= {activity: lacking(needs) for activity, needs in missing.items()}
    if not allowed:
        labelling = f"kubectl --context {shlex.quote(api.context.name)} label namespace NAME {LABEL}={ALLOWED}"
        raise BadInput(
            f"sim is not allowed to work in any namespace of the context {api.context.name}.",
            evidence="\n".join(f"{name}: {reason}" for name, reason in refused.items()),
            next_step=f"its owner runs: {labelling}; --print-role prints the permissions that sim needs",
        )
    for name in disposable:
        if name not in allowed:
            raise BadInput(
                f"--disposable {name}: sim does not work in that namespace.",
                evidence=refused.get(name, "none of the platform's workloads is there"),
                next_step=f"one of {', '.join(allowed)}; the flag does not replace the label {LABEL}={ALLOWED}",
            )
    drains = [
        activity
        for activity in activities
        if isinstance(activity, Disruption) and activity.cordons and activity not in left_out
    ]
    nodes = tuple(map(name_of, api.items(NODES, labelSelector=f"{LABEL}={ALLOWED}"))) if drains else ()
    if not nodes:
        left_out |= dict.fromkeys(drains, f"no node has the label {LABEL}={ALLOWED}")
    return Consent(
        context=api.context.name,
        server=api.server,
        namespaces=allowed,
        refused=refused,
        left_out=left_out,
        nodes=nodes,
        disposable=frozenset(disposable),
    )


def lacking_permissions(api: KubernetesApi, namespace: str, activities: Iterable[Work]) -> dict[Work, list[Permission]]:
    try:
        return missing_permissions(api, namespace, activities)
    except Refused as error:
        if error.code not in {UNAUTHORIZED, FORBIDDEN}:
            raise
        raise BadInput(
            f"The API server does not accept the login of the context {api.context.name}.",
            evidence=f"{error.code} {error.evidence}",
            next_step=f"log in again, then: kubectl --context {shlex.quote(api.context.name)} auth whoami",
        ) from error


def lacking(needs: list[Permission]) -> str:
    more = f" and {len(needs) - 3} more" if len(needs) > 3 else ""
    return f"the account may not {', '.join(map(str, needs[:3]))}{more}"
