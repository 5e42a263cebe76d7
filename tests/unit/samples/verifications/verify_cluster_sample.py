"""A cluster's objects in memory, behind the real view, for tests of what ``sim verify`` decides from them."""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from sim.cluster.api import ApiResponse
from sim.cluster.cache import Store
from sim.cluster.capabilities import ON_EXISTING_WORKLOADS, ON_OWN_CLUSTER, Capabilities
from sim.cluster.drilled import Provided
from sim.cluster.resources import PODS, Resource
from sim.cluster.shared.consent import Consent
from sim.history import History
from sim.stacks.effects import Effect, Stopped
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.view import CONTROLLERS, WorkloadView
from tests.unit.samples.verifications.verify_live_sample import Object, inventory_of

NODE = "node-1"


def consent(*, disposable: bool = False) -> Consent:
    return Consent("staging", "", {"shop": "uid"}, {}, {}, (NODE,), frozenset({"shop"} if disposable else ()))


@dataclass
class Time:
    """It passes only in a sleep, after each of which ``then`` may change the cluster."""

    at_s: float = 1.0
    then: Callable[[], None] = lambda: None

    def now_s(self) -> float:
        return self.at_s

    def sleep_s(self, seconds: float) -> None:
        self.at_s += seconds
        self.then()


@dataclass
class Sample:
    """The cache, the cluster and its API in one. ``sent``: every request but the lists; ``answer`` may refuse one."""

    shared: bool = True
    capabilities: Capabilities = field(init=False)
    stopped: bool = False
    is_cleaning_up: bool = False
    answer: Callable[[str, str, Any], bytes] = lambda _method, _path, _body: b""
    sent: list[tuple[str, str]] = field(default_factory=list)
    left_out: dict[object, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    time: Time = field(default_factory=Time)
    _stores: dict[Resource, Store] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.capabilities = ON_EXISTING_WORKLOADS if self.shared else ON_OWN_CLUSTER

    def store(self, resource: Resource) -> Store:
        return self._stores.setdefault(resource, Store(resource))

    def allows(self, effect: Effect, namespace: str) -> bool:
        return consent(disposable=not self.shared).allows(effect, namespace)

    def put(self, resource: Resource, found: Object) -> None:
        self.store(resource).update("MODIFIED", found)

    def pod(self, name: str) -> Object:
        (found,) = (each for each in self.store(PODS).objects() if each["metadata"]["name"] == name)
        return found

    def run(self, *objects: Object) -> Deployed:
        """Each controller is healthy, and its pods ``NAME-0``, ``NAME-1``… are ready on one node."""
        for written in (each for each in objects if each["kind"] in CONTROLLERS):
            live, wanted = copy.deepcopy(written), written["spec"]["replicas"]
            live["metadata"] |= {"uid": live["metadata"]["name"], "generation": 1}
            counts = dict.fromkeys(("replicas", "updatedReplicas", "availableReplicas"), wanted)
            live["status"] = {"observedGeneration": 1, **counts, **live.get("status", {})}
            self.put(CONTROLLERS[live["kind"]], live)
            for number in range(wanted):
                self.put(PODS, pod_of(live, number))
        inventory = inventory_of(*objects)
        itself: Any = self
        provided = {
            each.id: dict.fromkeys((one.name for one in each.containers), Provided()) for each in inventory.workloads
        }
        recorder = Recorder(History(), self.time, 0.0)
        return Deployed(
            itself, itself, WorkloadView(itself), recorder, inventory, provided, lambda _: None, self.notes.append
        )

    @property
    def api(self) -> Sample:
        return self

    def request(self, method: str, path: str, body: Any = None, **_options: object) -> ApiResponse:
        if method != "GET":
            self.raise_if_stopped()
        self.sent.append((method, path))
        return ApiResponse(self.answer(method, path, body), {})

    def patch(self, resource: Resource, namespace: str, name: str, change: Object) -> None:
        self.request("PATCH", resource.path(namespace, name), change)

    def delete(self, resource: Resource, namespace: str, name: str, _options: object = None) -> None:
        self.request("DELETE", resource.path(namespace, name))

    def items(self, resource: Resource, _namespace: str = "", **_parameters: str) -> list[Object]:
        return self.store(resource).objects()

    def raise_if_stopped(self) -> None:
        if self.stopped and not self.is_cleaning_up:
            raise Stopped("Stopped: the time limit is over.")

    def permit(self, _effect: Effect, _namespace: str) -> None:
        self.raise_if_stopped()

    @contextmanager
    def cleaning_up(self) -> Iterator[None]:
        self.is_cleaning_up = True
        try:
            yield
        finally:
            self.is_cleaning_up = False

    def remember(self, _undo: object) -> None:
        """There is no Lease."""

    forget = remember

    def host(self) -> None:
        """There is no machine."""

    def endpoint(self, _address: str, _port: int) -> None:
        """There is no network."""


def pod_of(controller: Object, number: int, **status: Any) -> Object:
    template, name = copy.deepcopy(controller["spec"]["template"]), f"{controller['metadata']['name']}-{number}"
    owner = {"kind": controller["kind"], "name": controller["metadata"]["name"], "controller": True}
    return {
        "metadata": template["metadata"] | {"name": name, "namespace": "shop", "uid": name, "ownerReferences": [owner]},
        "spec": template["spec"] | {"nodeName": NODE},
        "status": {"podIP": f"10.0.0.{number}", "conditions": [{"type": "Ready", "status": "True"}], **status},
    }


def unschedulable(controller: Object, number: int, why: str = "0/3 nodes are available: Insufficient cpu") -> Object:
    condition = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": why}
    pod = pod_of(controller, number, conditions=[condition], podIP="")
    del pod["spec"]["nodeName"]
    return pod
