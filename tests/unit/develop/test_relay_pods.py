"""The change with which ``sim dev`` puts a relay in the place of a container."""

import json

from sim.develop.relay_pods import with_relay


def test_the_relay_keeps_the_settings_but_no_probe_and_the_original_is_stored():
    kept = {"name": "web", "env": [{"name": "A", "value": "1"}], "ports": [{"name": "http", "containerPort": 80}]}
    containers = [{"name": "proxy", "image": "nginx"}, kept | {"image": "web", "args": ["-v"], "livenessProbe": {}}]
    controller = {"metadata": {"managedFields": []}, "spec": {"template": {"spec": {"containers": containers}}}}
    change = with_relay(controller, "web", ["echo", "$(A)"])
    sidecar, relay = change["spec"]["template"]["spec"]["containers"]
    assert sidecar == containers[0]
    assert kept.items() <= relay.items()
    assert not {"args", "livenessProbe"} & relay.keys()
    assert relay["command"] == ["echo", "$$(A)"]
    (stored,) = change["metadata"]["annotations"].values()
    assert json.loads(stored)["containers"] == containers
