"""The API server's NetworkPolicies as values of the rig's policy engine, and the policies that sim adds."""

from __future__ import annotations

from sim.cluster.policies import policy_of
from sim.cluster.probing import own_pods
from sim.policies.objects import EVERYTHING, Direction, LabelSelector, Namespace, Pod, PolicyCluster, Protocol
from sim.policies.verdict import oracle_of
from tests.unit.samples.policies.kubernetes_network_sample import policy

_WEB = {"matchLabels": {"app": "web"}}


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


def test_sims_policies_admit_its_relay_and_change_nothing_between_other_pods() -> None:
    theirs = [
        policy(podSelector=_WEB, ingress=[{"from": [{"podSelector": {"matchLabels": {"app": "client"}}}]}]),
        policy(podSelector={"matchLabels": {"app": "db"}}, policyTypes=["Egress"])
        | {"metadata": {"name": "out", "namespace": "shop"}},
    ]
    added = [own_pods.way_out("shop"), *own_pods.ways_in("shop", "shop", theirs)]
    labels = {name: {"app": name} for name in ("web", "client", "db")} | {"relay": {own_pods.ROLE: "relay"}}
    pods = tuple(Pod(name, "shop", each, (f"10.200.0.{n}",)) for n, (name, each) in enumerate(labels.items(), 10))

    def allowed(policies: list[dict]) -> set[tuple[str, str]]:
        oracle = oracle_of(
            PolicyCluster((Namespace.named("shop"),), pods, tuple(policy_of(each)[0] for each in policies))
        )
        pairs = ((one, other) for one in pods for other in pods if one != other)
        return {(one.name, other.name) for one, other in pairs if oracle.decide(one, other, Protocol.TCP, 80).allowed}

    assert allowed([*theirs, *added]) ^ allowed(theirs) == {("relay", "web")}
