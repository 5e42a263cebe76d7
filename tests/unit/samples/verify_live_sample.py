"""Manifests and observations for the tests of the live steps of ``sim verify``."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory, discover
from sim.result import Place, Result
from sim.topology.object_id import ObjectId

Object = dict[str, Any]


def made(kind: str, name: str, version: str = "v1", namespace: str = "shop", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


def deployment(
    name: str, image: str = "shop/app:1", replicas: int = 1, pod: Object | None = None, **own: Any
) -> Object:
    spec = {"containers": [{"name": "main", "image": image, **own}], **(pod or {})}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    return made("Deployment", name, "apps/v1", spec={"replicas": replicas, "template": template})


def service(name: str, port: int, target: int = 0, namespace: str = "shop") -> Object:
    spec = {"selector": {"app": name}, "ports": [{"port": port, "targetPort": target or port}]}
    return made("Service", name, namespace=namespace, spec=spec)


def env(**values: str) -> list[Object]:
    return [{"name": name, "value": value} for name, value in values.items()]


def known(found: Object) -> ObjectId:
    group = found["apiVersion"].rpartition("/")[0]
    return ObjectId(found["metadata"]["namespace"], found["kind"], found["metadata"]["name"], group)


def subject(found: Object) -> str:
    return str(known(found))


def inventory_of(*objects: Object) -> Inventory:
    """A place's file is the object's name and the field's path."""
    return discover(
        {known(each): each for each in objects},
        lambda which, path: Place("/".join(map(str, (which.name, *path))), 1),
    )


def seen(
    op: str, target: Object | str, *, ok: bool = True, at_s: float = 0.0, part: str = "", **detail: Any
) -> Observation:
    name = target if isinstance(target, str) else subject(target)
    return Observation(at_s, part, "rig", op, name, Outcome.OK if ok else Outcome.FAILED, detail)


def outcomes(results: Iterable[Result], rule: str) -> list[tuple[str, str]]:
    """Status, or a failure's severity, and the subject's name."""
    return [
        (each.severity.value if each.status == "FAIL" else each.status.value, each.subject.rpartition("/")[2])
        for each in results
        if each.rule.name == rule
    ]
