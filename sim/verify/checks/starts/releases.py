"""Step 3: whether Helm installs each release."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.verify.checks.contention import doubt_of
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import Subjects, not_ready_evidence
from sim.verify.events.start import ApplyRejected, HelmEnded, Start

NOT_INSTALLED = Rule(
    "helm-install-fails",
    Step.STARTS,
    Severity.ERROR,
    "Helm cannot install a release",
    promise="Helm installs each release",
    finds="`helm install` fails, although the objects start when sim applies them itself. It is a warning if a "
    "post-install hook only gave up before its servers were Ready.",
    reason="A new environment, or a recovery on a new cluster, stops at that release.",
    fix="Correct the template or the field in Helm's quoted error.",
)
_FIX_BY_PHASE = {
    "pre": "Make what the hook needs a hook with a lower weight, or run it afterwards or as an init container.",
    "post": "Let the hook wait for its servers, or install with --wait.",
    "": "With --wait, no workload may need a post-install hook to become Ready.",
}
_FOR_HELM_3 = " If your pipeline has Helm 3, give the release helm_version = 3 in sim.toml."


def judge_installations(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    failed = {start.target for start in Start.all_in(observations) if not start.is_ok}
    failed |= {rejection.target for rejection in ApplyRejected.all_in(observations) if not rejection.no_operator}
    for ended in HelmEnded.all_in(observations):
        if ended.is_ok or not is_explained(ended, failed):
            yield judge_helm(ended, NOT_INSTALLED, subjects)


def is_explained(ended: HelmEnded, failed: Collection[str]) -> bool:
    """Whether what has stopped Helm also fails without it, and so has its own result."""
    suspects = [ended.target] if ended.awaited else ended.objects
    return any(suspect in failed for suspect in suspects)


def judge_helm(ended: HelmEnded, rule: Rule, subjects: Subjects) -> Result:
    subject, command = ended.target, f"helm {ended.command} {ended.release}"
    details: Details = {"place": subjects.place(subject), "aspect": f"release {ended.release}"}
    if ended.is_ok:
        return rule.passed(subject, f"{command} succeeded.", **details)
    if ended.failed_earlier:
        message = f"{command} has failed on this kept cluster, and cannot be repeated over its objects."
        return rule.unknown(subject, message, **details | {"fix": "Verify it on a new cluster.", "origin": Origin.SIM})
    evidence = [*filter(None, [ended.message]), *(not_ready_evidence(ended.cause) if ended.cause else ())]
    if why := _why_not_the_charts_fault(ended):
        message = f"{command} failed, but {why}. sim applied the objects itself."
        return rule.unknown(subject, message, *evidence, **details | not_checked(NotChecked.OTHER_NODES))
    details["facts"] = Facts(reason=ended.cause.reason if ended.cause else "", quotes=tuple(evidence))
    if not ended.awaited:
        is_of_helm_4 = "server-side apply" in ended.message  # Helm's words
        details["fix"] = NOT_INSTALLED.fix + (_FOR_HELM_3 if is_of_helm_4 else "")
        return rule.failed(subject, f"{command} fails.", *evidence, **details | {"severity": Severity.ERROR})
    phase = ended.hook.partition("-")[0]
    message = f"{command} stops at this {ended.hook + ' hook' if ended.hook else 'workload'}."
    details |= {"fix": _FIX_BY_PHASE[phase], "severity": Severity.WARNING if phase == "post" else Severity.ERROR}
    if ended.cause and (doubt := doubt_of(ended.cause)):
        return rule.unknown(subject, message, *evidence, doubt, **details)
    return rule.failed(subject, message, *evidence, **details)


def _why_not_the_charts_fault(ended: HelmEnded) -> str:
    if ended.outcome is Outcome.INDETERMINATE:
        return "it may wait for something that sim's cluster lacks"
    if ended.command == "install" and not ended.has_rendered:
        return "its templates may need the version, the APIs or the objects of your cluster"
    if ended.hook.startswith("post-") and ended.restarts_in_place:
        return "sim's nodes restart a container sooner than yours, which uses up its attempts"
    return ""
