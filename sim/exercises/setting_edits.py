"""Tells the settings of a server that somebody has edited from those that have only become readable again. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(slots=True)
class SettingEdits:
    """``edited``: the latest value of each that has ever differed from the one that was read before."""

    edited: dict[str, str] = field(default_factory=dict)
    _known: dict[str, str] = field(default_factory=dict)

    def see(self, settings: Mapping[str, str]) -> None:
        """A node that is down has none, so neither a new name nor a missing one is an edit."""
        self.edited |= {name: value for name, value in settings.items() if self._known.get(name, value) != value}
        self._known |= settings
