"""What the scenarios of this group share: how one is declared, and how it records a trial."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.corrections import must_change
from sim.documented.record import AS_WRITTEN
from sim.history import Outcome
from sim.not_checked import NotChecked
from sim.scenario import Scenario, ScenarioContext
from sim.topology.requirements import Requirement

from .checks.damage import Demonstration, DocumentForm, Symptom


def demonstration(
    name: str, contradiction: str, *symptoms: Symptom, requires: tuple[Requirement, ...] = (), **fields: Any
) -> Scenario:
    """Declares a scenario that runs where the topology has this contradiction. ``fields`` are those of Scenario."""
    has_it = Requirement(
        f"the damage of {contradiction}", partial(must_change, contradiction), not_checked=NotChecked.NO_CONTRADICTION
    )
    return Scenario(
        name=f"{AS_WRITTEN}/{name}",
        judge=Demonstration(contradiction, symptoms),
        requires=(has_it, *requires),
        source=f"contradiction {contradiction}",
        **fields,
    )


def record_trial(
    context: ScenarioContext, symptom: Symptom, form: DocumentForm, outcomes: Mapping[str, str], said: str = ""
) -> None:
    context.record(ops.TRIAL, symptom.name, Outcome.OK, form=form.value, outcomes=dict(outcomes), said=said)
