"""What all real operators share, and Traefik's record."""

from __future__ import annotations

import subprocess
import sys
from concurrent.futures import Future
from typing import Any
from unittest.mock import Mock

import jsonschema
import pytest

from sim.cli import cluster_operators
from sim.cli.cluster import up
from sim.clock import SteppedClock
from sim.cluster.inspection.parts import stand_ins, with_installed
from sim.cluster.operators.real.preparing import present_image
from sim.cluster.operators.real.readiness import wait_for_deployments
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.cluster.operators.real.traefik_kinds import definitions
from sim.cluster.operators.traefik import traefik_objects
from sim.cluster.resources import PODS, Object
from sim.documented.render.kustomize.entry import ingress_objects
from sim.engine.images.candidate import candidates
from sim.engine.images.lock import load_lock
from sim.engine.images.store import LABEL_VERSION, LocalImages
from sim.errors import NotReady, RigError
from sim.topology.load import load_topology
from sim.verdict import Fidelity


def test_the_help_names_every_operator_without_loading_their_table() -> None:
    (option,) = (each for each in up.params if "--with" in each.opts)
    assert all(name in option.to_info_dict()["help"] for name in REAL_OPERATORS)
    code = "import sys, sim.cli.cluster; sys.exit(any('operators.real' in name for name in sys.modules))"
    subprocess.run([sys.executable, "-c", code], check=True)


