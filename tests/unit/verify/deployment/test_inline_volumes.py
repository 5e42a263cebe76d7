"""An inline volume whose driver sim's nodes lack becomes an emptyDir, and sim says so."""

from __future__ import annotations

import pytest

from sim.verify.deployment.adaptations import Supply, adapt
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
