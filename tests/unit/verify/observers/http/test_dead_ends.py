"""A URL is an error of the manifests only if they have what it names, and break the way to it."""

from __future__ import annotations

import pytest

from sim.verify.observers.http.dead_ends import dead_end_of
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, service

_SOUND = service("web", 80)
_NO_SELECTOR = _SOUND | {"spec": {"ports": [{"port": 80}]}}
_RENAMED = _SOUND | {"metadata": _SOUND["metadata"] | {"name": "site"}}
_ALIAS = _SOUND | {"spec": {"type": "ExternalName", "externalName": "web.example.org"}}
_ENDPOINTS = {"apiVersion": "v1", "kind": "Endpoints", "metadata": _SOUND["metadata"]}


@pytest.mark.parametrize(
    ("host", "objects", "subject"),
    [
        ("web.shop", [_NO_SELECTOR], "Service shop/web"),
        ("web.shop.svc:81", [_SOUND], "Service shop/web"),
        ("web", [_RENAMED], "Deployment shop/web"),
        ("web.shop:80", [_SOUND], None),
        ("web.shop", [_NO_SELECTOR, _ENDPOINTS], None),
        ("web.shop", [_ALIAS], None),
        ("wbe.shop", [_SOUND], None),
        ("web.staging", [_NO_SELECTOR], None),
        ("web:port", [_SOUND], None),
    ],
)
def test_where_a_request_ends(host: str, objects: list, subject: str | None) -> None:
    dead_end = dead_end_of(f"http://{host}/orders", inventory_of(deployment("web"), *objects))
    assert (dead_end and str(dead_end.subject)) == subject
