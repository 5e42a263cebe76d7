"""``--on kubernetes`` up to the start of a cluster: what runs where, what is refused, and what would be applied."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from sim.cli.runs.run import run
from sim.cli.stack.up import up
from sim.cluster.pods.server_pods import assign_pods
from sim.cluster.resources import Object, name_of
from sim.documented.backends.interface import FoundStack
from sim.documented.backends.preparing import StackOptions, complete_plan
from sim.documented.kubernetes.backend import Kubernetes
from sim.documented.kubernetes.objects import beside_the_overlay, planned_objects
from sim.documented.kubernetes.planning import checked_plan
from sim.documented.run.placement import assign, places_for
from sim.documented.run.selection import select
from sim.errors import BadInput
from sim.scenarios import SCENARIOS
from sim.stacks.inventory import resolve_stack_id
from sim.stacks.saved import cluster_state
from sim.topology.load import read_topology_file
from sim.topology.plan.pod_labels import NAME

_DOCUMENT = read_topology_file(None)
_ON = ("--on", "kubernetes")


@pytest.fixture(autouse=True)
def _no_cluster(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.chdir(tmp_path)


def test_a_run_elsewhere_leaves_the_cluster_scenarios_out_and_passes(tmp_path: Path) -> None:
    done = CliRunner().invoke(run, ["conformance/cache-port", "kubernetes/gitops-sync*", "--runtime", "fake"])
    assert done.exit_code == 0, done.output
    (left_out,) = json.loads((tmp_path / "reports/latest/record.json").read_text())["left_out"]
    assert left_out["name"] == "kubernetes/gitops-sync"
    assert "sim run 'kubernetes/*'" in left_out["reason"]


@pytest.mark.parametrize(
    ("command", "arguments", "words"),
    [
        (run, ("kubernetes/*", "--runtime", "fake"), "needs a Kubernetes cluster"),
        (run, ("kubernetes/*", "--jobs", "2"), "omit --jobs"),
        (run, (*_ON, "--compose", "shop"), "omit --compose"),
        (run, (*_ON, "--no-policies"), "omit --no-policies"),
        (run, (*_ON, "recovery/*"), "not made for a cluster"),
        (run, (*_ON, "--reuse"), "No cluster is up"),
        (up, (*_ON, "--limits", "none"), "omit --limits"),
        (up, (*_ON, "--with", "vault"), "omit --with"),
        (up, (*_ON, "--port", "gateway=8080"), "kubectl port-forward"),
        (up, (*_ON, "--only", "fail2ban"), "has no fail2ban"),
    ],
)
def test_what_cannot_work_is_refused_before_anything_starts(
    command: Any, arguments: tuple[str, ...], words: str
) -> None:
    error = CliRunner().invoke(command, arguments).exception
    assert isinstance(error, BadInput)
    assert words in str(error)


def test_bare_scenarios_stay_off_the_users_cluster() -> None:
    running = FoundStack("shop", _DOCUMENT, checked_plan(_DOCUMENT, StackOptions()))
    chosen = select(SCENARIOS, ["conformance/cache-port", "kubernetes/gitops-sync"])
    ((_, kept),), left_out = assign(chosen, places_for(Kubernetes(), _DOCUMENT, StackOptions(), running))
    assert [each.name for each in (*kept, *left_out)] == ["conformance/cache-port", "kubernetes/gitops-sync"]
    assert "omit --stack" in left_out[0].reason


def test_commands_for_stacks_say_what_to_use_on_a_cluster() -> None:
    cluster_state.saved_file("shop").parent.mkdir(parents=True)
    cluster_state.saved_file("shop").touch()
    for name in ("shop", None):
        with pytest.raises(BadInput, match=r"(?s)'shop' is a Kubernetes cluster.*kubectl logs"):
            resolve_stack_id(name)


def test_a_cluster_that_makes_the_choice_ambiguous_is_named() -> None:
    for name in ("kept", "running"):
        cluster_state.saved_file(name).parent.mkdir(parents=True)
        cluster_state.saved_file(name).touch()
    cluster_state.saved_file("kept").with_name(cluster_state.APPLIED_FILE).touch()
    with pytest.raises(BadInput, match=r"(?s)are up: kept, running\..*--stack kept"):
        resolve_stack_id(None)


def test_only_the_planned_servers_are_applied_with_all_that_belongs_to_none() -> None:
    def named(name: str, version: str = "v1") -> Object:
        return {"apiVersion": version, "metadata": {"name": name, "labels": {NAME: name}}}

    overlay = [*map(named, ("redis", "minio", "minio-setup", "policy")), named("route", "traefik.io/v1alpha1")]
    complete, plan = complete_plan(_DOCUMENT, "development"), checked_plan(_DOCUMENT, StackOptions(only=("redis",)))
    assert [name_of(each) for each in planned_objects(overlay, plan, complete)] == ["redis", "policy"]
    assert planned_objects(overlay, complete, complete) == overlay
    beside = beside_the_overlay(complete, _DOCUMENT.topology)
    assert {name_of(each) for each in beside if each["kind"] == "Deployment"} == {"jaeger", "fluentbit"}


def _pod(name: str, labels: Object, *, ready: bool = True, **metadata: str) -> Object:
    conditions = [{"type": "Ready", "status": str(ready)}]
    return {
        "metadata": {"name": name, "namespace": "shop", "uid": name, "labels": labels, **metadata},
        "status": {"phase": "Running", "conditions": conditions},
    }


def test_a_server_keeps_its_pod_until_that_is_deleted() -> None:
    any_server = complete_plan(_DOCUMENT, "development").servers[0]
    servers = [replace(any_server, name=name, app=name[:-2], namespace="shop") for name in ("web-0", "db-0", "db-1")]
    web, second = {"app": "web"}, _pod("db-server-1", {NAME: "db", "apps.kubernetes.io/pod-index": "1"})
    first = assign_pods(servers, [_pod("a", web, ready=False), _pod("b", web), second], {})
    assert {server: name_of(pod) for server, pod in first.items()} == {"web-0": "b", "db-1": "db-server-1"}
    assert name_of(assign_pods(servers, [_pod("a", web), _pod("b", web, ready=False)], first)["web-0"]) == "b"
    assert (
        name_of(assign_pods(servers, [_pod("a", web), _pod("b", web, deletionTimestamp="now")], first)["web-0"]) == "a"
    )
