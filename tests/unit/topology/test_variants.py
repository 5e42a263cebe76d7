"""Topologies that lack parts of the packaged one, or name them otherwise, can be planned."""

from __future__ import annotations

import pytest

from sim.documented.capacity.stations import deployments
from sim.errors import BadInput
from sim.scenarios import scenarios_for
from sim.topology.names import chosen_environment
from tests.unit.samples.topologies import topology_variants as variants
from tests.unit.samples.topologies.plan_sample import plan
from tests.unit.samples.topologies.topology_variants import Edit, variant

_VARIANTS: tuple[Edit, ...] = (
    variants.without_sections,
    variants.without_cache,
    variants.without_optional_parts,
    variants.other_environments,
    variants.two_buckets,
    variants.one_broker_node,
)


@pytest.mark.parametrize("edit", _VARIANTS, ids=lambda edit: edit.__name__)
def test_topology_variant_is_planned_in_each_of_its_environments(edit: Edit) -> None:
    """A policy rule without peers would allow all traffic."""
    topology = variant(edit)
    for environment in topology.environments:
        planned = plan(topology, environment)
        assert planned.of_kind("gateway")
        assert deployments(topology, environment)
        for policy in planned.policies:
            assert all(rule.peers for rule in (*policy.ingress, *policy.egress)), policy.name


def test_without_a_cache_no_server_variable_or_policy_refers_to_redis() -> None:
    planned = plan(variant(variants.without_cache))
    assert not planned.of_kind("redis")
    assert not [name for server in planned.servers for name in server.environment if name.startswith("REDIS")]
    assert not [policy.name for policy in planned.policies if "cache" in policy.name]


def test_service_that_uses_a_missing_cache_is_refused_by_its_path() -> None:
    with pytest.raises(BadInput, match=r"services\.auth\.cacheUse: expected nothing: this topology has no 'cache'"):
        variant(lambda data: data.pop("cache"))


def test_service_without_a_bucket_gets_no_object_store_user_or_variables() -> None:
    planned = plan(variant(variants.two_buckets))
    server = planned.server("newsletters-service")
    assert not [name for name in server.environment if name.startswith("AWS")]
    assert "newsletters_secret_key_secret" not in planned.server("minio").facts


def test_broker_with_one_replica_is_planned_as_one_rabbitmq_server() -> None:
    planned = plan(variant(variants.one_broker_node))
    assert [server.name for server in planned.of_kind("rabbitmq")] == ["rabbitmq-cluster-server-0"]


def test_environment_is_chosen_by_name_with_a_default_and_a_suggestion() -> None:
    """The default is the usual environment if the topology has it, else the first."""
    topology = variant(variants.other_environments)
    assert chosen_environment(topology) == "Lab_1"
    assert chosen_environment(topology, "live-eu") == "live-eu"
    assert chosen_environment(variant(), usual="production") == "production"
    with pytest.raises(BadInput, match="no environment 'live'; did you mean 'live-eu'"):
        chosen_environment(topology, "live")


def test_without_a_cache_database_isolation_no_longer_needs_redis() -> None:
    """So it still runs, and only scenarios about Redis are left out."""
    found = scenarios_for(variant(variants.without_cache))
    assert "redis" not in found["isolation/own-database-only"].needs
    assert "redis" in found["isolation/cache-keys"].needs
    assert "redis" in scenarios_for(variant())["isolation/own-database-only"].needs
