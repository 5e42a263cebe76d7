"""Reads, before anything starts, what a run's load tests are held to: the objectives, and the run of ``--against``."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from sim.documented.objective_keys import known_keys, measurable_keys
from sim.documented.record import RECORD_FILE, LeftOut, Record, read_record
from sim.errors import BadInput
from sim.scenario import EarlierRun, Scenario
from sim.support.settings.objectives import ANY, Objective
from sim.support.settings.project import Project
from sim.support.settings.toml_lines import place_of_key, suggested
from sim.support.wording import Say, some
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import main_namespace
from sim.verdict import Status

_GROUP = "throughput"
_MAKE_ONE = "the folder of a run with such scenarios: sim run throughput --essential"


def objectives_for(
    project: Project, topology: Topology, environment: EnvironmentName, say: Say
) -> dict[str, Objective]:
    """Returns the project's objectives that are about this platform, by keys without a namespace.

    Raises BadInput for one that names nothing in the topology, unless the settings are about manifests.
    """
    if not project.objectives or project.file is None:
        return {}
    known = [*(measurable_keys if project.is_for_manifests else known_keys)(topology), ANY]
    of_environments = {main_namespace(topology, name) for name in topology.environments}
    namespaces = {"", *of_environments, *(namespace.name for namespace in topology.namespaces)}
    elsewhere = of_environments - {main_namespace(topology, environment)}
    objectives, left_out = {}, []
    # A key with a namespace is the more specific one, so it comes last.
    for key in sorted(project.objectives, key=lambda key: "/" in key):
        namespace, _, name = key.rpartition("/")
        names_something = name in known and namespace in namespaces
        if names_something and namespace not in elsewhere:
            objectives[name] = project.objectives[key]
        elif names_something or project.is_for_manifests:
            left_out.append(key)
        else:
            raise BadInput(
                f"{place_of_key(project.file, 'objectives', key)}: the objective {key!r} names no server, service or"
                " journey of the topology.",
                next_step=suggested(name, known),
            )
    if left_out:
        about = "your manifests" if project.is_for_manifests else "another environment"
        say(f"objectives left out, since they are about {about}: {some(left_out)}")
    return objectives


def has_objective(scenario: Scenario, objectives: Mapping[str, Objective], topology: Topology) -> bool:
    """Whether an objective names what this scenario measures. Then no run passes that has skipped it."""
    if scenario.objective_keys is None or not objectives:
        return False
    return not objectives.keys().isdisjoint(scenario.objective_keys(topology))


def unmeasurable(objectives: Collection[str], topology: Topology, patterns: Collection[str]) -> Iterator[LeftOut]:
    """Yields an open entry for each objective that no scenario measures, if the ``patterns`` ask for all throughput."""
    measurable = {*measurable_keys(topology), ANY} if objectives else set()
    for key in objectives:
        name = f"{_GROUP}/objective-{key}"
        is_asked_for = not patterns or any(one == _GROUP or fnmatchcase(name, one) for one in patterns)
        if is_asked_for and key not in measurable:
            yield LeftOut(
                name,
                claim=f"{key} meets its objective.",
                section="9",
                reason=f"no load is sent to {key} by itself, so its objective cannot be measured",
                remedy="for a service, describe a journey that it acknowledges; otherwise remove the objective",
            )


def earlier_run(folder: Path, scenarios: Sequence[Scenario], runtime: str, environment: str, say: Say) -> EarlierRun:
    """Reads the figures that these scenarios are compared with. Raises BadInput if there are none."""
    record = _record_in(folder)
    names = [scenario.name for scenario in scenarios if scenario.objective_keys]
    if not names:
        raise BadInput(
            "--against compares rates, and none of the scenarios that can run here measures one.",
            next_step="add throughput --essential, or omit --against",
        )
    rates, cpus = {}, record.host.cpus
    for result in record.scenarios:
        if result.name not in names or result.verdict is Status.UNKNOWN or not any(r.steady for r in result.rates):
            continue
        there = result.runtime or record.runtime, result.environment or record.environment
        if there != (runtime, environment):
            raise BadInput(
                f"{folder} ran on {there[0]} in {there[1]}, and this run is on {runtime} in {environment}.",
                next_step="a report from the same backend and environment",
            )
        rates[result.name] = result.rates
        cpus = (record.shard_run_of(result.name) or record).host.cpus
    if not rates:
        raise BadInput(
            f"{folder} has no figures of {some(names)} to compare with.",
            evidence="Reports of sim 0.7 and before have none, and neither has a result that is UNKNOWN.",
            next_step=_MAKE_ONE,
        )
    if missing := [name for name in names if name not in rates]:
        say(f"not compared, since {folder} has no figures of them: {some(missing)}")
    undecided = tuple(one.name for one in record.scenarios if one.name in names and one.verdict is Status.UNKNOWN)
    return EarlierRun(record.run_id, cpus, rates, undecided)


def _record_in(folder: Path) -> Record:
    file = folder if folder.name == RECORD_FILE else folder / RECORD_FILE
    if not file.is_file():
        raise BadInput(
            f"--against: {folder} is no report of sim run: it has no {RECORD_FILE}.",
            next_step="a run's folder, such as reports/latest",
        )
    return read_record(file)
