"""The pods that manifests lead to, found by their labels: those of workloads, and those that operators make."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property

from sim.manifests.discover.containers import ReferencedObjects, at, read_containers
from sim.manifests.discover.model import Workload
from sim.manifests.operator_objects import creates, is_described
from sim.manifests.read.budgets import Budget, budget_over, fewest_replicas
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import Beyond
from sim.manifests.read.objects import Objects
from sim.manifests.read.values import labels, mapping, selector
from sim.policies.label_index import LabelIndex
from sim.policies.objects import LabelSelector, Operator, Requirement
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId

_POD_NAME = "statefulset.kubernetes.io/pod-name"
# Controllers set these, with values that differ between the pods or the revisions of one workload.
_VARYING = frozenset(
    {"apps.kubernetes.io/pod-index", "controller-revision-hash", "pod-template-hash", "rollouts-pod-template-hash"}
)
_LONGEST_NAME = 253
_ORDINAL = re.compile(r"-\d+\Z")
_CREATED = re.compile(
    r"""(?:\bcreate\s+(?:secret\s+[a-z-]+|configmap)\s+|--secret-name[= ])["']?([a-z0-9][a-z0-9.-]*)"""
)
# Custom kinds that only configure something; they are often named like the application that they are about.
_WITHOUT_PODS = re.compile(
    r"\w*(?:Monitor|Rule|Secret|Store|Issuer|Route(?:TCP|UDP)?|Policy|Config|Option|Autoscaler|Authentication|Entry)"
    r"|Certificate|Middleware|Probe|VirtualService|Sidecar|ScaledObject|AppProject|Application|HelmRelease|Kustomization"
)
_SHARED_DOMAINS = frozenset({"kubernetes.io", "k8s.io", "x-k8s.io", "github.io", "github.com"})
_INSTALLED_INTO = {
    "Application": ("spec", "destination", "namespace"),
    "HelmRelease": ("spec", "targetNamespace"),
    "Kustomization": ("spec", "targetNamespace"),
    "HelmChart": ("spec", "targetNamespace"),
}


class Pods:
    """Finds the pods that a selector matches.

    ``workloads`` are the given ones, and custom resources with a pod template, such as Argo's Rollout.
    """

    def __init__(self, objects: Objects, workloads: Sequence[Workload], beyond: Beyond | None = None) -> None:
        self._objects, self._beyond = objects, beyond or Beyond()
        self.workloads = (*workloads, *_custom_workloads(objects, {workload.id for workload in workloads}))
        self._index = LabelIndex((workload.namespace, pod_labels(workload), workload) for workload in self.workloads)
        self._operated: dict[str, list[ObjectId]] = defaultdict(list)
        self._filled = {"kube-system"}
        known_pods = {workload.id for workload in self.workloads[len(workloads) :]} | {
            workload.created_for for workload in workloads
        }
        for known, data in objects.items():
            if is_custom(known) and known.kind in _INSTALLED_INTO:
                if known not in self._beyond.followed:
                    self._filled.add(str(at(data, *_INSTALLED_INTO[known.kind]) or known.created_in))
            elif may_lead_to_pods(known) and known not in known_pods:
                self._operated[known.created_in].append(known)

    def select(self, namespace: str, wanted: LabelSelector) -> Sequence[Workload]:
        """The workloads that have a pod with these labels."""
        return self._index.select(namespace, of_workloads(wanted))

    def made_elsewhere(self, namespace: str, wanted: LabelSelector) -> bool:
        """Whether such pods may be in what was not read, or an operator is known to make them."""
        values = label_values(wanted)
        if any(self._may_be_unread(namespace, value) for value in ("", *values)):
            return True
        is_named = any(self.made_by_operator(namespace, "Pod", value) for value in values)
        return is_named or self._has_label_of_an_operator(namespace, wanted)

    def named_by_operator(self, namespace: str, name: str, kind: str = "Service") -> bool:
        """Whether an operator or a Job is known to make that object, or it may be in another unit or not read."""
        if name in self._beyond.without_pods or self._may_be_unread(namespace, name):
            return True
        return self.made_by_job(namespace, kind, name) or self.made_by_operator(namespace, kind, name)

    def made_by_operator(self, namespace: str, kind: str, name: str) -> bool:
        """Whether the operator of a custom resource in that namespace is known to make it."""
        return any(creates(resource, self._objects[resource], kind, name) for resource in self._operated[namespace])

    def made_by_job(self, namespace: str, kind: str, name: str) -> bool:
        return kind in {"Secret", "ConfigMap"} and (namespace, name) in self._made_by_jobs

    @cached_property
    def _made_by_jobs(self) -> set[tuple[str, str]]:
        """The Secrets and ConfigMaps that the command or script of a Job creates, by namespace and name."""
        created: set[tuple[str, str]] = set()
        for job in self.workloads:
            if not job.runs_to_completion:
                continue
            for container in job.containers:
                scripts = [container.command_line, *(file.text or "" for file in container.files.values())]
                for script in scripts:
                    created.update((job.namespace, name) for name in _CREATED.findall(script))
        return created

    def resource_resembling(self, namespace: str, *names: str) -> ObjectId | None:
        """A custom resource of an unknown operator, after which or whose kind one of the names may have been formed.

        That is a reason for doubt, and no evidence. One that is named like a workload is about that workload.
        """
        parts = {part for name in names for part in _runs_of_words(name)}
        for resource in self._operated[namespace]:
            is_named_after = resource.name in parts and (namespace, resource.name) not in self._workload_names
            if (is_named_after or resource.kind.lower() in parts) and not is_described(resource):
                return resource
        return None

    @cached_property
    def _workload_names(self) -> set[tuple[str, str]]:
        return {(workload.namespace, workload.name) for workload in self.workloads}

    @cached_property
    def _written_labels(self) -> set[tuple[str, str]]:
        """The keys of the labels of pod templates, each with its namespace."""
        return {(workload.namespace, key) for workload in self.workloads for key in workload.labels}

    def _has_label_of_an_operator(self, namespace: str, wanted: LabelSelector) -> bool:
        """Whether it asks for a label in the domain of a custom resource's API group, and names no other resource."""
        asked = [(key, [value]) for key, value in wanted.match_labels]
        asked += [(expression.key, list(expression.values)) for expression in wanted.match_expressions]
        has_label = False
        for key, values in asked:
            domain, _, word = key.rpartition("/")
            resources = [resource for resource in self._operated[namespace] if _is_domain_of(domain, resource.group)]
            if not resources or (namespace, key) in self._written_labels:
                continue
            names_a_resource = word in {"cluster", *(resource.kind.lower() for resource in resources)}
            if names_a_resource and values and not any(resource.name in values for resource in resources):
                return False
            has_label = True
        return has_label

    def _may_be_unread(self, namespace: str, name: str) -> bool:
        if namespace in self._filled or self._beyond.anything or name in self._beyond.names:
            return True
        return bool(self._beyond.charts) and not self._beyond.charts.isdisjoint(_runs_of_words(name))

    def under_budgets(self) -> Iterator[tuple[ObjectId, Mapping[str, Plain], Sequence[Workload]]]:
        """Yields each PodDisruptionBudget with its spec and its workloads.

        Unlike an empty selector, none selects nothing.
        """
        for known, data in self._objects.items():
            if known.kind == "PodDisruptionBudget":
                spec = mapping(data.get("spec"))
                written = spec.get("selector")
                yield known, spec, () if written is None else self.select(known.created_in, selector(written))

    def budgets(self) -> dict[ObjectId, Budget]:
        """Pods of Jobs do not count: a drain must also be possible while none runs."""
        budgets = {}
        for known, spec, selected in self.under_budgets():
            replicas = sum(workload.replicas for workload in selected if not workload.runs_to_completion)
            budgets[known] = budget_over(spec, replicas)
        return budgets


