"""Whether any image registry may be asked."""

from __future__ import annotations

import os

VARIABLE = "SIM_OFFLINE"
"""``--no-pull`` sets it, so that it also holds for the processes that sim starts."""


def is_offline() -> bool:
    return os.environ.get(VARIABLE, "") not in {"", "0"}
