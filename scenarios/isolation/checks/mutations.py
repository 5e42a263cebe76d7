"""Mutation tests for the access checks: each mutant loosens one permission, and some check must detect it.

A mutant's observations are those of the checks that ran again while it was active, wrapped: ``detail`` has the
``mutant``, the ``check``, and the ``op`` and ``detail`` that the check recorded. The control runs every check without a
mutant, before the first and after the last. It must pass, or else a FAIL in between would prove nothing; it also shows
that every loosened permission was restored.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum

from sim.checks import operations as ops
from sim.documented.checks.intents import is_required
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.verdict import Status, Verdict, failed, passed, unknown

BEFORE, AFTER = "before any mutant", "after the last mutant"


# Recorded once, in the control run, but needed to judge every mutant: the canary and the pods.
_CARRIED = frozenset({ops.CANARY, ops.PODS})


class MutantStatus(StrEnum):
    KILLED = "noticed"
    SURVIVED = "not noticed"
    OPEN = "not shown"


@dataclass(frozen=True, slots=True)
class Mutations:
    """Runs the checks on each mutant's observations.

    ``checks`` maps a scenario's name to its check; ``added`` names the checks that the first version did not have.
    """

    checks: Mapping[str, Callable[[Evidence], Verdict]]
    added: frozenset[str] = frozenset()

    def __call__(self, evidence: Evidence) -> Verdict:
        seen = by_mutant(evidence.observations)
        control_problems = [
            line for phase in (BEFORE, AFTER) for line in self._control_problems(evidence, phase, seen.get(phase, {}))
        ]
        controls = {
            check: [o for o in observations if o.op in _CARRIED] for check, observations in seen.get(BEFORE, {}).items()
        }
        statuses: dict[str, MutantStatus] = {}
        operators: dict[str, str] = {}
        noticed: dict[str, str] = {}
        for mutant_record in only(evidence.observations, ops.MUTANT):
            name = str(mutant_record.detail.get("name", ""))
            operators[name] = str(mutant_record.detail.get("operator", ""))
            statuses[name], noticed[name] = self._status(evidence, mutant_record, seen.get(name, {}), controls)
        equivalent = [
            str(name) for o in only(evidence.observations, ops.EQUIVALENT) for name in o.detail.get("names", ())
        ]
        return _verdict(statuses, operators, noticed, control_problems, equivalent)

    def _control_problems(self, evidence: Evidence, phase: str, seen: Mapping[str, list[Observation]]) -> list[str]:
        """Why the run without a mutant cannot serve as a control."""
        lines = []
        for check, judge in self.checks.items():
            if check not in seen and not is_required(check, self.added, evidence.observations):
                continue
            verdict = judge(replace(evidence, observations=tuple(seen.get(check, ()))))
            if verdict.status is not Status.PASS:
                lines.append(f"{check} {phase}: {verdict.status}: {verdict.reason}")
        return lines

    def _status(
        self,
        evidence: Evidence,
        mutant_record: Observation,
        seen: Mapping[str, list[Observation]],
        controls: Mapping[str, list[Observation]],
    ) -> tuple[MutantStatus, str]:
        """The mutant's status, with the check that detected it or the reason why the result is inconclusive."""
        if mutant_record.outcome is not Outcome.OK:
            return MutantStatus.OPEN, str(mutant_record.detail.get("message", ""))
        verdicts = {
            check: self.checks[check](replace(evidence, observations=(*controls.get(check, ()), *observations)))
            for check, observations in seen.items()
            if check in self.checks
        }
        for check, verdict in verdicts.items():
            if verdict.status is Status.FAIL:
                return MutantStatus.KILLED, f"{check}: {verdict.reason}"
        silent = [o for observations in seen.values() for o in observations if o.outcome is Outcome.INDETERMINATE]
        if silent or not verdicts:
            return MutantStatus.OPEN, f"no answer from {silent[0].target}" if silent else "no check was run again"
        return MutantStatus.SURVIVED, ", ".join(verdicts)


def by_mutant(observations: Iterable[Observation]) -> Mapping[str, dict[str, list[Observation]]]:
    """Mutant, or phase of the control → check → its observations, unwrapped."""
    found: dict[str, dict[str, list[Observation]]] = {}
    for o in only(observations, ops.SEEN):
        inner = replace(o, op=str(o.detail.get("op", "")), detail=dict(o.detail.get("detail", {})))
        checks = found.setdefault(str(o.detail.get("mutant", "")), {})
        checks.setdefault(str(o.detail.get("check", "")), []).append(inner)
    return found


def _verdict(
    statuses: Mapping[str, MutantStatus],
    operators: Mapping[str, str],
    noticed: Mapping[str, str],
    control_problems: list[str],
    equivalent: list[str],
) -> Verdict:
    total, tally = len(statuses), Counter(statuses.values())
    score = 100.0 * tally[MutantStatus.KILLED] / total if total else 0.0
    numbers = {
        "mutants": float(total),
        "noticed": float(tally[MutantStatus.KILLED]),
        "survivors": float(tally[MutantStatus.SURVIVED]),
        "score_percent": round(score, 2),
        **({"equivalent": float(len(equivalent))} if equivalent else {}),
    }
    survivors = [
        f"{name}: {noticed[name]} ran again and did not fail"
        for name in statuses
        if statuses[name] is MutantStatus.SURVIVED
    ]
    doubts = [f"{name}: inconclusive: {noticed[name]}" for name in statuses if statuses[name] is MutantStatus.OPEN]
    lines = (*control_problems, *survivors, *doubts)
    if not statuses:
        return unknown("no mutant was tried", *lines, numbers=numbers)
    if control_problems:
        return unknown(f"the control failed: {control_problems[0]}", *lines, numbers=numbers)
    if survivors:
        return failed(f"{len(survivors)} of {total} mutants were not detected: {survivors[0]}", *lines, numbers=numbers)
    if doubts:
        return unknown(f"{len(doubts)} of {total} mutants were inconclusive: {doubts[0]}", *lines, numbers=numbers)
    kinds = Counter(operators.values())
    return passed(
        f"all {total} mutants were detected: score 100 %",
        *(f"{kind}: {count} of {count} detected" for kind, count in sorted(kinds.items())),
        *(f"equivalent mutant, not counted: {name}" for name in equivalent),
        numbers=numbers,
    )
