"""Where a container engine is looked for, and the error when none answers."""

from __future__ import annotations

import grp
import hashlib
import json
import pwd
from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.engine import connection as engine
from sim.engine.connection import EngineAddress, Refusal, candidate_addresses, no_engine
from sim.errors import RigError


def _write_docker_context(home: Path, name: str, host: str) -> None:
    identity = hashlib.sha256(name.encode()).hexdigest()
    meta = home / ".docker" / "contexts" / "meta" / identity
    meta.mkdir(parents=True)
    (meta / "meta.json").write_text(json.dumps({"Name": name, "Endpoints": {"docker": {"Host": host}}}))
    (home / ".docker" / "config.json").write_text(json.dumps({"currentContext": name}))


def test_docker_host_variable_overrides_all_other_engine_addresses(tmp_path: Path) -> None:
    """An explicit choice must not be replaced by another engine that happens to run."""
    _write_docker_context(tmp_path, "elsewhere", "tcp://10.0.0.1:2375")
    found = candidate_addresses({"DOCKER_HOST": "tcp://127.0.0.1:2375"}, tmp_path)
    assert [(a.url, a.found_by) for a in found] == [("tcp://127.0.0.1:2375", "DOCKER_HOST")]


def test_engine_of_the_current_docker_context_is_used(tmp_path: Path) -> None:
    _write_docker_context(tmp_path, "colima", "unix:///colima.sock")
    assert [a.url for a in candidate_addresses({}, tmp_path)] == ["unix:///colima.sock"]


def test_missing_docker_context_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(RigError, match="context 'lost' cannot be read"):
        candidate_addresses({"DOCKER_CONTEXT": "lost"}, tmp_path)


def test_broken_docker_config_falls_back_to_docker_then_podman_sockets(tmp_path: Path) -> None:
    (tmp_path / ".docker").mkdir()
    (tmp_path / ".docker" / "config.json").write_text("[not an object")
    found = [a.url for a in candidate_addresses({"XDG_RUNTIME_DIR": "/run/user/7"}, tmp_path)]
    assert found[:2] == ["unix:///var/run/docker.sock", "unix:///run/user/7/docker.sock"]
    assert found[-2:] == ["unix:///run/user/7/podman/podman.sock", "unix:///run/podman/podman.sock"]


@pytest.mark.parametrize(
    ("found_by", "reason", "step"),
    [
        ("Docker's socket", "permission denied", "group that owns the socket"),
        ("Docker's socket", "connection refused", "has stopped"),
        ("DOCKER_HOST", "connection refused", "unset DOCKER_HOST"),
        ("Docker's socket", "no such socket", "sim doctor --provision"),
    ],
)
def test_next_step_depends_on_why_the_engine_did_not_answer(found_by: str, reason: str, step: str) -> None:
    error = no_engine([Refusal(EngineAddress("unix:///x.sock", found_by), reason)])
    assert step in error.next_step
    assert "/x.sock" in error.evidence


@pytest.mark.parametrize(
    ("url", "remote"),
    [
        ("unix:///run/user/7/docker.sock", False),
        ("tcp://127.0.0.1:2375", False),
        ("ssh://me@localhost", False),
        ("tcp://builder.invalid:2376", True),
        ("ssh://me@builder.invalid", True),
    ],
)
def test_engine_on_another_machine_is_known_by_its_address(url: str, remote: bool) -> None:
    assert EngineAddress(url, "DOCKER_HOST").remote is remote


@pytest.mark.parametrize(("component", "warnings"), [("Podman Engine", 1), ("Engine", 0)])
def test_a_start_warns_of_podman_alone(component: str, warnings: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "address_of", lambda _: engine.EngineAddress("unix:///engine.sock", "DOCKER_HOST"))
    client, said = SimpleNamespace(version=lambda: {"Version": "4.3.1", "Components": [{"Name": component}]}), []
    engine.warn_of_podman(client, said.append)
    assert ["no DNS" in line for line in said] == [True] * warnings


@pytest.mark.parametrize(("members", "step"), [([], "usermod -aG containers $USER"), (["me"], "newgrp containers")])
def test_advice_names_the_sockets_group_and_a_login_that_predates_joining_it(
    members: list[str], step: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(grp, "getgrgid", lambda _: grp.struct_group(("containers", "x", 64_999, members)))
    monkeypatch.setattr(pwd, "getpwuid", lambda _: SimpleNamespace(pw_name="me"))
    assert (
        step
        in no_engine([Refusal(EngineAddress(f"unix://{tmp_path}", "Docker's socket"), "permission denied")]).next_step
    )
