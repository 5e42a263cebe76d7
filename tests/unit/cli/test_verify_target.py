"""``target`` in ``sim.toml``: what is read of it, what is refused, and what a run without an engine says."""

from __future__ import annotations

import json
import os
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests
from sim.cluster.placement import questions
from sim.errors import BadInput, RigError
from sim.manifests.target import reading
from sim.manifests.target.reading import read_target, saving_command
from sim.support.settings.project import read_project
from sim.support.settings.target_settings import TargetSettings
from sim.verify.report.pictures.target import description_of
from tests.unit.samples.repositories import verified
from tests.unit.samples.targets import MARKER, ingress, node, resource, running, save, workload, write_project

_FILE = Path("target.json")
_RUNNING = [node("a"), *running(workload("shop/web", 3), "aaa")]
_SECRET = resource("Secret", "shop/db", stringData={"password": MARKER})


@pytest.fixture(autouse=True)
def _in_a_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_PROJECT", raising=False)


@pytest.mark.parametrize(("replicas", "errors"), [(1, ["target-replicas-lowered"]), (3, [])])
def test_a_workload_that_was_scaled_by_hand(replicas: int, errors: list[str]) -> None:
    manifests = [workload("shop/web", replicas), resource("Namespace", "shop")]
    write_project(Path(), manifests, _RUNNING)
    report = verified({}, "app.yaml").report
    failed = [each for each in report["results"] if each["status"] == "FAIL" and each["severity"] == "error"]
    assert [each["rule"] for each in failed] == errors
    assert {each["status"] for each in report["results"] if each["rule"] == "target-no-room"} == {"UNKNOWN"}
    assert any("was saved" in note for note in report["notes"])
    assert not [file for file in Path(report["report"]).iterdir() if MARKER in file.read_text()]


def test_a_control_plane_that_does_not_start_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect() -> None:
        raise RigError("No engine.")

    monkeypatch.setattr(questions, "connect", connect)
    monkeypatch.setattr("sim.engine.connection.connect", connect)
    write_project(Path(), [workload("shop/web", 3), resource("Namespace", "shop")], _RUNNING)
    ran = CliRunner().invoke(verify_manifests, ["app.yaml", "--only", "1"], standalone_mode=False)
    assert (ran.return_value, "the scheduler gave no answer" in ran.stdout) == (3, True)


def test_json_and_yaml_give_the_same_without_variables_commands_or_annotations() -> None:
    objects = [*_RUNNING, ingress("shop/web", "a.test"), resource("ConfigMap", "shop/web", data={"a": MARKER})]
    from_json = read_target(TargetSettings(save(_FILE, objects)))
    _FILE.write_text(yaml.safe_dump(json.loads(_FILE.read_text())), encoding="utf-16")
    assert read_target(TargetSettings(_FILE)) == from_json
    assert len(from_json.objects) == 6
    assert MARKER not in json.dumps(list(from_json.objects.values()))


def test_only_pods_that_hold_room_count() -> None:
    _, kept, ended, pending = running(workload("shop/web"), ["a", "a", ""])
    target = read_target(
        TargetSettings(save(_FILE, [node("a"), kept, ended | {"status": {"phase": "Failed"}}, pending]))
    )
    assert [known.name for known in target.of("Pod")] == [kept["metadata"]["name"]]


def test_the_age_is_that_of_the_last_heartbeat_and_not_of_the_checkout() -> None:
    target = read_target(TargetSettings(save(_FILE, _RUNNING)))
    assert description_of(target, datetime(2026, 12, 13, 12, tzinfo=UTC)) == (
        "the target target.json was saved 12 days ago (2026-12-01), with 1 node and 3 pods"
    )


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (None, "does not exist"),
        ("", "has no Node"),
        (f'{{"items": [{MARKER}', "is not valid JSON"),
        (f"items:\n- a: {MARKER}: [\n", "cannot be read as YAML at line 2"),
        ('{"a":' * 10, "is not valid JSON"),
        (json.dumps({"items": [MARKER]}), "no Kubernetes object"),
        (json.dumps({"items": [node("a"), _SECRET]}), "has a Secret"),
        (yaml.safe_dump({"kind": "List", "items": [node("a"), _SECRET]}), "has a Secret"),
        (json.dumps({"items": [node(f"n{number}") for number in range(1001)]}), "more than the 1,000 nodes"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_an_unusable_file_is_refused_with_the_command_that_makes_one(text: str | None, why: str) -> None:
    write_project(Path(), [workload("shop/web")])
    _FILE.unlink()
    if text is not None:
        _FILE.write_text(text)
    with pytest.raises(BadInput, match=why) as raised:
        verified({}, "app.yaml")
    assert raised.value.next_step == saving_command(_FILE)
    assert MARKER not in str(raised.value)
    assert not Path("reports").exists()


def test_a_file_that_is_nested_too_deeply_is_refused_as_any_such_file() -> None:
    write_project(Path(), [workload("shop/web")])
    _FILE.write_text('{"a":' * 100_000)
    with pytest.raises(BadInput, match=f"{_FILE}: nested more than 100 levels deep"):
        verified({}, "app.yaml")


def test_a_file_beyond_the_limit_is_not_read() -> None:
    _FILE.touch()
    os.truncate(_FILE, (reading.MAX_JSON_MB + 1) * 10**6)
    with pytest.raises(BadInput, match="401 MB, and sim reads at most 400 MB"):
        read_target(TargetSettings(_FILE))


def test_the_command_reads_no_secret_and_no_config_map() -> None:
    assert {"secrets", "secret", "cm", "configmaps", "all"}.isdisjoint(reading.KINDS.split(","))


@pytest.mark.parametrize(
    ("setting", "why"),
    [
        ("target = 3", "target is not a table"),
        ('target = ""', "target.file cannot be"),
        ("target = {}", "neither a file nor a node"),
        ("target = {pool = []}", "target.pool is not a setting"),
        ("target.pools = [{count = 3, cpu = 4}]", "has no memory"),
        ("target.pools = [{count = 3, cpu = 4, memory = 16}]", "memory cannot be 16"),
        ('target.pools = [{count = 3, cpu = 4, memory = "16Gi", max = 2}]', "max is less than count"),
        ('target.pools = [{count = 3, cpu = 4, memory = "16Gi", taints = ["db"]}]', "taints cannot be"),
        ('deployments.live = {paths = ["."], target = {file = 3}}', "deployments.live.target.file cannot be 3"),
    ],
)
def test_a_wrong_setting_names_its_key(setting: str, why: str) -> None:
    Path("sim.toml").write_text(setting)
    with pytest.raises(BadInput, match=why):
        read_project(Path("sim.toml"))
