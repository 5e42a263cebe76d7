"""The distributed object store on real MinIO nodes: one drill, and the services' bucket client while nodes are lost."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from sim.clock import SystemClock
from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.object_store_cluster.plan import KIND
from sim.documented.topology.plan.access import bucket_users
from sim.engine.images.ensure import ensure_images
from sim.servers.object_store.s3.s3_connection import REGION
from sim.services.contract.problem import Problem
from sim.services.framework.bucket import S3Bucket
from sim.services.framework.settings import BucketSettings
from sim.support.waiting import poll
from sim.topology.load import load_topology
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import kept_stack
from tests.docker.services.proxy import proxy

STACK = "store-cluster-test"


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """Without CPU limits, which would only slow the nodes' starts."""
    ensure_images([KIND], say=print)
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", KIND, "--limits", "none") as found:
        yield found


def test_damaged_shards_are_rebuilt_and_then_read_with_two_other_nodes_down(
    stack: DocumentedStack, tmp_path: Path
) -> None:
    run = ("run", "recovery/store-shards-damaged", "--stack", stack.id, "--report", str(tmp_path))
    subprocess.run([sys.executable, "-m", "sim", *run], check=False)
    (result,) = json.loads((tmp_path / "latest" / "record.json").read_text())["scenarios"]
    assert result["verdict"] == "PASS", result["evidence"]
    assert result["numbers"]["control_lost"] == result["numbers"]["control_acknowledged"]


def test_bucket_client_of_a_service_works_after_its_node_is_killed(stack: DocumentedStack) -> None:
    """The proxy is the Kubernetes Service: a new connection goes to the first node that runs."""
    nodes, user = [server.name for server in stack.plan.of_kind(KIND)], bucket_users(load_topology())[0]

    def first_node() -> tuple[str, int]:
        endpoint = stack.engine.endpoint(nodes[0], "s3")
        return endpoint.host, endpoint.port

    with proxy(first_node) as service:
        url = f"http://127.0.0.1:{service.port}"
        settings = BucketSettings(url, url, user.name, stack.secrets[user.secret_key_secret], user.bucket, REGION)
        bucket = S3Bucket(settings, connections=1, log=lambda *_, **__: None, random=Random(1))  # noqa: S311
        bucket.dependency.up = True

        def works(key: str) -> bool:
            bucket.put(key, key.encode(), "text/plain")
            return bucket.get(key) == key.encode() and bucket.get("before") == b"before"

        # The client waits 3 s for an answer, which a busy machine may exceed.
        assert poll(lambda: works("before"), SystemClock(), deadline_s=DEADLINE_S, retry=Problem)
        killed = nodes.pop(0)
        stack.engine.kill(killed)
        try:
            assert poll(lambda: works("after"), SystemClock(), deadline_s=DEADLINE_S, retry=Problem)
        finally:
            stack.engine.start(killed)
