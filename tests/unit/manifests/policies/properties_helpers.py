"""Clusters for the properties of policies."""

from __future__ import annotations

from sim.manifests.policies.fields import Field
from sim.manifests.policies.manifests import read_policy
from sim.manifests.workloads import read_namespace_object, read_workload
from sim.policies.objects import PolicyCluster
from sim.support.marked_yaml import MarkedDocument
from tests.unit.samples.policies.policy_random import NODE, Manifest, RandomCluster


def _field(manifest: Manifest, documents: list[MarkedDocument]) -> Field:
    documents.append(MarkedDocument(manifest))
    return Field(documents[-1], (), manifest)


def cluster_of(random: RandomCluster) -> PolicyCluster:
    documents: list[MarkedDocument] = []
    namespaces = [read_namespace_object(_field(each, documents)) for each in random.namespaces]
    pods = [read_workload(_field(each, documents), "Pod").pods[0] for each in random.pods]
    policies = [read_policy(_field(each, documents)) for each in random.policies]
    assert not [problem for document in documents for problem in document.problems]
    return PolicyCluster(tuple(each for each in namespaces if each), tuple(pods), tuple(policies), (NODE,))
