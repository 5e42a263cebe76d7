"""Names of earlier releases that users' scenarios rely on: each stays an alias of today's name.

A released module that has moved is a file beside this one, which calls :func:`stand_for`.
"""

from __future__ import annotations

import functools
import inspect
import pkgutil
import sys
from collections.abc import Callable, Mapping
from dataclasses import is_dataclass
from importlib import import_module
from operator import attrgetter
from types import ModuleType
from typing import Any, TypeVar, cast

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

CONTEXT = {"stage": "context"}
"""The same for the parameter that takes a :class:`sim.scenario.ScenarioContext`."""

_MOVED = {
    "sim.autoscaling": "sim.topology.autoscaling",
    "sim.faults": "sim.actions.faults",
    "sim.plan": "sim.topology.plan",
    "sim.remedy": "sim.backends.undo",
    "sim.requirements": "sim.topology.requirements",
    "sim.undo": "sim.backends.undo",
}
_RENAMED = {
    "sim.actions.faults": {
        "coming_back": "recovery",
        "delaying": "packet_delay",
        "dropping": "packet_drop",
        "shapes": "partition_shapes",
        "stage": "by_hand",
    },
    "sim.actions.faults.by_hand": {"stage_on": "context_on", "Place": "StackUnderTest"},
    "sim.actions.faults.fault": {
        "InForce": "ActiveFaultHandle",
        "Sight": "EffectCheck",
        "in_force": "fault_handle",
        "mending": "heal_by",
    },
    "sim.actions.faults.netfilter": {
        "dropped": "dropped_packets",
        "made": "creation_script",
        "provoke": "send_datagrams",
        "put": "apply_script",
        "removal": "undo_step",
        "removed": "deletion_script",
    },
    "sim.actions.faults.partition": {"Ways": "BlockedPeers", "cut": "drop_packets", "severed": "blocked_peers"},
    "sim.actions.faults.table": {
        "Ask": "FaultRequest",
        "Kind": "FaultKind",
        "made": "make_fault",
        "servers": "fault_targets",
    },
    "sim.actions.faults.together": {
        "AllInForce": "CombinedFaultHandle",
        "Timed": "ScheduledFault",
        "course": "run_schedule",
    },
    "sim.backends.undo": {"Pledge": "ActiveFault", "Remedy": "UndoStep"},
}
"""Today's module → its released names, each with today's."""
_OF_FAULTS = {
    **CONTEXT,
    "ask": "request",
    "look": "check",
    "of": "receive_from",
    "place": "stack",
    "remedies": "undo_steps",
    "to": "send_to",
    "ways": "blocked",
}
_KEYWORDS = {"sim.actions.faults": _OF_FAULTS, "sim.backends.undo": _OF_FAULTS}

T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Any])


def also_takes(renamed: Mapping[str, str]) -> Callable[[F], F]:
    """Function decorator: released names can be given as keyword arguments."""

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(*args: Any, **given: Any) -> Any:
            # dataclasses.replace passes all fields by today's names, so a value under the released name is the new one.
            released = {renamed[name]: given.pop(name) for name in renamed.keys() & given.keys()}
            return function(*args, **{**given, **released})

        return cast("F", call)

    return decorate


def also_called(renamed: Mapping[str, str]) -> Callable[[type[T]], type[T]]:
    """Class decorator: released names can be read, and given to a dataclass as keyword arguments."""

    def decorate(kind: type[T]) -> type[T]:
        for old, new in renamed.items():
            setattr(kind, old, property(attrgetter(new)))
        if is_dataclass(kind):
            setattr(kind, "__init__", also_takes(renamed)(kind.__init__))  # noqa: B010 - mypy takes it for a mistake
        return kind

    return decorate


def stand_for(released: str) -> None:
    """Makes the module ``released`` the one that it has become, with its submodules, released names and keywords.

    They are the same objects under both names: a copy would have classes of its own, which no isinstance accepts.
    """
    today = import_module(_MOVED[released])
    found = pkgutil.iter_modules(getattr(today, "__path__", ()))
    inner = {each.name: import_module(f"{today.__name__}.{each.name}") for each in found}
    for module in (*inner.values(), today):
        _accept_keywords(module, _KEYWORDS.get(today.__name__, {}))
        vars(module).update({old: vars(module)[new] for old, new in _RENAMED.get(module.__name__, {}).items()})
    sys.modules.update({f"{released}.{name}": each for name, each in vars(today).items() if each in inner.values()})
    sys.modules[released] = today


def _accept_keywords(module: ModuleType, keywords: Mapping[str, str]) -> None:
    def renamed_in(function: Callable[..., Any]) -> dict[str, str]:
        parameters = inspect.signature(function).parameters
        return {old: new for old, new in keywords.items() if new in parameters and old not in parameters}

    own = [each for each in vars(module).values() if getattr(each, "__module__", "") == module.__name__]
    classes = [each for each in own if inspect.isclass(each)]
    for kind in filter(is_dataclass, classes):
        also_called(renamed_in(kind))(kind)
    for owner in (module, *classes):
        for name, each in list(vars(owner).items()):
            if inspect.isfunction(each) and each.__module__ == module.__name__ and (renamed := renamed_in(each)):
                setattr(owner, name, also_takes(renamed)(each))
