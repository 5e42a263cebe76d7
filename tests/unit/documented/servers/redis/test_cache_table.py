"""Redis commands that take no keys, which key patterns therefore do not restrict, and the check of who may run them."""

from __future__ import annotations

from typing import Any

import pytest
from sim.scenarios.isolation.checks.cache import commands_without_keys_problem

from sim.documented.checks.facts import Inconclusive
from sim.documented.servers.redis.command_table import keyless

_KEY = ["flags", ["RO", "access"], "begin_search", []]
_CHANNEL = ["flags", ["not_key"], "begin_search", []]


def _row(name: str, arity: int, *, flags: tuple[str, ...] = (), keys: Any = (), subcommands: Any = ()) -> list[Any]:
    return [name, arity, list(flags), 0, 0, 0, [], [], list(keys), list(subcommands)]


def test_commands_without_keys_are_found_with_enough_arguments_to_try_them() -> None:
    """Subcommands count one by one. A channel is no key. Commands of modules check access themselves."""
    table = [
        _row("get", 2, keys=[_KEY]),
        _row("scan", -2),
        _row("spublish", 3, keys=[_CHANNEL]),
        _row("ft.search", -3, flags=("readonly", "module")),
        _row("memory", -2, subcommands=[_row("memory|usage", -3, keys=[_KEY]), _row("memory|stats", 2)]),
    ]
    assert keyless(table) == {
        "scan": ("scan", "sim-probe"),
        "spublish": ("spublish", "sim-probe", "sim-probe"),
        "memory|stats": ("memory", "stats"),
    }


def test_command_table_without_key_specifications_gives_no_commands() -> None:
    """Redis before version 7 has none, and all of its commands would seem to take no keys."""
    assert keyless([["get", 2, [], 1, 1, 1, []], ["scan", -2, [], 0, 0, 0, []]]) == {}


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        ({"ping": True, "scan": False, "xinfo|help": True}, ""),
        ({"ping": True, "scan": True, "function|flush": True}, "do not restrict: function|flush scan"),
        ({"ping": False}, "not even run ping"),
        ({}, "listed no commands"),
    ],
)
def test_user_who_may_run_commands_that_affect_others_is_a_problem(commands: dict[str, bool], expected: str) -> None:
    """Without any listed commands the check is inconclusive."""
    problem = commands_without_keys_problem({"orders-service": commands}, ["orders-service"])
    assert expected in problem
    assert bool(problem) is bool(expected)
    assert isinstance(problem, Inconclusive) is (not commands)
