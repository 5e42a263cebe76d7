"""``sim judge`` on a folder of ``sim verify``: the same results from its files alone, none of which has a secret."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner, Result

from sim.cli.runs.judge import judge
from sim.cli.verify.command import verify_manifests
from sim.errors import BadInput
from sim.history import Outcome
from sim.result import Step
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.context import Verification
from sim.verify.events import operations as ops
from sim.verify.saved.inventory import Places, reduced
from sim.verify.steps import table as steps
from tests.unit.samples.verifications.verify_live_sample import deployment, env, made, service
from tests.unit.verify.checks.isolated_helpers import host_name
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, with_ledger
from tests.unit.verify.checks.verdicts_helpers import cluster, isolation, started

_LATEST = Path("reports/verify/latest")
_SECRETS = {"DB_HOST": "hidden-host", "DB_PASSWORD": "opens-nothing-1", "PIN": "0.25"}
_UNRECOGNISED = "in-no-secret"
_WEB = deployment(
    "web", env=env(LICENCE=_UNRECOGNISED), args=[_UNRECOGNISED], envFrom=[{"secretRef": {"name": "accounts"}}]
)
_SHOP = [_WEB, DATABASE, service("db", 3306), made("Secret", "accounts", stringData=_SECRETS)]


@pytest.fixture(autouse=True)
def _with_a_history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """In place of a cluster: the database loses its rows, and the host from the Secret does not resolve."""
    crashed = started(_WEB, own=True)
    crashed = replace(crashed, outcome=Outcome.FAILED, detail={**crashed.detail, "log": "tried opens-nothing-1"})
    history = [cluster(), crashed, started(DATABASE, own=True), *with_ledger(loses=True)]
    history += isolation(host_name(_WEB, "name not found", ""))

    def observe(context: Verification) -> tuple[()]:
        inventory = reduced(context.inventory, Places(context.inventory.locator))
        context.state.evidence = context.state.evidence or (
            lambda: VerifyEvidence(history, inventory, context.topology)
        )
        return ()

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, **dict.fromkeys(list(Step)[2:], observe)})


def _verify(*options: str) -> tuple[int, Any]:
    Path("shop.yaml").write_text(yaml.safe_dump_all(json.loads(json.dumps(_SHOP))))
    ran = CliRunner().invoke(verify_manifests, ["shop.yaml", "--no-server", "--json", *options], standalone_mode=False)
    assert ran.exception is None
    Path("shop.yaml").unlink()
    return ran.return_value, json.loads(ran.stdout)


def _judge(*options: str) -> Result:
    return CliRunner().invoke(judge, [str(_LATEST), *options])


@pytest.mark.parametrize(
    ("options", "exit_code"),
    [
        (("--no-topology",), 1),
        (("--no-topology", "--only", "isolated"), 3),
        (("--no-topology", "--only", "fast", "--strict"), 3),
        (("--only", "survives"), 1),
    ],
)
def test_the_folder_is_judged_to_the_same_document_and_exit_code(options: tuple[str, ...], exit_code: int) -> None:
    code, recorded = _verify(*options)
    again = _judge("--json")
    assert (code, again.exit_code) == (exit_code, exit_code)
    assert json.loads(again.stdout) | {"report": ""} == recorded | {
        "report": "",
        "recorded_verdict": recorded["verdict"],
        "differences": [],
    }
    assert "1 of 2 workloads ran their own application" in " ".join(_judge().stdout.split())


_WEB_IS_ACCEPTED = "- {rule: not-verified, subject: Deployment shop/web, reason: it crashes here}\n"


def test_accepted_findings_and_the_old_side_are_kept() -> None:
    Path("sim-accepted.yaml").write_text(_WEB_IS_ACCEPTED)
    _verify("--no-topology", "--only", "survives")
    shutil.copytree(_LATEST, "old")
    assert (_verify("--no-topology", "--only", "survives", "--against", "old")[0], _judge().exit_code) == (0, 0)
    Path("sim-accepted.yaml").write_text(
        _WEB_IS_ACCEPTED + "- {rule: writes-lost, reason: test data, until: 2999-01-01}"
    )
    assert _verify("--no-topology", "--only", "survives")[0] == 0
    Path("sim-accepted.yaml").unlink()
    assert (_judge().exit_code, _judge("--strict").exit_code) == (0, 1)


def test_the_history_decides_and_not_the_recorded_results() -> None:
    Path("sim-accepted.yaml").write_text(_WEB_IS_ACCEPTED)
    _verify("--no-topology", "--only", "survives")
    healthy = [cluster(), started(DATABASE, own=True), *with_ledger(loses=False)]
    (_LATEST / "history.jsonl").write_text("".join(f"{each.to_json()}\n" for each in healthy))
    again = _judge()
    assert again.exit_code == 0
    assert "writes-lost Deployment shop/db node drained: recorded critical, now PASS" in again.stdout


def test_no_value_of_a_secret_a_variable_or_a_command_is_stored() -> None:
    _verify("--no-topology")
    stored = "".join(file.read_text() for file in _LATEST.iterdir())
    assert "tried [redacted]" in (_LATEST / "history.jsonl").read_text()
    assert [each for each in ("hidden-host", "opens-nothing-1", _UNRECOGNISED) if each in stored] == []


@pytest.mark.parametrize(
    ("file", "text", "words"),
    [
        ("evidence.json", None, "cannot be evaluated again"),
        ("evidence.json", "{", "damaged"),
        ("evidence.json", '{"schema": 1, "saved": 3}', "damaged"),
        ("evidence.json", '{"schema": 2}', "newer sim"),
        ("history.jsonl", None, "damaged or missing"),
        ("history.jsonl", replace(cluster(), op=ops.START).to_json(), "damaged"),
    ],
)
def test_a_released_or_damaged_folder_is_bad_input(file: str, text: str | None, words: str) -> None:
    _verify("--no-topology", "--only", "starts")
    (_LATEST / file).unlink()
    if text is not None:
        (_LATEST / file).write_text(text)
    error = _judge().exception
    assert isinstance(error, BadInput)
    assert words in error.what
