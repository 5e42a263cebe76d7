"""A cluster without an engine: options, names, prerequisites, credentials, and the agent's lock."""

from __future__ import annotations

import platform
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from sim.cli.app import cli
from sim.cluster.cluster import Cluster, load_cluster, resolve_cluster_id, save_cluster
from sim.cluster.control_plane import prerequisites, programs, settings
from sim.cluster.control_plane.certificates import write_credentials
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.lifecycle import ClusterSpec
from sim.cluster.nodes.configuration import kubelet
from sim.cluster.nodes.system_objects import system_objects
from sim.documented.containers.stack import find_or_reclaim_stack
from sim.engine.images.lock import load_lock
from sim.errors import BadInput, RigError
from sim.stacks.saved import cluster_state, state
from sim.stacks.sweeping import orphans
from sim.support.pipes import child_environment

_HOLDS_THE_LOCK = (
    "import sys; from sim.stacks.saved.cluster_state import lock_as_agent; "
    "lock = lock_as_agent('one'); print(flush=True); sys.stdin.read()"
)


@pytest.fixture(autouse=True)
def _own_state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.setenv("DOCKER_HOST", f"unix://{tmp_path}/no-engine.sock")


def _saved(name: str, *, kept: bool = True) -> Cluster:
    cluster = Cluster(name, "10.213.1.0/24", 20001, {"node-1": "a"}, "", "pause", "tools", "plane")
    cluster.folder.mkdir(parents=True)
    save_cluster(cluster)
    if kept:
        cluster_state.mark_kept(name)
    return cluster


def _engine(url: str = "http+docker://localhost", containers: tuple[Cluster, ...] = (), **info: Any) -> Any:
    api = SimpleNamespace(
        base_url=url,
        containers=lambda **_: [{"Labels": cluster.labels()} for cluster in containers],
        networks=lambda **_: [],
        volumes=lambda **_: {"Volumes": None},
    )
    return SimpleNamespace(api=api, info=lambda: {"Name": platform.node(), "KernelVersion": platform.release()} | info)


def test_nodes_are_spread_over_the_zones_in_turn() -> None:
    assert ClusterSpec("x", "", 3, ("a", "b")).node_zones == {"node-1": "a", "node-2": "b", "node-3": "a"}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("up", "--zones", "a b"), "not a valid zone name"),
        (("up", "--zones", ""), "not a valid zone name"),
        (("up", "--zones", "a,a"), "a zone twice"),
        (("up", "--zones", "a,b", "--nodes", "1"), "2 zones need as many nodes"),
        (("up", "--stack", "../x"), "not a valid stack name"),
        (("up", "--with", "argocd"), "has no operator 'argocd'"),
        (("kubeconfig",), "No cluster is up"),
        (("down", "--stack", "x"), "No cluster 'x'"),
    ],
)
def test_bad_input_is_refused_before_an_engine_is_needed(arguments: tuple[str, ...], message: str) -> None:
    error = CliRunner().invoke(cli, ["cluster", *arguments]).exception
    assert isinstance(error, BadInput)
    assert message in error.what


def test_saved_cluster_is_found_and_is_no_stack() -> None:
    cluster = _saved("one")
    assert (load_cluster(resolve_cluster_id(None)), state.remembered()) == (cluster, ())
    assert CliRunner().invoke(cli, ["cluster", "kubeconfig"]).output == f"{cluster.kubeconfig}\n"
    _saved("two")
    with pytest.raises(BadInput, match="Several clusters are up: one, two"):
        resolve_cluster_id(None)


def test_only_a_cluster_that_was_not_kept_is_an_orphan() -> None:
    assert orphans(_engine(containers=(_saved("kept"), _saved("left", kept=False)))) == {"left"}


def test_stack_cannot_take_the_name_of_a_cluster() -> None:
    with pytest.raises(BadInput, match="'one' is the name of a cluster"):
        find_or_reclaim_stack(_engine(containers=(_saved("one"),)), "one")


def test_agent_is_known_by_its_lock_and_not_by_a_process_id_that_outlived_it() -> None:
    _saved("one")
    command = [sys.executable, "-c", _HOLDS_THE_LOCK]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=child_environment()) as agent:
        assert agent.stdout is not None
        agent.stdout.readline()
        assert cluster_state.agent_pid("one") == agent.pid
        cluster_state.stop_agent("one")
        assert (agent.wait(timeout=60), cluster_state.agent_pid("one")) == (-9, None)


def test_only_a_rootless_engine_cannot_run_nodes() -> None:
    prerequisites.require_fit_engine(_engine(Name="docker-desktop"))
    prerequisites.require_fit_engine(_engine("ssh://build.invalid"))
    with pytest.raises(RigError, match="rootless"):
        prerequisites.require_fit_engine(_engine(SecurityOptions=["name=rootless"]))


def test_image_is_built_only_on_request() -> None:
    assert prerequisites.COMPONENT not in load_lock().servers


def test_credentials_are_the_owners_alone_and_nobody_can_claim_to_be_another_user() -> None:
    cluster = _saved("one")
    write_credentials(cluster)
    assert {file.stat().st_mode & 0o777 for file in (cluster.kubeconfig, *cluster.pki.iterdir())} == {0o600}
    assert (cluster.pki / "front-proxy-ca.crt").exists()
    assert not (cluster.pki / "front-proxy-ca.key").exists()


def test_new_credentials_keep_the_authority_and_the_users_kubeconfig() -> None:
    cluster = _saved("one")
    write_credentials(cluster)
    cluster.kubeconfig.write_text("the user's own edit")
    kept = {name: (cluster.pki / name).read_bytes() for name in ("ca.crt", "service-accounts.key")}
    write_credentials(cluster)
    assert {name: (cluster.pki / name).read_bytes() for name in kept} == kept
    assert cluster.kubeconfig.read_text() == "the user's own edit"
    assert cluster.context.kubeconfig == cluster.pki / "admin.conf"


def test_an_api_server_alone_is_published_on_loopback_and_etcd_has_no_port() -> None:
    alone = replace(_saved("one"), subnet="")
    flags = {name: dict(f[2:].split("=", 1) for f in programs.command(name, alone)[1:]) for name in programs.PROGRAMS}
    assert {value.partition(":")[0] for name, value in flags["etcd"].items() if name.endswith("-urls")} == {"unix"}
    engine = Mock()
    write_credentials(alone)
    ControlPlane(engine, alone).create([programs.API_SERVER])
    options = engine.containers.create.call_args.kwargs
    assert (options["ports"], options.get("network_mode")) == ({"6443/tcp": ("127.0.0.1", alone.api_port)}, None)


@pytest.mark.parametrize(("image", "expected"), [("sim/metrics-server:1", True), (None, True), ("", False)])
def test_metrics_api_is_registered_only_where_it_is_served(image: str | None, *, expected: bool) -> None:
    """While it is away, no namespace can be deleted. A cluster of an earlier release names no image, and has it."""
    cluster = replace(_saved("one"), metrics_image=image)
    assert ("metrics-server" in programs.of_cluster(cluster)) == expected
    assert any(each["kind"] == "APIService" for each in system_objects(cluster, b"")) == expected


def test_node_outlasts_a_stall_of_15_s_and_loses_its_pods_within_half_a_minute() -> None:
    assert kubelet()["nodeLeaseDurationSeconds"] / 4 + 15 < settings.NODE_GRACE_S
    assert settings.NODE_GRACE_S + settings.NODE_MONITOR_PERIOD_S + settings.DEFAULT_TOLERATION_S <= 30
