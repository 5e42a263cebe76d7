"""Makes a cluster of parsed objects; :mod:`sim.manifests.read.policies` reads them.

It takes namespaces, pods, workloads' pod templates and network policies, and only counts objects of other kinds. Pods
without an address in the manifests get one.
"""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.manifests.policies.fields import Field
from sim.manifests.policies.implied_pods import with_implied_pods
from sim.manifests.policies.kinds import NAMESPACE, POLICY, POLICY_GROUPS, decides_elsewhere, meant
from sim.manifests.policies.manifests import read_policy
from sim.manifests.read.files import DEPLOYED_AS_ONE, ManifestErrors
from sim.manifests.workloads import MAX_REPLICAS, WORKLOADS, Workload, read_namespace_object, read_workload
from sim.policies.name_resolution import notes_on_names
from sim.policies.objects import Namespace, NetworkPolicy, Pod, PolicyCluster
from sim.support.problems import Mark, shown, spell_path
from sim.support.problems import Path as ProblemPath

POD_NETWORK = "10.244.0.0/16"  # for pods without an address in the manifests
NODE_ADDRESS = "192.168.0.10"  # the single node, also the address of pods with hostNetwork
_POLICY_VERSION = "networking.k8s.io/v1"
_Named = NetworkPolicy | Namespace | Workload


@dataclass(frozen=True, slots=True)
class PolicyManifests:
    """``ignored`` counts objects of other kinds; ``notes`` list what was skipped or assumed, and suspicious settings.

    ``left_out`` are the notes that remain true wherever the policies are applied.
    """

    cluster: PolicyCluster
    workloads: tuple[Workload, ...]
    ignored: Mapping[str, int]
    notes: tuple[str, ...]
    left_out: tuple[str, ...] = ()

    @property
    def passed_over(self) -> str:
        """``skipped: 2 Service``; empty when every object was read."""
        kinds = ", ".join(f"{count} {kind}" for kind, count in self.ignored.items())
        return f"skipped: {kinds}" if kinds else ""


@dataclass(frozen=True, slots=True)
class Written:
    """An object. ``locate`` gives a field's file and line, ``source`` where the object is from, for people."""

    top: Field
    locate: Callable[[ProblemPath], tuple[Path, int]]
    source: Callable[[], str]


def manifests_of(objects: Iterable[Written], errors: ManifestErrors, notes: Sequence[str] = ()) -> PolicyManifests:
    """Raises BadInput, also for the ``errors`` that there are already."""
    reader = _Reader(errors)
    for each in objects:
        top = each.top
        reader.read(each)
        for problem in top.document.problems:
            path = problem.path[len(top.path) :]
            file, line = each.locate(path)
            title = f"{top.child('kind').data} {top.child('metadata').child('name').data}"
            errors.add(file, Mark(line, problem.mark.column), f"{title}: {spell_path(path)}: {problem.message}")
        top.document.problems.clear()  # the members of a List share their document
    errors.raise_any()
    return reader.result([*notes, *reader.not_judged()])


