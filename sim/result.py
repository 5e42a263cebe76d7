"""What ``sim verify`` and ``sim audit`` find: every rule gives results of this one shape. The audit is step 1."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import TypedDict, Unpack

from sim.facts import NO_FACTS, Facts
from sim.not_checked import NotChecked
from sim.verdict import Fidelity, Status


class Step(StrEnum):
    """In the order in which they run. The value is the name on the command line."""

    ACCEPTED = "accepted"
    DOCUMENTED = "documented"
    STARTS = "starts"
    ISOLATED = "isolated"
    SURVIVES = "survives"
    FAST = "fast"

    @property
    def number(self) -> int:
        return list(Step).index(self) + 1

    @property
    def question(self) -> str:
        return ("Accepted?", "As documented?", "Starts?", "Isolated?", "Survives?", "Fast enough?")[self.number - 1]


LIVE_STEPS = (Step.STARTS, Step.ISOLATED, Step.SURVIVES, Step.FAST)
"""The steps that need a cluster. Each writes its part of the history under its own name."""


def has_live_step(steps: Iterable[Step]) -> bool:
    """Whether one of the steps needs a cluster."""
    return any(step in LIVE_STEPS for step in steps)


class Severity(StrEnum):
    """How bad a failure is, worst first."""

    CRITICAL = "critical"
    """Data is lost, or open to those who must not have it."""
    ERROR = "error"
    """It does not work, or breaks what the topology promises."""
    WARNING = "warning"
    """It works until something happens. Fails the command only with ``--strict``."""
    NOTE = "note"
    """It is true, but expected, such as a demo value or a Secret from outside. Never fails the command."""

    @property
    def is_error(self) -> bool:
        """Whether it fails the command even without ``--strict``."""
        return self in {Severity.CRITICAL, Severity.ERROR}

    @property
    def rank(self) -> int:
        return list(Severity).index(self)


class Origin(StrEnum):
    """Whose result it is: what would have to change for another outcome."""

    MANIFESTS = "your manifests"
    IMAGES = "your images"
    TOPOLOGY = "the topology"
    SIM_SETTING = "a setting that sim chose"
    STAND_IN = "a stand-in"
    SIM = "sim itself"


@dataclass(frozen=True, slots=True, order=True)
class Place:
    """Where something is written. ``line`` is 0 for a whole file.

    One line of a chart may render many fields. So there it also has the ``rendered`` object, and the field's ``path``.
    """

    file: str
    line: int
    rendered: str = field(default="", compare=False, repr=False)
    path: tuple[str | int, ...] = field(default=(), compare=False, repr=False)

    def __str__(self) -> str:
        return f"{self.file}:{self.line}" if self.line else self.file


NOWHERE = Place("", 0)


@dataclass(frozen=True, slots=True)
class ChartValue:
    """A value of a Helm chart, by its dotted name. ``file``: the user's values file. ``set_to`` is for a switch."""

    name: str
    purpose: str
    """Such as "for replicas"."""
    file: str = ""
    set_to: bool | None = None


class Details(TypedDict, total=False):
    """The optional fields of a result."""

    aspect: str
    place: Place
    fix: str
    severity: Severity
    origin: Origin
    fidelity: Fidelity
    numbers: Mapping[str, float]
    not_checked: NotChecked | None
    entry: str
    documented: str
    found: str
    extent: Mapping[str, float]
    shortage: str
    facts: Facts


@dataclass(frozen=True, slots=True)
class Rule:
    """One thing that sim checks, with the texts that reports and ``sim docs RULE`` print. It creates its results."""

    name: str
    step: Step
    severity: Severity
    title: str
    """What is wrong when it fails."""
    fix: str = ""
    """What to change, unless a result knows better."""
    promise: str = ""
    """What holds when it passes."""
    reason: str = ""
    """Why a failure matters in production."""
    finds: str = ""
    """Exactly when it fails."""
    can_fail: bool = True
    """False for a rule that only measures, or says that something is not known."""

    def failed(self, subject: object, message: str, *evidence: str, **details: Unpack[Details]) -> Result:
        return self._result(Status.FAIL, subject, message, evidence, {"fix": self.fix, **details})

    def passed(self, subject: object, message: str, *evidence: str, **details: Unpack[Details]) -> Result:
        return self._result(Status.PASS, subject, message, evidence, details)

    def unknown(self, subject: object, message: str, *evidence: str, **details: Unpack[Details]) -> Result:
        return self._result(Status.UNKNOWN, subject, message, evidence, details)

    def _result(
        self, status: Status, subject: object, message: str, evidence: tuple[str, ...], details: Details
    ) -> Result:
        complete: Details = {"severity": self.severity, **details}
        return Result(self, status, str(subject), message, evidence, **complete)


