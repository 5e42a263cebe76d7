"""Containers are measured inside the stack: their memory, and their restarts, whoever causes them."""

from __future__ import annotations

import time

import pytest
import requests

from sim.documented.backends.preparing import StackOptions, prepare
from sim.documented.containers.lifecycle import start_stack
from sim.engine import labels
from sim.engine.connection import connect
from sim.servers.exposition import samples
from sim.services.alert_sink.memory import LIMIT, USED
from sim.services.alert_sink.restarts import METRIC
from sim.topology.load import read_topology_file
from tests.docker.deadlines import DEADLINE_S
from tests.docker.stacks.restarts_helpers import Silent


def test_the_engine_restarts_a_container_and_the_stack_counts_it(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    """By its own hand, not the rig's: each start makes a control group, which is all that the counter reads."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
    client = connect()
    order = prepare(client, read_topology_file(None), StackOptions(only=("alert-sink", "redis")), print)
    with start_stack(client, order, Silent()) as stack:
        url = f"http://{stack.engine.endpoint('alert-sink', 'http')}/metrics"
        pods = {server.name: server.hostname for server in stack.plan.servers}

        def counted() -> dict[str, str]:
            lines = [
                line for line in requests.get(url, timeout=DEADLINE_S).text.splitlines() if line.startswith(METRIC)
            ]
            return {name: line.split()[-1] for name, pod in pods.items() for line in lines if f'pod="{pod}"' in line}

        def becomes(wanted: dict[str, str]) -> None:
            ends_s = time.monotonic() + DEADLINE_S
            while (found := counted()) != wanted:
                assert time.monotonic() < ends_s, found
                time.sleep(0.1)

        becomes({"alert-sink": "0", "redis": "0"})
        page = requests.get(f"{url}/cadvisor", timeout=DEADLINE_S).text
        measured = {s.name: s.value for s in samples(page) if s.labels["pod"] == pods["redis"]}
        assert measured[LIMIT] == stack.plan.server("redis").limits.memory_bytes
        assert 2**20 < measured[USED] < measured[LIMIT]
        container = client.containers.get(labels.container_name(stack.id, "redis"))
        for _ in range(3):
            container.restart(timeout=5)
        becomes({"alert-sink": "0", "redis": "3"})
