"""What the page's buttons do: the arguments of a ``sim`` command, from the fields of a form."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from sim.errors import BadInput
from sim.faults.table import kind_of
from sim.topology.plan.model import Plan
from sim.topology.plan.resolver import pods_called
from sim.topology.plan.zones import ZONES

_PATTERN = re.compile(r"[a-z*][a-z0-9/*-]*")
_LASTS = "30s"
"""How long a fault lasts that ends with its command."""


def _target(plan: Plan, sent: Mapping[str, str], others: Sequence[str] = ()) -> str:
    """Returns the server that the form names.

    Raises BadInput for a name that this stack does not have: it must not be taken for an option.
    """
    name = sent.get("target", "")
    if name not in others:
        pods_called([name], plan)
    return name


def _consent(sent: Mapping[str, str]) -> Sequence[str]:
    return ("--yes",) if sent.get("yes") else ()


def _restart(plan: Plan, sent: Mapping[str, str]) -> Sequence[str]:
    return ("restart", _target(plan, sent), *_consent(sent))


def _inject(plan: Plan, sent: Mapping[str, str]) -> Sequence[str]:
    fault = sent.get("fault", "")
    lasting = () if kind_of(fault).stays else ("--for", _LASTS)
    return ("fault", "inject", fault, _target(plan, sent, ZONES), *lasting, *_consent(sent))


def _heal(_plan: Plan, _sent: Mapping[str, str]) -> Sequence[str]:
    return ("fault", "heal", "--all")


def _reset(_plan: Plan, _sent: Mapping[str, str]) -> Sequence[str]:
    return ("reset",)


def _run(_plan: Plan, sent: Mapping[str, str]) -> Sequence[str]:
    patterns = sent.get("scenarios", "").split()
    if not patterns or not all(map(_PATTERN.fullmatch, patterns)):
        raise BadInput("Expected names of scenarios, such as failover/cache-*.", next_step="sim list")
    return ("run", *patterns, "--report", sent["reports"])


ACTIONS: Mapping[str, Callable[[Plan, Mapping[str, str]], Sequence[str]]] = {
    "restart": _restart,
    "inject": _inject,
    "heal": _heal,
    "reset": _reset,
    "run": _run,
}
"""Each gets the form's fields, and ``reports``: the folder whose runs the page lists."""