@dataclass(frozen=True, slots=True)
class Result:
    """One rule's outcome for one subject. ``message``, ``evidence`` and ``fix`` are for people: no code parses them."""

    rule: Rule
    status: Status
    subject: str
    """What was checked, usually an object. Empty for a result about the whole deployment."""
    message: str
    evidence: tuple[str, ...] = ()
    aspect: str = ""
    """Tells apart the results of one rule for one subject, and is the same in every run."""
    place: Place = NOWHERE
    fix: str = ""
    severity: Severity = Severity.ERROR
    origin: Origin = Origin.MANIFESTS
    fidelity: Fidelity = Fidelity.DOCUMENTED
    numbers: Mapping[str, float] = field(default_factory=dict)
    not_checked: NotChecked | None = None
    """Why an UNKNOWN does not count for the verdict."""
    documented: str = ""
    """For a difference from the topology: what the topology says."""
    found: str = ""
    """For a difference from the topology: what the manifests say."""
    extent: Mapping[str, float] = field(default_factory=dict)
    """How far each part of a failure is from right, where that is exact. It got worse if one of these numbers grew."""
    accepted: str = ""
    """The reason for which the user has accepted a failure or an UNKNOWN."""
    units: tuple[str, ...] = ()
    """The units that it is about, where a folder has several."""
    carried_from: str = ""
    """With ``--since``, the earlier run that has measured it."""
    same_as: str = ""
    """The workload of the same shape that was drilled in place of the subject."""
    shortage: str = ""
    """The resource that something outside the run took away, where that has left a time undecided."""
    facts: Facts = NO_FACTS
    """What it is about, in fields that programs can read."""
    entry: str = ""
    """The source, workload, journey or objective that it leaves without evidence."""
    chart_values: tuple[ChartValue, ...] = field(default=(), compare=False)
    """Those with which its ``fix`` is made."""

    @property
    def key(self) -> tuple[str, str, str]:
        """What identifies a result from one run to the next."""
        return self.rule.name, self.subject, self.aspect

    @property
    def is_undecided(self) -> bool:
        """Whether it is an UNKNOWN that counts for the verdict."""
        return self.status is Status.UNKNOWN and not (self.not_checked or self.accepted)

    @property
    def needs_chart_values(self) -> bool:
        """Whether it is an error or a warning about something that a chart has rendered."""
        return self.status is Status.FAIL and self.severity is not Severity.NOTE and bool(self.place.rendered)

    @property
    def was_measured(self) -> bool:
        """Whether it was observed on a cluster, and not inferred from the manifests."""
        return self.rule.step in LIVE_STEPS and not self.facts.predicted


@dataclass(frozen=True, slots=True)
class StepRun:
    """The results of one step, and how long it took."""

    step: Step
    results: tuple[Result, ...]
    duration_s: float = 0.0


def all_results(runs: Iterable[StepRun]) -> list[Result]:
    """The results of these steps in one list, in their order."""
    results: list[Result] = []
    for run in runs:
        results += run.results
    return results


def measured(predicted: Rule) -> Rule:
    """Moves a rule of step 1 to step 5, for a drill that measures it. That result replaces the predicted one."""
    return replace(predicted, step=Step.SURVIVES)


def unfinished(step: Step) -> Rule:
    """The rule of the UNKNOWN with which a step ends early. What such a step does not report may still be so."""
    return Rule(
        f"{step}-unfinished",
        step,
        Severity.ERROR,
        "The step did not finish",
        finds="The step ended early: the cluster did not start, a limit or Ctrl-C stopped the run, or sim raised an "
        "error. The result is UNKNOWN, and its message gives the reason.",
        reason="The remaining checks of the step did not run, so the absence of findings proves nothing.",
        fix="Run sim doctor if the engine or the cluster failed; with --context, raise --time-limit if it expired.",
        can_fail=False,
    )


@dataclass(frozen=True, slots=True)
class Replacement:
    """Something ran in place of what the manifests name: ``used`` for ``wanted``, usually images."""

    subject: str
    wanted: str
    used: str
    fidelity: Fidelity
    reason: str = ""
