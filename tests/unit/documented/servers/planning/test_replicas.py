"""Adding pods to a Deployment in a plan: same settings, but a name and an address of their own."""

from __future__ import annotations

import ipaddress

import pytest

from sim.documented.servers.planning.pods import build_plan
from sim.documented.topology.plan.replicas import pods_of, with_replicas
from sim.errors import RigError
from sim.topology.load import load_topology
from tests.memory.images import fake_images

_TOPOLOGY = load_topology()
_PLAN = build_plan(_TOPOLOGY, "development", fake_images(_TOPOLOGY), "192.0.2.0/24")
_APP = "products-service"


def test_added_pods_differ_from_the_first_only_by_name_and_address() -> None:
    pods = pods_of(with_replicas(_PLAN, _APP, 4), _APP)
    first, *more = pods
    assert [pod.name for pod in more] == [f"{_APP}-{n}" for n in (1, 2, 3)]
    for number, pod in enumerate(more, start=1):
        assert (pod.image, pod.environment, pod.kind, pod.after) == (
            first.image,
            first.environment,
            first.kind,
            first.after,
        )
        own = [a for a in pod.aliases if a not in first.aliases]
        assert own == [f"{_APP}-{number}.{_APP}.{first.namespace}.svc.cluster.local"]
        assert len(pod.aliases) == len(first.aliases)


def test_added_pods_get_free_addresses_and_other_servers_keep_theirs() -> None:
    plan = with_replicas(_PLAN, _APP, 12)
    addresses = [server.address for server in plan.pods]
    assert len(set(addresses)) == len(addresses) == len(_PLAN.pods) + 11
    assert all(ipaddress.ip_address(a) in ipaddress.ip_network(plan.subnet) for a in addresses)
    assert plan.servers[: len(_PLAN.servers)] == _PLAN.servers


def test_fewer_replicas_than_planned_remove_no_pod() -> None:
    assert with_replicas(_PLAN, _APP, 0) == _PLAN


def test_full_network_and_unknown_deployment_are_refused() -> None:
    with pytest.raises(RigError, match="no address left"):
        with_replicas(_PLAN, _APP, 400)
    with pytest.raises(KeyError):
        with_replicas(_PLAN, "nobody", 2)