@dataclass(slots=True)
class _Reader:
    """Collects objects by kind, namespace and name, and remembers the file of each."""

    errors: ManifestErrors
    namespaces: dict[str, Namespace] = field(default_factory=dict)
    workloads: list[Workload] = field(default_factory=list)
    policies: list[NetworkPolicy] = field(default_factory=list)
    ignored: Counter[str] = field(default_factory=Counter)
    elsewhere: Counter[str] = field(default_factory=Counter)
    _first: dict[tuple[str, str, str], tuple[_Named, Written]] = field(default_factory=dict)

    def read(self, document: Written) -> None:
        item = document.top
        kind, version = item.child("kind").text() or "", item.child("apiVersion").text() or ""
        group = version.rpartition("/")[0]
        if kind == POLICY and group in POLICY_GROUPS:
            self._expect_version(item, _POLICY_VERSION)
            policy = read_policy(item)
            if self._is_new(POLICY, policy, item, document):
                self.policies.append(replace(policy, source=document.source()))
        elif kind == NAMESPACE and not group:
            self._expect_version(item, "v1")
            self._take_namespace(document, item)
        elif kind in WORKLOADS and "." not in group:
            self._expect_version(item, WORKLOADS[kind].api_version)
            workload = read_workload(item, kind)
            if self._is_new(kind, workload, item, document):
                self.workloads.append(workload)
        else:
            self._ignore(item, kind, version)

    def _take_namespace(self, document: Written, item: Field) -> None:
        namespace = read_namespace_object(item)
        if namespace is not None and self._is_new(NAMESPACE, namespace, item, document):
            self.namespaces[namespace.name] = namespace

    def _ignore(self, item: Field, kind: str, version: str) -> None:
        group = version.rpartition("/")[0]
        if known := meant(kind, group):
            item.child("kind").refuse(f"{shown(kind)} is not a Kubernetes kind; did you mean '{known}'?")
        if decides_elsewhere(kind, group):
            self.elsewhere[f"{kind} ({version})"] += 1
        self.ignored[kind if "." not in version or "k8s.io" in version else f"{kind} ({version})"] += 1

    def _expect_version(self, item: Field, expected: str) -> None:
        field_ = item.child("apiVersion")
        if field_.data != expected:
            field_.refuse(f"{shown(str(field_.data))} is not served: expected {expected}")

    def _is_new(self, kind: str, value: _Named, item: Field, document: Written) -> bool:
        """Whether this is the first object of its kind and name; a second one is an error unless it is equal.

        Equal objects occur when two overlays share a base and differ only in fields that do not matter here.
        """
        key = (kind, "" if isinstance(value, Namespace) else value.namespace, value.name)
        if key not in self._first:
            self._first[key] = (value, document)
            return True
        first, earlier = self._first[key]
        if value.name and first != value:
            full = "/".join(key[1:]).strip("/")
            message = f"a second {kind} {full}, unlike the first in {earlier.source()}"
            item.child("metadata").child("name").refuse(message)
            self.errors.next_step = DEPLOYED_AS_ONE
        return False

    def not_judged(self) -> Iterable[str]:
        if self.elsewhere:
            kinds = ", ".join(f"{count} {kind}" for kind, count in sorted(self.elsewhere.items()))
            yield f"not evaluated, although they also control traffic: {kinds}"

    def result(self, left_out: Sequence[str]) -> PolicyManifests:
        notes = list(left_out)
        notes += (
            f"{each.kind} {each.namespace}/{each.name}: {MAX_REPLICAS} of {each.replicas} replicas"
            for each in self.workloads
            if each.replicas > MAX_REPLICAS
        )
        pods = _distinct(self.workloads, _selected_keys(self.policies))
        used = {pod.namespace for pod in pods} | {policy.namespace for policy in self.policies}
        namespaces = {name: Namespace.named(name) for name in used} | self.namespaces
        cluster = PolicyCluster(
            tuple(namespaces[name] for name in sorted(namespaces)), tuple(pods), tuple(self.policies), (NODE_ADDRESS,)
        )
        cluster, implied = with_implied_pods(cluster)
        if implied:
            notes.append(f"selected by policies, not in these manifests: {', '.join(implied)}")
        cluster = replace(cluster, pods=tuple(_addressed(cluster.pods)))
        notes += notes_on_names(cluster)
        ignored = dict(sorted(self.ignored.items()))
        return PolicyManifests(cluster, tuple(self.workloads), ignored, tuple(notes), tuple(left_out))


def _selected_keys(policies: Iterable[NetworkPolicy]) -> set[str]:
    """The label keys by which ``policies`` select pods, as their subject or as peers."""
    keys: set[str] = set()
    for policy in policies:
        peers = (peer.pod_selector for rule in (*policy.ingress, *policy.egress) for peer in rule.peers)
        for selector in filter(None, (policy.pod_selector, *peers)):
            keys.update(key for key, _ in selector.match_labels)
            keys.update(each.key for each in selector.match_expressions)
    return keys


def _distinct(workloads: Iterable[Workload], selected_keys: Collection[str]) -> list[Pod]:
    """All pods, sorted by namespace and name, with unique names even if a StatefulSet and a Deployment share theirs.

    They get those labels of their controller that a policy asks for; the others decide nothing.
    """
    pods: dict[tuple[str, str], Pod] = {}
    for workload in workloads:
        for pod in workload.pods:
            name = pod.name
            if (pod.namespace, name) in pods:
                name = f"{pod.name}-{workload.kind.lower()}"
            added = {key: value for key, value in workload.controller_labels[pod.name].items() if key in selected_keys}
            pods[pod.namespace, name] = replace(pod, name=name, labels={**pod.labels, **added})
    return [pods[key] for key in sorted(pods)]


def _addressed(pods: Iterable[Pod]) -> Iterable[Pod]:
    pods = list(pods)
    taken = {address for pod in pods for address in pod.addresses}
    hosts = (str(host) for host in ipaddress.ip_network(POD_NETWORK).hosts())
    free = (host for host in hosts if host not in taken)
    next(free)  # the first address belongs to the network's gateway
    for pod in pods:
        if pod.addresses:
            yield pod
        else:
            yield replace(pod, addresses=(NODE_ADDRESS if pod.host_network else next(free),))