def test_an_operator_that_cannot_be_built_does_not_stop_the_next(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    broken, built = Future[Any](), Future[Any]()
    broken.set_exception(RigError("No manifests."))
    built.set_result(Mock(operator=REAL_OPERATORS["gatekeeper"]))
    monkeypatch.setattr(cluster_operators, "install", install := Mock())
    assert cluster_operators.install_all(Mock(), {"traefik": broken, "gatekeeper": built}) == ["traefik"]
    assert install.call_args.args[1] is built.result()
    assert "traefik was not installed: No manifests." in capsys.readouterr().err


@pytest.mark.parametrize("is_locked_version", [True, False])
def test_a_pulled_operator_is_present(is_locked_version: bool) -> None:
    lock, name = load_lock(), "prometheus-operator"
    version = lock.component(name).tested[0] if is_locked_version else "1.0.0"
    tags = []
    for component in REAL_OPERATORS[name].components:
        reference = f"registry.example/{name}/{component}:v{version}"
        tags += [reference, f"{candidates(lock, component, reference)[0].name}-{version}"]
    local = LocalImages({tag: {"Id": "sha256:1"} for tag in tags})
    assert bool(present_image(REAL_OPERATORS[name], lock, local)) is is_locked_version


def test_a_built_operator_is_present_only_with_all_its_images() -> None:
    lock, operator = load_lock(), REAL_OPERATORS["cert-manager"]
    built = {
        candidates(lock, each)[0].name: {"Id": each, "Labels": {LABEL_VERSION: "1"}} for each in operator.components
    }
    assert present_image(operator, lock, LocalImages(built))
    built.popitem()
    assert present_image(operator, lock, LocalImages(built)) is None


def test_the_record_keeps_traefiks_provider_apart_from_its_server_and_names_installed_operators() -> None:
    parts = {each.component: each for each in with_installed(stand_ins(), ["cert-manager"])}
    assert parts.keys() & {"traefik-provider", "traefik", "cloudnative-pg"} == {"traefik-provider"}
    assert "cert-manager" in parts["operators"].reason
    assert parts["operators"].fidelity is Fidelity.STAND_IN
    assert with_installed(stand_ins(), []) == stand_ins()


def test_a_pod_that_never_becomes_ready_is_reported_at_the_deadline_despite_old_restarts() -> None:
    deployment = traefik_objects("traefik", "traefik", {}, "")[-1]
    status = {"phase": "Running", "containerStatuses": [{"name": "main", "restartCount": 9, "ready": False}]}
    pod = {**deployment["spec"]["template"], "metadata": {"name": "traefik-1", "uid": "1"}, "status": status}
    api = Mock(get=lambda *_: None, items=lambda resource, *_, **__: [pod] if resource == PODS else [])
    api.request.return_value.text = "waiting for the caches"
    with pytest.raises(NotReady, match=r"(?s)after 30\d s .*traefik-1: Running.*waiting for the caches"):
        wait_for_deployments(api, [deployment], SteppedClock())


@pytest.mark.parametrize(
    ("order", "blamed"), [(("slow", "crashing"), r"slow .* 30\d s"), (("crashing", "slow"), r"crashing .* \d s")]
)
def test_crashes_count_only_once_the_earlier_deployments_are_available(order: tuple[str, str], blamed: str) -> None:
    clock = SteppedClock()

    def items(resource: Any, namespace: str, **_: str) -> list[Object]:
        container = {
            "name": "main",
            "restartCount": int(clock.now_s()) if namespace == "crashing" else 0,
            "ready": False,
        }
        pod = {"metadata": {"name": "pod", "uid": namespace}, "spec": {"containers": [{"name": "main"}]}}
        return [{**pod, "status": {"containerStatuses": [container]}}] if resource == PODS else []

    api = Mock(get=lambda *_: None, items=items, request=lambda *_, **__: Mock(text=""))
    with pytest.raises(NotReady, match=blamed):
        wait_for_deployments(api, [traefik_objects(name, name, {}, "")[-1] for name in order], clock)


def test_a_crash_is_reported_once_the_container_has_ended_and_left_its_log() -> None:
    deployment = traefik_objects("traefik", "traefik", {}, "")[-1]
    pod = {**deployment["spec"]["template"], "metadata": {"name": "traefik-1", "uid": "1"}}
    states = [(0, {"running": {}}), (5, {"running": {}}), (5, {"waiting": {"reason": "CrashLoopBackOff"}})]
    pods = (
        {
            **pod,
            "status": {"containerStatuses": [{"name": "main", "restartCount": count, "ready": False, "state": state}]},
        }
        for count, state in states
    )
    api = Mock(get=lambda *_: None, items=lambda resource, *_, **__: [next(pods)] if resource == PODS else [])
    api.request.return_value.text = "unknown option"
    with pytest.raises(NotReady, match=r"(?s)CrashLoopBackOff.*unknown option"):
        wait_for_deployments(api, [deployment], SteppedClock())


@pytest.mark.parametrize("lines_after", [0, 2000])
def test_an_error_is_shown_wherever_it_stands_in_the_usage_text(lines_after: int) -> None:
    deployment = traefik_objects("traefik", "traefik", {}, "")[-1]
    pod = {**deployment["spec"]["template"], "metadata": {"name": "traefik-1", "uid": "1"}, "status": {}}
    log = ["Usage:", '{"level":"error","error":"unknown option"}', *["  --option"] * lines_after]

    def request(*_: str, parameters: dict[str, str]) -> Mock:
        return Mock(text="\n".join(log[-int(parameters["tailLines"]) :]))

    api = Mock(get=lambda *_: None, items=lambda resource, *_, **__: [pod] if resource == PODS else [], request=request)
    with pytest.raises(NotReady, match="unknown option") as failure:
        wait_for_deployments(api, [deployment], SteppedClock())
    assert len(str(failure.value).splitlines()) < 25


def _strict(schema: Any) -> Any:
    """As the API server reads it."""
    if not isinstance(schema, dict):
        return schema
    return {key: _strict(value) for key, value in schema.items()} | (
        {"additionalProperties": False} if "properties" in schema else {}
    )


def test_traefiks_definitions_accept_the_rendered_objects_and_reject_an_unknown_field() -> None:
    versions = {each["spec"]["names"]["kind"]: each["spec"]["versions"][0] for each in definitions()}
    for found in ingress_objects(load_topology()):
        schema = jsonschema.Draft7Validator(_strict(versions[found["kind"]]["schema"]["openAPIV3Schema"]))
        assert schema.is_valid({"spec": found["spec"]})
        assert not schema.is_valid({"spec": {**found["spec"], "misspelt": {}}})
