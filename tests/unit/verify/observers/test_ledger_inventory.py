"""A server that is still starting has damaged nothing."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from minio.error import S3Error

from sim.servers.object_store.s3.bulk import bodies
from sim.verify.events.servers import LedgerRead
from sim.verify.observers.servers.ledgers import take_inventory
from tests.unit.samples.pod_files_sample import Pods
from tests.unit.samples.verifications.verify_live_sample import deployment


@pytest.mark.parametrize(("replicas", "whole_after_s", "broken"), [(4, 13, ()), (4, 600, ("a",)), (1, 13, ("a",))])
def test_one_of_several_pods_gets_time_to_reach_its_peers(replicas, whole_after_s, broken) -> None:
    pods = Pods(deployment("store", "minio/minio", replicas, args=["server", "/data"]))
    store = SimpleNamespace(inventory=lambda: {"a": pods.recorder.clock.now_s() > whole_after_s}, clear=lambda: None)
    take_inventory(pods.recorder, pods.inventory.servers[0], store)
    assert LedgerRead.first_in(pods.recorder.history).broken == broken


def test_only_a_refusal_that_is_about_the_object_makes_it_unreadable() -> None:
    def refusing(code: str) -> SimpleNamespace:
        def get_object(*_):
            raise S3Error(code=code, message="", resource="", request_id="", host_id="", response=None)

        return SimpleNamespace(get_object=get_object, list_objects=lambda *_, **__: [SimpleNamespace(object_name="a")])

    assert dict(bodies(refusing("NoSuchKey"), "bucket", "")) == {"a": b""}
    with pytest.raises(S3Error):
        dict(bodies(refusing("XMinioServerNotInitialized"), "bucket", ""))
