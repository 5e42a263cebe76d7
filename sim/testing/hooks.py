"""The hook that a ``conftest.py`` can implement."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim.testing.platform import Platform


def pytest_sim_migrate(platform: Platform, services: tuple[str, ...]) -> None:
    """A hook for ``conftest.py``. It prepares the ``platform`` once for a test run; each reset restores what it leaves.

    ``services`` are the names in the marks of the selected tests.
    """
