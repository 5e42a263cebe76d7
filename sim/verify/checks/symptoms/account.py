"""Turns the symptoms that nothing explains into findings: one for each rule, workload and container."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from sim.facts import Facts
from sim.history import Observation
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity
from sim.servers.discovered.container import FieldPath
from sim.support.log_excerpts import error_lines
from sim.support.wording import counted, some
from sim.verdict import Status
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.starts.running import Running
from sim.verify.checks.subjects import container_named, end_of_log, last_error_line, log_lines
from sim.verify.checks.survives.copies import by_copy
from sim.verify.checks.symptoms.attribution import Attribution, ExplainingResults, Explanation
from sim.verify.checks.symptoms.requests import failed_requests
from sim.verify.checks.symptoms.rules import CRASHES, EXPLAINED, POD_FAILS, PROBE_FAILS, REQUESTS_FAIL, WARNING_PERSISTS
from sim.verify.events.copies import FIRST_COPY
from sim.verify.events.drills import TurnEnd
from sim.verify.events.event import copy_of
from sim.verify.events.symptoms import OOM_KILLED, QUIET_DURATION_S, Symptom, SymptomKind, WatchEnded

_RULES = {
    SymptomKind.EXIT: CRASHES,
    SymptomKind.PROBE_KILL: PROBE_FAILS,
    SymptomKind.PROBE_FAILURE: PROBE_FAILS,
    SymptomKind.UNREADY: PROBE_FAILS,
    SymptomKind.NOT_STARTED: POD_FAILS,
    SymptomKind.FAILED: POD_FAILS,
    SymptomKind.WARNING: WARNING_PERSISTS,
    SymptomKind.REQUEST: REQUESTS_FAIL,
}
_CRASH_LOOP = "CrashLoopBackOff"
_REPEATED = 3
_LASTING_S = 15.0
_EVENT_INTERVAL_S = 120.0
"""Kubernetes retries most things at least this often."""
_CHEAPER_PROBE = (
    "Make the probe cheaper, such as a tcpSocket, or raise its timeoutSeconds and the container's CPU limit."
)


@dataclass(frozen=True, slots=True)
class _Finding:
    """``shown`` is the symptom that it quotes. ``field`` leads from its container to what has to change."""

    shown: Symptom
    what: str
    severity: Severity
    fix: str = ""
    field: FieldPath = ()


def judge_symptoms(
    observations: Sequence[Observation], running: Running, results: Iterable[Result]
) -> Iterator[Result]:
    """Yields the findings, and then the account itself. ``results``: those of all other live checks."""
    ends = {end.copy: end for end in reversed(WatchEnded.all_in(observations))}
    if FIRST_COPY not in ends or not ends[FIRST_COPY].pods:
        yield EXPLAINED.unknown("", "No pod was watched.", **not_checked(NotChecked.NOTHING_TO_TEST))
        return
    findings = ExplainingResults(results, running)
    counts: Counter[Explanation] = Counter()
    worst: dict[tuple[str, str, str], Result] = {}
    for history in by_copy(observations):
        copy = copy_of(history[0])
        if copy in ends:
            for result in _judge_copy(history, ends[copy], running, findings, counts):
                worst[result.key] = min(worst.get(result.key, result), result, key=_gravest_first)
        elif TurnEnd.first_in(history):
            yield EXPLAINED.unknown("", f"The symptoms of copy {copy} were not recorded.", aspect=f"copy {copy}")
    yield from worst.values()
    shares = ", ".join(f"{counts[explanation]} to {explanation}" for explanation in Explanation if counts[explanation])
    pods = counted(sum(end.pods for end in ends.values()), "pod")
    watched = f"{pods} had {counted(counts.total(), 'symptom')} in {ends[FIRST_COPY].t_s:.0f} s"
    numbers = {explanation.name.lower(): counts[explanation] for explanation in Explanation}
    yield EXPLAINED.passed("", f"{watched}, which belong: {shares}." if shares else f"{watched}.", numbers=numbers)


def _judge_copy(
    history: Sequence[Observation],
    end: WatchEnded,
    running: Running,
    findings: ExplainingResults,
    counts: Counter[Explanation],
) -> Iterator[Result]:
    """Yields the findings of one copy, and adds its symptoms to ``counts``. A fault explains nothing on another."""
    if not end.is_ok:
        history = [observation for observation in history if observation.t_s <= end.t_s]
    attribution = Attribution(history, end, running, findings)
    symptoms = [*Symptom.all_in(history), *failed_requests(history, running.subjects.inventory)]
    left: dict[tuple[Rule, str, str], list[Symptom]] = defaultdict(list)
    for symptom, explanation in attribution.explain_all(sorted(symptoms, key=lambda symptom: symptom.t_s)):
        if explanation:
            counts[explanation] += 1
        else:
            left[_rule_of(symptom), symptom.target, _aspect_of(symptom)].append(symptom)
    judge = _Judge(end, running, attribution)
    for (rule, _, aspect), alike in left.items():
        if result := judge.result(rule, aspect, alike):
            counts[Explanation.FINDING] += len(alike)
            yield result


def _gravest_first(result: Result) -> tuple[int, bool]:
    return result.severity.rank, result.status is not Status.FAIL


def _rule_of(symptom: Symptom) -> Rule:
    keeps_exiting = symptom.kind is SymptomKind.UNREADY and symptom.reason in {_CRASH_LOOP, OOM_KILLED}
    return CRASHES if keeps_exiting else _RULES[symptom.kind]


def _aspect_of(symptom: Symptom) -> str:
    if symptom.kind is SymptomKind.WARNING:
        return symptom.reason
    return symptom.created or ("without a fault" if symptom.kind is SymptomKind.REQUEST else symptom.container)


@dataclass(frozen=True, slots=True)
class _Judge:
    end: WatchEnded
    running: Running
    attribution: Attribution

    def result(self, rule: Rule, aspect: str, symptoms: Sequence[Symptom]) -> Result | None:
        """Returns None for events that have not lasted, which are no symptoms."""
        weigh = {
            CRASHES: self._exits,
            PROBE_FAILS: self._probes,
            POD_FAILS: self._pods,
            WARNING_PERSISTS: self._warnings,
            REQUESTS_FAIL: self._requests,
        }
        finding = weigh[rule](symptoms)
        if finding is None:
            return None
        shown = finding.shown
        quotes = tuple(filter(None, (shown.message, *end_of_log(shown.log))))
        details: Details = {
            "aspect": aspect,
            "place": self.running.subjects.place(shown.target, *self._field(finding)),
            "severity": finding.severity,
            "fix": finding.fix or rule.fix,
            "numbers": {"symptoms": len(symptoms), "first_s": round(symptoms[0].t_s, 1)},
            "facts": Facts(reason=shown.reason, quotes=quotes, container=shown.container, probe=shown.probe),
        }
        if start := self.running.starts.get(shown.target):
            details["fidelity"] = start.fidelity
        evidence = list(self._evidence(shown))
        if finding.severity.is_error and (doubt := self.running.doubts.about_symptom(shown)):
            return rule.unknown(
                shown.target, f"{finding.what}, but {doubt}.", *evidence, **details | {"fix": doubt.fix}
            )
        return rule.failed(shown.target, f"{finding.what}.", *evidence, **details)

    def _field(self, finding: _Finding) -> FieldPath:
        shown = finding.shown
        workload = self.running.subjects.workloads.get(shown.target)
        container = container_named(workload, shown.container) if workload and not shown.created else None
        return (*container.path, *finding.field) if container else ()

    def _evidence(self, shown: Symptom) -> Iterator[str]:
        when = f"{shown.name}, {shown.t_s:.0f} s into the run"
        yield f"{when}: {shown.message}" if shown.message else when
        yield from (
            log_lines(shown.log) if shown.kind in {SymptomKind.EXIT, SymptomKind.FAILED} else last_error_line(shown.log)
        )
        if shown.timeout_s:
            yield f"other work on this machine delayed the run by {self.attribution.lost_s(shown):.0f} s at that time"

    def _exits(self, symptoms: Sequence[Symptom]) -> _Finding:
        exits = [symptom for symptom in symptoms if symptom.kind is SymptomKind.EXIT]
        whose = f"Its container {symptoms[0].container}"
        if symptoms[0].created:
            whose = f"The container {symptoms[0].container} of {symptoms[0].created}"
        kills = [symptom for symptom in exits if symptom.reason == OOM_KILLED]
        unprovoked = [kill for kill in kills if not self.attribution.faults_of_needs_at(kill)]
        crashes = [symptom for symptom in exits if symptom.exit_code and symptom.reason != OOM_KILLED]
        limit = ("resources", "limits", "memory")
        if unprovoked:
            what = f"{whose} was OOMKilled after {unprovoked[0].ran_s:.0f} s{_how_often(kills)}"
            return _Finding(
                unprovoked[0], what, Severity.ERROR, "Raise resources.limits.memory, or bound what grows.", limit
            )
        if crashes:
            shown = max(crashes, key=lambda crash: (bool(error_lines(crash.log)), bool(crash.log)))
            what = f"{whose} crashed with exit code {shown.exit_code} after {shown.ran_s:.0f} s{_how_often(crashes)}"
            return _Finding(shown, what, Severity.ERROR)
        if not exits or (kills and any(symptom.lasts for symptom in symptoms)):
            stays_down = any(symptom.lasts for symptom in symptoms)
            return _Finding(
                symptoms[-1], f"{whose} keeps restarting", Severity.ERROR if stays_down else Severity.WARNING
            )
        if kills:
            away = self.running.subjects.names(self.attribution.faults_of_needs_at(kills[0]))
            fix = "Bound what it holds in memory while that is away, or raise resources.limits.memory."
            return _Finding(kills[0], f"{whose} was OOMKilled while {away} was disrupted", Severity.WARNING, fix, limit)
        is_looping = sum(not symptom.has_started for symptom in exits) >= _REPEATED
        what = f"{whose} ended with exit code 0 after {exits[0].ran_s:.0f} s{_how_often(exits)}"
        is_felt = not self.attribution.with_consequences.isdisjoint(exits)
        if is_felt:
            what += ", and its clients failed meanwhile"
        fix = "If it should keep running, correct its command: the kubelet restarts it only after a back-off."
        return _Finding(exits[0], what, Severity.WARNING if is_looping or is_felt else Severity.NOTE, fix)

    def _probes(self, symptoms: Sequence[Symptom]) -> _Finding | None:
        kills = [symptom for symptom in symptoms if symptom.kind is SymptomKind.PROBE_KILL]
        unready = [symptom for symptom in symptoms if symptom.kind is SymptomKind.UNREADY]
        errors = [kill for kill in kills if not kill.timeout_s] + [symptom for symptom in unready if symptom.lasts]
        if not kills and not unready and len(symptoms) < _REPEATED:
            return None
        shown = (errors or kills or unready or symptoms)[0]
        probe = shown.probe or "readinessProbe"
        what = f"Its {probe} {'timed out' if shown.timeout_s else 'failed'} without a fault"
        if shown.kind is SymptomKind.PROBE_KILL:
            what += f", and restarted {shown.container}{_how_often(kills)}"
        elif shown.lasts:
            what += f", and the pod was still not Ready after {shown.duration_s:.0f} s"
        elif unready:
            longest_s = max(symptom.duration_s for symptom in unready)
            what += f", and the pod was not Ready for up to {longest_s:.0f} s{_how_often(unready)}"
        else:
            what += _how_often(symptoms)
        fix = _CHEAPER_PROBE if shown.timeout_s else ""
        return _Finding(shown, what, Severity.ERROR if errors else Severity.WARNING, fix, (probe,))

    def _pods(self, symptoms: Sequence[Symptom]) -> _Finding:
        def is_final(symptom: Symptom) -> bool:
            may_have_been_retried = symptom.created in self.end.succeeded and symptom.created.startswith("Pod ")
            return symptom.lasts or (symptom.is_definite and not may_have_been_retried)

        shown = max(symptoms, key=lambda symptom: (is_final(symptom), symptom.is_definite, bool(symptom.log)))
        which = "Its pod"
        if shown.created:
            which = "It" if shown.created == shown.target else f"{shown.created}, which it creates,"
        how = "fails" if shown.kind is SymptomKind.FAILED else "does not start"
        reason = "" if shown.reason == _CRASH_LOOP else f" ({shown.reason})"
        return _Finding(shown, f"{which} {how}{reason}", Severity.ERROR if is_final(shown) else Severity.WARNING)

    def _warnings(self, symptoms: Sequence[Symptom]) -> _Finding | None:
        latest = symptoms[-1]
        of_object = [symptom for symptom in symptoms if symptom.name == latest.name]
        lasted_s = latest.t_s - of_object[0].t_s
        if lasted_s < _LASTING_S or self.end.t_s - latest.t_s > _EVENT_INTERVAL_S:
            return None
        return _Finding(latest, f"Kubernetes kept reporting {latest.reason} for {lasted_s:.0f} s", Severity.WARNING)

    def _requests(self, symptoms: Sequence[Symptom]) -> _Finding:
        """They last if they go on to the end. Prompt failures also do if they began before all faults, and recur."""
        if never_again := next((symptom for symptom in symptoms if symptom.lasts), None):
            what = f"After the drills, when all pods were back, every write of {never_again.name} still failed"
            fix = "It worked on its first pods: check what those kept only in memory or outside their volumes."
            return _Finding(never_again, what, Severity.ERROR, fix)
        goes_on = self.end.t_s - symptoms[-1].ended_s < QUIET_DURATION_S
        prompt = [symptom for symptom in symptoms if not symptom.timeout_s]
        is_chronic = (
            _have_lasted(prompt)
            and self.attribution.is_before_all_faults(prompt[0])
            and not self.attribution.is_before_all_faults(prompt[-1])
        )
        lasts = (goes_on and _have_lasted(symptoms)) or is_chronic
        names = some(list(dict.fromkeys(symptom.name for symptom in symptoms)))
        what = f"{counted(len(symptoms), 'request')} failed while nothing was disrupted ({names})"
        if lasts:
            return _Finding(symptoms[-1], f"{what}, and they kept failing", Severity.ERROR)
        fix = "If it had only just started or reconnected, have it retry, and be Ready only once it can answer."
        return _Finding(symptoms[0], what, Severity.WARNING, fix)


def _have_lasted(symptoms: Sequence[Symptom]) -> bool:
    return len(symptoms) >= _REPEATED and symptoms[-1].t_s - symptoms[0].t_s >= _LASTING_S


def _how_often(symptoms: Sequence[Symptom]) -> str:
    pods = counted(len({symptom.name for symptom in symptoms}), "pod")
    return f" ({len(symptoms)} times, in {pods})" if len(symptoms) > 1 else ""
