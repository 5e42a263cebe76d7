"""Expected values of the conformance checks, computed from the topology file alone."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.documented.checks import tables
from sim.documented.servers.planning.pods import build_plan
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity
from tests.memory.images import fake_images


@pytest.fixture(scope="module")
def evidence() -> Evidence:
    topology = load_topology()
    return Evidence((), topology, "staging", fake_images(topology))


def _image(documented: str) -> ResolvedImage:
    return ResolvedImage("mysql", documented, "r", "d", "mysql", "9.7.4", Fidelity.SAME_SOFTWARE)


def test_expected_servers_are_exactly_the_planned_ones(evidence: Evidence) -> None:
    """A server missing on either side would never be checked."""
    plan = build_plan(evidence.topology, "staging", evidence.images, "192.0.2.0/24")
    planned = {server.name: server.kind for server in plan.servers if server.kind != "alert-sink"}
    assert dict(tables.kinds(evidence)) == planned
    assert tables.main_namespace(evidence) == plan.namespace == "e-commerce-staging"


def test_documented_resource_limits_cover_five_server_kinds(evidence: Evidence) -> None:
    kinds = {tables.kinds(evidence)[name] for name in tables.resources(evidence)}
    assert kinds == {"mysql", "rabbitmq", "object-store", "redis", "prometheus"}


@pytest.mark.parametrize(
    ("version", "documented", "matches"),
    [
        ("8.0.44", "mysql:8.0", True),
        ("8.0.44-0ubuntu0.22.04.1", "mysql:8.0", True),
        ("8.4.1", "mysql:8.0", False),
        ("80.0.1", "mysql:8.0", False),
        ("7.0.15", "redis:7-alpine", True),
        ("3.12.14", "rabbitmq:3.12-management", True),
        ("3.1.2", "rabbitmq:3.12-management", False),
        ("RELEASE.2025-01-01", "minio/minio:latest", False),
        ("", "mysql:8.0", False),
    ],
)
def test_version_matches_a_tag_if_it_begins_with_the_tags_numbers(version: str, documented: str, matches: bool) -> None:
    """A tag without numbers, such as ``latest``, matches no version."""
    assert tables.is_documented_version(version, _image(documented)) is matches


def test_image_deviation_names_both_versions_and_is_empty_for_the_documented_image(evidence: Evidence) -> None:
    assert tables.not_the_documented_image(evidence, "mysql") == ""
    other = replace(evidence, images={**evidence.images, "mysql": _image("mysql:8.0")})
    assert tables.not_the_documented_image(other, "mysql") == "mysql 9.7.4 ran, mysql:8.0 is documented"
