"""Names of the first release that scenarios written by users rely on: each stays an alias of today's name."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from dataclasses import is_dataclass
from operator import attrgetter
from typing import Any, TypeVar

SCENARIO = {
    "rehearse": "run",
    "undisturbed": "exclusive",
    "leaves_a_mark": "needs_reset_after",
    "lasts_s": "expected_duration_s",
}
"""Released name → today's, of fields and keyword arguments of :class:`sim.scenario.Scenario`."""

CONTROL = {
    "written": "log_lines_since",
    "variant": "retag_image",
    "alone": "run_one_off",
    "pledge": "record_fault",
    "redeem": "clear_fault",
    "room": "bare_network",
    "reserve": "reserve_pods",
    "dismiss": "release_pods",
}
"""The same for the methods of :class:`sim.backends.control.Control`."""

SERVERS = {
    "sql_wall": "sql_access",
    "broker_wall": "broker_access",
    "store_wall": "store_access",
    "cache_wall": "cache_access",
}
"""The same for the methods of :class:`sim.servers.protocol.Servers`."""

STORE = {"shelf": "ledger_store"}
"""The same for the clients of MySQL, Redis and the object store."""

T = TypeVar("T")


def also_called(renamed: Mapping[str, str]) -> Callable[[type[T]], type[T]]:
    """Class decorator: released names can be read, and given to a dataclass as keyword arguments."""

    def decorate(kind: type[T]) -> type[T]:
        for old, new in renamed.items():
            setattr(kind, old, property(attrgetter(new)))
        if not is_dataclass(kind):
            return kind
        create: Callable[..., None] = kind.__init__

        @functools.wraps(create)
        def initialise(self: T, *args: Any, **given: Any) -> None:
            # dataclasses.replace passes all fields by today's names, so a value under the released name is the new one.
            released = {renamed[name]: given.pop(name) for name in renamed.keys() & given.keys()}
            create(self, *args, **{**given, **released})

        setattr(kind, "__init__", initialise)  # noqa: B010 - mypy takes the assignment for a mistake
        return kind

    return decorate
