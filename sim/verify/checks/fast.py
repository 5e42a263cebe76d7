"""Step 6: the rates of the servers, and of the Service under HTTP load, against their objectives."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.checks.recovery import GOOD_WITHIN_S, lasted
from sim.facts import Facts
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.read.values import mapping
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.support.objectives import Objective
from sim.verdict import Fidelity
from sim.verify.checks.contention import shortage_in
from sim.verify.checks.subjects import FOR_A_STAND_IN, Subjects
from sim.verify.events import operations as ops

SLOW_SERVER = Rule(
    "server-too-slow",
    Step.FAST,
    Severity.WARNING,
    "A server is slow or fails under its limits",
    promise="Servers answer in time under their limits",
    finds="Under a steady write rate, a server misses its objective for p99 latency or errors. Without an objective "
    "it fails only if more than 1 % of writes fail. A restart under the load is an error.",
    reason="CPU throttling or a tight memory limit on a database or broker slows down every request that depends on "
    "it.",
    mend="Raise resources.limits: cpu if it is slow, memory if it was restarted.",
)
SLOW_SERVICE = Rule(
    "service-too-slow",
    Step.FAST,
    Severity.ERROR,
    "A Service misses its objectives under load",
    promise="The Service meets its objectives under load",
    finds="Under the load test of `--url`, a Service misses its objective for p99 latency or errors. Without an "
    "objective it fails at a p99 above 1 s, or if more than 1 % of requests fail.",
    reason="At that request rate, users of the production Service would see the same delays and errors.",
    mend="Resolve the quoted errors, if any. For latency, raise resources.limits.cpu or add replicas.",
)
_WORKS_AT_ALL = Objective(GOOD_WITHIN_S * 1000)
"""Without an objective, what misses this fails. What meets it has not passed: it is a measurement."""
_FEWEST_ANSWERS = 100
_SATURATED = 0.7
_NO_OBJECTIVE = "For a verdict, set an objective in sim.toml: objectives = {%s = {p99_ms = 100, rate_per_s = 50}}."
_NOT_CHECKED: Details = {"origin": Origin.SIM, "beyond_fidelity": True}


def judge_fast(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects, rates, loads = Subjects(inventory), only(observations, ops.RATE), only(observations, ops.HTTP_LOAD)
    for rate in (each for each in rates if "same_as" not in each.detail):
        alike = [each.target for each in rates if each.detail.get("same_as") == rate.target]
        yield _server(rate, alike, subjects)
    for load in loads:
        yield _service(load, subjects)
    if not rates and not loads:
        message = "Nothing was measured: no server that sim can write to ran, and no --url was given."
        yield SLOW_SERVER.unknown("", message, **_NOT_CHECKED)


def _server(seen: Observation, alike: Sequence[str], subjects: Subjects) -> Result:
    """``alike`` have the same image, settings and limits. They were not measured, so they get no result."""
    subject, server, burst = seen.target, subjects.servers[seen.target], seen.detail
    details: Details = {"place": subjects.place(subject, *server.container.path, "resources")}
    if seen.outcome is Outcome.INDETERMINATE or server.store.ledger is None:
        return SLOW_SERVER.unknown(subject, f"Its rate was not checked: {burst['message']}.", **details | _NOT_CHECKED)
    if seen.outcome is not Outcome.OK:
        return SLOW_SERVER.unknown(subject, "It accepted no writes.", burst["message"], **details)
    details |= {"fidelity": Fidelity(burst["fidelity"]), "numbers": _numbers(burst)}
    what, how = server.store.ledger.operations, f"{burst['connections']} connections for {burst['duration_s']:.0f} s"
    evidence = [_limits(server)]
    if alike:
        evidence.append(f"not measured, with the same image, settings and limits: {subjects.names(alike)}")
    if burst["restarts"]:
        details["severity"] = Severity.ERROR
        return SLOW_SERVER.failed(subject, "It was restarted under the load.", how, *evidence, **details)
    if steady := burst.get("steady"):
        evidence[:0] = (steady["how"], f"in a burst of {how}: {_figures(burst, what)}")
        details["numbers"] = _numbers(steady) | {"burst_per_s": _numbers(burst)["rate_per_s"]}
        return _judged(SLOW_SERVER, subject, steady, what, evidence=evidence, details=details)
    evidence += _earlier(burst, what)
    if not burst["acknowledged"] or is_too_slow(burst):
        return _failed(SLOW_SERVER, subject, burst, what, evidence=[how, *evidence], details=details)
    details["mend"] = _NO_OBJECTIVE % subjects.name(subject)
    message = f"No objective; in a burst: {_figures(burst, what)}."
    return SLOW_SERVER.unknown(subject, message, how, *evidence, **details | _NOT_CHECKED)


def _limits(server: Server) -> str:
    limits = mapping(at(server.container.spec, "resources", "limits"))
    return f"limits: {', '.join(f'{name} {value}' for name, value in limits.items()) or 'none'}"


def _service(seen: Observation, subjects: Subjects) -> Result:
    subject, load = seen.target, seen.detail
    details: Details = {"place": subjects.place(subject)}
    if load.get("stand_in"):
        details["mend"] = FOR_A_STAND_IN
        return SLOW_SERVICE.unknown(subject, "No load was sent: a stand-in runs behind it.", **details)
    if seen.outcome is not Outcome.OK:
        return SLOW_SERVICE.unknown(subject, "The load test did not run.", load["message"], **details)
    details |= {"origin": Origin.IMAGES, "numbers": _numbers(load)}
    if load.get("objective") or _misses(load, _WORKS_AT_ALL):
        return _judged(SLOW_SERVICE, subject, load, "answers", evidence=[load["how"]], details=details)
    details["mend"] = _NO_OBJECTIVE % subjects.name(subject)
    message = f"No objective; measured: {_figures(load, 'answers')}."
    return SLOW_SERVICE.unknown(subject, message, load["how"], *_earlier(load, "answers"), **details | _NOT_CHECKED)


def _judged(
    rule: Rule, subject: str, load: Mapping[str, Any], what: str, *, evidence: Sequence[str], details: Details
) -> Result:
    objective = _objective_of(load)
    limits = f"99 % within {lasted(objective.p99_ms)}, at most {objective.error_share * 100:g} % failed"
    evidence = [
        *evidence,
        f"{'objective' if load.get('objective') else 'default threshold'}: {limits}",
        *_earlier(load, what),
    ]
    if _misses(load, objective):
        return _failed(rule, subject, load, what, evidence=evidence, details=details)
    good = load["acknowledged"]
    if good < _FEWEST_ANSWERS:
        return rule.unknown(subject, f"Only {good} {what}: too few to evaluate.", *evidence, **details)
    # Locust's users set their own pace.
    if load.get("offered_per_s", good / load["duration_s"]) < (objective.rate_per_s or 0):
        details["mend"] = "Send more load, with --workers or in the Locust file."
        message = f"{_figures(load, what)}, but its objective is for {objective.rate_per_s:g} a second."
        return rule.unknown(subject, message, *evidence, **details)
    return rule.passed(subject, f"{_figures(load, what)}.", *evidence, **details)


def _failed(
    rule: Rule, subject: str, load: Mapping[str, Any], what: str, *, evidence: Sequence[str], details: Details
) -> Result:
    """A busy machine can make a fast program look slow, but not a slow one fast."""
    message, evidence = f"{_figures(load, what)}.", [*evidence, *filter(None, [load["message"]])]
    if load["message"]:
        details = details | {"facts": Facts(quotes=(load["message"],))}
    if (shortage := shortage_in(load)) and load["acknowledged"]:
        return rule.unknown(subject, message, *evidence, shortage, **details | {"shortage": shortage})
    if load.get("cpu_share", 0) > _SATURATED and load["acknowledged"]:
        why = f"sim's load generator used {load['cpu_share']:.0%} of a core, and may itself have been too slow"
        return rule.unknown(subject, message, *evidence, why, **details | {"origin": Origin.SIM})
    return rule.failed(subject, message, *evidence, **details)


def is_too_slow(load: Mapping[str, Any]) -> bool:
    """Whether these figures of a burst, a steady rate or an HTTP load miss what is asked of them."""
    return _misses(load, _objective_of(load))


def _objective_of(load: Mapping[str, Any]) -> Objective:
    if load.get("objective"):
        return Objective(**load["objective"])
    # The response times of a burst are those of the queue that it has built.
    return replace(_WORKS_AT_ALL, p99_ms=math.inf) if "connections" in load else _WORKS_AT_ALL


def _earlier(load: Mapping[str, Any], what: str) -> list[str]:
    attempts = enumerate(load.get("earlier", ()), start=1)
    return [f"attempt {number}: {_figures(figures, what)}, but {shortage_in(figures)}" for number, figures in attempts]


def _misses(load: Mapping[str, Any], objective: Objective) -> bool:
    sent = load["acknowledged"] + load["failed"]
    return bool(load["p99_s"] * 1000 > objective.p99_ms or load["failed"] > objective.error_share * sent)


def _numbers(load: Mapping[str, Any]) -> dict[str, float]:
    per_s = load["acknowledged"] / load["duration_s"]
    return {"rate_per_s": round(per_s, 1), "p99_ms": round(load["p99_s"] * 1000, 1), "failed": float(load["failed"])}


def _figures(load: Mapping[str, Any], what: str) -> str:
    good, failed, within = load["acknowledged"], load["failed"], lasted(load["p99_s"] * 1000)
    text = f"{good / load['duration_s']:.0f} {what} a second, 99 % within {within}" if good else f"No {what}"
    return text + f"; {failed} of {good + failed} failed" * bool(failed)
