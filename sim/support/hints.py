"""Makes the commands in a hint name their stack, so that they can be pasted while several stacks are up."""

from __future__ import annotations

import re
import shlex

STACK_COMMANDS = (
    *("status", "logs", "env", "shell", "restart", "reset", "seed", "load", "alerts", "trace", "dashboard", "dev"),
    *("backup", "restore", "down", "snapshot save", "policy denied", "fault list", "fault inject", "fault heal"),
    "capacity --calibrate",
)
"""Those that act on a stack that is up."""
_COMMAND = re.compile(rf"\bsim (?:{'|'.join(STACK_COMMANDS)})\b(?![^,;()\n]*--(?:stack|url|help)\b)")
_UP_AGAIN = re.compile(r"(\bsim down\b[^,;]*, (?:then )?sim up)\b(?! --stack)")


def for_stack(hint: str, stack: str | None) -> str:
    """``sim logs redis`` → ``sim logs --stack shop redis``. Without a stack the hint stays as it is."""
    if not stack:
        return hint
    option = f" --stack {shlex.quote(stack)}"
    named = _COMMAND.sub(lambda found: found[0] + option, hint)
    return _UP_AGAIN.sub(lambda found: found[0] + option, named)
