"""Creates what admission needs before a dry run means anything: namespaces, definitions, limit ranges and quotas."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from functools import partial

from sim.clock import SystemClock
from sim.cluster.dry_run.session import DryRunSession, sendable
from sim.cluster.resources import Object, namespace_of
from sim.errors import Refused
from sim.manifests.discover.containers import at
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import mapping
from sim.support.waiting import wait_until

_DEADLINE_S = 60.0
_POLL_S = 0.05
_CANARY = "sim-dry-run-canary"


def _object(kind: str, name: str, namespace: str = "", **rest: object) -> Object:
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, **rest}


def _of(objects: Objects, *kinds: str) -> list[Object]:
    return [sendable(data) for known, data in objects.items() if known.kind in kinds]


def prepare(session: DryRunSession, objects: Objects, operated_groups: Collection[str] = ()) -> None:
    """A namespace that the manifests do not create is taken to exist. All of this stays on the server."""
    declared = {namespace["metadata"].get("name"): namespace for namespace in _of(objects, "Namespace")}

    def create(name: str) -> None:
        if name not in declared or not session.store(declared[name]):
            session.store(_object("Namespace", name))
        session.store(_object("ServiceAccount", "default", name))  # a controller's work

    session.for_each({known.created_in for known in objects}, create)
    session.for_each(_of(objects, "PriorityClass", "RuntimeClass"), session.store)
    samples = {(known.group, known.kind): data for known, data in objects.items() if known.group not in operated_groups}
    for definition in _of(objects, "CustomResourceDefinition"):
        sample = samples.get((str(at(definition, "spec", "group")), str(at(definition, "spec", "names", "kind"))))
        # Without its conversion webhook: the server must call no address that the manifests name.
        if sample is not None and session.store(
            definition | {"spec": definition["spec"] | {"conversion": {"strategy": "None"}}}
        ):
            _await_served(session, definition)


def _await_served(session: DryRunSession, definition: Object) -> None:
    spec = definition["spec"]
    for version in (version["name"] for version in spec["versions"] if version.get("served")):
        sample = {"apiVersion": f"{spec['group']}/{version}", "kind": spec["names"]["kind"]}
        _wait(partial(session.serves, sample), f"The API server serves {sample['kind']}")
    session.defined.add((spec["group"], spec["names"]["kind"]))


@contextmanager
def limits_in_force(session: DryRunSession, objects: Objects) -> Iterator[None]:
    """The LimitRanges and quotas, with nothing of the quotas used. They are removed afterwards."""
    stored = [body for body in _of(objects, "LimitRange") + _of(objects, "ResourceQuota") if session.store(body)]
    quotas = [body for body in stored if body["kind"] == "ResourceQuota"]
    for quota in quotas:
        _activate(session, quota)
    if quotas:
        _await_quotas(session, namespace_of(quotas[-1]) or "default")
    yield
    for created in stored:
        session.api.request("DELETE", session.path(created))


def _activate(session: DryRunSession, quota: Object) -> None:
    """Admission reads a quota's status, not its spec."""
    hard = mapping(at(quota, "spec", "hard"))
    session.set_status(quota, {"hard": hard, "used": dict.fromkeys(hard, "0")})


def _await_quotas(session: DryRunSession, namespace: str) -> None:
    """Admission learns of quotas through a watch. Once it enforces one that was made last, it has them all."""
    canary = _object("ResourceQuota", _CANARY, namespace, spec={"hard": {"count/podtemplates": "0"}})
    pod = {"spec": {"containers": [{"name": "canary", "image": "canary"}]}}
    template = _object("PodTemplate", _CANARY, namespace, template=pod)

    def refused() -> bool:
        with suppress(Refused):
            session.api.request("POST", session.path(template, named=False), template, parameters={"dryRun": "All"})
            return False
        return True

    if session.store(canary):
        _activate(session, canary)
        _wait(refused, "The API server enforces quotas")
        session.api.request("DELETE", session.path(canary))


def _wait(condition: Callable[[], bool], what: str) -> None:
    wait_until(lambda: None if condition() else "not yet", what, SystemClock(), deadline_s=_DEADLINE_S, poll_s=_POLL_S)
