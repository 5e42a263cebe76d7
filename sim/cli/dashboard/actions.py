"""What the page's buttons do: the arguments of a ``sim`` command, from the fields of a form."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from sim.cli.dashboard.view import DashboardView
from sim.develop.opening import data_at_risk
from sim.errors import BadInput
from sim.faults.table import kind_of, servers_hit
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
    lasting = ("--for", _LASTS) if kind_of(fault).needs_duration else ()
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


def question_before(view: DashboardView, action: str, sent: Mapping[str, str]) -> str:
    """What the command would ask on a terminal; empty if it risks no data, or the user has agreed."""
    if action not in {"restart", "inject"} or sent.get("yes") or view.stack.is_documented:
        return ""
    pods = sorted(servers_hit([sent["target"]], view.stack.plan, view.topology))
    risks = data_at_risk(view.stack, sent["fault"] if action == "inject" else action, pods)
    return "\n".join(["This may lose data:", *risks, "Continue?"]) if risks else ""


ACTIONS: Mapping[str, Callable[[Plan, Mapping[str, str]], Sequence[str]]] = {
    "restart": _restart,
    "inject": _inject,
    "heal": _heal,
    "reset": _reset,
    "run": _run,
}
"""Each gets the form's fields, and ``reports``: the folder whose runs the page lists."""
