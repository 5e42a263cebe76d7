"""How a journey is named as the target of an observation."""

from __future__ import annotations

_KIND = "Journey "


def journey_target(name: str) -> str:
    return _KIND + name


def journey_name(target: str) -> str:
    return target.removeprefix(_KIND)
