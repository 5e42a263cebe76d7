"""Which containers ``--image`` means."""

from __future__ import annotations

import pytest

from sim.verify.images import needs_no_consent, notes_on_unmatched, wanted_image, with_repositories
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of

_WEB = deployment("web", "example.org/web:1")
_WEB["spec"]["template"]["spec"]["initContainers"] = [
    {"name": "migrate", "image": "example.org/web:1"},
    {"name": "wait", "image": "busybox:1"},
]
_SHOP = inventory_of(_WEB, deployment("redis", "redis:7"), deployment("sessions", "redis:6"))


@pytest.mark.parametrize(
    ("name", "replaced"),
    [
        ("web", {"web/main", "web/migrate"}),
        ("example.org/web:1", {"web/main", "web/migrate"}),
        ("example.org/web", {"web/main", "web/migrate"}),
        ("busybox", {"web/wait"}),
        ("redis", {"redis/main"}),
        ("example.org/web:2", set()),
        ("wep", set()),
    ],
)
def test_a_name_means_a_workloads_image_or_an_image_in_any_tag(name, replaced):
    chosen = with_repositories(_SHOP, {name: "mine"})
    containers = [(workload, container) for workload in _SHOP.workloads for container in workload.containers]
    assert {f"{w.name}/{c.name}" for w, c in containers if wanted_image(w, c, chosen) == "mine"} == replaced
    assert len(list(notes_on_unmatched(_SHOP, chosen))) == (0 if replaced else 1)


@pytest.mark.parametrize(("publisher", "is_trusted"), [("bitnami", True), ("somebody", False)])
def test_the_variants_of_a_server_are_pulled_from_its_publisher(publisher, is_trusted):
    assert needs_no_consent(f"{publisher}/redis-sentinel:7") is is_trusted
