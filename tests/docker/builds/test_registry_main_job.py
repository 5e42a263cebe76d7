"""The main job as a user with a registry runs it: an empty engine pulls look-alikes of the official images."""

from __future__ import annotations

import base64
import json
import secrets
from pathlib import Path

import docker
import pytest

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.host_helper import is_helper
from sim.engine.images.lock import load_lock
from sim.support.waiting import poll
from tests.docker.builds.look_alikes import LOOK_ALIKES, engine_with_look_alikes, hub_name
from tests.docker.deadlines import DEADLINE_S
from tests.docker.hosts.throwaway_engine import needs_a_second_engine

_DOCUMENTED = {"mysql": "8.0.", "rabbitmq": "3.12.", "redis": "7.4.", "object-store": "RELEASE."}


def _assert_the_controls_worked(numbers: dict[str, dict[str, float]]) -> None:
    """The drill's control loses all of its messages. The load's shows its stall, which a closed loop would hide."""
    drill, load = numbers["failover/broker-leader"], numbers["throughput/broker"]
    assert drill["acknowledged"] > drill["lost"] == 0
    assert drill["control_lost"] == drill["control_acknowledged"] > 0
    assert drill["rto_ms"] > 0
    assert load["samples"] >= 299
    assert load["control_max_ms"] >= 0.9 * load["control_stall_ms"]


def _assert_no_container_stays(api: docker.APIClient) -> None:
    """Only the helper is there after sim has exited: that exit closes its input, and the engine then removes it."""
    assert [found["Labels"] for found in api.containers(all=True) if not is_helper(found["Labels"])] == []
    assert poll(lambda: not api.containers(all=True), SystemClock(), deadline_s=DEADLINE_S)


@needs_a_second_engine
@pytest.mark.alone
def test_the_main_job_passes_on_pulled_images(tmp_path: Path) -> None:
    password = secrets.token_hex(12)
    login = base64.b64encode(f"puller:{password}".encode()).decode()
    (tmp_path / "config.json").write_text(json.dumps({"auths": {"docker.io": {"auth": login}}}))
    lock, options = load_lock(), {"cwd": tmp_path, "env": {"DOCKER_CONFIG": str(tmp_path)}}
    with engine_with_look_alikes() as (engine, _):
        assert engine.client.api.images(all=True) == []
        doctor = engine.sim("doctor", "--provision", **options)
        assert doctor.returncode == 0, doctor.stdout + doctor.stderr
        run = engine.sim("run", "--essential", **options)
        shown = run.stdout + run.stderr
        print(shown)  # noqa: T201 - shown when the test fails, and with -s
        assert run.returncode == 0
        pulled = {name: engine.client.api.inspect_image(hub_name(lock, name))["Id"] for name in LOOK_ALIKES}
        _assert_no_container_stays(engine.client.api)
        assert not engine.client.api.volumes()["Volumes"], "each VOLUME of an image makes one"

    report = tmp_path / "reports" / "latest"
    record = json.loads((report / "record.json").read_text())
    ran = {image["component"]: image for image in record["images"]}
    for name, version in _DOCUMENTED.items():
        assert (ran[name]["fidelity"], ran[name]["version"][: len(version)]) == ("documented", version)
    for name in pulled.keys() - {"base", "mysql"}:  # MySQL runs with an initialised data directory on top
        assert ran[name]["digest"] == pulled[name]
        assert ":pulled-" in ran[name]["used"]
    assert ran["jaeger"]["fidelity"] == "stand-in"
    _assert_the_controls_worked({scenario["name"]: scenario["numbers"] for scenario in record["scenarios"]})

    written = [shown.encode(), *(path.read_bytes() for path in report.rglob("*") if path.is_file())]
    assert not [secret for secret in (password, login) for content in written if secret.encode() in content]
    assert not set(pulled.values()) & set(connect().api.images(all=True, quiet=True))