def may_lead_to_pods(resource: ObjectId) -> bool:
    """Whether it is a custom resource for which an operator may create pods."""
    return is_custom(resource) and not _WITHOUT_PODS.fullmatch(resource.kind)


def label_values(wanted: LabelSelector) -> list[str]:
    values = [value for _, value in wanted.match_labels]
    return values + [value for expression in wanted.match_expressions for value in expression.values]


def _is_domain_of(domain: str, group: str) -> bool:
    """``cnpg.io`` is that of ``postgresql.cnpg.io``."""
    owner = ".".join(domain.split(".")[-2:])
    return domain == group or (owner not in _SHARED_DOMAINS and f".{group}".endswith(f".{owner}"))


def _runs_of_words(name: str) -> set[str]:
    """For ``a-b-c``: ``a``, ``a-b``, ``a-b-c``, ``b``, ``b-c`` and ``c``."""
    ends = [index for index, character in enumerate(f"{name[:_LONGEST_NAME]}-") if character in "-."]
    starts = [0, *(end + 1 for end in ends)]
    return {name[start:end] for start in starts for end in ends if start < end}


def pod_labels(workload: Workload) -> Mapping[str, str]:
    """Returns its pods' labels, with those that its controller adds, as ``of_workloads`` asks for them."""
    if workload.id.kind == "StatefulSet":
        return {**workload.labels, _POD_NAME: workload.name}
    if workload.id.kind == "Job":
        return {**workload.labels, "job-name": workload.name, "batch.kubernetes.io/job-name": workload.name}
    return workload.labels


def of_workloads(wanted: LabelSelector) -> LabelSelector:
    """The selector for the workloads of the pods that ``wanted`` selects."""
    if not names_single_pods(wanted):
        return wanted
    kept = {key: value for key, value in wanted.match_labels if key not in _VARYING}
    expressions = [
        expression for expression in wanted.match_expressions if expression.key not in {*_VARYING, _POD_NAME}
    ]
    if _POD_NAME in kept:
        expressions.append(Requirement(_POD_NAME, Operator.IN, (_ORDINAL.sub("", kept.pop(_POD_NAME)),)))
    return LabelSelector.of(kept, *expressions)


def names_single_pods(wanted: LabelSelector) -> bool:
    """Whether it may select only some pods of a workload."""
    keys = (*(key for key, _ in wanted.match_labels), *(expression.key for expression in wanted.match_expressions))
    return any(key == _POD_NAME or key in _VARYING for key in keys)


def _custom_workloads(objects: Objects, known_already: set[ObjectId]) -> Iterator[Workload]:
    found = [
        (known, data)
        for known, data in objects.items()
        if is_custom(known)
        and known not in known_already
        and at(data, "spec", "template", "spec", "containers")
        and at(data, "spec", "template", "metadata", "labels")
        and at(data, "spec", "selector")
    ]
    if not found:
        return
    sources = ReferencedObjects(objects)
    scaled = fewest_replicas(objects)
    path = ("spec", "template", "spec")
    for known, data in found:
        pod = mapping(at(data, *path))
        written = at(data, "spec", "replicas")
        replicas = scaled.get((known.created_in, known.kind, known.name), written if isinstance(written, int) else 1)
        containers = read_containers(known.created_in, pod, path, at(data, "spec", "volumeClaimTemplates"), sources)
        own = labels(at(data, "spec", "template", "metadata", "labels"))
        yield Workload(id=known, replicas=replicas, labels=own, containers=tuple(containers), spec=pod, path=path)
