"""Image references that a user gives for a real service."""

from __future__ import annotations

import pytest
from docker import DockerClient

from sim.engine.images.custom import resolve_custom
from sim.errors import BadInput


@pytest.mark.parametrize("reference", ["", " ", "Auth:1", "auth:", "auth service", "-v", "auth@sha256:12", "a:b:c"])
def test_invalid_image_reference_is_refused_before_the_engine_is_asked(reference: str) -> None:
    unreachable_engine = DockerClient(base_url="tcp://127.0.0.1:1", version="1.41")
    with pytest.raises(BadInput, match="auth-service"):
        resolve_custom(unreachable_engine, "auth-service", reference, offline=False)
