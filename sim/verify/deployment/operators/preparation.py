"""Pulls or builds sim's operators in the background, and installs them once there is a cluster."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import Future
from contextlib import AbstractContextManager
from dataclasses import dataclass, field

from sim.cluster.api import KubernetesApi
from sim.cluster.operators.real.installing import install
from sim.cluster.operators.real.preparing import Prepared, preparing
from sim.cluster.operators.real.table import REAL_OPERATORS
from sim.errors import SimError
from sim.verify.context import Verification
from sim.verify.deployment.operators.choice import operators_to_install, side_operators


@dataclass(slots=True)
class Installed:
    """By API group: sim's operator that runs, or why it does not."""

    running: dict[str, Prepared] = field(default_factory=dict)
    why_not: dict[str, str] = field(default_factory=dict)


def operators_under_way(context: Verification) -> AbstractContextManager[Mapping[str, Future[Prepared]]]:
    """For ``context.once``."""
    return preparing(operators_to_install(context.inventory), context.say, not_compiled=_side_operators(context))


def _side_operators(context: Verification) -> set[str]:
    return side_operators(context.inventory, context.options.supply.operators)


def install_operators(context: Verification, api: KubernetesApi) -> Installed:
    """Only for a cluster of sim's own. One that fails ends nothing: its resources are not checked."""
    installed = Installed()
    for name, under_way in context.once(operators_under_way).items():
        operator = REAL_OPERATORS[name]
        try:
            context.say(f"getting {operator.product}")
            prepared = under_way.result()
            context.say(f"installing {operator.product} {prepared.image.version}")
            install(api, prepared)
        except SimError as error:
            if under_way.exception() and name in _side_operators(context):
                context.note(
                    f"a stand-in runs for {operator.product}, which could not be pulled, and which no workload needs;"
                    f' to compile it, set operators = ["{name}"] under [supply] in sim.toml'
                )
                continue
            why = f"{operator.product} was not installed: {error.what} {error.evidence}".strip()
            installed.why_not |= dict.fromkeys(operator.groups, why)
        else:
            installed.running |= dict.fromkeys(operator.groups, prepared)
            context.note(f"sim installed {operator.product} {prepared.image.version} on its cluster; yours may differ")
    return installed
