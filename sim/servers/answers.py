"""A server's answer to an operation: accepted or refused, with the protocol's own code."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class AccessAnswer:
    """Whether the server accepted. ``code`` is 0 if so, else the protocol's own code (1045, 403, ``NOAUTH``…)."""

    accepted: bool
    code: str
    message: str = ""


YES = AccessAnswer(accepted=True, code="0")
