"""``sim run --on kubernetes`` with the smallest platform: the cache from the rendered overlay."""

from __future__ import annotations

import os
import secrets
import subprocess
from pathlib import Path

import pytest

from sim.cluster.lifecycle import open_cluster
from sim.cluster.probing.own_pods import ROLE
from sim.documented.checks.judging import judge_run
from sim.documented.kubernetes.deploying import open_platform
from sim.documented.record import RECORD_FILE, read_record
from sim.documented.report.summary import rerun_command
from sim.engine.connection import connect
from sim.scenarios import SCENARIOS
from sim.servers.redis.client import RedisServer
from sim.stacks.sweeping import stacks_present
from sim.verdict import Fidelity, Status
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster

_CHOSEN = ("conformance/limits-redis", "conformance/cache-password-required")
_TIMEOUT_S = 900


def test_existing_scenarios_run_on_the_overlay_and_the_cluster_is_removed(tmp_path: Path) -> None:
    skip_without_cluster()
    done = subprocess.run(
        [*SIM, "run", *_CHOSEN, "isolation/*-dns", "--on", "kubernetes", "--report", str(tmp_path / "reports")],
        env={**os.environ, "XDG_STATE_HOME": str(tmp_path / "state")},
        capture_output=True,
        text=True,
        timeout=_TIMEOUT_S,
        check=False,
    )
    assert done.returncode == 0, f"{done.stdout}\n{done.stderr}"
    report = tmp_path / "reports" / "latest"
    record = read_record(report / RECORD_FILE)
    assert {result.name: result.verdict for result in record.scenarios} == dict.fromkeys(_CHOSEN, Status.PASS)
    assert [one.name for one in record.left_out] == ["isolation/policy-dns"]
    assert (record.runtime, [server.name for server in record.servers]) == ("kubernetes", ["redis"])
    fidelities = {image.component: image.fidelity for image in record.images}
    assert (fidelities["kubernetes"], fidelities["kubelet"]) == (Fidelity.SAME_SOFTWARE,) * 2
    assert "--on kubernetes" in rerun_command(record, record.scenarios[0])
    assert judge_run(report, SCENARIOS) == record
    assert record.stack not in stacks_present(connect())


def test_scenarios_run_in_a_named_context_and_leave_nothing(tmp_path: Path) -> None:
    skip_without_cluster()
    name, environment = f"context-{secrets.token_hex(3)}", {**os.environ, "XDG_STATE_HOME": str(tmp_path / "state")}

    def sim(*arguments: str, **variables: str) -> str:
        done = subprocess.run(
            [*SIM, *arguments],
            env=environment | variables,
            capture_output=True,
            text=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
        assert done.returncode == 0, f"{done.stdout}\n{done.stderr}"
        return done.stdout.strip()

    with removed_afterwards(name, environment):
        sim("up", "--on", "kubernetes", "--only", "redis", "--stack", name)
        sim("run", _CHOSEN[0], "--stack", name, "--report", str(tmp_path / "by-name"))
        sim("cluster", "kubectl", "label", "namespace", "e-commerce-dev", "sim.local/drills=allowed")
        context = sim("cluster", "kubectl", "config", "current-context")
        stranger = {"KUBECONFIG": sim("cluster", "kubeconfig"), "DOCKER_HOST": "unix:///no-engine.sock"}
        run = ("run", *_CHOSEN, "failover/cache-entr*", "--context", context)
        assert "e-commerce-dev/redis" in sim(*run, "--dry-run", **stranger)
        sim(*run, "--report", str(tmp_path / "reports"), **stranger)
        left = sim("cluster", "kubectl", "get", "deployments,leases,networkpolicies", "-A", "-l", ROLE, "-o", "name")
    record = read_record(tmp_path / "reports" / "latest" / RECORD_FILE)
    assert {result.name: result.verdict for result in record.scenarios} == dict.fromkeys(_CHOSEN, Status.PASS)
    assert ([one.name for one in record.left_out], left) == (["failover/cache-entries"], "")


def test_up_again_asks_before_it_replaces_a_pod_with_data_on_an_empty_dir(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An edit by hand stands for a new release of sim: both make the overlay differ from what runs."""
    skip_without_cluster()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    name, environment = f"again-{secrets.token_hex(3)}", dict(os.environ)
    up = ("up", "--on", "kubernetes", "--only", "redis", "--stack", name)
    kubectl = ("cluster", "kubectl", "--namespace", "e-commerce-dev")

    def sim(*arguments: str, exit_code: int = 0) -> str:
        done = subprocess.run(
            [*SIM, *arguments],
            env=environment,
            input="",
            capture_output=True,
            text=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
        assert done.returncode == exit_code, f"{done.stdout}\n{done.stderr}"
        return " ".join((done.stdout + done.stderr).split())

    def edit() -> None:
        sim(*kubectl, "set", "resources", "deployment/redis", "--limits=memory=333Mi", "--requests=memory=33Mi")
        sim(*kubectl, "rollout", "status", "deployment/redis")

    def cache() -> RedisServer:
        return open_platform(connect(), open_cluster(name)).servers.cache()

    with removed_afterwards(name, environment):
        sim(*up)
        edit()
        sim(*up)  # it replaces the pod, which has no data
        cache().set("mine", "kept")
        sim(*up)  # it replaces no pod
        assert cache().get("mine") == "kept"
        edit()
        cache().set("mine", "kept")
        assert "redis keeps its data on an emptyDir volume" in sim(*up, exit_code=2)
        assert cache().get("mine") == "kept"
        sim(*up, "--yes")
