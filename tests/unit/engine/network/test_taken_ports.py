"""A port that is in use is refused, and the message names the process, stack or container that uses it."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest

from sim.engine import labels
from sim.engine.network.taken_ports import require_free
from sim.errors import BadInput


def _engine(*containers: dict[str, Any]) -> Any:
    """An engine that runs these containers."""
    return SimpleNamespace(api=SimpleNamespace(containers=lambda: list(containers)))


@pytest.fixture
def taken() -> Iterator[int]:
    """A port that this process listens on."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


def test_port_is_free_directly_after_its_listener_closed(taken: int) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        with socket.create_connection(("127.0.0.1", port)):
            server.accept()[0].close()
    assert port != taken
    require_free(_engine(), {("api-gateway", "http"): port})


def test_port_used_by_a_process_is_refused_with_its_process_id(taken: int) -> None:
    with pytest.raises(BadInput, match=rf"Port {taken} is in use by .+ \(process {os.getpid()}\)"):
        require_free(_engine(), {("api-gateway", "http"): taken})


def test_port_used_by_another_stack_is_refused_with_the_command_to_remove_it(taken: int) -> None:
    """``except_own`` allows it if the same server has the port, since that stack may be the one to be started."""
    container_labels = {labels.STACK: "old", labels.SERVER: "api-gateway"}
    engine = _engine({"Names": ["/x"], "Labels": container_labels, "Ports": [{"PrivatePort": 80, "PublicPort": taken}]})
    with pytest.raises(BadInput, match="api-gateway of stack old") as refused:
        require_free(engine, {("api-gateway", "http"): taken})
    assert "sim down --stack old" in refused.value.next_step
    require_free(engine, {("api-gateway", "http"): taken}, except_own=True)
    with pytest.raises(BadInput):
        require_free(engine, {("redis", "http"): taken}, except_own=True)


def test_port_used_by_another_container_is_refused_with_its_name(taken: int) -> None:
    engine = _engine({"Names": ["/shop"], "Labels": None, "Ports": [{"PrivatePort": 80, "PublicPort": taken}]})
    with pytest.raises(BadInput, match="the container shop"):
        require_free(engine, {("redis", "http"): taken})
