"""Random platforms and edits. They know by construction whom an edit affects, and ask no code of sim's."""

from __future__ import annotations

import copy
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from tests.unit.samples.verifications.verify_live_sample import Object, made

_NAMESPACES = ("north", "south")


@dataclass
class Platform:
    """``users``: by an object's kind and name, the workloads that it was made for. ``images``: reference → id."""

    chance: random.Random
    objects: dict[tuple[str, str], Object] = field(default_factory=dict)
    users: dict[tuple[str, str], set[str]] = field(default_factory=dict)
    namespace: dict[str, str] = field(default_factory=dict)
    calls: dict[str, set[str]] = field(default_factory=dict)
    images: dict[str, str] = field(default_factory=dict)
    editable: frozenset[tuple[str, str]] = frozenset()
    """Removing what another edit has just added would be no edit."""

    @classmethod
    def random(cls, seed: int) -> Platform:
        platform = cls(random.Random(seed))  # noqa: S311
        for name in _NAMESPACES:
            platform.add(made("Namespace", name, namespace=""))
        platform.add_workload("store0", "redis:7", set())
        platform.add_workload("store1", "mysql:8.0", set())
        platform.add_workload("app0", "app0:1", {"store0"})
        platform.add_workload("app1", "app1:1", {"store1"})
        for name in ("app2", "app3"):
            platform.add_workload(name, f"{name}:1", {platform.pick()})
        for _ in range(8):
            platform.chance.choice(ADDITIONS)(platform)
        return platform

    def copy(self) -> Platform:
        return replace(copy.deepcopy(self), editable=frozenset(self.objects))

    def pick(self) -> str:
        return self.chance.choice(sorted(self.calls))

    def add(self, new: Object, *users: str) -> set[str]:
        key = (new["kind"], new["metadata"]["name"])
        self.objects[key] = new
        self.users.setdefault(key, set()).update(users)
        return set(users)

    def new_name(self) -> str:
        return f"x{self.chance.getrandbits(32):x}"

    def pod(self, name: str) -> Object:
        spec: Object = self.objects["Deployment", name]["spec"]["template"]["spec"]
        return spec

    def add_workload(self, name: str, image: str, calls: set[str]) -> set[str]:
        namespace = self.namespace[name] = self.chance.choice(_NAMESPACES)
        self.calls[name], self.images[image] = calls, "built-1"
        container: Object = {"name": "main", "image": image, "env": [], "envFrom": [], "volumeMounts": []}
        for other in calls:
            host = f"{other}.{self.namespace[other]}"
            if self.chance.getrandbits(1):
                container["env"].append({"name": "PEER_HOST", "value": host})
            else:
                container["args"] = [f"--peer=http://{host}:80"]
        template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], "volumes": []}}
        self.add(made("Deployment", name, "apps/v1", namespace, spec={"template": template}), name)
        self.add(
            made("Service", name, "v1", namespace, spec={"selector": {"app": name}, "ports": [{"port": 80}]}), name
        )
        self.users["Namespace", namespace].add(name)
        for (kind, _), found in self.objects.items():
            if (
                kind == "NetworkPolicy"
                and found["metadata"]["namespace"] == namespace
                and not found["spec"]["podSelector"]
            ):
                self.users[kind, found["metadata"]["name"]].add(name)
        return {name}

    def clients_of(self, names: set[str]) -> set[str]:
        return {each for each, called in self.calls.items() if called & names}

    def needed_by(self, names: set[str]) -> set[str]:
        called = {one for each in names for one in self.calls[each]} & self.calls.keys()
        return called | (self.needed_by(called) if called else set())


def _settings(platform: Platform) -> set[str]:
    kind, name, user = platform.chance.choice(["ConfigMap", "Secret"]), platform.new_name(), platform.pick()
    namespace, is_secret = platform.namespace[user], kind == "Secret"
    users = {user, *(each for each in [platform.pick()] if platform.namespace[each] == namespace)}
    for pod in map(platform.pod, sorted(users)):
        container, source = pod["containers"][0], "secret" if is_secret else "configMap"
        way = platform.chance.randrange(4)
        if way == 0:
            container["envFrom"].append({f"{source}Ref": {"name": name}})
        elif way == 1:
            container["env"].append({"name": "MODE", "valueFrom": {f"{source}KeyRef": {"name": name, "key": "mode"}}})
        else:
            plain = {source: {"secretName" if is_secret else "name": name}}
            pod["volumes"].append(
                {"name": "v", **(plain if way == 2 else {"projected": {"sources": [{source: {"name": name}}]}})}
            )
            container["volumeMounts"].append({"name": "v", "mountPath": f"/etc/{len(pod['volumes'])}"})
    values = {"stringData" if is_secret else "data": {"mode": "one"}}
    return platform.add(made(kind, name, "v1", namespace, **values), *users)


