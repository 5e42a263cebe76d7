"""Compares what each server answered with what the document says about it.

``ask`` records a server's answer; a :class:`Fact` compares it, server by server, with a table computed from the
document. A server that was not asked or did not answer makes the result UNKNOWN; one that the document does not have
makes it FAIL.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from sim.checks.findings import Findings, first_and_count
from sim.documented.checks.causes import absent
from sim.errors import Refused, SimError
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence, ScenarioContext
from sim.support.waiting import poll
from sim.verdict import Status, Verdict, worst

_POLL_S = 0.05
_LINE_LENGTH = 160
_has_given_up = ContextVar("has_given_up", default=False)
"""Whether :func:`until` has met its deadline within this thread's current question, whose answer may then be late."""

Judge = Callable[[Evidence], Verdict]
Problem = Callable[[Any, Any], str]
"""(observed, documented) → what is wrong; empty when they match."""


class Inconclusive(str):
    """A problem that makes the result UNKNOWN instead of FAIL."""

    __slots__ = ()


def ask(context: ScenarioContext, op: str, target: str, question: Callable[[], Any], **detail: Any) -> Any:
    """Sends one question to a server and records the answer as ``value``. Returns the answer, or None.

    A refusal is an answer: FAILED with its code. No answer is recorded as UNSURE, with the error message.
    """
    began_s = context.clock.now_s()
    _has_given_up.set(False)
    try:
        answer = question()
    except Refused as refusal:
        context.record(op, target, Outcome.FAILED, code=refusal.code, message=str(refusal), **detail)
        return None
    except SimError as error:
        context.record(op, target, Outcome.INDETERMINATE, message=str(error), **detail)
        return None
    if _has_given_up.get():
        detail["gave_up_after_s"] = round(context.clock.now_s() - began_s, 3)
    context.record(op, target, Outcome.OK, value=as_json(answer), **detail)
    return answer


def as_json(value: Any) -> Any:
    """The value as it will be read back from a history file."""
    return json.loads(json.dumps(value, default=_plain))


def _plain(value: Any) -> Any:
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {member.name: getattr(value, member.name) for member in dataclasses.fields(value)}
    if isinstance(value, bytes):
        return value.decode("utf-8", "replace")
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, set | frozenset):
        return sorted(value)
    raise TypeError(f"{type(value).__name__} is not a JSON value")


@dataclass(frozen=True, slots=True)
class Fact:
    """Compares the answers to one operation with the document, target by target.

    ``expected`` gives target → documented value; ``problem`` compares; ``holds`` is the sentence for a PASS, about all
    targets. ``excused`` may return the reason why the image that ran cannot show this fact.
    """

    op: str
    section: str
    expected: Callable[[Evidence], Mapping[str, Any]]
    problem: Problem
    holds: str
    excused: Callable[[Evidence, Any, Any], str] | None = None

    def __call__(self, evidence: Evidence) -> Verdict:
        left_out = absent(evidence.observations)
        expected = {target: value for target, value in self.expected(evidence).items() if target not in left_out}
        if not expected:
            return Verdict(Status.UNKNOWN, f"the document gives nothing to compare {self.op} with")
        findings = _Findings(contention=evidence.contention)
        asked: dict[str, list[Observation]] = {}
        for observation in only(evidence.observations, self.op):
            asked.setdefault(observation.target, []).append(observation)
        for target, documented in expected.items():
            if target not in asked:
                findings.inconclusive.append(f"{target}: {self.op} was not observed")
            for observation in asked.get(target, ()):
                self._check(evidence, observation, documented, findings)
        findings.failures.extend(
            f"{target}: not in the document (section {self.section})" for target in asked if target not in expected
        )
        return findings.conclude(f"{len(expected)} of {len(expected)}: {self.holds}")

    def _check(self, evidence: Evidence, observation: Observation, documented: Any, findings: _Findings) -> None:
        target, detail = observation.target, observation.detail
        if observation.outcome is Outcome.INDETERMINATE:
            findings.inconclusive.append(f"{target}: no answer to {self.op}: {detail.get('message', '')}")
            return
        if observation.outcome is Outcome.FAILED:
            findings.failures.append(f"{target}: {self.op} was refused: {detail.get('message', '')}")
            return
        if "value" not in detail:
            findings.inconclusive.append(f"{target}: {self.op} holds no answer")
            return
        observed = detail["value"]
        problem = self.problem(observed, documented)
        if not problem:
            findings.as_documented.append(f"{target}: {self.op}: {_brief(observed)}")
            return
        excuse = self.excused(evidence, observed, documented) if self.excused else ""
        sentence = f"{target}: {problem} (section {self.section})"
        if excuse:
            findings.beyond.append(f"{sentence}: {excuse}")
        elif isinstance(problem, Inconclusive):
            findings.inconclusive.append(sentence)
        elif "gave_up_after_s" in detail:
            findings.persists(sentence, observation.t_s - detail["gave_up_after_s"], observation.t_s)
        else:
            findings.failures.append(sentence)


@dataclass(slots=True)
class _Findings(Findings):
    """With the sentences about what cannot be shown with these images, and what is as documented."""

    beyond: list[str] = field(default_factory=list)
    as_documented: list[str] = field(default_factory=list)

    def conclude(self, holds: str) -> Verdict:
        lines = (*self.failures, *self.inconclusive, *self.beyond)
        numbers = {"as_documented": float(len(self.as_documented)), "otherwise": float(len(lines))}
        if not lines:
            return Verdict(
                Status.PASS, holds, tuple(self.as_documented), {"as_documented": float(len(self.as_documented))}
            )
        status = Status.FAIL if self.failures else Status.UNKNOWN
        only_beyond = not self.failures and not self.inconclusive
        return Verdict(status, first_and_count(lines), lines, numbers, beyond_fidelity=only_beyond)


