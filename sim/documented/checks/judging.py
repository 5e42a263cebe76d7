"""Derives verdicts from evidence. Pure: the same result from a running stack and from a finished run's files.

Rules that apply to every judge: no evidence is UNKNOWN; a failure of sim itself never gives PASS, and never counts
against the platform; a claim about a product cannot be proven on a stand-in; a needed server that does not run is a
FAIL that names it; a data fault (:mod:`sim.checks.findings`) is never set aside; every repeat is listed.
"""

from __future__ import annotations

import gc
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple, SupportsFloat

from sim.checks.attempts import attempts_of, over_attempts, with_shortage
from sim.checks.operations import ABSENT, RIG_FAULT, SERVER_DOWN
from sim.documented.checks import causes
from sim.documented.checks.closing import closed
from sim.documented.checks.corrections import corrections_of
from sim.documented.checks.probe_delay import probe_delay_s
from sim.documented.checks.subjects import subject_of
from sim.documented.record import KUBERNETES, RECORD_FILE, ImageRow, Record, ScenarioResult, read_record
from sim.documented.servers.kinds import KINDS, POD_OF_SIDECAR
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput, OwnScenarioError
from sim.history import Observation, only, read_history
from sim.scenario import Evidence, Scenario
from sim.support.stored_files import HISTORY_FILE, TOPOLOGY_FILE, read_text
from sim.topology.load import parse_topology
from sim.topology.model import Topology
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity, Status, Verdict, failed, furthest, unknown

INSTRUMENTS = frozenset({"alert-sink", "certificate-monitor"})
"""Server kinds that only sim uses, to measure. The documentation names none of them, so they have no fidelity."""

_SERVICE_KINDS = frozenset({"gateway", "service"})
_STAND_INS = "service"

_OWN_ERROR = "error in your scenario"
_WORDING = ("claim", "source", "reason", "evidence", "about", "cause", "corrections", "probe_delay_s")
_EXIT_CODES = {Status.PASS: EXIT_PASS, Status.FAIL: EXIT_PLATFORM_FAILED, Status.UNKNOWN: EXIT_UNKNOWN}


def judge(scenario: Scenario, evidence: Evidence) -> ScenarioResult:
    """Judges one scenario. Never raises, whatever its judge does."""
    attempts = attempts_of(evidence)
    verdicts, cause = [], ""
    for attempt in attempts:
        attempt_verdict, cause = judge_attempt(scenario, attempt)  # the last attempt's cause is reported
        verdicts.append(attempt_verdict)
    verdict = over_attempts(verdicts)
    scenario = _as_it_ran(scenario, evidence)
    images = _images_under(scenario, evidence.images)
    times_s = [observation.t_s for observation in evidence.observations if math.isfinite(observation.t_s)]
    return ScenarioResult(
        name=scenario.name,
        claim=scenario.claim,
        section=scenario.section,
        verdict=verdict.status,
        fidelity=fidelity_of(scenario, evidence.images),
        reason=_clean(verdict.reason),
        numbers={_clean(name): float(number) for name, number in verdict.numbers.items()},
        evidence=tuple(_clean(line) for line in verdict.evidence),
        beyond_fidelity=verdict.beyond_fidelity,
        contradiction=_clean(verdict.contradiction),
        product_claim=scenario.product_claim,
        needs=scenario.needs,
        source=scenario.source,
        observations=len(evidence.observations),
        began_s=round(min(times_s, default=0.0), 6),
        ended_s=round(max(times_s, default=0.0), 6),
        cause=_clean(cause),
        attempts=len(attempts),
        corrections=corrections_of(scenario, evidence),
        probe_delay_s=probe_delay_s(evidence) if "rto_ms" in verdict.numbers else 0.0,
        about=subject_of(scenario, evidence, images),
        rates=verdict.rates,
    )


def judge_attempt(scenario: Scenario, attempt: Evidence) -> tuple[Verdict, str]:
    """The verdict of one attempt, and its cause where that is not the claim's own."""
    scenario = _as_it_ran(scenario, attempt)
    verdict, cause = _verdict(scenario, attempt, fidelity_of(scenario, attempt.images))
    verdict = with_shortage(verdict, attempt.contention)
    verdict = causes.with_absent(verdict, attempt.observations)
    return causes.with_repeats(verdict, attempt.observations), cause


