"""Sends all tests of one file to the same pytest-xdist worker, so that what they share is computed once."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import pytest

_FOLDER = Path(__file__).parent


def pytest_collection_modifyitems(items: Sequence[pytest.Item]) -> None:
    groups = {
        path: str(path.relative_to(_FOLDER).with_suffix("")).replace("/", ".")
        for path in {item.path for item in items}
        if _FOLDER in path.parents
    }
    for item in items:
        if item.path in groups:
            item.add_marker(pytest.mark.xdist_group(groups[item.path]))