def _pvc(platform: Platform) -> set[str]:
    name, user = platform.new_name(), platform.pick()
    platform.pod(user)["volumes"].append({"name": "d", "persistentVolumeClaim": {"claimName": name}})
    return platform.add(made("PersistentVolumeClaim", name, "v1", platform.namespace[user], spec={}), user)


def _selector(platform: Platform, user: str) -> Object:
    expression = {"key": "app", "operator": "In", "values": [user]}
    return {"matchLabels": {"app": user}} if platform.chance.getrandbits(1) else {"matchExpressions": [expression]}


def _pdb(platform: Platform) -> set[str]:
    user = platform.pick()
    spec = {"selector": _selector(platform, user), "minAvailable": 1}
    new = made("PodDisruptionBudget", platform.new_name(), "policy/v1", platform.namespace[user], spec=spec)
    return platform.add(new, user)


def _hpa(platform: Platform) -> set[str]:
    user = platform.pick()
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": user}, "minReplicas": 1}
    new = made("HorizontalPodAutoscaler", platform.new_name(), "autoscaling/v2", platform.namespace[user], spec=spec)
    return platform.add(new, user)


def _policy(platform: Platform) -> set[str]:
    user, is_for_all = platform.pick(), platform.chance.random() < 0.3
    namespace, spec = platform.namespace[user], {"podSelector": {} if is_for_all else _selector(platform, user)}
    users = [each for each in platform.calls if platform.namespace[each] == namespace] if is_for_all else [user]
    return platform.add(
        made("NetworkPolicy", platform.new_name(), "networking.k8s.io/v1", namespace, spec=spec), *users
    )


def _one_of(platform: Platform, kind: str) -> tuple[str, str] | None:
    keys = [each for each in platform.objects if each[0] == kind and each in platform.editable]
    return platform.chance.choice(keys) if keys else None


def _changing(kind: str, *path: str, to: object) -> Edit:
    def edit(platform: Platform) -> set[str]:
        if (key := _one_of(platform, kind)) is None:
            return set()
        inner = platform.objects[key]
        for each in path[:-1]:
            inner = inner[each]
        inner[path[-1]] = copy.deepcopy(to)
        return platform.users[key]

    return edit


def _removing(kind: str) -> Edit:
    def edit(platform: Platform) -> set[str]:
        if (key := _one_of(platform, kind)) is None:
            return set()
        del platform.objects[key]
        if kind == "Deployment":
            del platform.calls[key[1]]
        return platform.users[key]

    return edit


def _new_tag(platform: Platform) -> set[str]:
    container = platform.pod(user := platform.pick())["containers"][0]
    container["image"] += ".1"
    platform.images[container["image"]] = "built-2"
    return {user}


def _rebuilt(platform: Platform) -> set[str]:
    platform.images[platform.pod(user := platform.pick())["containers"][0]["image"]] = "built-3"
    return {user}


def _new_workload(platform: Platform) -> set[str]:
    name = platform.new_name()
    return platform.add_workload(name, f"{name}:1", {platform.pick()})


Edit = Callable[[Platform], set[str]]
"""Returns the workloads that it affects."""
ADDITIONS: tuple[Edit, ...] = (_settings, _settings, _pvc, _pdb, _hpa, _policy)
EDITS: tuple[Edit, ...] = (
    *ADDITIONS,
    _new_workload,
    _new_tag,
    _rebuilt,
    _changing("Deployment", "spec", "template", "spec", "terminationGracePeriodSeconds", to=1),
    _changing("Deployment", "spec", "template", "metadata", "annotations", to={"a": "b"}),
    _changing("Deployment", "spec", "replicas", to=3),
    _changing("ConfigMap", "data", "mode", to="two"),
    _changing("Secret", "stringData", "mode", to="two"),
    _changing("Service", "spec", "ports", to=[{"port": 80, "targetPort": 81}]),
    _changing("Service", "spec", "selector", to={"app": "none"}),
    _changing("PersistentVolumeClaim", "spec", "accessModes", to=["ReadWriteMany"]),
    _changing("PodDisruptionBudget", "spec", "minAvailable", to=0),
    _changing("PodDisruptionBudget", "spec", "selector", to={"matchLabels": {"app": "none"}}),
    _changing("HorizontalPodAutoscaler", "spec", "minReplicas", to=2),
    _changing("NetworkPolicy", "spec", "ingress", to=[{}]),
    _changing("NetworkPolicy", "spec", "podSelector", to={"matchLabels": {"app": "none"}}),
    _changing("Namespace", "metadata", "labels", to={"team": "other"}),
    *map(_removing, ("Deployment", "Service", "ConfigMap", "Secret", "PersistentVolumeClaim")),
    *map(_removing, ("PodDisruptionBudget", "HorizontalPodAutoscaler", "NetworkPolicy")),
)
