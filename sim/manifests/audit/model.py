"""The rules and the findings of an audit."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from sim import result
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.remark import Remark
from sim.result import Result, Severity, Step

__all__ = ["Audit", "AuditRule", "Remark", "Severity"]


class AuditRule(result.Rule):
    """A rule without ``check`` gets its findings from reading the manifests, or from an API server.

    ``check`` is no field, so a result that is stored does not have it.
    """

    __slots__ = ("check",)
    check: Callable[[Audited], Iterable[Remark]] | None

    def __init__(  # noqa: PLR0917 - a rule's definition reads as a row
        self,
        name: str,
        severity: Severity,
        title: str,
        reason: str,
        fix: str,
        check: Callable[[Audited], Iterable[Remark]] | None = None,
        finds: str = "",
    ) -> None:
        super().__init__(name, Step.ACCEPTED, severity, title, fix, reason=reason, finds=finds)
        object.__setattr__(self, "check", check)


@dataclass(frozen=True, slots=True)
class Audit:
    """The result of an audit.

    ``kinds`` counts the objects. ``server`` is the version of the API server, if one was asked.
    A rule is either in ``judged``, or in ``not_checked`` with the reason. Only one in ``judged`` has findings.
    Their files are relative to ``base`` if they are below it. ``unavailable``: what is deployed, but could not be read.
    A whole step 1 also has ``undecided`` results, which make it UNKNOWN, and ``accepted`` ones.
    """

    root: Path
    base: Path
    kinds: Mapping[str, int]
    judged: Sequence[result.Rule]
    findings: Sequence[Result]
    notes: Sequence[str]
    not_checked: Mapping[result.Rule, str] = field(default_factory=dict)
    server: str = ""
    unavailable: Sequence[Result] = ()
    undecided: Sequence[Result] = ()
    accepted: Sequence[Result] = ()

    @property
    def objects(self) -> int:
        return sum(self.kinds.values())

    def count(self, severity: Severity) -> int:
        return sum(finding.severity is severity for finding in self.findings)
