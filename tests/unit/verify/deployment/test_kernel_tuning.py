"""An init container that only tunes the kernel does nothing on sim's nodes; any other runs."""

from __future__ import annotations

import pytest

from sim.cluster.drilled import STAND_IN, Provided
from sim.verdict import Fidelity
from sim.verify.deployment.adaptations import Supply, adapt
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, inventory_of, known

PRIVILEGED = {"securityContext": {"privileged": True}}
SYSCTL = {"command": ["sysctl", "-w", "vm.max_map_count=262144"]}
VOLUMES = [
    {"name": "sys", "hostPath": {"path": "/sys"}},
    {"name": "system", "hostPath": {"path": "/system"}},
    {"name": "data", "emptyDir": {}},
]


def mounting(*names: str) -> Object:
    return {"volumeMounts": [{"name": name, "mountPath": f"/host-{name}"} for name in names]}


@pytest.mark.parametrize(
    ("init", "runs"),
    [
        (PRIVILEGED | SYSCTL, False),
        (mounting("sys") | {"command": ["sh", "-c", "echo never >/host-sys/kernel/mm/x/enabled"]}, False),
        (SYSCTL, True),
        (PRIVILEGED | {"command": ["chown", "999", "/data"]}, True),
        (PRIVILEGED | SYSCTL | mounting("data"), True),
        (PRIVILEGED | SYSCTL | {"restartPolicy": "Always"}, True),
        (mounting("system"), True),
    ],
)
def test_only_an_init_container_without_another_effect_is_replaced(init: Object, runs: bool) -> None:
    pod = {"initContainers": [{"name": "tune", "image": "shop/app:1", **init}], "volumes": VOLUMES}
    web = deployment("web", pod=pod, **mounting("sys"))

    adapted = adapt(inventory_of(web), Supply(images={"shop/app:1": Provided(Fidelity.DOCUMENTED)}))

    applied = adapted.objects[known(web)]["spec"]["template"]["spec"]
    assert applied["containers"][0]["image"] == "shop/app:1"
    assert applied["initContainers"][0]["image"] == ("shop/app:1" if runs else STAND_IN)
    assert any("init container tune does nothing" in note for note in adapted.notes()) is not runs
