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
from typing import SupportsFloat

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
    """Judge one scenario. Never raises, whatever its judge does."""
    attempts = attempts_of(evidence)
    verdicts, their_causes = zip(*(judge_attempt(scenario, attempt) for attempt in attempts), strict=True)
    verdict, cause = over_attempts(verdicts), their_causes[-1]
    scenario = _as_it_ran(scenario, evidence)
    fidelity = fidelity_of(scenario, evidence.images)
    times_s = [o.t_s for o in evidence.observations if math.isfinite(o.t_s)]
    return ScenarioResult(
        name=scenario.name,
        claim=scenario.claim,
        section=scenario.section,
        verdict=verdict.status,
        fidelity=fidelity,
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
        about=subject_of(scenario, evidence, [i for kind in scenario.rests_on for i in _ran(kind, evidence.images)]),
    )


def judge_attempt(scenario: Scenario, attempt: Evidence) -> tuple[Verdict, str]:
    """The verdict of one attempt, and its cause where that is not the claim's own."""
    scenario = _as_it_ran(scenario, attempt)
    verdict, cause = _verdict(scenario, attempt, fidelity_of(scenario, attempt.images))
    verdict = with_shortage(verdict, attempt.contention)
    return causes.with_repeats(causes.with_absent(verdict, attempt.observations), attempt.observations), cause


def _as_it_ran(scenario: Scenario, evidence: Evidence) -> Scenario:
    for partial_stack in only(evidence.observations, ABSENT):
        scenario = scenario.among(partial_stack.detail["kinds"])
    return scenario


def fidelity_of(scenario: Scenario, images: Mapping[str, ResolvedImage]) -> Fidelity:
    """The lowest fidelity among the images of the kinds that the scenario needs."""
    return furthest(image.fidelity for kind in scenario.rests_on for image in _ran(kind, images))


def _ran(kind: str, images: Mapping[str, ResolvedImage]) -> tuple[ResolvedImage, ...]:
    """The images that a kind of server ran. Stand-ins of services share one; a real service's is ``service:<name>``."""
    if kind in INSTRUMENTS:
        return ()
    if kind in _SERVICE_KINDS:
        return tuple(i for name, i in images.items() if name.partition(":")[0] == _STAND_INS)
    # A cluster runs the image of its single server.
    component = KINDS[kind].image if kind in KINDS and kind not in images else kind
    return (images[component],) if component in images else ()


def exit_code(status: Status) -> int:
    return _EXIT_CODES[status]


def judge_history(
    path: Path,
    scenarios: Sequence[Scenario],
    topology: Topology,
    environment: str,
    images: Mapping[str, ResolvedImage],
) -> tuple[ScenarioResult, ...]:
    """Judge scenarios by a history file, in the order given. Used both at the end of a run and by ``sim judge``."""
    with collector_paused():
        observations = grouped(path, {scenario.name for scenario in scenarios})
        return tuple(
            judge(scenario, Evidence(tuple(observations.pop(scenario.name, ())), topology, environment, images))
            for scenario in scenarios
        )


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
    """Judge a finished run again from its files alone.

    ``strict`` None uses the run's own setting. ``added`` returns the scenarios that only the run's topology defines.
    A scenario that neither has, such as one that a later release has removed, keeps its recorded result.
    """
    record = read_record(directory / RECORD_FILE)
    topology_path = directory / TOPOLOGY_FILE
    topology = parse_topology(read_text(topology_path), str(topology_path))
    scenarios = {**scenarios, **{scenario.name: scenario for scenario in added(topology)}}
    judged = {result.name: result for result in record.scenarios if result.shard_missing}
    known = {r.name: r for r in record.scenarios if r.name in scenarios and not r.shard_missing}
    batches: dict[tuple[str, str, tuple[ImageRow, ...]], list[Scenario]] = {}
    for name, result in known.items():
        scenario, rows = scenarios[name], (record.shard_run_of(name) or record).images
        batch = batches.setdefault((result.runtime, result.environment, rows), [])
        batch.append(
            scenario.on_a_cluster(POD_OF_SIDECAR) if (result.runtime or record.runtime) == KUBERNETES else scenario
        )
    for (runtime, environment, rows), batch in batches.items():
        images = {row.component: row.resolved() for row in rows}
        for one in judge_history(directory / HISTORY_FILE, batch, topology, environment or record.environment, images):
            judged[one.name] = replace(one, stack=known[one.name].stack, runtime=runtime, environment=environment)
    results = tuple(judged.get(recorded.name, recorded) for recorded in record.scenarios)
    again = replace(record, scenarios=results, strict=record.strict if strict is None else strict)
    if record.entries:
        return closed(again)
    # An earlier release listed nothing, so only the history can tell of a scenario whose result is gone.
    return closed(
        again, (seen.scenario for seen in read_history(directory / HISTORY_FILE) if seen.scenario in scenarios)
    )


