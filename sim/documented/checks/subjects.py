"""Decides what one result is about, from its scenario and from what ran."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.checks.corrections import corrections_of, tests_own_policies
from sim.scenario import Evidence, Scenario
from sim.topology.programs import GATEWAY_KEY, programs
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Subject

_SERVICE_KINDS = frozenset({"gateway", "service"})
_OWN_IMAGE = "service:"


def subject_of(scenario: Scenario, evidence: Evidence, ran: Sequence[ResolvedImage]) -> Subject:
    """``ran``: the images of the servers on which the scenario rests.

    A scenario that states no subject is about the services if it needs them, and else about the document's settings.
    One that depends on a correction is never about those.
    """
    stated = scenario.about or (Subject.STAND_IN if _SERVICE_KINDS & set(scenario.needs) else Subject.DOCUMENT)
    if stated in {Subject.SIM_ITSELF, Subject.YOURS}:
        return stated
    if stated is Subject.STAND_IN:
        return Subject.YOURS if _tries_own_image(scenario, evidence) else stated
    if tests_own_policies(evidence):
        return Subject.YOURS
    if corrections_of(scenario, evidence):
        stated = Subject.SIM_SETTING
    return Subject.STAND_IN if ran and all(image.fidelity is Fidelity.STAND_IN for image in ran) else stated


def _tries_own_image(scenario: Scenario, evidence: Evidence) -> bool:
    """A claim that is named after one service is about that service's image alone.

    Any other is about those that keep the contract: the gateway, and the services that it names beside the login.
    """
    everyone, topic = programs(evidence.topology), scenario.name.partition("/")[2].removeprefix("service-")
    own = {key for key, program in everyone.items() if f"{_OWN_IMAGE}{program.name}" in evidence.images}
    for key, program in everyone.items():
        if topic in {key, program.name}:
            return key in own
    named = {requirement.key.removeprefix("services.") for requirement in scenario.requires if requirement.key}
    called = {GATEWAY_KEY, *named} if named - {"auth"} else everyone.keys()
    return any(everyone[key].keeps_contract for key in own & called)
