"""Compares documented with observed permissions and turns the difference into a verdict.

A table maps each :class:`AccessQuestion` to an :class:`Access`. The expected table comes from the document and the
permissions derived from it, the observed one from the servers' answers. A question without an answer makes the result
UNKNOWN. So does a control that was not observed both allowed and refused: then the probe has proven nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import TypeVar

from sim.checks import operations as ops
from sim.checks.findings import first_and_count
from sim.documented.checks.causes import absent
from sim.history import Observation, only
from sim.scenario import Evidence
from sim.topology.model import Topology
from sim.verdict import Verdict, failed, passed, unknown

_LINES = 200


class Access(StrEnum):
    LET_IN = "let in"
    REFUSED = "refused"
    SILENT = "no answer"
    UNCLEAR = "an inconclusive answer"


_WEIGHT = {Access.LET_IN: 3, Access.SILENT: 2, Access.UNCLEAR: 1, Access.REFUSED: 0}


@dataclass(frozen=True, slots=True, order=True)
class AccessQuestion:
    """Whether ``actor`` may do ``action`` to ``resource`` on ``server``."""

    actor: str
    action: str
    resource: str
    server: str

    def __str__(self) -> str:
        return f"{self.actor}: {self.action}{f' {self.resource}' if self.resource else ''} on {self.server}"


@dataclass(frozen=True, slots=True)
class ResponseCodes:
    """A protocol's response codes: those sent only after access was granted (even errors), and those that refuse it."""

    let_in: frozenset[str]
    refused: frozenset[str]

    def access(self, code: str) -> Access:
        if code in self.refused:
            return Access.REFUSED
        if code in self.let_in:
            return Access.LET_IN
        return Access.UNCLEAR if code else Access.SILENT


# 1094 no such session, 1126 no such library, 1133/1410 no such account, 1146 no such table, 1290/13 file not allowed,
# 1381 no binary log, 1396 account exists already: MySQL sends each of these only after it checked the privilege.
SQL = ResponseCodes(
    frozenset(
        {"0", "13", "1007", "1008", "1049", "1086", "1094", "1126", "1133", "1146", "1290", "1381", "1396", "1410"}
    ),
    frozenset({"1044", "1045", "1130", "1142", "1143", "1227", "1698"}),
)
# Not found, in use, precondition failed, not implemented, no route: RabbitMQ checks permissions before all of these.
AMQP = ResponseCodes(frozenset({"0", "312", "404", "405", "406", "540"}), frozenset({"403", "530"}))
RESP = ResponseCodes(frozenset({"0", "ERR", "WRONGTYPE"}), frozenset({"NOPERM", "NOAUTH", "WRONGPASS", "DISABLED"}))
HTTP = ResponseCodes(frozenset({"200", "404"}), frozenset({"401", "403"}))
S3 = ResponseCodes(frozenset({"200", "204", "206", "400", "404", "409"}), frozenset({"401", "403"}))

_Q = TypeVar("_Q")


def observed_table(observations: Iterable[Observation], codes: ResponseCodes) -> Mapping[AccessQuestion, Access]:
    """The observed results. If a question was asked twice, "let in" has priority, then the least conclusive answer."""
    table: dict[AccessQuestion, Access] = {}
    for observation in only(observations, ops.ATTEMPT):
        detail = observation.detail
        action, resource = str(detail.get("action", "")), str(detail.get("resource", ""))
        question = AccessQuestion(observation.actor, action, resource, observation.target)
        worse(table, question, codes.access(str(detail.get("code", ""))))
    return table


def worse(table: dict[_Q, Access], question: _Q, access: Access) -> None:
    """Adds a result to a table. If there is one already, "let in" has priority, then the least conclusive answer."""
    table[question] = max(table.get(question, access), access, key=_WEIGHT.__getitem__)


@dataclass(frozen=True, slots=True)
class AccessCheck:
    """Checks one table of permissions.

    ``expected`` computes the whole table; ``holds`` is the sentence for a PASS, after the number of questions.
    ``control``: the control's response codes, if they differ from the table's. ``added``: actions that the first
    version did not have; a history whose own table lacks them needs no answers to them. ``may_refuse``: the
    questions for which a refusal is as good as the expected answer.
    """

    expected: Callable[[Evidence], Mapping[AccessQuestion, Access]]
    codes: ResponseCodes
    holds: str
    control: ResponseCodes | None = None
    added: frozenset[str] = frozenset()
    may_refuse: Callable[[Evidence], Iterable[AccessQuestion]] = lambda _: ()

    def __call__(self, evidence: Evidence) -> Verdict:
        expected = _cached(self.expected, evidence)
        observed = observed_table(evidence.observations, self.codes)
        if left_out := absent(evidence.observations):
            expected = {one: access for one, access in expected.items() if one.server not in left_out}
        if self.added:
            expected = self._required(expected, observed, evidence.observations)
        if refused := [one for one in self.may_refuse(evidence) if observed.get(one) is Access.REFUSED]:
            expected = {**expected, **dict.fromkeys(refused, Access.REFUSED)}
        return compare(
            expected,
            observed,
            control_problems=find_control_problems(evidence.observations, self.control or self.codes),
            control=control_lines(evidence.observations),
            holds=f"all {len(expected)} attempts answered as documented: {self.holds}",
        )

    def _required(
        self,
        expected: Mapping[AccessQuestion, Access],
        observed: Mapping[AccessQuestion, Access],
        observations: Iterable[Observation],
    ) -> Mapping[AccessQuestion, Access]:
        tables = {
            (o.actor, o.target): {row[0] for row in o.detail.get("table", ())}
            for o in only(observations, ops.DOCUMENTED)
        }
        return {
            question: access
            for question, access in expected.items()
            if question.action not in self.added
            or question in observed
            or question.action in (tables.get((question.actor, question.server)) or self.added)
        }


