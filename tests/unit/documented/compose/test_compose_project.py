"""A Compose project that the user started: how it is found, matched with the topology, and never changed."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from sim.documented.backends.interface import FoundStack
from sim.documented.backends.preparing import StackOptions
from sim.documented.compose.backend import Compose
from sim.documented.compose.project import ComposeProject, find_project
from sim.documented.compose.stack import ComposeControl, ComposeStack
from sim.documented.run.placement import assign, places_for
from sim.documented.topology.plan.compose_labels import ENVIRONMENT_LABEL, IMAGE_LABEL, image_label
from sim.errors import BadInput, RigError
from sim.not_checked import NotChecked
from sim.scenarios import SCENARIOS
from sim.servers.endpoint import Endpoint
from sim.topology.load import TopologyFile
from sim.topology.plan.model import PLACEHOLDER, Plan
from tests.unit.samples.topologies.plan_sample import packaged, plan

ONLY = ("redis", "minio", "auth")


class FakeEngine:
    """The Docker API, with the containers that Compose would have created from a plan."""

    def __init__(self, planned: Plan, folder: Path, secrets: dict[str, str]) -> None:
        self.api = self
        self._containers = {s.name: _container(s, folder, secrets) for s in planned.servers}
        self._containers["minio-setup"] = _container(planned.server("minio"), folder, secrets, service="minio-setup")

    def containers(self, **_filters: Any) -> list[dict[str, Any]]:
        return [{"Id": name, "Labels": found["Config"]["Labels"]} for name, found in self._containers.items()]

    def inspect_container(self, name: str) -> dict[str, Any]:
        return self._containers[name]

    def inspect_network(self, _name: str) -> dict[str, Any]:
        return {"IPAM": {"Config": [{"Subnet": "10.214.0.0/24"}]}}


def _container(server: Any, folder: Path, secrets: dict[str, str], service: str = "") -> dict[str, Any]:
    labels = {
        "com.docker.compose.project": "shop",
        "com.docker.compose.service": service or server.name,
        "com.docker.compose.project.working_dir": str(folder),
    }
    if not service:
        labels |= {ENVIRONMENT_LABEL: "development", IMAGE_LABEL: image_label(server.image)}
    values = {k: PLACEHOLDER.sub(lambda m: secrets[m[1]], v) for k, v in server.environment.items()}
    number = int(server.address.rpartition(".")[2]) + 50
    return {
        "Id": server.name,
        "Image": "sha256:" + "0" * 64,
        "Config": {"Image": "x:1", "Labels": labels, "Env": [f"{k}={v}" for k, v in values.items()]},
        "NetworkSettings": {
            "Networks": {"shop_pods": {"IPAddress": f"10.214.0.{number}"}},
            "Ports": {"6379/tcp": [{"HostIp": "127.0.0.1", "HostPort": "4001"}], "1/tcp": None},
        },
    }


@pytest.fixture
def started(tmp_path: Path) -> tuple[Plan, FakeEngine, Path]:
    """A running project with the servers in ``ONLY``: its plan, its engine, and its folder with ``.env``."""
    planned = plan(only=ONLY)
    secrets = {name: f"value-{number}" for number, name in enumerate(planned.secret_names)}
    (tmp_path / ".env").write_text("".join(f"{k}={v}\n" for k, v in secrets.items()))
    (tmp_path / "compose.yaml").write_text("name: shop\nservices: {}\n")
    return planned, FakeEngine(planned, tmp_path, secrets), tmp_path


def _find(started: tuple[Plan, FakeEngine, Path], given: str = "") -> ComposeProject:
    return find_project(cast("Any", started[1]), given or str(started[2]))


def test_project_is_found_by_folder_or_name_without_its_one_time_setup_containers(
    started: tuple[Plan, FakeEngine, Path],
) -> None:
    planned, _, folder = started
    for given in ("shop", str(folder)):
        project = _find(started, given)
        assert (project.name, project.folder, project.environment) == ("shop", folder, "development")
        assert project.subnet == "10.214.0.0/24"
        assert set(project.containers) == {server.name for server in planned.servers}
    images = _find(started).images()
    assert images["redis"].software == "redis"
    assert images["redis"].reference == "x:1"


def test_project_that_is_not_running_is_refused_with_the_next_step(
    started: tuple[Plan, FakeEngine, Path], tmp_path: Path
) -> None:
    with pytest.raises(BadInput, match=r"called 'store'[^$]*running: shop"):
        _find(started, "store")
    other = tmp_path / "other"
    other.mkdir()
    with pytest.raises(BadInput, match="up --wait"):
        _find(started, str(other))


def test_plan_of_a_project_has_only_its_own_servers_at_their_addresses(started: tuple[Plan, FakeEngine, Path]) -> None:
    planned = plan()
    seen = _find(started).as_it_runs(planned)
    assert {s.name for s in seen.servers} == {s.name for s in started[0].servers}
    assert all(server.address.startswith("10.214.0.") for server in seen.servers)
    assert set(seen.secret_names) == set(started[0].secret_names), "others need not be in .env"
    with pytest.raises(BadInput, match="servers outside this topology"):
        _find(started).as_it_runs(plan(only=("redis",)))


def test_secrets_are_read_from_env_file_and_must_match_the_running_containers(
    started: tuple[Plan, FakeEngine, Path],
) -> None:
    """With an outdated password, the platform would seem to reject its own users."""
    planned, _, folder = started
    project = _find(started)
    assert set(project.secrets(planned)) == set(planned.secret_names)
    text = (folder / ".env").read_text()
    (folder / ".env").write_text(text.replace("AUTH_SERVICE_RABBITMQ_PASSWORD=", "AUTH_SERVICE_RABBITMQ_PASSWORD=new-"))
    with pytest.raises(BadInput, match="started with another AUTH_SERVICE_RABBITMQ_PASSWORD"):
        project.secrets(planned)
    (folder / ".env").write_text("")
    with pytest.raises(BadInput, match="sim render compose"):
        project.secrets(planned)


def test_faults_and_network_probes_on_a_compose_project_raise_rig_error(started: tuple[Plan, FakeEngine, Path]) -> None:
    """A scenario that tries either therefore ends UNKNOWN, not FAIL."""
    control = ComposeStack(cast("Any", started[1]), _find(started), started[0], {}).control
    for act in (control.kill, control.stop, control.replace, control.record_fault, control.in_network):
        with pytest.raises(RigError, match="not stopped, changed or replaced"):
            act("redis")
    for look in (control.network, control.bare_network):
        with pytest.raises(RigError, match="enforces no network policies"):
            look(())


def test_endpoint_is_the_port_that_the_engine_reports(
    started: tuple[Plan, FakeEngine, Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Compose publishes on loopback, at a port that changes with each start."""
    control = ComposeControl(cast("Any", started[1]), _find(started), started[0], {})
    attributes = started[1].inspect_container("redis")
    monkeypatch.setattr(control, "_container", lambda _server: SimpleNamespace(attrs=attributes))
    assert control.endpoint("redis", "redis") == Endpoint("127.0.0.1", 4001)


def test_scenarios_that_a_project_cannot_support_are_left_out_with_the_reason(
    started: tuple[Plan, FakeEngine, Path],
) -> None:
    file = TopologyFile("", packaged())
    places = places_for(Compose(), file, StackOptions(), FoundStack("shop", file, started[0]))
    names = ("conformance/cache-answer", "isolation/edges", "conformance/prometheus-retention")
    ((_, kept),), left_out = assign([SCENARIOS[name] for name in names], places)
    assert [scenario.name for scenario in kept] == ["conformance/cache-answer"]
    assert {one.name: one.reason for one in left_out} == {
        "isolation/edges": "a Compose project enforces no network policies",
        "conformance/prometheus-retention": "the Compose project lacks prometheus",
    }
    assert [one.not_checked for one in left_out] == [NotChecked.NOT_ON_BACKEND, NotChecked.LEFT_OUT]
    broken = FoundStack("shop", file, started[0], missing=frozenset({"prometheus"}))
    _, left_out = assign([SCENARIOS[name] for name in names], places_for(Compose(), file, StackOptions(), broken))
    assert [one.not_checked for one in left_out] == [NotChecked.NOT_ON_BACKEND, None]
