"""Finds the incidents that a stack can have, and draws one with its server. Pure."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from string import Template

from sim.errors import BadInput
from sim.exercises.incident import Incident
from sim.exercises.site import Target
from sim.support.settings.toml_lines import suggested
from sim.support.wording import counted

_OF_SOME_TARGETS = {
    "OTHER_SERVER": "a second pod",
    "DATABASE": "a database",
    "DB_USER": "an account that is not the administrator's",
    "SERVICE": "a service of the documented platform",
    "BROKER": "the documented broker",
    "VHOST": "the documented broker",
    **dict.fromkeys(("WORKLOAD", "NAMESPACE", "REPLICAS"), "a workload that can be scaled without losing a PVC"),
    "BACKUP": "a database of the documented platform",
}
"""The variables that not every target has, each with what it takes."""


@dataclass(frozen=True, slots=True)
class Cast:
    """An incident on one server."""

    name: str
    incident: Incident
    variables: Mapping[str, str]

    def filled(self, text: str) -> str:
        return Template(text).safe_substitute(self.variables)


def draw(
    incidents: Mapping[str, Incident], targets: Sequence[Target], environment: str, *, name: str | None, seed: int
) -> Cast:
    """Without a ``name``, any that the stack can have. One of manifests has no ``environment``. Raises BadInput."""
    if not environment:
        incidents = {key: incident.for_manifests() for key, incident in incidents.items()}
    possible = possible_incidents(incidents, targets, environment)
    others = f"one that it can have: {', '.join(possible)}" if possible else "sim docs on-call, to write your own"
    if name is not None and name not in incidents:
        raise BadInput(f"No incident is called {name!r}.", next_step=suggested(name, possible or incidents))
    if name is not None and name not in possible:
        raise BadInput(f"This stack cannot have {name}, which needs {_needs(incidents[name])}.", next_step=others)
    if not possible:
        raise BadInput("No incident fits the servers on the path of this stack's journeys.", next_step=others)
    rng = random.Random(seed)  # noqa: S311 - reproducible, not secret
    drawn = rng.choice(list(possible))  # also with a name, so that a seed strikes the same server either way
    name = name or drawn
    target = rng.choice(possible[name])
    pods = rng.sample(target.pods, len(target.pods))
    variables = {**target.variables, **dict(zip(("SERVER", "OTHER_SERVER"), pods, strict=False))}
    return Cast(name, incidents[name], variables)


def possible_incidents(
    incidents: Mapping[str, Incident], targets: Sequence[Target], environment: str
) -> dict[str, list[Target]]:
    """Each with the servers that it may strike."""
    possible = {}
    for name, incident in sorted(incidents.items()):
        if incident.environment in {"", environment} and (fitting := [one for one in targets if _fits(incident, one)]):
            possible[name] = fitting
    return possible


def _fits(incident: Incident, target: Target) -> bool:
    given = {*target.variables, *(["OTHER_SERVER"] if len(target.pods) > 1 else [])}
    return (
        target.kind in incident.server
        and len(target.pods) >= incident.min_pods
        and incident.service in {"", target.service}
        and given.issuperset(incident.variables.intersection(_OF_SOME_TARGETS))
    )


def _needs(incident: Incident) -> str:
    if incident.service:
        environment = f" in {incident.environment}" if incident.environment else ""
        return f"the documented platform{environment}, with its service {incident.service}"
    pods = [counted(incident.min_pods, "pod")] if incident.min_pods > 1 else []
    variables = sorted(incident.variables.intersection(_OF_SOME_TARGETS) - ({"OTHER_SERVER"} if pods else set()))
    traits = " and ".join(dict.fromkeys([*pods, *(_OF_SOME_TARGETS[variable] for variable in variables)]))
    return f"{' or '.join(incident.server)} on a journey's path" + (f", with {traits}" if traits else "")
