"""Values and errors between a test's process and its agent, and an agent that cannot start."""

from __future__ import annotations

import enum
import shutil
import sys

import pytest

from sim.errors import NotReady, Refused, RigError
from sim.stacks.power_loss import NoDiskError
from sim.testing import link, messages


def _across(value):
    return messages.decode(messages.encode((1, messages.RESULT, value)).strip())[2]


@pytest.mark.parametrize("error", [NotReady("redis", 3.0, "exited", evidence="OOM"), Refused("No.", "1045")])
def test_an_error_arrives_with_its_class_text_and_attributes(error):
    arrived = messages.rebuild(*_across(messages.describe(error, "")))
    assert (type(arrived), str(arrived), vars(arrived)) == (type(error), str(error), vars(error))


@pytest.mark.parametrize(("error", "kind"), [(NoDiskError("Full."), RigError), (shutil.Error("Full."), OSError)])
def test_an_error_of_another_module_arrives_as_its_base(error, kind):
    arrived = messages.rebuild(*_across(messages.describe(error, "")))
    assert (type(arrived), str(arrived)) == (kind, "Full.")


def test_a_users_enum_arrives_as_its_text():
    assert _across((enum.Enum("Name", {"ORDERS": "orders"}, type=str).ORDERS,)) == ("orders",)


def test_other_output_and_a_cut_line_are_no_messages():
    assert messages.decode(b"Warning") is None
    assert messages.decode(messages.encode((1, messages.SAY, "text")).strip()[:-4]) is None


@pytest.mark.parametrize(("python", "evidence"), [("/no/python", "No such file"), ("/bin/sh", "sh")])
def test_an_agent_that_does_not_start_is_an_error_with_its_last_words(python, evidence):
    broken = link.AgentLink(python, {})
    with pytest.raises(RigError, match="has exited") as caught:
        broken.call("heal_all")
    assert evidence in caught.value.evidence
    broken.close()


def test_under_pytest_only_sims_own_variables_come_from_the_test(monkeypatch):
    now = {"DOCKER_HOST": "of the test", "SIM_OFFLINE": "1"}
    monkeypatch.setattr(link, "before_tests", [(sys.executable, {"DOCKER_HOST": "of the shell"})])
    assert link.outside_of_tests(now)._environment.items() >= (now | {"DOCKER_HOST": "of the shell"}).items()
    monkeypatch.setattr(link, "before_tests", [])
    assert link.outside_of_tests(now)._environment.items() >= now.items()
