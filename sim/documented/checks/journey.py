"""User journeys as data: the requests to send step by step, and the expected response to each.

A step can save parts of its response under a name (``{order_id}``). Later steps use them, and the check reads them from
the history. Saved secrets (tokens, signed URLs) are never written to the history: the check needs none.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings, first_and_count, may_have_timed_out
from sim.documented.checks.intents import is_required
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.verdict import Verdict, failed, passed, unknown

PROBLEM = "application/problem+json"
ANONYMOUS = ""
ANY: Any = object()
"""The field must be present, with any value."""

_NAME = re.compile(r"\{([a-z_]+)\}")
_ONLY_NAME = re.compile(r"\{([a-z_]+)\}\Z")
_CLIENT_ERROR, _SERVER_ERROR = 400, 500
_FAILED, _INCONCLUSIVE, _PASSED = "wrong", "open", "right"


@dataclass(frozen=True, slots=True)
class Contains:
    """A list that contains ``entry``, and possibly others."""

    entry: Any

    def accepts(self, here: Any, memory: Mapping[str, Any]) -> bool:
        return isinstance(here, list) and filled(self.entry, memory) in here


@dataclass(frozen=True, slots=True)
class SumsTo:
    """A list of numbers with the sum ``total``."""

    total: int

    def accepts(self, here: Any, _memory: Mapping[str, Any]) -> bool:
        return isinstance(here, list) and all(isinstance(n, int) for n in here) and sum(here) == self.total


@dataclass(frozen=True, slots=True)
class AtMost:
    bound: float

    def accepts(self, here: Any, _memory: Mapping[str, Any]) -> bool:
        return isinstance(here, int | float) and here <= self.bound


@dataclass(frozen=True, slots=True)
class JourneyStep:
    """One request and its expected response.

    ``who`` is an actor's name, empty for an anonymous client. ``{name}`` in ``path``, ``body`` and ``shows`` stands for
    a value that an earlier step saved. ``keeps`` and ``hides`` map names to places in the response (``items.0.name``,
    ``items.#`` for the length); hidden values stay out of the history. ``shows`` maps places to expected values.
    ``within_s``: repeat the request for up to that long until the response is as expected. ``follows``: ``path`` is a
    URL that the platform returned, and ``content`` is sent there unchanged. ``added``: the first version of the journey
    did not have this step.
    """

    name: str
    method: str
    path: str
    status: int
    who: str = ANONYMOUS
    body: Any = None
    shows: Mapping[str, Any] = field(default_factory=dict)
    keeps: Mapping[str, str] = field(default_factory=dict)
    hides: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    token: str = ""
    within_s: float = 0.0
    follows: bool = False
    content: bytes | None = None
    content_type: str = ""
    added: bool = False


def filled(value: Any, memory: Mapping[str, Any]) -> Any:
    """``value`` with each ``{name}`` replaced by the saved value. Raises KeyError for an unknown name."""
    if isinstance(value, str):
        whole = _ONLY_NAME.match(value)
        if whole:
            return memory[whole[1]]
        return _NAME.sub(lambda match: str(memory[match[1]]), value)
    if isinstance(value, Mapping):
        return {key: filled(entry, memory) for key, entry in value.items()}
    if isinstance(value, list | tuple):
        return [filled(entry, memory) for entry in value]
    return value


def found(document: Any, place: str) -> Any:
    """The value at ``place`` in a JSON document, or None; ``*`` collects the value from each entry of a list."""
    here = document
    for position, part in enumerate(parts := place.split(".")):
        if part == "#":
            return len(here) if isinstance(here, list | dict) else None
        if part == "*":
            rest = ".".join(parts[position + 1 :])
            return [found(entry, rest) if rest else entry for entry in here] if isinstance(here, list) else None
        if isinstance(here, list) and part.isdigit() and int(part) < len(here):
            here = here[int(part)]
        elif isinstance(here, Mapping):
            here = here.get(part)
        else:
            return None
    return here


def differences(step: JourneyStep, seen: Mapping[str, Any], memory: Mapping[str, Any]) -> list[str]:
    """Each place where the response differs from the expected values."""
    lines: list[str] = []
    for place, wanted in step.shows.items():
        here = seen.get(place)
        if wanted is ANY:
            if here is None:
                lines.append(f"{place} is missing")
        elif isinstance(wanted, Contains | SumsTo | AtMost):
            if not wanted.accepts(here, memory):
                lines.append(f"{place} is {_brief(here)}, not {wanted}")
        elif (due := filled(wanted, memory)) != here:
            lines.append(f"{place} is {_brief(here)}, not {_brief(due)}")
    return lines


def judge_journey(
    steps: Sequence[JourneyStep], holds: str, unnamed: Mapping[str, Any] | None = None
) -> Callable[[Evidence], Verdict]:
    """PASS when every step got its expected response.

    ``unnamed``: values that the first version used without recording them in the history, as later versions do.
    """
    added = frozenset(step.name for step in steps if step.added)

    def judge(evidence: Evidence) -> Verdict:
        answers: dict[str, Observation] = {str(o.detail.get("name")): o for o in only(evidence.observations, ops.STEP)}
        memory = {name: value for o in only(evidence.observations, ops.NAMES) for name, value in o.detail.items()}
        if memory:
            memory = {**(unnamed or {}), **memory}
        required = [
            step for step in steps if step.name in answers or is_required(step.name, added, evidence.observations)
        ]
        findings, follows_a_delay = Findings.of(evidence), False
        failures, inconclusive, successes = findings.failures, findings.inconclusive, list[str]()
        places = {_FAILED: failures, _INCONCLUSIVE: inconclusive, _PASSED: successes}
        for step in required:
            answer = answers.get(step.name)
            if answer is None:
                inconclusive.append(f"{step.name}: not tried")
                continue
            memory |= answer.detail.get("kept", {})
            place, line = _check(step, answer, memory)
            line = f"{step.name}: {line}"
            if place != _PASSED and not follows_a_delay and _is_excused(step, answer, line, findings):
                follows_a_delay = True  # the later steps build on this one
            elif place == _FAILED and follows_a_delay:
                inconclusive.append(line)
            else:
                places[place].append(line)
        numbers = {"steps": float(len(required)), "as_they_must_be": float(len(successes))}
        latencies_s = [float(o.detail["latency_s"]) for o in answers.values() if o.detail.get("latency_s")]
        if latencies_s:
            numbers["slowest_ms"] = round(1000 * max(latencies_s), 1)
        lines = (*failures, *inconclusive)
        if failures:
            return failed(first_and_count(failures), *lines, numbers=numbers)
        if inconclusive or not successes:
            return unknown(first_and_count(inconclusive or ["no step"]), *lines, numbers=numbers)
        return passed(f"{len(successes)} steps: {holds}", *successes, numbers=numbers)

    return judge


def _is_excused(step: JourneyStep, answer: Observation, line: str, findings: Findings) -> bool:
    """Whether a step timed out, or waited in vain for an effect, while something outside the run kept it waiting."""
    waited_s = step.within_s + answer.detail.get("latency_s", 0.0)
    awaits_an_effect = bool(step.within_s) and answer.detail.get("status", 0) < _SERVER_ERROR
    may_be_late = awaits_an_effect or may_have_timed_out(answer)
    wait_s = answer.t_s - waited_s, answer.t_s
    return may_be_late and not findings.outlasts_contention(*wait_s) and findings.excuse(line, *wait_s)


def _check(step: JourneyStep, answer: Observation, memory: Mapping[str, Any]) -> tuple[str, str]:
    """The result of one step, with its explanation."""
    status, detail = int(answer.detail.get("status", 0)), answer.detail
    if status == 0:
        return _INCONCLUSIVE, f"no answer: {detail.get('message', '')}"
    if status != step.status:
        return _FAILED, f"{status}, not {step.status}: {detail.get('said', '')}"
    try:
        lines = differences(step, detail.get("seen", {}), memory)
    except KeyError as missing:
        return _INCONCLUSIVE, f"no earlier step saved {missing}"
    if status >= _CLIENT_ERROR and not step.follows and detail.get("content_type") != PROBLEM:
        lines.append(f"the content type is {detail.get('content_type') or 'nothing'}, not {PROBLEM}")
    return (_FAILED, "; ".join(lines)) if lines else (_PASSED, str(status))


def _brief(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False, sort_keys=True, default=str)
    return text if len(text) <= 120 else f"{text[:119]}…"
