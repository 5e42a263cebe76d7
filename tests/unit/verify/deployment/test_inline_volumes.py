"""An inline volume whose driver sim's nodes lack becomes an emptyDir, and sim says so."""

from __future__ import annotations

import pytest

from sim.verify.deployment.adaptations import Supply, adapt, mounts_without_driver
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, known


@pytest.mark.parametrize(
    ("source", "is_replaced"),
    [
        ({"csi": {"driver": "smb.csi.k8s.io"}}, True),
        ({"nfs": {"server": "files.example.com", "path": "/scans"}}, True),
        ({"configMap": {"name": "scans"}}, False),
        ({"persistentVolumeClaim": {"claimName": "scans"}}, False),
    ],
)
def test_only_a_volume_that_needs_a_driver_is_replaced(source, is_replaced):
    web = deployment("web")
    web["spec"]["template"]["spec"]["volumes"] = [{"name": "scans", **source}]
    adapted = adapt(inventory_of(web), Supply({}))
    (volume,) = adapted.objects[known(web)]["spec"]["template"]["spec"]["volumes"]
    assert volume == {"name": "scans", **({"emptyDir": {}} if is_replaced else source)}
    assert any("became an emptyDir" in note for note in adapted.notes()) is is_replaced


def test_the_paths_of_the_replaced_volumes_are_known():
    volumes = [{"name": "keys", "csi": {"driver": "smb.csi.k8s.io"}}, {"name": "settings", "configMap": {"name": "a"}}]
    mounts = [{"name": volume["name"], "mountPath": f"/{volume['name']}"} for volume in volumes]
    (web,) = inventory_of(deployment("web", pod={"volumes": volumes}, volumeMounts=mounts)).workloads
    assert mounts_without_driver(web) == {"/keys": "smb.csi.k8s.io"}