def same_result(recorded: ScenarioResult, again: ScenarioResult) -> bool:
    """Whether two results agree in everything but wording, which changes from release to release."""
    return recorded == replace(again, **{name: getattr(recorded, name) for name in _WORDING})


def _verdict(scenario: Scenario, evidence: Evidence, fidelity: Fidelity) -> tuple[Verdict, str]:
    """The verdict, and its cause where that is not the claim's own: a server that is down, or a fault of the rig."""
    observations = evidence.observations
    if down := causes.servers_down(observations, causes.BEFORE):
        cause = causes.as_one_cause(down)
        return failed(cause, *down, "the scenario was not run"), cause
    faults = causes.rig_faults(observations)
    verdict = _with_rig_faults(scenario, evidence, faults)
    if down := causes.servers_down(observations, causes.AFTER):
        lines = tuple(f"after the scenario, {line}" for line in down)
        if verdict.status is Status.PASS or causes.rig_left_a_fault(observations):
            verdict = replace(verdict, evidence=(*verdict.evidence, *lines))
        else:
            cause, lines = causes.as_one_cause(down), (*lines, *(verdict.evidence or (verdict.reason,)))
            reason = f"{verdict.reason}; {cause}" if verdict.data_fault else cause
            return failed(reason, *lines, numbers=verdict.numbers), "" if verdict.data_fault else cause
    if faults or not _has_observed(evidence):  # no image explains that
        verdict = replace(verdict, beyond_fidelity=False, contradiction="")
    else:
        verdict = _on_these_images(scenario, evidence, fidelity, verdict)
    undecided = bool(faults) and verdict.status is Status.UNKNOWN
    blamed = _OWN_ERROR if causes.is_own_scenarios_error(observations) else "sim failed"
    return verdict, f"{blamed}: {faults[0].splitlines()[0]}" if undecided else ""


def _has_observed(evidence: Evidence) -> bool:
    return any(o.op not in {RIG_FAULT, SERVER_DOWN, ABSENT} for o in evidence.observations)


def _with_rig_faults(scenario: Scenario, evidence: Evidence, faults: Sequence[str]) -> Verdict:
    """A fault of the rig is listed first. It turns a PASS into UNKNOWN, and an interruption any FAIL but of data."""
    if not _has_observed(evidence):
        if faults:
            return unknown(f"the scenario raised an error before recording anything: {faults[0]}", *faults)
        return unknown("no evidence: nothing was observed")
    verdict = _ask(scenario, evidence)
    if not faults:
        return verdict
    is_own_error = causes.is_own_scenarios_error(evidence.observations)
    blamed = _OWN_ERROR if is_own_error else "sim failed during the scenario"
    # A scenario that was cut short lacks later observations, which must not count as a failure.
    is_cut_short = is_own_error or causes.was_interrupted(evidence.observations)
    # A failure that would not count, because of a contradiction or a stand-in, must not hide the fault either.
    is_set_aside = bool(verdict.contradiction) or _rests_on_a_stand_in(scenario, evidence)
    if verdict.status is Status.FAIL and (verdict.data_fault or not (is_cut_short or is_set_aside)):
        return replace(verdict, evidence=(*(f"{blamed}: {f}" for f in faults), *verdict.evidence))
    lines = (*faults, f"the evaluation gave: {verdict.reason}")
    if verdict.status is Status.UNKNOWN:
        return unknown(f"{blamed}: {faults[0]}", *lines, *verdict.evidence, numbers=verdict.numbers)
    return unknown(f"{blamed}: {faults[0]}", *lines)


