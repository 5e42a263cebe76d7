"""The passwords and certificates that sim makes up. Each is made once, and a stack that stays keeps them."""

from __future__ import annotations

import threading
from collections.abc import Callable

GENERATED_VALUES: dict[str, str] = {}
_making = threading.RLock()


def generated(name: str, make: Callable[[], str]) -> str:
    with _making:
        if name not in GENERATED_VALUES:
            GENERATED_VALUES[name] = make()
        return GENERATED_VALUES[name]
