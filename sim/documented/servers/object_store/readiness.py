"""The object store's readiness: an HTTP answer, then a signed request."""

from __future__ import annotations

from collections.abc import Mapping

from sim.documented.servers.readiness import HTTP_HELLO, greeting, is_http, staged
from sim.servers.endpoint import PortLookup, Probe
from sim.servers.object_store.s3.s3_connection import list_buckets
from sim.topology.plan.model import ServerSpec


def login_probe(server: ServerSpec, endpoint: PortLookup, secrets: Mapping[str, str]) -> Probe:
    access_key = secrets[server.facts["access_key_secret"]]
    secret_key = secrets[server.facts["secret_key_secret"]]

    def list_all() -> None:
        list_buckets(server.name, endpoint("s3"), access_key, secret_key)

    return staged(lambda: greeting(endpoint("s3"), HTTP_HELLO, is_http), list_all)


PROBE = login_probe