def _rests_on_a_stand_in(scenario: Scenario, evidence: Evidence) -> bool:
    return scenario.product_claim and fidelity_of(scenario, evidence.images) is Fidelity.STAND_IN


def _on_these_images(scenario: Scenario, evidence: Evidence, fidelity: Fidelity, verdict: Verdict) -> Verdict:
    missing = [kind for kind in scenario.rests_on if kind not in INSTRUMENTS and not _ran(kind, evidence.images)]
    if missing and verdict.status is Status.PASS:
        verdict = unknown(f"no image is on record for {', '.join(missing)}", f"the evaluation gave: {verdict.reason}")
    if _rests_on_a_stand_in(scenario, evidence) and not verdict.data_fault:
        return _beyond(scenario, evidence, verdict)
    if verdict.beyond_fidelity and (verdict.status is not Status.UNKNOWN or fidelity is Fidelity.DOCUMENTED):
        return replace(verdict, beyond_fidelity=False)
    if verdict.contradiction and (verdict.status is not Status.FAIL or verdict.data_fault):
        return replace(verdict, contradiction="")
    return verdict


def _ask(scenario: Scenario, evidence: Evidence) -> Verdict:
    try:
        verdict = scenario.judge(evidence)
        wrong = malformed(verdict)
    except OwnScenarioError as error:
        return unknown(f"{_OWN_ERROR}'s judge function: {error}")
    except Exception as error:  # noqa: BLE001 - a judge's exception is a bug in sim, not a platform failure
        return unknown(f"the scenario's judge function failed: {scenario.name}: {type(error).__name__}: {error}")
    return unknown(f"the scenario's judge function failed: {scenario.name}: {wrong}") if wrong else verdict


def malformed(verdict: object) -> str:
    """What is wrong with a judge's answer; empty for a valid verdict."""
    if not isinstance(verdict, Verdict):
        return f"it answered {type(verdict).__name__}, not a verdict"
    for name, number in verdict.numbers.items():
        if not isinstance(number, SupportsFloat) or not math.isfinite(number):
            return f"the number {name} is {number}"
    return ""


def _beyond(scenario: Scenario, evidence: Evidence, verdict: Verdict) -> Verdict:
    ran = dict.fromkeys(image for kind in scenario.rests_on for image in _ran(kind, evidence.images))
    stand_ins = [image for image in ran if image.fidelity is Fidelity.STAND_IN]
    named = "; ".join(
        f"{i.software} {i.version} for {i.documented or f'the real {i.component}'}".replace("  ", " ")
        for i in stand_ins
    )
    return Verdict(
        Status.UNKNOWN,
        f"stand-in: {named}",
        (f"on the stand-in: {verdict.status}: {verdict.reason}", *verdict.evidence),
        verdict.numbers,
        beyond_fidelity=True,
    )


def _clean(text: object) -> str:
    """Text that any Unicode encoding can store: lone surrogates (undecodable bytes of a log) become question marks."""
    return str(text).encode("utf-8", "replace").decode("utf-8")


@contextmanager
def collector_paused() -> Iterator[None]:
    """Disable the garbage collector while a history is read.

    A history has no reference cycles, and repeated scans of a million live observations take half the reading time.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
