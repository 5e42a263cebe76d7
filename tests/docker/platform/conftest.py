"""One whole platform for every test of this folder: servers, gateway and services, in a state folder of its own."""

from __future__ import annotations

import secrets
from collections.abc import Iterator

import pytest

from sim.documented.containers.stack import DocumentedStack
from tests.docker.kept import kept_stack


@pytest.fixture(scope="package")
def platform(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """Taken down after this folder's last test: even when idle, its servers cost the other tests CPU time."""
    name = f"test-platform-{secrets.token_hex(3)}"
    with kept_stack(tmp_path_factory.mktemp("state"), name, "--with", "vault,acme-server") as stack:
        yield stack


@pytest.fixture(scope="package")
def gateway_url(platform: DocumentedStack) -> str:
    """Where the gateway listens on loopback."""
    server = platform.plan.of_kind("gateway")[0]
    endpoint = platform.engine.endpoint(server.name, "http")
    return f"http://{endpoint.host}:{endpoint.port}"
