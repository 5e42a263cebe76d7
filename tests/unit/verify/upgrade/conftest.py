"""The fixture of the upgrade drill's tests."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from tests.unit.verify.upgrade.cluster import Sides


@pytest.fixture
def sides(monkeypatch, tmp_path) -> Callable[..., Sides]:
    """Deploys the old objects and the new ones."""
    return partial(Sides, monkeypatch, tmp_path)
