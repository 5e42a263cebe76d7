"""The rules and the findings of an audit."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING

from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.objects import ObjectId

if TYPE_CHECKING:
    from sim.manifests.audit.audited import Audited


class Severity(StrEnum):
    ERROR = "error"
    """It will not work, or an API server refuses it."""
    WARNING = "warning"
    """It works until something happens, or depends on something that is not in these manifests."""


@dataclass(frozen=True, slots=True)
class Remark:
    """``path`` leads to the field. ``doubtful`` makes it a warning even if its rule finds errors."""

    subject: ObjectId
    message: str
    path: FieldPath = ()
    doubtful: bool = False


@dataclass(frozen=True, slots=True)
class Rule:
    """``title`` says what is wrong, ``reason`` what follows from that, ``mend`` what to change.

    A rule without ``check`` gets its findings from reading the manifests, or from an API server.
    """

    name: str
    severity: Severity = field(compare=False)
    title: str = field(compare=False)
    reason: str = field(compare=False, repr=False)
    mend: str = field(compare=False, repr=False)
    check: Callable[[Audited], Iterable[Remark]] | None = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Finding:
    """``rule`` has this finding's severity. ``file`` is relative to the audit's ``base`` if it is below it.

    ``subject`` is the text of ``object``; a file that cannot be read has neither.
    """

    rule: Rule
    subject: str
    message: str
    file: str
    line: int
    object: ObjectId | None = None


@dataclass(frozen=True, slots=True)
class Audit:
    """``kinds`` counts the objects. ``server`` is the version of the API server, if one was asked.

    A rule is either in ``judged``, or in ``not_checked`` with the reason. Only one in ``judged`` has findings.
    """

    root: Path
    base: Path
    kinds: Mapping[str, int]
    judged: Sequence[Rule]
    findings: Sequence[Finding]
    notes: Sequence[str]
    not_checked: Mapping[Rule, str] = field(default_factory=dict)
    server: str = ""

    @property
    def objects(self) -> int:
        return sum(self.kinds.values())

    def count(self, severity: Severity) -> int:
        return sum(finding.rule.severity is severity for finding in self.findings)