def _as_it_ran(scenario: Scenario, evidence: Evidence) -> Scenario:
    """Narrows the scenario to the kinds of servers that its stack had."""
    for partial_stack in only(evidence.observations, ABSENT):
        scenario = scenario.among(partial_stack.detail["kinds"])
    return scenario


def fidelity_of(scenario: Scenario, images: Mapping[str, ResolvedImage]) -> Fidelity:
    """Returns the lowest fidelity among the images of the kinds that the scenario needs."""
    return furthest(image.fidelity for image in _images_under(scenario, images))


def _images_under(scenario: Scenario, images: Mapping[str, ResolvedImage]) -> list[ResolvedImage]:
    """Returns the images of all kinds of servers that the scenario's result rests on."""
    under: list[ResolvedImage] = []
    for kind in scenario.rests_on:
        under += _images_of_kind(kind, images)
    return under


def _images_of_kind(kind: str, images: Mapping[str, ResolvedImage]) -> tuple[ResolvedImage, ...]:
    """Returns the images that a kind of server ran."""
    if kind in INSTRUMENTS:
        return ()
    if kind in _SERVICE_KINDS:
        # The stand-ins of services share one image, and a real service's is ``service:<name>``.
        return tuple(image for name, image in images.items() if name.partition(":")[0] == _STAND_INS)
    if kind in images:
        return (images[kind],)
    # A cluster runs the image of its single server.
    if kind in KINDS and KINDS[kind].image in images:
        return (images[KINDS[kind].image],)
    return ()


def exit_code(status: Status) -> int:
    return _EXIT_CODES[status]


def judge_history(
    path: Path,
    scenarios: Sequence[Scenario],
    topology: Topology,
    environment: str,
    images: Mapping[str, ResolvedImage],
) -> tuple[ScenarioResult, ...]:
    """Judges scenarios by a history file, in the order given. Used both at the end of a run and by ``sim judge``."""
    with collector_paused():
        observations = grouped(path, {scenario.name for scenario in scenarios})
        results = []
        for scenario in scenarios:
            # Popped, so that each scenario's observations are freed once it is judged.
            evidence = Evidence(tuple(observations.pop(scenario.name, ())), topology, environment, images)
            results.append(judge(scenario, evidence))
        return tuple(results)


def grouped(path: Path, names: Iterable[str]) -> dict[str, list[Observation]]:
    """The observations of the named scenarios, in order; others are skipped and not kept in memory."""
    groups: dict[str, list[Observation]] = {name: [] for name in names}
    try:
        for observation in read_history(path):
            group = groups.get(observation.scenario)
            if group is not None:
                group.append(observation)
    except FileNotFoundError as error:
        raise BadInput(
            f"{path} does not exist.", next_step="give a folder that `sim run` wrote, such as reports/latest"
        ) from error
    except OSError as error:
        raise BadInput(f"{path} cannot be read ({error.strerror}).") from error
    except UnicodeDecodeError as error:
        raise BadInput(f"{path}: not UTF-8 text (byte {error.start}).") from error
    return groups


def judge_run(
    directory: Path,
    scenarios: Mapping[str, Scenario],
    *,
    strict: bool | None = None,
    added: Callable[[Topology], Iterable[Scenario]] = lambda _: (),
) -> Record:
    """Judges a finished run again from its files alone.

    ``strict`` None uses the run's own setting. ``added`` returns the scenarios that only the run's topology defines.
    A scenario that neither has, such as one that a later release has removed, keeps its recorded result.
    """
    record = read_record(directory / RECORD_FILE)
    topology_path = directory / TOPOLOGY_FILE
    topology = parse_topology(read_text(topology_path), str(topology_path))
    scenarios = {**scenarios, **{scenario.name: scenario for scenario in added(topology)}}
    history = directory / HISTORY_FILE

    recorded = {result.name: result for result in record.scenarios}
    judged = {}
    for place, batch in _scenarios_by_place(record, scenarios).items():
        images = {row.component: row.resolved() for row in place.images}
        for result in judge_history(history, batch, topology, place.environment or record.environment, images):
            stack = recorded[result.name].stack
            judged[result.name] = replace(result, stack=stack, runtime=place.runtime, environment=place.environment)
    results = tuple(judged.get(result.name, result) for result in record.scenarios)
    again = replace(record, scenarios=results, strict=record.strict if strict is None else strict)
    if record.entries:
        return closed(again)
    # An earlier release listed nothing, so only the history can tell of a scenario whose result is gone.
    observed = dict.fromkeys(observation.scenario for observation in read_history(history))
    return closed(again, [name for name in observed if name in scenarios])


