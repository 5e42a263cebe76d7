"""The manual has every public member of what a test is given, with all its arguments."""

from __future__ import annotations

import inspect
import re
from pathlib import Path

import pytest

from sim.testing import accounts, answers, plugin
from sim.testing.faults import Faults, LinkedFaults
from sim.testing.linked_platform import LinkedPlatform, platform
from sim.testing.platform import Platform
from tests.manual.python_api import FIXTURES, RESULTS

_PAGE = (Path(__file__).parents[3] / "docs/reference/python-api.md").read_text(encoding="utf-8")
_TITLES = {**FIXTURES, **{kind.__name__: kind for kind in RESULTS if kind is not answers.Connection}}


def _section(heading: str) -> str:
    found = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", _PAGE, re.DOTALL | re.MULTILINE)
    assert found, f"the page has no section {heading}"
    return found[1]


def _public(kind: type) -> set[str]:
    return {name for name in (*dir(kind), *inspect.get_annotations(kind)) if not name.startswith("_")}


def _assert_explained(function, heading: str) -> None:
    text = _section(heading).rpartition("```")[2]
    assert text.strip(), f"{heading} has no docstring"
    for argument in inspect.signature(function).parameters.keys() - {"self"}:
        assert re.search(rf"`{argument}\b", text), f"the docstring of {heading} does not explain {argument}"


@pytest.mark.parametrize("title", _TITLES)
def test_every_public_member_is_on_the_page_and_every_argument_is_explained(title: str) -> None:
    for name in _public(_TITLES[title]):
        member = getattr(_TITLES[title], name, None)
        if inspect.isfunction(member):
            _assert_explained(member, f"{title}.{name}")
        else:
            assert f"| `{name}: " in _section(title)


def test_every_argument_of_sim_platform_is_explained() -> None:
    _assert_explained(platform, "sim.platform")


def test_the_page_knows_every_fixture_and_every_result() -> None:
    assert {name for name in vars(plugin) if name.startswith("sim_")} == FIXTURES.keys()
    for module in (accounts, answers):
        defined = {kind for kind in vars(module).values() if getattr(kind, "__module__", "") == module.__name__}
        assert set(filter(inspect.isclass, defined)) - set(RESULTS) <= {answers.WriteCounts}
    assert _public(LinkedPlatform) <= _public(Platform)
    assert _public(LinkedFaults) <= _public(Faults)
