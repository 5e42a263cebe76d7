"""A recorded run of each release: today's checks give it the same verdicts and are as strict as with new runs."""

from __future__ import annotations

import json
import tarfile
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from sim.checks.operations import ATTEMPT, DOCUMENTED, INTENT, NAMES, STEP
from sim.cli.runs.judge import judge
from sim.documented.checks.judging import grouped
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.scenarios import SCENARIOS
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict

_ARCHIVE = Path(__file__).with_name("released_run.tar.gz")
_USERS, _COMMANDS, _AUTH = "isolation/broker-users", "isolation/cache-commands", "platform/auth"
_ADDED = "scan all keys"

Change = Callable[[Observation], Observation | None]


@pytest.fixture(scope="module")
def recorded_run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return _unpacked(_ARCHIVE, tmp_path_factory.mktemp("released"))


def _unpacked(path: Path, directory: Path) -> Path:
    with tarfile.open(path) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)  # Python has it from 3.11.4 on
        archive.extractall(directory)  # noqa: S202 - the project's own file
    (found,) = directory.iterdir()
    return found


@pytest.fixture(scope="module")
def judge_again(recorded_run: Path) -> Callable[..., Verdict]:
    """Judge a scenario on its recorded observations, each changed or dropped by ``change``, plus ``more``."""
    topology = load_topology(recorded_run / TOPOLOGY_FILE)
    seen = grouped(recorded_run / HISTORY_FILE, (_USERS, _COMMANDS, _AUTH))

    def judge_scenario(name: str, change: Change = lambda o: o, more: Iterable[Observation] = ()) -> Verdict:
        kept = [changed for o in seen[name] if (changed := change(o)) is not None]
        return SCENARIOS[name].judge(Evidence((*kept, *more), topology, "development", {}))

    return judge_scenario


def _detail(o: Observation, **changed: Any) -> Observation:
    return replace(o, detail={**o.detail, **changed})


@pytest.mark.parametrize("archive", [_ARCHIVE, _ARCHIVE.with_name("released_run_0_2.tar.gz")], ids=["0.1", "0.2"])
def test_recorded_run_gets_the_same_verdicts_and_numbers(archive: Path, tmp_path: Path) -> None:
    """A run announces in its history what it will try, and a check may require new attempts only of runs that do."""
    result = CliRunner().invoke(judge, [str(_unpacked(archive, tmp_path)), "--json"])
    assert json.loads(result.stdout)["differences"] == []
    assert result.exit_code == 0


@pytest.mark.parametrize("name", [_USERS, _COMMANDS, _AUTH])
def test_recorded_scenario_without_its_observations_is_unknown(judge_again: Callable[..., Verdict], name: str) -> None:
    assert judge_again(name).status is Status.PASS
    assert judge_again(name, lambda _: None).status is Status.UNKNOWN


@pytest.mark.parametrize(
    ("permission", "pattern", "says"),
    [
        (1, ".*", "may write .*"),
        (2, "^(sav-service(\\.events)?|orders-service)$", "may read ^orders-service$"),
        (2, "^sav-service$", "may not read ^sav-service\\.events$"),
        (0, "", "may configure"),
    ],
)
def test_changed_rabbitmq_permission_fails_and_names_the_difference(
    judge_again: Callable[..., Verdict], permission: int, pattern: str, says: str
) -> None:
    """``permission``: 0 is a user's pattern for configure, 1 for write, 2 for read."""

    def change_pattern(o: Observation) -> Observation:
        if o.op != "users":
            return o
        users = o.detail["value"]["users"]
        patterns = list(users["sav-service"]["patterns"])
        patterns[permission] = pattern
        changed = {**users, "sav-service": {**users["sav-service"], "patterns": patterns}}
        return _detail(o, value={**o.detail["value"], "users": changed})

    verdict = judge_again(_USERS, change_pattern)
    assert verdict.status is Status.FAIL
    assert says in verdict.reason


def test_redis_command_that_was_announced_but_not_tried_is_unknown(judge_again: Callable[..., Verdict]) -> None:
    """So is a run that does not record which commands it announced."""

    def announce_another(o: Observation) -> Observation:
        return _detail(o, table=[*o.detail["table"], [_ADDED, "", "refused"]]) if o.op == DOCUMENTED else o

    def drop_attempt(o: Observation) -> Observation | None:
        return None if o.op == ATTEMPT and o.detail["action"] == "list all keys" else o

    assert judge_again(_COMMANDS, announce_another).status is Status.UNKNOWN
    assert judge_again(_COMMANDS, lambda o: None if o.op == DOCUMENTED else o).status is Status.UNKNOWN
    assert judge_again(_COMMANDS, drop_attempt).status is Status.UNKNOWN


@pytest.mark.parametrize("action", [_ADDED, "list all keys"])
def test_redis_command_that_was_wrongly_allowed_fails(judge_again: Callable[..., Verdict], action: str) -> None:
    """Even if the run had not announced it."""

    def allow(o: Observation) -> Observation:
        return _detail(o, action=action, code="0") if o.detail.get("action") == "list all keys" else o

    assert judge_again(_COMMANDS, allow).status is Status.FAIL


def test_auth_journey_fails_on_other_roles_than_those_it_gave(judge_again: Callable[..., Verdict]) -> None:
    """A run that does not record the roles it gave is held to those of the first release."""
    named = Observation(0.0, _AUTH, "rig", NAMES, "api-gateway", Outcome.OK, {"given_roles": ["administrator"]})
    assert 'not ["administrator"]' in judge_again(_AUTH, more=[named]).reason

    def see_another_role(o: Observation) -> Observation:
        return _detail(o, seen={"roles": ["customer"]}) if o.detail.get("name") == "give a role" else o

    assert judge_again(_AUTH, see_another_role).status is Status.FAIL


def test_announced_journey_step_is_unknown_if_not_taken_and_fails_if_refused(
    judge_again: Callable[..., Verdict],
) -> None:
    intent = Observation(0.0, _AUTH, "rig", INTENT, "api-gateway", Outcome.OK, {"tries": ["take the role away"]})
    verdict = judge_again(_AUTH, more=[intent])
    assert (verdict.status, verdict.reason) == (Status.UNKNOWN, "take the role away: not tried")
    step = Observation(
        999.0, _AUTH, "admin", STEP, "api-gateway", Outcome.OK, {"name": "take the role away", "status": 500}
    )
    assert judge_again(_AUTH, more=[step]).status is Status.FAIL
