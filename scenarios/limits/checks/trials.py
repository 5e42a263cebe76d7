"""Checks that servers start and work within an environment's documented CPU and memory limits.

Operation ``limited``, one per trial: ``environment``, ``kind``, the limits, the container's ``state`` and whether it
was ``oom_killed``, ``ready_s`` until it served (none: never), how many requests it was ``asked`` and ``answered`` after
that, and the share of scheduler periods in which it was throttled.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.known_contradiction import as_known_contradiction
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.topology.model import EnvironmentName
from sim.topology.plan.model import ServerKind
from sim.verdict import Verdict

ANSWERED_SHARE = 0.9
"""The share of requests that a server must answer once it serves; a few failures are tolerated."""
THROTTLED_SHARE = 0.25
_MIB = 2**20


@dataclass(frozen=True, slots=True)
class Known:
    """A contradiction in the document, by its id: the limits of this environment get a server OOM-killed."""

    contradiction: str
    environment: EnvironmentName


def judge_limits(kinds: Sequence[ServerKind], known: Known | None = None) -> Callable[[Evidence], Verdict]:
    """FAIL when a server was OOM-killed, never served, or stopped serving; UNKNOWN when one was not tried.

    If only the ``known`` failure occurred, the FAIL is marked as the document's contradiction.
    """

    def judge(evidence: Evidence) -> Verdict:
        findings = Findings.of(evidence)
        environments = tuple(evidence.topology.environments)
        tried = {
            (str(o.detail.get("kind")), str(o.detail.get("environment"))): (o.target, o.detail)
            for o in only(evidence.observations, ops.LIMITED)
            if o.outcome is Outcome.OK
        }
        for kind in kinds:
            for environment in environments:
                found = tried.get((kind, environment))
                if found is None:
                    findings.inconclusive.append(
                        f"{kind} under {environment}'s limits: not tried{_injection_failure(evidence, kind)}"
                    )
                else:
                    _check(kind, environment, found, findings)
        verdict = findings.verdict(lambda _: _pass_reason(kinds, environments))
        if known is None or not _only_known_failure(known, findings, tried):
            return verdict
        return as_known_contradiction(verdict, evidence.topology, known.contradiction)

    return judge


def _only_known_failure(
    known: Known, findings: Findings, tried: Mapping[tuple[str, str], tuple[str, Mapping[str, Any]]]
) -> bool:
    """Whether the document's known contradiction is the only problem."""
    killed = [detail for (_, environment), (_, detail) in tried.items() if environment == known.environment]
    oom_kills = sum(bool(detail.get("oom_killed")) for detail in killed)
    return not findings.inconclusive and len(findings.failures) == oom_kills


def _injection_failure(evidence: Evidence, kind: str) -> str:
    failed = [
        str(o.detail.get("evidence", ""))
        for o in only(evidence.observations, ops.FAULT)
        if o.outcome is Outcome.FAILED and o.detail.get("phase") == "inject"
    ]
    return f" ({failed[0][:120]})" if failed and kind else ""


def _check(kind: str, environment: str, found: tuple[str, Mapping[str, Any]], findings: Findings) -> None:
    server, detail = found
    limits = f"{int(detail.get('limit_bytes', 0)) // _MIB}Mi and {1000 * float(detail.get('limit_cores', 0)):.0f}m"
    who = f"{server} under {environment}'s {limits}"
    ready_s, asked, answered = detail.get("ready_s"), int(detail.get("asked", 0)), int(detail.get("answered", 0))
    throttled = float(detail.get("throttled_share", 0.0))
    key = f"{kind.replace('-', '_')}_{environment}"
    findings.numbers[f"{key}_throttled_percent"] = round(100 * throttled, 1)
    if ready_s is not None:
        findings.numbers[f"{key}_ready_s"] = float(ready_s)
    if detail.get("oom_killed"):
        findings.failures.append(f"{who}: OOMKilled")
    elif detail.get("state") != "running":
        findings.failures.append(f"{who}: exited with code {detail.get('exit_code')}")
    elif ready_s is None:
        findings.late(f"{who}: was not ready in time, throttled in {100 * throttled:.0f} % of the periods")
    elif not asked:
        findings.inconclusive.append(f"{who}: became ready, but no request was sent")
    elif answered < ANSWERED_SHARE * asked:
        findings.late(f"{who}: answered {answered} of {asked} requests once it was ready")
    else:
        held = f", throttled in {100 * throttled:.0f} % of the periods" if throttled >= THROTTLED_SHARE else ""
        memory = int(detail.get("memory_bytes", 0)) // _MIB
        holding = f", using {memory} MiB" if memory else ""
        findings.notes.append(f"{who}: served after {float(ready_s):.1f} s{holding}{held}")


def _pass_reason(kinds: Sequence[str], environments: Sequence[str]) -> str:
    return f"{' and '.join(kinds)}: started and served under the limits of {', '.join(environments)}"
