"""Creates an overlay's objects under names of their own, so that scenarios that share a cluster never meet."""

from __future__ import annotations

import json
import secrets
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from sim.cluster.applying import Applier
from sim.cluster.resources import (
    DEPLOYMENTS,
    NAMESPACES,
    PODS,
    SERVICE_ACCOUNTS,
    STATEFUL_SETS,
    Object,
    Resource,
    name_of,
    namespace_of,
)
from sim.errors import RigError
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until
from sim.topology.model import EnvironmentName

DEADLINE_S = 180.0
"""For what takes a second or two on an idle machine."""
POLL_S = 0.5
_LONGEST_PREFIX = 56


@dataclass(slots=True)
class Scratch:
    """``objects`` are the overlay's; each name that is unique in a cluster, such as a namespace's, has a suffix."""

    context: ScenarioContext
    environment: EnvironmentName
    objects: list[Object]
    rendered_names: Mapping[str, str]
    """Name here → name in the overlay."""
    namespace: str
    """The main one."""
    _kinds: Applier
    _cluster_wide: list[Object] = field(default_factory=list)

    def of_kind(self, *kinds: str) -> list[Object]:
        return [found for found in self.objects if found["kind"] in kinds]

    def named(self, kind: str, name: str) -> Object:
        """Raises RigError if the overlay has no such object."""
        for found in self.of_kind(kind):
            if name_of(found) == name:
                return found
        raise RigError(f"The overlay {self.environment} has no {kind} {name}.", next_step="sim render kustomize DIR")

    def with_own_hosts(self, found: Object) -> Object:
        """With the namespaces of this trial also inside host names."""
        text = json.dumps(found)
        for here, rendered in self.rendered_names.items():
            text = text.replace(f".{rendered}.svc", f".{here}.svc")
        return dict(json.loads(text))

    def resource(self, found: Object) -> Resource:
        """Where the server keeps such objects. Raises Refused for a kind that it does not have."""
        return self._kinds.served(found["apiVersion"], found["kind"]).resource

    def create(self, objects: Iterable[Object]) -> None:
        for new in objects:
            self.context.cluster.api.create(self.resource(new), new)
            if not namespace_of(new):
                self._cluster_wide.append(new)

    def delete(self, objects: Iterable[Object]) -> None:
        for old in objects:
            self.context.cluster.api.delete(self.resource(old), namespace_of(old), name_of(old))

    def open(self, namespaces: Iterable[str]) -> None:
        """Create these namespaces and their service accounts, without which the server admits no pod."""
        names = list(dict.fromkeys(namespaces))
        self.create(self.named("Namespace", name) for name in names)
        self.create(account for account in self.of_kind("ServiceAccount") if namespace_of(account) in names)
        api = self.context.cluster.api
        wait_until(
            lambda: next((name for name in names if not api.get(SERVICE_ACCOUNTS, name, "default")), None),
            "Each namespace has its default service account",
            self.context.clock,
            deadline_s=DEADLINE_S,
            next_step="sim cluster status",
        )

    def remove(self) -> None:
        """Pods go at once, as soon as their namespace admits no successors.

        If the namespace controller finds a pod, it looks again only after half of its grace period. That of RabbitMQ
        is a week.
        """
        self.delete(reversed(self._cluster_wide))
        for found in self._cluster_wide:
            if found["kind"] == NAMESPACES.kind:
                for resource in (DEPLOYMENTS, STATEFUL_SETS, PODS):
                    self.context.cluster.api.request("DELETE", resource.path(name_of(found)), {"gracePeriodSeconds": 0})


@contextmanager
def scratch(context: ScenarioContext, environment: EnvironmentName) -> Iterator[Scratch]:
    """Nothing is created at first; what is created through it is deleted at the end."""
    objects = context.cluster.objects(environment)
    # Not from the run's seed: a namespace of an earlier run on this cluster may still be terminating.
    suffix = secrets.token_hex(3)
    names = {name_of(each): f"{name_of(each)[:_LONGEST_PREFIX]}-{suffix}" for each in objects if not namespace_of(each)}
    main = names[context.topology.environments[environment].namespace]
    rendered_names, kinds = {new: old for old, new in names.items()}, Applier(context.cluster.api, "sim")
    found = Scratch(context, environment, _renamed(objects, names), rendered_names, main, kinds)
    try:
        yield found
    finally:
        found.remove()


def _renamed(value: Any, names: Mapping[str, str]) -> Any:
    """Every value that equals a name, so that selectors and references follow."""
    if isinstance(value, dict):
        return {key: _renamed(inner, names) for key, inner in value.items()}
    if isinstance(value, list):
        return [_renamed(inner, names) for inner in value]
    return names.get(value, value) if isinstance(value, str) else value