class _Place(NamedTuple):
    """Where a scenario ran. ``runtime`` and ``environment`` are empty where they are the run's."""

    runtime: str
    environment: str
    images: tuple[ImageRow, ...]


def _scenarios_by_place(record: Record, scenarios: Mapping[str, Scenario]) -> dict[_Place, list[Scenario]]:
    """Groups the run's scenarios that can be judged again, so that the history is read once for each place."""
    results = {result.name: result for result in record.scenarios if not result.shard_missing}
    by_place: dict[_Place, list[Scenario]] = {}
    for name, result in results.items():
        if name not in scenarios:
            continue
        scenario = scenarios[name]
        if (result.runtime or record.runtime) == KUBERNETES:
            scenario = scenario.on_a_cluster(POD_OF_SIDECAR)
        images = (record.shard_run_of(name) or record).images
        by_place.setdefault(_Place(result.runtime, result.environment, images), []).append(scenario)
    return by_place


def same_result(recorded: ScenarioResult, again: ScenarioResult) -> bool:
    """Whether two results agree in everything but wording, which changes from release to release."""
    return recorded == replace(again, **{name: getattr(recorded, name) for name in _WORDING})


def _verdict(scenario: Scenario, evidence: Evidence, fidelity: Fidelity) -> tuple[Verdict, str]:
    """Returns the verdict, and its cause if that is a server that is down or a failure of sim itself."""
    observations = evidence.observations
    if down_before := causes.servers_down(observations, causes.BEFORE):
        cause = causes.as_one_cause(down_before)
        return failed(cause, *down_before, "the scenario was not run"), cause

    faults = causes.rig_faults(observations)
    verdict = _with_rig_faults(scenario, evidence, faults)

    if down_after := causes.servers_down(observations, causes.AFTER):
        down_lines = tuple(f"after the scenario, {line}" for line in down_after)
        if verdict.status is not Status.PASS and not causes.rig_left_a_fault(observations):
            return _failed_by_server(verdict, causes.as_one_cause(down_after), down_lines)
        verdict = replace(verdict, evidence=(*verdict.evidence, *down_lines))

    had_nothing_to_do = scenario.skips_stand_ins and _rests_on_a_stand_in(scenario, evidence)
    if faults or not (_has_observed(evidence) or had_nothing_to_do):  # no image explains that
        verdict = replace(verdict, beyond_fidelity=False, contradiction="")
    else:
        verdict = _on_these_images(scenario, evidence, fidelity, verdict)

    if faults and verdict.status is Status.UNKNOWN:
        blamed = _OWN_ERROR if causes.is_own_scenarios_error(observations) else "sim failed"
        return verdict, f"{blamed}: {faults[0].splitlines()[0]}"
    return verdict, ""


def _failed_by_server(verdict: Verdict, cause: str, down_lines: Sequence[str]) -> tuple[Verdict, str]:
    """Turns a verdict that is no PASS into a FAIL that names the server that went down, and returns its cause."""
    lines = (*down_lines, *(verdict.evidence or (verdict.reason,)))
    if verdict.data_fault:  # it stays the scenario's own finding
        return failed(f"{verdict.reason}; {cause}", *lines, numbers=verdict.numbers), ""
    return failed(cause, *lines, numbers=verdict.numbers), cause


def _has_observed(evidence: Evidence) -> bool:
    """Whether the scenario itself has recorded anything, beside sim's notes about it."""
    return any(observation.op not in {RIG_FAULT, SERVER_DOWN, ABSENT} for observation in evidence.observations)


