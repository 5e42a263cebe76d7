"""Where sim keeps what outlasts a command."""

from __future__ import annotations

import os
from pathlib import Path


def state_root() -> Path:
    """``$XDG_STATE_HOME/sim/stacks``. A relative path is ignored, as the XDG Base Directory Specification requires."""
    base = Path(os.environ.get("XDG_STATE_HOME", ""))
    if not base.is_absolute():
        base = Path.home() / ".local" / "state"
    return base / "sim" / "stacks"