def combine(*verdicts: Verdict) -> Verdict:
    """The worst status decides; the evidence and numbers of all are kept."""
    status = worst(v.status for v in verdicts)
    decisive = [v for v in verdicts if v.status is status]
    reason = "; ".join(v.reason for v in (decisive if status is Status.PASS else decisive[:1]))
    lines = tuple(line for v in verdicts for line in v.evidence)
    numbers = {name: number for v in verdicts for name, number in v.numbers.items()}
    beyond = status is Status.UNKNOWN and all(v.beyond_fidelity for v in decisive)
    data_fault = any(v.data_fault for v in decisive)
    return Verdict(status, reason, lines, numbers, beyond_fidelity=beyond, data_fault=data_fault)


def every(*judges: Judge) -> Judge:
    """Combines checks. The worst status decides; the evidence of all is kept."""

    def judge(evidence: Evidence) -> Verdict:
        verdicts = [one(evidence) for one in judges]
        as_documented = sum(v.numbers.get("as_documented", 0.0) for v in verdicts)
        return dataclasses.replace(combine(*verdicts), numbers={"as_documented": as_documented})

    return judge


def until(
    context: ScenarioContext, read: Callable[[], Any], satisfied: Callable[[Any], bool], deadline_s: float
) -> Any:
    """Reads repeatedly until ``satisfied`` or until ``deadline_s`` has passed. Returns the last answer either way."""
    answer = poll(read, context.clock, deadline_s=deadline_s, satisfied=satisfied, poll_s=_POLL_S)
    if not satisfied(answer):
        _has_given_up.set(True)
    return answer


def observe_state(context: ScenarioContext, server: str) -> None:
    """Records the container's state, which distinguishes a stopped server from one that only failed to answer."""

    def state() -> dict[str, Any]:
        seen = context.control.state(server)
        return {"state": seen.state, "exit_code": seen.exit_code, "oom_killed": seen.oom_killed}

    ask(context, "engine-state", server, state)


def running(section: str, expected: Callable[[Evidence], Mapping[str, Any]]) -> Fact:
    """Checks that the container of each expected server runs."""

    def problem(observed: Any, documented: Any) -> str:
        if observed["state"] == documented:
            return ""
        killed = " and was OOMKilled" if observed["oom_killed"] else ""
        return f"its container is {observed['state']} (exit code {observed['exit_code']}){killed}"

    return Fact("engine-state", section, expected, problem, "the container runs")


def same(observed: Any, documented: Any) -> bool:
    """Whether two values are equal; ``"60"``, ``60`` and ``60.0`` are the same number."""
    if isinstance(observed, list | tuple) and isinstance(documented, list | tuple):
        return len(observed) == len(documented) and all(map(same, observed, documented))
    try:
        return float(observed) == float(documented)
    except (TypeError, ValueError):
        return bool(observed == documented)


def equals(what: str) -> Problem:
    """The whole answer must equal the documented value."""

    def problem(observed: Any, documented: Any) -> str:
        return "" if same(observed, documented) else f"{what} is {shown(observed)}, documented {shown(documented)}"

    return problem


def setting(name: str) -> Problem:
    """One key of the answer must have the documented value."""

    def problem(observed: Any, documented: Any) -> str:
        if name not in observed:
            return f"it has no setting {name}, documented {shown(documented)}"
        return equals(name)(observed[name], documented)

    return problem


def exactly(what: str) -> Problem:
    """The answer must be a list of exactly the documented members, in any order."""

    def problem(observed: Any, documented: Any) -> str:
        missing = sorted(set(documented) - set(observed))
        foreign = sorted(set(observed) - set(documented))
        parts = [f"{what} lack {', '.join(missing)}"] if missing else []
        return "; ".join([*parts, *([f"{what} have {', '.join(foreign)}, not documented"] if foreign else [])])

    return problem


def at_least(what: str) -> Problem:
    """The answer must be a list that contains every documented member."""

    def problem(observed: Any, documented: Any) -> str:
        missing = sorted(set(documented) - set(observed))
        return f"{what} lack {', '.join(missing)}" if missing else ""

    return problem


def accepted(observed: Any, _documented: Any) -> str:
    """The server must have accepted the client."""
    return "" if observed["accepted"] else f"refused ({observed['code']}: {observed['message']}), documented accepted"


def refused(observed: Any, documented: Any) -> str:
    """The server must have refused the client with one of the documented codes; another code has another cause."""
    if observed["accepted"]:
        return "accepted, documented refused"
    if observed["code"] not in documented:
        said = f"{observed['code']}: {observed['message']}"
        return Inconclusive(f"refused, but for another reason ({said}) than {' or '.join(documented)}")
    return ""


def _brief(value: Any) -> str:
    """The value, shortened to one line of a report."""
    text = json.dumps(value, ensure_ascii=False, sort_keys=True)
    return text if len(text) <= _LINE_LENGTH else f"{text[: _LINE_LENGTH - 1]}…"


def shown(value: Any) -> str:
    """The value as text for a sentence."""
    if isinstance(value, list | tuple):
        return ", ".join(map(shown, value)) or "nothing"
    if isinstance(value, float):
        return f"{value:g}"
    return "nothing" if value in {None, ""} else str(value)