_TABLES: dict[Callable[[Evidence], object], tuple[Topology, str, Mapping[AccessQuestion, Access]]] = {}


def _cached(
    expected: Callable[[Evidence], Mapping[AccessQuestion, Access]], evidence: Evidence
) -> Mapping[AccessQuestion, Access]:
    """Caches the expected table per document, because mutation tests ask for it hundreds of times."""
    known = _TABLES.get(expected)
    if known is None or known[0] is not evidence.topology or known[1] != evidence.environment:
        known = _TABLES[expected] = (evidence.topology, evidence.environment, expected(evidence))
    return known[2]


def compare(
    expected: Mapping[_Q, Access],
    observed: Mapping[_Q, Access],
    *,
    control_problems: Iterable[str],
    control: Iterable[str],
    holds: str,
    more_breaches: Iterable[str] = (),
) -> Verdict:
    """PASS when every question has its documented answer and the control showed that the probe detects both answers."""
    conclusive = {Access.LET_IN, Access.REFUSED}
    breaches = [
        f"{question}: documented {access}, {observed[question]}"
        for question, access in expected.items()
        if question in observed and observed[question] is not access and observed[question] in conclusive
    ]
    breaches += more_breaches
    doubts = [f"{question}: {access}" for question, access in observed.items() if access not in conclusive]
    doubts += [f"{question}: not probed" for question in expected if question not in observed]
    undocumented = [f"{question}: not in the document" for question in observed if question not in expected]
    control_problems = tuple(control_problems)
    numbers = {
        "edges_expected": float(len(expected)),
        "edges_answered": float(len(expected) - len(doubts)),
        "breaches": float(len(breaches)),
    }
    lines = (*control_problems, *breaches, *doubts, *undocumented)[:_LINES]
    if not expected:
        return unknown("the document gives nothing to compare with", *lines)
    if control_problems:
        return unknown(f"the control failed: {control_problems[0]}", *lines, numbers=numbers)
    if breaches:
        return failed(first_and_count(breaches), *lines, numbers=numbers)
    if doubts or undocumented:
        return unknown(first_and_count([*doubts, *undocumented]), *lines, numbers=numbers)
    return passed(holds, *control, numbers=numbers)


def find_control_problems(observations: Iterable[Observation], codes: ResponseCodes) -> list[str]:
    """Why the control does not prove that the probe works; empty when it does.

    The control's own resource must have been accessible while it was open and refused once it was closed.
    """
    seen = {
        str(o.detail.get("phase", "")): codes.access(str(o.detail.get("code", "")))
        for o in only(observations, ops.CANARY)
    }
    wanted = {"open": Access.LET_IN, "closed": Access.REFUSED}
    return [
        f"the {phase} canary was {seen[phase]}" if phase in seen else f"no {phase} canary was tried"
        for phase, access in wanted.items()
        if seen.get(phase) is not access
    ]


def control_lines(observations: Iterable[Observation]) -> tuple[str, ...]:
    return tuple(
        f"control: the canary on {o.target} answered {o.detail.get('code')} when {o.detail.get('phase')}"
        for o in only(observations, ops.CANARY)
    )


def controlled(judge: Callable[[Evidence], Verdict], codes: ResponseCodes) -> Callable[[Evidence], Verdict]:
    """Runs ``judge``, but returns UNKNOWN if the control does not prove that the probe works."""

    def decide(evidence: Evidence) -> Verdict:
        control_problems = find_control_problems(evidence.observations, codes)
        verdict = judge(evidence)
        if control_problems:
            return unknown(
                f"the control failed: {control_problems[0]}",
                *control_problems,
                *verdict.evidence,
                numbers=verdict.numbers,
            )
        lines = (*verdict.evidence, *control_lines(evidence.observations))
        return Verdict(verdict.status, verdict.reason, lines, verdict.numbers, verdict.beyond_fidelity)

    return decide
