"""Keeps a verdict about the applications where sim has supplied their servers or guessed their values."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.not_checked import NotChecked
from sim.result import Origin, Result, Step
from sim.verdict import Status
from sim.verify.checks.doubts.on_own_cluster import failed_on_guesses
from sim.verify.checks.predicted.queues import NOT_DURABLE
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives import recovery
from sim.verify.checks.survives.attempts import drill_observations
from sim.verify.checks.survives.availability import INTERRUPTED, SINGLE_POINT
from sim.verify.checks.survives.journeys.rules import IN_DRILLS
from sim.verify.checks.survives.requests import failed
from sim.verify.checks.survives.turns import turns_in
from sim.verify.events.clients import Depends, Stuck
from sim.verify.events.connections import Connected
from sim.verify.events.journeys import JourneyTried
from sim.verify.events.start import Start

_OF_JOURNEYS = frozenset(rule.name for rule in (IN_DRILLS.lost, IN_DRILLS.repeated, IN_DRILLS.stuck))
_OF_ITS_CLIENTS = _OF_JOURNEYS | {NOT_DURABLE.name}
_OF_SIMS_SETUP = frozenset({SINGLE_POINT.name, INTERRUPTED.name})
_CHECK_THE_SETTINGS = "Check its entry under supply.servers in sim.toml: its files, variables and port."


def about_applications(
    results: Iterable[Result], observations: Sequence[Observation], inventory: Inventory
) -> Iterator[Result]:
    """The results without those of the supplied servers themselves. Where one of these has failed, the rig has."""
    on_guesses = failed_on_guesses(Start.all_in(observations), inventory)
    their_clients = {
        str(host.workload.id) for host in inventory.hosts if any(str(each.id) in on_guesses for each in host.targets)
    }
    for result in results:
        if is_supplied(result.subject):
            yield from _of_supplied_server(result, observations, inventory)
            continue
        follows = result.subject in on_guesses or (
            result.rule.step is Step.ISOLATED and result.subject in their_clients
        )
        if follows and result.status is Status.UNKNOWN:
            yield replace(result, not_checked=NotChecked.REPORTED_ELSEWHERE)
        else:
            yield result


def _of_supplied_server(result: Result, observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    name = result.rule.name
    if result.rule.step not in {Step.STARTS, Step.SURVIVES}:  # the other steps leave it out
        return
    if name in _OF_ITS_CLIENTS and result.status is Status.FAIL:
        subjects = Subjects(inventory)
        client = _first_client(result.subject, observations, subjects) or result.subject
        aspect = f"{result.aspect} {subjects.name(result.subject)}".strip()
        yield replace(result, subject=client, aspect=aspect, place=subjects.place(client), origin=Origin.IMAGES)
    elif name in _OF_JOURNEYS or _is_a_drill_left_out(result):
        yield result
    elif result.rule is NOT_STARTED and result.origin is Origin.STAND_IN:
        message = "Its image is not available, so its clients got a stand-in that answers 200 to everything."
        fix = "Add --pull, or make that image available in the engine."
        yield replace(result, message=message, origin=Origin.SIM, fix=fix, not_checked=None)
    elif result.status is not Status.PASS and not result.not_checked and name not in _OF_SIMS_SETUP:
        message = f"sim has supplied this server, so this is no finding about your manifests: {result.message}"
        yield replace(result, status=Status.UNKNOWN, message=message, origin=Origin.SIM, fix=_CHECK_THE_SETTINGS)


def _is_a_drill_left_out(result: Result) -> bool:
    """Its clients have not had that fault, and their PASS in the other drills does not say so."""
    return result.rule is recovery.NO_RETURN and bool(result.not_checked and result.facts.drills)


def _first_client(server: str, observations: Sequence[Observation], subjects: Subjects) -> str:
    """A journey's entry, if that needs the server."""
    entries = {entry for journey in JourneyTried.all_in(observations) for entry in journey.entries}
    clients = [program.target for program in Depends.all_in(observations) if server in program.on]

    def rank(client: str) -> tuple[bool, bool]:
        return client not in entries, subjects.workloads[client].runs_to_completion

    return min(clients, key=rank, default="")


def users_of_supplied(observations: Sequence[Observation], inventory: Inventory) -> dict[str, set[str]]:
    """Each supplied server → the real applications that it has seen, that wrote to it, or that failed without it."""
    users: dict[str, set[str]] = defaultdict(set)
    for session in Connected.all_in(observations):
        users[session.server].add(session.target)
    needs = {program.target: program.on for program in Depends.all_in(observations)}
    for journey in JourneyTried.all_in(observations):
        for server in (place.workload for place in (*journey.queues, *journey.stores)):
            clients = {program for program in journey.path if server in needs.get(program, ())}
            # What the programs need is not recorded with --drills none.
            users[server] = users[server] or clients or set(journey.entries)
    for turn in turns_in(drill_observations(observations), inventory):
        for program, needed in needs.items():
            hit = [workload for workload in turn.hit if workload in needed or workload == program]
            if len(hit) == 1 and (turn.of(Stuck, program) or failed(turn.requests_to(program))):
                users[hit[0]].add(program)
    return {server: programs for server, programs in users.items() if is_supplied(server)}
