"""Sends all tests of one scenario to the same pytest-xdist worker, which runs the scenario once for all of them."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

from sim.run.needed_servers import NeededServers

_FOLDER = Path(__file__).parent


def pytest_collection_modifyitems(items: Sequence[pytest.Item]) -> None:
    """Group tests by file and, where they have the parameter ``name``, by scenario."""
    for item in items:
        if _FOLDER in item.path.parents:
            parameters = item.callspec.params if isinstance(item, pytest.Function) and hasattr(item, "callspec") else {}
            item.add_marker(pytest.mark.xdist_group(f"{item.path.stem} {parameters.get('name', '')}"))


@pytest.fixture
def unnoticed_deaths(monkeypatch: pytest.MonkeyPatch) -> None:
    """The run does not look for servers that are down, so that a check meets them by itself."""
    monkeypatch.setattr(NeededServers, "record_down", lambda *_: False)
