"""What other commands see and may do during an exercise, and the alerts' shorter waits."""

import pytest
import yaml

from sim.documented.containers.data.alert_waits import with_short_waits
from sim.errors import RigError
from sim.exercises.shell import run_line
from sim.stacks.saved import active_faults, exercise, state
from sim.stacks.undo import ActiveFault

_FAULT = ActiveFault("kill -9", ("mq-0",), (), "2026-01-01T00:00:00+00:00", by_hand=True)


@pytest.fixture(autouse=True)
def _own_state(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def test_faults_are_hidden_and_pages_shown_only_while_it_is_under_way():
    active_faults.record("s", _FAULT)
    with exercise.under_way("s"):
        exercise.show_pages("s", ["ServerDown"])
        assert (exercise.visible_faults("s"), exercise.pages("s")) == ((), ["ServerDown"])
    assert (exercise.visible_faults("s"), exercise.pages("s")) == ((_FAULT,), [])


def test_a_repair_shares_the_stack_with_an_exercise_and_with_no_other_owner():
    with state.ownership("s"):
        with exercise.under_way("s"), exercise.ownership("s"):
            exercise.note_command("s", "sim restart mq-0")
            assert [command.text for command in exercise.commands("s")] == ["sim restart mq-0"]
        with pytest.raises(RigError, match="in use"), exercise.ownership("s"):
            pass


@pytest.mark.parametrize(
    ("arguments", "shown"),
    [
        (["-e", "ALTER USER shop IDENTIFIED BY 'tiger'"], "sim shell db: ALTER USER …"),
        (["rabbitmqctl", "change_password", "shop", "tiger"], "sim shell db: rabbitmqctl change_password …"),
        ([], "sim shell db"),
    ],
)
def test_the_timeline_gets_no_password_of_the_trainees(arguments, shown):
    with exercise.under_way("s"):
        exercise.note_command("s", "sim shell db", arguments)
        assert [command.text for command in exercise.commands("s")] == [shown]


def test_a_line_gets_its_variables_as_text_and_fails_with_its_error():
    assert run_line('echo "$SERVER $SIM_STACK"', "s", {"SERVER": "a; exit 1"}) == "a; exit 1 s\n"
    with pytest.raises(RigError, match="exited with 4") as failed:
        run_line("echo no such table >&2; exit 4", "s", {})
    assert "no such table" in failed.value.evidence


def test_waits_get_shorter_and_thresholds_and_long_ranges_stay():
    rules = [{"expr": "rate(a[5m]) > 1000", "for": "5m"}, {"expr": "increase(b[1d]) == 0 or c[90m]", "for": "0s"}]
    (group,) = yaml.safe_load(with_short_waits(yaml.safe_dump({"groups": [{"rules": rules}]})))["groups"]
    assert group["rules"] == [{"expr": "rate(a[20s]) > 1000", "for": "10s"}, rules[1]]
