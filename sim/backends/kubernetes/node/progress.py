"""How far a pod has come, and which of its containers are to be started or stopped next. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sim.backends.kubernetes.node.pod_spec import all_containers, init_containers, sidecars
from sim.backends.kubernetes.node.runs import Run
from sim.backends.kubernetes.resources import Object


@dataclass(frozen=True, slots=True)
class Progress:
    """``runs``: each container's latest. ``pause_id``: the running pause container, or empty.

    ``started`` and ``ready`` name the running containers that have passed those probes.
    """

    pod: Object
    runs: Mapping[str, Run] = field(default_factory=dict)
    pause_id: str = ""
    started: frozenset[str] = frozenset()
    ready: frozenset[str] = frozenset()

    def is_running(self, container: Object) -> bool:
        run = self.runs.get(container["name"])
        return run is not None and run.exit is None

    def has_succeeded(self, container: Object) -> bool:
        run = self.runs.get(container["name"])
        return run is not None and run.exit is not None and run.exit.code == 0

    def is_done(self, container: Object) -> bool:
        """Whether it has ended and its restart policy leaves it at that."""
        run = self.runs.get(container["name"])
        if run is None or run.exit is None:
            return False
        policy = container.get("restartPolicy") or self.pod["spec"].get("restartPolicy", "Always")
        if policy == "Always" and container in init_containers(self.pod) and container not in sidecars(self.pod):
            policy = "OnFailure"
        return policy == "Never" or (policy == "OnFailure" and run.exit.code == 0)

    def awaited_init_container(self) -> Object | None:
        """The first one that has yet to do its work in the current pause container."""
        containers = all_containers(self.pod)
        for index, container in enumerate(init_containers(self.pod)):
            if any(self._ran_here(later) for later in containers[index + 1 :]):
                continue
            if container in sidecars(self.pod):
                if container["name"] not in self.started:
                    return container
            elif not (self._ran_here(container) and self.has_succeeded(container)):
                return container
        return None

    def outcome(self) -> str | None:
        """``Succeeded`` or ``Failed`` once only sidecars can still be running."""
        if any(self.is_done(one) and not self.has_succeeded(one) for one in init_containers(self.pod)):
            return "Failed"
        containers = self.pod["spec"]["containers"]
        if not all(self.is_done(container) for container in containers):
            return None
        return "Succeeded" if all(self.has_succeeded(container) for container in containers) else "Failed"

    def to_start(self) -> list[Object]:
        """In order, and regardless of their back-off."""
        containers, awaited = all_containers(self.pod), self.awaited_init_container()
        reached = containers if awaited is None else containers[: containers.index(awaited) + 1]
        lasting = [*sidecars(self.pod), *self.pod["spec"]["containers"]]
        return [
            container
            for container in reached
            if not self.is_running(container)
            and (container is awaited or (container in lasting and not self.is_done(container)))
        ]

    def to_stop(self) -> list[Object]:
        """Of a pod that ends: all but the sidecars at once, then those one by one, the last first."""
        running = [container for container in all_containers(self.pod) if self.is_running(container)]
        return [container for container in running if container not in sidecars(self.pod)] or running[-1:]

    def _ran_here(self, container: Object) -> bool:
        run = self.runs.get(container["name"])
        return run is not None and run.pause_id == self.pause_id
