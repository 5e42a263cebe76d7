"""No check judges a time without the rule for contention: their source is searched for one that does."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

_ROOT = Path(__file__).parents[3]
_TIME = re.compile(r"(_s|_ms|_S|_MS)\b")
_FAILS = re.compile(r"failures(\.append\(|\.extend\(| \+=)|\bfailed\(")
_ASKS = re.compile(r"shortage|check_machine")

_NOT_A_DELAY = {
    "scenarios/edge/checks/bans.py": {"_answered_s(served) - last.t_s < wanted_s - _WHOLE_SECONDS_S"},
    "scenarios/edge/checks/routing.py": {"host not in shown['names'] or shown['valid_for_s'] <= 0"},
    "scenarios/recovery/checks/mysql_cluster.py": {"pause_ms < to_ms(_DETECTION_S - _HEARTBEAT_S) + timeout_ms"},
    "scenarios/throughput/checks/capacity_model.py": {"broken_per_s * (1 + TOLERANCE) < predicted_per_s"},
}
"""Conditions on times that no wait for CPU or disk can bring about, such as something that came too early.

The capacity model's knee has been through ``check_machine`` before.
"""


def _unruled_conditions(source: str) -> set[str]:
    """Those that compare a time and lead straight to a failure, in a function that never asks what was short."""
    found = set()
    functions = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef))
    for function in functions:
        if _ASKS.search(ast.unparse(function)):
            continue
        for branch in (node for node in ast.walk(function) if isinstance(node, ast.If)):
            statements = (statement for statement in branch.body if not isinstance(statement, ast.If))
            if _compares_a_time(branch.test) and any(_FAILS.search(ast.unparse(line)) for line in statements):
                found.add(ast.unparse(branch.test))
    return found


def _compares_a_time(condition: ast.expr) -> bool:
    comparisons = (node for node in ast.walk(condition) if isinstance(node, ast.Compare))
    ordering = (node for node in comparisons if isinstance(node.ops[0], ast.Gt | ast.GtE | ast.Lt | ast.LtE))
    return any(_TIME.search(ast.unparse(comparison)) for comparison in ordering)


def test_every_check_of_a_time_applies_the_rule() -> None:
    files = [*_ROOT.glob("scenarios/*/checks/*.py"), *_ROOT.glob("sim/checks/*.py")]
    files += _ROOT.glob("sim/documented/checks/*.py")
    files += _ROOT.glob("sim/verify/checks/*.py")
    for folder in ("starts", "isolated", "survives"):
        files += (_ROOT / "sim/verify/checks" / folder).rglob("*.py")
    assert len(files) > 100
    found = {str(file.relative_to(_ROOT)): _unruled_conditions(file.read_text()) for file in files}
    assert {name: conditions for name, conditions in found.items() if conditions} == _NOT_A_DELAY


@pytest.mark.parametrize(
    ("call", "is_found"), [("findings.failures.append", True), ("RULE.failed", True), ("findings.late", False)]
)
def test_a_check_that_fails_a_delay_by_itself_is_found(call: str, is_found: bool) -> None:
    source = f"def check(took_s):\n    if took_s > LIMIT_S:\n        {call}('too slow')\n"
    assert bool(_unruled_conditions(source)) is is_found
