"""A chart with its title, caption and legend."""

from __future__ import annotations

from dataclasses import dataclass

from markupsafe import Markup


@dataclass(frozen=True, slots=True)
class Chart:
    """A chart with its title, caption and a legend of (CSS class, text).

    ``opens``: the report shows it unfolded even if its scenario passed. ``errors_expected``: its failed operations
    are the expected effect of a fault, and are not drawn in red.
    """

    title: str
    picture: Markup
    caption: str
    legend: tuple[tuple[str, str], ...] = ()
    opens: bool = True
    errors_expected: bool = False
