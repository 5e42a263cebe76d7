"""Edits of the documented manifests, each with the difference that step 2 must report."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import Any

from sim.cli.documented_manifests import kustomize_files
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.policies.manifests import read_policy
from sim.manifests.read.manifest_set import ManifestSet
from sim.support.object_id import ObjectId
from sim.verify.scratch import read_rendered

Objects = dict[ObjectId, Any]
Change = Callable[[Objects], object]
_DATABASE, _SERVICE = "sav-service-mysql", "auth-service"


@cache
def rendered() -> ManifestSet:
    return read_rendered(kustomize_files(None)[0], "k8s/overlays/production")


@cache
def documented_case() -> tuple[Inventory, dict[ObjectId, Any]]:
    manifests = rendered().manifests
    policies = {key: read_policy(manifest.top) for key, manifest in manifests.items() if key.kind == "NetworkPolicy"}
    return discover(rendered().objects), policies


def _id(kind: str, name: str) -> ObjectId:
    return next(key for key in rendered().objects if (key.kind, key.name) == (kind, name))


def copy(data: Any) -> Any:
    return json.loads(json.dumps(data))


def _at(data: Any, path: str) -> tuple[Any, Any]:
    """The holder of a field, and its key there."""
    *parents, last = (int(key) if key.isdecimal() else key for key in path.split("/"))
    for key in parents:
        data = data[key]
    return data, last


def _set(kind: str, name: str, path: str, value: Any) -> Change:
    def change(objects: Objects) -> None:
        holder, key = _at(objects[_id(kind, name)], path)
        holder[key] = value

    return change


def _as_documented(kind: str, name: str, path: str = "") -> Change:
    """Gives a field its documented value, or adds the documented object."""

    def change(objects: Objects) -> None:
        documented = copy(rendered().objects[_id(kind, name)])
        if path:
            holder, key = _at(documented, path)
            _set(kind, name, path, holder[key])(objects)
        else:
            objects[_id(kind, name)] = documented

    return change


def _remove(kind: str, name: str) -> Change:
    return lambda objects: objects.pop(_id(kind, name))


def _move(name: str, new_name: str, namespace: str = "", *, keep: bool = False) -> Change:
    def change(objects: Objects) -> None:
        old = _id("Deployment", name)
        data = copy(objects[old] if keep else objects.pop(old))
        objects[ObjectId(namespace or old.namespace, old.kind, new_name, old.group)] = data

    return change


def _remove_policies(objects: Objects) -> None:
    for key in documented_case()[1]:
        del objects[key]


def _add_policies(objects: Objects) -> None:
    objects |= {key: rendered().objects[key] for key in documented_case()[1]}


def _remove_unknown(objects: Objects) -> None:
    for key in objects.keys() - rendered().objects.keys():
        del objects[key]


@dataclass(frozen=True)
class Difference:
    """``about``: the workload on whose objects step 1 runs, where the edits do not lead back to what sim renders."""

    rule: str
    weaken: tuple[Change, ...]
    words: str
    follow: tuple[Change, ...]
    about: str = ""


def _field(rule: str, name: str, path: str, value: Any, words: str, *, kind: str = "Deployment") -> Difference:
    return Difference(
        f"documented-{rule}", (_set(kind, name, path, value),), words, (_as_documented(kind, name, path),)
    )


def _absent(rule: str, kind: str, name: str, words: str) -> Difference:
    return Difference(f"documented-{rule}", (_remove(kind, name),), words, (_as_documented(kind, name),))


def _moved(rule: str, change: Change, words: str) -> Difference:
    return Difference(
        f"documented-{rule}", (change,), words, (_remove_unknown, _as_documented("Deployment", _DATABASE))
    )


_POD = "spec/template/spec"
_MAIN = f"{_POD}/containers/0"
_HPA, _PDB = ("HorizontalPodAutoscaler", f"{_SERVICE}-hpa"), ("PodDisruptionBudget", f"{_SERVICE}-pdb")
_PUBLIC = ["sh", "-c", "mc anonymous set public s/sav"]
_OTHER_SCHEMA = [{"name": "MYSQL_DATABASE", "value": "other"}]
_INGRESS = "allow-own-database-sav-ingress"
DOCUMENTED_CASES = (
    _absent("missing", "Deployment", "redis", "Add its workload"),
    _absent("blocked", "NetworkPolicy", _INGRESS, "ingress at the server"),
    _absent("policy", "NetworkPolicy", "allow-tracing-egress", "Add the NetworkPolicy"),
    Difference("documented-open", (_remove_policies,), "add a default deny", (_add_policies,)),
    _moved("extra", _move(_DATABASE, "spare", keep=True), "remove it from the manifests"),
    _moved("name", _move(_DATABASE, "sav-db"), "Set metadata.name … empty PVCs"),
    _moved("namespace", _move(_DATABASE, _DATABASE, "other"), "Set metadata.namespace … do not move"),
    _field("image", "redis", f"{_MAIN}/image", "redis:6", "documented version … Dump"),
    _field("limits", "redis", f"{_MAIN}/resources", {}, "Set resources.limits"),
    _field("ports", _SERVICE, f"{_MAIN}/ports", [{"containerPort": 1}], "the documented containerPort"),
    _field("database", _DATABASE, f"{_MAIN}/env", _OTHER_SCHEMA, "MYSQL_DATABASE … already has data"),
    _field("binary-log", _DATABASE, f"{_MAIN}/args", ["--skip-log-bin"], "Remove --skip-log-bin"),
    _field("credentials", "redis", f"{_MAIN}/args", ["--requirepass", "written-out"], "from a Secret"),
    _field("probes", "minio", f"{_MAIN}/livenessProbe", None, "Add the livenessProbe"),
    _field("pod-security", _SERVICE, f"{_POD}/serviceAccountName", "default", "serviceAccountName"),
    _field("bucket", "minio-setup", f"{_MAIN}/command", _PUBLIC, "Remove that `mc anonymous`", kind="Job"),
    _field("replicas", "rabbitmq-cluster", "spec/replicas", 1, "Set spec.replicas", kind="RabbitmqCluster"),
    _field("replicas", _HPA[1], "spec/minReplicas", 1, "Set its HPA's minReplicas", kind=_HPA[0]),
    _field(
        "storage", _DATABASE, f"{_POD}/volumes", [{"name": "data", "emptyDir": {}}], "Claim at /var/lib/mysql. … dump"
    ),
    Difference(
        "documented-autoscaler",
        (_remove(*_HPA), _set("Deployment", _SERVICE, "spec/replicas", 3)),
        "Add a HorizontalPodAutoscaler … Remove the workload's spec.replicas",
        (_as_documented(*_HPA), _set("Deployment", _SERVICE, "spec/replicas", None)),
        _SERVICE,
    ),
    Difference(
        "documented-budget",
        (_remove(*_PDB), _set(*_HPA, "spec/minReplicas", 1)),
        "Add a PodDisruptionBudget … First run the documented 3 replicas",
        (_as_documented(*_PDB), _set(*_HPA, "spec/minReplicas", 3)),
        _SERVICE,
    ),
)
