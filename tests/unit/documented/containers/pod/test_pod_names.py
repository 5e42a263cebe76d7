"""The alert sink, which counts restarts, gets a file that maps containers to their pods."""

from __future__ import annotations

import io
import json
import tarfile
from dataclasses import replace
from typing import Any, cast

import docker
import pytest
from docker.errors import DockerException, NotFound

from sim.documented.containers.pod.pod_names import write_pod_names
from sim.engine import labels
from sim.errors import RigError
from sim.services.alert_sink.restarts import PODS
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import plan

_SERVERS = ("alert-sink", "redis")


class _FakeEngine:
    """Two containers of a stack, one of them of a server that is not in the plan."""

    def __init__(self, failure: Exception | None = None) -> None:
        self.api = self
        self.failure = failure
        self.put: list[tuple[str, str, bytes]] = []

    def containers(self, **_: Any) -> list[dict[str, Any]]:
        return [{"Id": "1f", "Labels": {labels.SERVER: "redis"}}, {"Id": "2f", "Labels": {labels.SERVER: "gone"}}]

    def put_archive(self, container: str, folder: str, archive: bytes) -> None:
        if self.failure is not None:
            raise self.failure
        self.put.append((container, folder, archive))


def _write(engine: _FakeEngine, stack_plan: Plan) -> None:
    write_pod_names(cast("docker.DockerClient", engine), "s", stack_plan)


def test_file_maps_container_ids_to_namespace_pod_and_container() -> None:
    """Containers of servers that are not in the plan are left out."""
    engine, stack_plan = _FakeEngine(), plan(only=_SERVERS)
    _write(engine, stack_plan)
    ((container, folder, archive),) = engine.put
    assert (container, folder) == (labels.container_name("s", "alert-sink"), str(PODS.parent))
    with tarfile.open(fileobj=io.BytesIO(archive)) as unpacked:
        member = unpacked.extractfile("pods.json")
        assert member is not None
        found = json.load(member)
    redis = stack_plan.server("redis")
    assert found == {"1f": {"namespace": redis.namespace, "pod": redis.hostname, "container": "redis"}}


def test_no_file_is_written_without_an_alert_sink() -> None:
    """Nor while its container is missing. Any other failure of the container engine is an error."""
    engine, stack_plan = _FakeEngine(), plan(only=_SERVERS)
    _write(engine, replace(stack_plan, servers=(stack_plan.server("redis"),)))
    assert engine.put == []
    _write(_FakeEngine(NotFound("gone")), stack_plan)
    with pytest.raises(RigError, match="mapped to pods"):
        _write(_FakeEngine(DockerException("no")), stack_plan)
