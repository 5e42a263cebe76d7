"""Which rules are written to which pod, and how the API server's policies reach the rig's engine."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.backends.kubernetes.network.nft_program import GONE, Write, write_all
from sim.backends.kubernetes.network.pod_tables import PodTables, Sandbox
from sim.backends.kubernetes.network.policies import pod_of, policy_of
from sim.backends.kubernetes.network.services import ServicePort, service_ports
from sim.topology.policy.objects import EVERYTHING, Direction, LabelSelector
from tests.unit.kubernetes_network_sample import SUBNET, endpoint, endpoint_slice, pod, policy, service

_WEB = {"matchLabels": {"app": "web"}}
_FROM_CLIENTS = policy(
    podSelector=_WEB,
    ingress=[{"from": [{"podSelector": {"matchLabels": {"app": "client"}}}], "ports": [{"port": "serving"}]}],
)


class _Pods:
    """Three pods under one policy, and what was last written to each."""

    def __init__(self) -> None:
        self.sandboxes = [
            Sandbox(pod_of(pod(name), f"10.200.0.{host}"), name, host)
            for host, name in enumerate(("web", "client", "other"), 10)
        ]
        self.errors: dict[str, str] = {}
        self.written: dict[str, str] = {}
        self._tables = PodTables(SUBNET, self._write)

    def update(self, ports: Sequence[ServicePort] = ()) -> Mapping[str, str]:
        self.written = {}
        failed = self._tables.update(self.sandboxes, (), (policy_of(_FROM_CLIENTS)[0],), ports)
        return {sandbox.container: error for sandbox, error in failed.items()}

    def _write(self, batch: Sequence[Write]) -> list[str]:
        self.written = {container: text for container, _, text in batch}
        return [self.errors.get(container, "") for container in self.written]


def test_a_new_pod_gets_both_tables_and_nothing_is_written_twice() -> None:
    pods = _Pods()
    assert pods.update() == {}
    assert all("sim_policy" in text and "sim_services" in text for text in pods.written.values())
    assert "elements = { 10.200.0.11 }" in pods.written["web"]
    assert "tcp dport 8080" in pods.written["web"]
    pods.update()
    assert pods.written == {}


def test_a_new_label_changes_only_the_policies_of_the_pods_that_it_concerns() -> None:
    pods = _Pods()
    pods.update()
    pods.sandboxes[2].pod = replace(pods.sandboxes[2].pod, labels={"app": "client"})
    pods.update()
    assert list(pods.written) == ["web"]
    assert "elements = { 10.200.0.11, 10.200.0.12 }" in pods.written["web"]
    assert "sim_services" not in pods.written["web"]


def test_a_new_endpoint_leaves_the_policies_alone() -> None:
    pods = _Pods()
    pods.update()
    pods.update(service_ports([service()], [endpoint_slice(endpoint(10))], SUBNET))
    assert len(pods.written) == 3
    assert all("dnat to 10.200.0.10:8080" in text and "sim_policy" not in text for text in pods.written.values())


def test_a_failed_write_is_repeated_unless_the_pod_is_gone() -> None:
    pods = _Pods()
    pods.errors = {"web": "out of memory", "other": GONE}
    assert pods.update() == pods.errors
    pods.errors = {}
    assert pods.update() == {}
    assert list(pods.written) == ["web"]


def test_a_process_that_is_not_the_containers_is_not_entered() -> None:
    assert write_all([("f" * 64, os.getpid(), ""), ("f" * 64, 0, "")]) == [GONE, GONE]


def test_texts_of_the_api_are_not_read_as_yaml_words() -> None:
    read, fault = policy_of(policy(podSelector={"matchLabels": {"canary": "yes", "version": "1"}}))
    assert (read.pod_selector, fault) == (LabelSelector.of({"canary": "yes", "version": "1"}), "")


def test_a_policy_with_an_unknown_field_allows_nothing() -> None:
    read, fault = policy_of(policy(podSelector=_WEB, ingress=[{"from": [{"podSelector": {}, "nodeSelector": {}}]}]))
    assert fault.startswith("spec.ingress[0].from[0].nodeSelector: unknown field")
    assert (read.pod_selector, read.policy_types) == (LabelSelector.of({"app": "web"}), (Direction.INGRESS,))
    assert read.ingress == ()


def test_a_policy_with_an_unreadable_selector_isolates_its_whole_namespace() -> None:
    read, fault = policy_of(policy(podSelector=_WEB | {"matchFields": []}, ingress=[{}]))
    assert fault
    assert (read.pod_selector, read.ingress) == (EVERYTHING, ())
