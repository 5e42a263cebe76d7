"""A reporter that says nothing."""

from __future__ import annotations

from sim.documented.containers.startup import Phase


class Silent:
    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        """A test has no use for progress."""
