"""``--deploy`` starts no workload until a canary has shown that egress is blocked."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cluster.ephemeral.cluster import ephemeral_cluster
from sim.cluster.ephemeral.egress import CHECK
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.probing.in_pod.egress import SECOND_INTERFACE_EXIT_CODE, Interface, outward_interfaces
from sim.cluster.resources import NETWORK_POLICIES, PODS, Object
from sim.cluster.shared.limits import RunLimits
from sim.errors import RigError
from sim.verify.deployment.egress_block import block_egress, require_one_interface, start_listener
from tests.unit.samples.api_server_stub import Request
from tests.unit.samples.stored_cluster import StoredCluster, stored_cluster
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made

_WORKLOADS = inventory_of(deployment("web"), deployment("api"), deployment("db")).workloads


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    with stored_cluster(tmp_path, monkeypatch) as stored:
        yield stored


def _fence(cluster: StoredCluster, *policies: Object) -> int:
    """Applies the user's policies and then the fence. Returns the number of canaries, none of which may stay."""
    with ephemeral_cluster(DeploySite("staging", RunLimits()), {"shop": {}}, lambda _: None) as deployed:
        for policy in policies:
            deployed.create(NETWORK_POLICIES, policy)
        canaries = block_egress(deployed, start_listener(deployed), _WORKLOADS, policies)
        assert "sim-no-egress" in cluster.names(NETWORK_POLICIES, "shop")
        assert cluster.names(PODS, "shop") == []
        return canaries


def test_one_canary_runs_for_each_combination_of_the_users_policies(cluster: StoredCluster) -> None:
    spec = {"podSelector": {"matchLabels": {"app": "db"}}, "policyTypes": ["Egress"]}
    assert _fence(cluster) == 1
    assert _fence(cluster, made("NetworkPolicy", "db-only", "networking.k8s.io/v1", spec=spec)) == 2


@pytest.mark.parametrize(
    ("status", "evidence"),
    [
        (
            {"phase": "Failed", "containerStatuses": [{"state": {"terminated": {"message": "port 8126 is open\n"}}}]},
            "sim's canary: port 8126 is open",
        ),
        ({"phase": "Pending"}, "sim's canary: it did not run"),
    ],
    ids=["it gets out", "it never runs"],
)
def test_canary_that_does_not_succeed_ends_the_run(cluster: StoredCluster, status: Object, evidence: str) -> None:
    cluster.pod_status = status
    with pytest.raises(RigError, match="could not be confirmed as blocked") as raised:
        _fence(cluster)
    assert raised.value.evidence == evidence


def test_canary_that_is_not_admitted_ends_the_run(cluster: StoredCluster) -> None:
    cluster.reject("POST", PODS.path("shop"), 403)
    with pytest.raises(RigError, match="does not admit sim's canary in shop"):
        _fence(cluster)


@pytest.mark.parametrize(
    "trigger", [NETWORK_POLICIES.path("shop"), PODS.path("shop")], ids=["before the fence", "beside the canary"]
)
def test_policy_that_the_cluster_generates_ends_the_run(cluster: StoredCluster, trigger: str) -> None:
    def generate(request: Request) -> None:
        if request.path == trigger:
            cluster.add(NETWORK_POLICIES, "shop", "allow-all", spec={"podSelector": {}, "egress": [{}]})

    cluster.intercept = generate
    with pytest.raises(RigError, match="has added the NetworkPolicy allow-all"):
        _fence(cluster)


_SECOND_INTERFACE = {"exitCode": SECOND_INTERFACE_EXIT_CODE, "message": "it has the network interfaces eth0, net1\n"}


def test_canary_with_a_second_interface_ends_the_run(cluster: StoredCluster) -> None:
    cluster.pod_status = {"phase": "Failed", "containerStatuses": [{"state": {"terminated": _SECOND_INTERFACE}}]}
    with pytest.raises(RigError, match=r"second network interface.*No workload was started") as raised:
        _fence(cluster)
    assert raised.value.evidence.endswith("eth0, net1")


@pytest.mark.parametrize("state", ["state", "lastState"])
def test_pod_whose_check_finds_a_second_interface_ends_the_run(state: str) -> None:
    def pod(container: str, ended: Object) -> Object:
        return made(
            "Pod", "web-0", status={"initContainerStatuses": [{"name": container, state: {"terminated": ended}}]}
        )

    with pytest.raises(RigError, match="shop/web-0 a second network interface"):
        require_one_interface(pod(CHECK, _SECOND_INTERFACE))
    require_one_interface(pod(CHECK, {"exitCode": 0}))
    require_one_interface(pod("migrate", _SECOND_INTERFACE))
    require_one_interface(made("Pod", "web-0", status={}))


@pytest.mark.parametrize(
    ("interface", "counts"),
    [
        (Interface("lo", is_up=True, has_address=True), False),
        (Interface("tunl0", is_up=False, has_address=True), False),
        (Interface("sit0", is_up=True, has_address=False), False),
        (Interface("tunl0", is_up=True, has_address=True), True),
        (Interface("net1", is_up=True, has_address=True), True),
        (Interface("net1", is_up=True, has_address=False), True),
    ],
)
def test_only_loopback_and_idle_fallback_tunnels_lead_nowhere(interface: Interface, counts: bool) -> None:
    assert bool(outward_interfaces([interface])) is counts


def test_each_canary_has_an_owner_and_is_no_replica_of_another(cluster: StoredCluster) -> None:
    spec = {"podSelector": {"matchLabels": {"app": "db"}}, "policyTypes": ["Egress"]}
    requests: list[Request] = []
    cluster.intercept = requests.append
    _fence(cluster, made("NetworkPolicy", "db-only", "networking.k8s.io/v1", spec=spec))
    posted = [each for each in requests if each.method == "POST" and each.path == PODS.path("shop")]
    canaries = [each.body["metadata"] for each in posted]
    assert [canary["ownerReferences"][0]["name"] for canary in canaries] == ["sim-no-egress"] * 2
    assert len({canary["name"].rpartition("-")[0] for canary in canaries}) == 2