def _with_rig_faults(scenario: Scenario, evidence: Evidence, faults: Sequence[str]) -> Verdict:
    """Judges the scenario, and lists the failures of sim itself first.

    Such a failure turns a PASS into UNKNOWN. An interruption does that to a FAIL too, unless data was lost or damaged.
    """
    if not _has_observed(evidence):
        if faults:
            return unknown(f"the scenario raised an error before recording anything: {faults[0]}", *faults)
        return unknown("no evidence: nothing was observed")
    verdict = _call_judge(scenario, evidence)
    if not faults:
        return verdict
    is_own_error = causes.is_own_scenarios_error(evidence.observations)
    blamed = _OWN_ERROR if is_own_error else "sim failed during the scenario"
    # A scenario that was cut short lacks later observations, which must not count as a failure.
    is_cut_short = is_own_error or causes.was_interrupted(evidence.observations)
    # A failure that would not count, because of a contradiction or a stand-in, must not hide the fault either.
    is_set_aside = bool(verdict.contradiction) or _rests_on_a_stand_in(scenario, evidence)
    if verdict.status is Status.FAIL and (verdict.data_fault or not (is_cut_short or is_set_aside)):
        return replace(verdict, evidence=(*(f"{blamed}: {fault}" for fault in faults), *verdict.evidence))
    lines = (*faults, f"the evaluation gave: {verdict.reason}")
    if verdict.status is Status.UNKNOWN:
        return unknown(f"{blamed}: {faults[0]}", *lines, *verdict.evidence, numbers=verdict.numbers)
    return unknown(f"{blamed}: {faults[0]}", *lines)


def _rests_on_a_stand_in(scenario: Scenario, evidence: Evidence) -> bool:
    return scenario.product_claim and fidelity_of(scenario, evidence.images) is Fidelity.STAND_IN


def _on_these_images(scenario: Scenario, evidence: Evidence, fidelity: Fidelity, verdict: Verdict) -> Verdict:
    """Limits the verdict to what the images can prove, and drops a mark that would wrongly keep it from counting."""
    measured_kinds = [kind for kind in scenario.rests_on if kind not in INSTRUMENTS]
    missing = [kind for kind in measured_kinds if not _images_of_kind(kind, evidence.images)]
    if missing and verdict.status is Status.PASS:
        verdict = unknown(f"no image is on record for {', '.join(missing)}", f"the evaluation gave: {verdict.reason}")
    if _rests_on_a_stand_in(scenario, evidence) and not verdict.data_fault:
        return _unprovable_on_stand_in(scenario, evidence, verdict)
    if verdict.beyond_fidelity and (verdict.status is not Status.UNKNOWN or fidelity is Fidelity.DOCUMENTED):
        return replace(verdict, beyond_fidelity=False)
    if verdict.contradiction and (verdict.status is not Status.FAIL or verdict.data_fault):
        return replace(verdict, contradiction="")
    return verdict


def _call_judge(scenario: Scenario, evidence: Evidence) -> Verdict:
    """Calls the scenario's judge function. Its exception or a malformed answer is UNKNOWN."""
    try:
        verdict = scenario.judge(evidence)
        problem = malformed(verdict)
    except OwnScenarioError as error:
        return unknown(f"{_OWN_ERROR}'s judge function: {error}")
    except Exception as error:  # noqa: BLE001 - a judge's exception is a bug in sim, not a platform failure
        return unknown(f"the scenario's judge function failed: {scenario.name}: {type(error).__name__}: {error}")
    if problem:
        return unknown(f"the scenario's judge function failed: {scenario.name}: {problem}")
    return verdict


def malformed(verdict: object) -> str:
    """What is wrong with a judge's answer; empty for a valid verdict."""
    if not isinstance(verdict, Verdict):
        return f"it answered {type(verdict).__name__}, not a verdict"
    for name, number in verdict.numbers.items():
        if not isinstance(number, SupportsFloat) or not math.isfinite(number):
            return f"the number {name} is {number}"
    return ""


def _unprovable_on_stand_in(scenario: Scenario, evidence: Evidence, verdict: Verdict) -> Verdict:
    """Returns an UNKNOWN that names the stand-ins, and has their verdict as its evidence."""
    stand_ins = []
    for image in dict.fromkeys(_images_under(scenario, evidence.images)):
        if image.fidelity is Fidelity.STAND_IN:
            documented = image.documented or f"the real {image.component}"
            stand_ins.append(f"{image.software} {image.version} for {documented}".replace("  ", " "))
    return Verdict(
        Status.UNKNOWN,
        f"stand-in: {'; '.join(stand_ins)}",
        (f"on the stand-in: {verdict.status}: {verdict.reason}", *verdict.evidence),
        verdict.numbers,
        beyond_fidelity=True,
    )


def _clean(text: object) -> str:
    """Text that any Unicode encoding can store: lone surrogates (undecodable bytes of a log) become question marks."""
    return str(text).encode("utf-8", "replace").decode("utf-8")


@contextmanager
def collector_paused() -> Iterator[None]:
    """Disables the garbage collector while a history is read.

    A history has no reference cycles, and repeated scans of a million live observations take half the reading time.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
