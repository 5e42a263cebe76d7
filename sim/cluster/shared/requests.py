"""The effect of a request to the API server, read from the request. What is not recognised is the worst. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from sim.cluster.probing.own_pods import is_own
from sim.stacks.effects import Effect

GUARD_ROLE = re.compile(r"/apis/rbac\.authorization\.k8s\.io/v1/clusterroles/sim-guard-[0-9a-f]+")
"""The one object outside of namespaces that a run deletes for an earlier one."""
_PATH = re.compile(
    r"/(?:api|apis/[\w.-]+)/\w+(?:/namespaces/(?P<namespace>[\w-]+))?"
    r"/(?P<plural>\w+)(?:/(?P<name>\w[\w.%-]*)(?:/(?P<subresource>\w+))?)?"
)
_RESTART = ("/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt",)
_DISRUPTING_FIELDS = {
    **dict.fromkeys(("deployments", "statefulsets", "daemonsets"), _RESTART),
    "nodes": ("/spec/unschedulable", "/metadata/annotations/sim.local~1cordoned"),
}


@dataclass(frozen=True, slots=True)
class ResourcePath:
    """The parts of a request's path. All are empty for one that names no object or collection."""

    path: str
    namespace: str = ""
    plural: str = ""
    name: str = ""
    subresource: str = ""

    @classmethod
    def of(cls, path: str) -> ResourcePath:
        found = _PATH.fullmatch(path)
        return cls(path, **found.groupdict("")) if found else cls(path)


def effect_of(method: str, target: ResourcePath, body: Any) -> Effect:
    match method, target.plural, target.subresource:
        case "GET", "pods", "attach" | "portforward":
            return Effect.ADDS_TEST_DATA
        case "POST" | "DELETE", _, "" if _is_sims(method, target, body):
            return Effect.ADDS_TEST_DATA
        case "PATCH", "pods", "ephemeralcontainers":
            kills = any("targetContainerName" in container for container in body["spec"]["ephemeralContainers"])
            return Effect.DISRUPTS_PODS if kills else Effect.ADDS_TEST_DATA
        case ("DELETE", "pods", "") | ("POST", "pods", "eviction") if target.name:
            return Effect.DISRUPTS_PODS
        case "PATCH", plural, "" if set(_changed_fields(body)) <= set(_DISRUPTING_FIELDS.get(plural, ())):
            return Effect.DISRUPTS_PODS
    return Effect.CHANGES_USER_DATA


def _is_sims(method: str, target: ResourcePath, body: Any) -> bool:
    return not target.name and is_own(body) if method == "POST" else bool(GUARD_ROLE.fullmatch(target.path))


def _changed_fields(patch: Any, above: str = "") -> Iterator[str]:
    """Yields the changed fields as JSON pointers, for a JSON patch or a merge patch."""
    if isinstance(patch, list) and not above:
        yield from (step[key] for step in patch if step["op"] != "test" for key in ("path", "from") if key in step)
    elif isinstance(patch, dict) and patch:
        for key, value in patch.items():
            yield from _changed_fields(value, f"{above}/{key.replace('/', '~1')}")
    else:
        yield above
