"""What ``sim status`` and ``sim env`` read and import of a saved stack."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from sim.errors import RigError
from sim.stacks.saved import state
from tests.unit.samples.topologies.plan_sample import plan

_PASSWORD = "pass word-ü-1234"
_SLOW = {"pydantic", "redis", "yaml", "rich", "sim.topology.model", "sim.scenario"}


@pytest.fixture(autouse=True)
def _saved_stack(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    planned = plan(only=("redis",))
    secrets = dict.fromkeys(planned.secret_names, _PASSWORD)
    state.save(
        state.StackState("s", "", kept=True, ready=True, configuration="", topology="", plan=planned, secrets=secrets)
    )


@pytest.mark.parametrize(
    "modules",
    [
        "sim.cli.stack.status, sim.documented.containers.probed_rows",
        "sim.cli.stack.env, sim.documented.servers.planning.connections",
    ],
)
def test_query_imports_no_driver_and_no_planning(modules: str) -> None:
    code = f"import sys, {modules}, sim.stacks.inventory as stacks; stacks.state.load('s'); print(*sys.modules)"
    imported = set(
        subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    )
    assert "msgspec" in imported
    assert not imported & _SLOW


def test_damaged_state_names_its_field() -> None:
    file = state.folder("s") / "stack.json"
    file.write_text(file.read_text().replace('"kept":true', '"kept":[]'))
    with pytest.raises(RigError, match=r"\$\.kept"):
        state.load("s")
