"""Every Python name that a release's manual showed can be imported, and every keyword bound."""

from __future__ import annotations

import inspect
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from pkgutil import resolve_name

import pytest

from sim.backends.undo import ActiveFault, UndoStep
from sim.checks.facts import ask

_LINES = Path(__file__).with_name("released_python.txt").read_text(encoding="utf-8").splitlines()


def _rows(verb):
    return [(name, words) for name, said, *words in map(str.split, _LINES) if said == verb]


class _BoundError(Exception):
    """The arguments were accepted."""


def _binds(function, keywords):
    """Really calls it, since a signature does not show what a wrapper accepts, and stops before its first line."""
    code = inspect.unwrap(function.__init__ if inspect.isclass(function) else function).__code__

    def stop(frame, event, _):
        if event == "call" and frame.f_code is code and not code.co_flags & inspect.CO_GENERATOR:  # those do not start
            raise _BoundError

    on_instance = [None] if code.co_varnames[:1] == ("self",) and not inspect.isclass(function) else []
    before = sys.getprofile()
    sys.setprofile(stop)
    try:
        with suppress(_BoundError):
            function(*on_instance, **dict.fromkeys(keywords))
    except TypeError:
        return False
    finally:
        sys.setprofile(before)
    return True


def test_every_released_name_can_be_imported():
    missing = []
    for name, members in _rows("has"):
        owner = resolve_name(name)
        fields = (field for base in getattr(owner, "__mro__", ()) for field in inspect.get_annotations(base))
        there = {*dir(owner), *fields, *getattr(owner, "__members__", ())}
        missing += [f"{name} {member}" for member in members if member not in there]
    assert len(_rows("has")) > 100
    assert not missing


def test_every_released_keyword_binds_and_no_new_one_is_required():
    refused = [
        f"{name}({', '.join(keywords)})"
        for name, words in _rows("takes")
        for keywords in ([word.rstrip("=") for word in words], [word for word in words if not word.endswith("=")])
        if not _binds(resolve_name(name), keywords)
    ]
    assert len(_rows("takes")) > 100
    assert not refused


@pytest.mark.parametrize(
    ("keywords", "binds"),
    [("stage op target question", True), ("context op target question", True), ("scene op target question", False)],
)
def test_binding_tells_a_known_keyword_from_an_unknown_one(keywords, binds):
    assert _binds(ask, keywords.split()) is binds


def test_released_keywords_and_fields_reach_the_same_value():
    steps = (resolve_name("sim.remedy:Remedy")("start", "redis"),)
    fault = resolve_name("sim.remedy:Pledge")(fault="kill", targets=("redis",), remedies=steps, began_at="")
    assert fault == ActiveFault("kill", ("redis",), (UndoStep("start", "redis"),), "")
    assert fault.remedies == steps


_OF_0_2 = """
from sim.checks.facts import ask
from sim.faults.pause import Pause
from sim.requirements import Requirement, broker_nodes
from sim.scenario import Scenario
from sim.undo import ActiveFault, UndoStep, apply_all
from sim.verdict import failed, passed


def run(stage):
    server = stage.plan.of_kind("redis")[0].name

    def look():
        ask(stage=stage, op="state", target=server, question=lambda: stage.control.state(server).state)

    fault = ActiveFault("pause", (server,), (UndoStep("unpause", server),), "2026-01-01T00:00:00+00:00")
    stage.control.record_fault(fault)
    stage.control.pause(server)
    look()
    apply_all(fault.undo_steps, stage.control)
    stage.control.clear_fault(fault)
    look()
    with Pause(server).inject(stage=stage):
        look()


def judge(evidence):
    states = [each.detail["value"] for each in evidence.observations if each.op == "state"]
    return passed("as told") if states == ["paused", "running", "paused"] else failed(str(states))


requires = (broker_nodes(3), Requirement("a database", lambda topology: bool(topology.databases)))
SCENARIOS = [Scenario("mine/pause", "Redis pauses.", "8", ("redis",), run, judge, requires=requires)]
"""


def test_scenario_written_for_the_second_release_passes_in_a_new_process(tmp_path):
    (tmp_path / "mine.py").write_text(_OF_0_2)
    command = [sys.executable, "-m", "sim", "run", "mine", "--scenarios", ".", "--runtime", "fake"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "1 passed" in done.stdout
