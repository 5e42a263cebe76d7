"""Step 3: whether each workload became Ready, and whether a server has crashed on its way there."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.facts import Facts
from sim.manifests.discover.model import Workload
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.container import FieldPath
from sim.support.wording import counted, listed
from sim.verify.checks import rule_names
from sim.verify.checks.contention import shortage_behind
from sim.verify.checks.doubts.failure import Failure
from sim.verify.checks.doubts.on_own_cluster import Doubts, failed_on_guesses
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import (
    ONLY_A_STAND_IN,
    Subjects,
    container_named,
    end_of_log,
    log_lines,
    not_ready_evidence,
    not_ready_facts,
)
from sim.verify.events.common import NotReady
from sim.verify.events.start import Crash, Start

NOT_STARTED = Rule(
    rule_names.NOT_STARTED,
    Step.STARTS,
    Severity.ERROR,
    "A workload does not start",
    promise="Workloads start",
    finds="After the manifests are applied, a workload lacks Ready pods or a Job does not complete. The finding has "
    "Kubernetes' reason, such as CrashLoopBackOff, OOMKilled or FailedMount, with the event or the last log lines, "
    "and the fix for that reason.",
    reason="A first installation, or a recovery into a new cluster, fails in the same way. On an existing cluster "
    "the rollout stalls.",
    fix="Check the container's command, env and readinessProbe against the quoted event or log.",
)
CRASHED_FIRST = Rule(
    "server-crashed-at-start",
    Step.STARTS,
    Severity.WARNING,
    "A server crashes once before it starts",
    finds="A database or another recognised server exits with an error, or is OOMKilled, before it becomes Ready.",
    reason="If an init script fails, the restarted server finds a data directory and skips initialisation. It is "
    "then Ready without the rest of its tables and users.",
    fix="Correct the init script or setting in the quoted log; after exit code 137, raise resources.limits.memory.",
)
MISSPELT_HOST = Rule(
    "host-misspelt",
    Step.STARTS,
    Severity.ERROR,
    "A host outside the cluster may be misspelt",
    finds="Two servers outside the cluster have host names that differ by one letter, or by two that are swapped. sim "
    "supplies only the one that is named more often. The result is UNKNOWN.",
    reason="A server under the wrong name would let the workload pass, and in your cluster that name does not resolve.",
    fix="Correct the host name. If both hosts exist, list this one under supply.servers in sim.toml.",
    can_fail=False,
)
RESTARTED = Rule(
    "server-restarted",
    Step.STARTS,
    Severity.WARNING,
    "A server crashed before this run",
    finds="With `--context`: a server's pod has a crashed container in its status. The crash may be of any age, so "
    "the finding gives its time.",
    reason="The cause, often a memory limit, is probably still there, and each crash interrupts all of the server's "
    "clients.",
    fix="Read `kubectl logs --previous` for the quoted crash; after OOMKilled, raise resources.limits.memory.",
)


class _Explanation(NamedTuple):
    """What a reason of Kubernetes means, the field of the container or pod that it is about, and how to fix it."""

    meaning: str
    fix: str
    field: FieldPath = ()


_EXPLANATIONS = {
    "CreateContainerConfigError": _Explanation(
        "cannot be configured",
        "Add the Secret, ConfigMap or key that its env refers to, or correct its securityContext.",
        field=("env",),
    ),
    "CrashLoopBackOff": _Explanation(
        "crashes", "Its process exits: check its command, env and mounted files against the quoted log."
    ),
    "OOMKilled": _Explanation(
        "runs out of memory", "Raise resources.limits.memory.", field=("resources", "limits", "memory")
    ),
    "Unhealthy": _Explanation(
        "fails its probe",
        "Correct the probe's port and path, or add a startupProbe that allows more time.",
        field=("readinessProbe",),
    ),
    "NotListening": _Explanation(
        "does not listen", "Listen on 0.0.0.0 at the containerPort, or correct that port.", field=("ports",)
    ),
    "FailedMount": _Explanation(
        "cannot mount a volume", "Add the Secret or ConfigMap that the volume refers to.", field=("volumes",)
    ),
    "FailedAttachVolume": _Explanation(
        "waits for a volume", "Use a StatefulSet with volumeClaimTemplates.", field=("volumes",)
    ),
    "Unschedulable": _Explanation(
        "is unschedulable", "Add the PVC that it uses, or relax its affinity or resources.requests."
    ),
    "FailedCreate": _Explanation(
        "cannot create pods", "Add the ServiceAccount, or meet the quota or Pod Security level, in the quoted event."
    ),
    "DeadlineExceeded": _Explanation("exceeds its deadline", "Raise activeDeadlineSeconds, or find why it hangs."),
    "BackoffLimitExceeded": _Explanation(
        "fails", "Its pods exit with an error: check the Job's command and env against the quoted log."
    ),
}
_FOR_ANY_OTHER_REASON = _Explanation("does not become Ready", NOT_STARTED.fix)


def judge_workloads(starts: Sequence[Start], subjects: Subjects, *, shared: bool) -> Iterator[Result]:
    doubts = Doubts({start.target: start for start in starts}, subjects, is_shared=shared)
    on_guesses = failed_on_guesses(starts, subjects.inventory)
    for start in starts:
        if start.withheld_hosts:
            yield _host_withheld(start, subjects)
        if start.cause is None:
            yield _started(start, subjects)
        elif start.target in on_guesses:
            yield _failed_on_guesses(start, start.cause, subjects, doubts)
        else:
            yield _judge_not_started(start, start.cause, subjects, doubts)
        if start.crash is not None:
            yield _crashed(start, start.crash, subjects, shared=shared)


def _started(start: Start, subjects: Subjects) -> Result:
    subject = start.target
    workload = subjects.workloads[subject]
    details: Details = {"place": subjects.place(subject), "fidelity": start.fidelity}
    if start.stand_ins:
        message = "Its pod starts, with a stand-in for its image: the real application was not tested."
        if start.own_program:
            message = f"It starts, but a stand-in ran for {listed(start.stand_ins)} in its pod: that was not tested."
        return NOT_STARTED.unknown(subject, message, **details | ONLY_A_STAND_IN)
    message = "Completed" if workload.runs_to_completion else f"{counted(start.wanted, 'pod')} Ready"
    if start.after_s is not None:
        message += f" after {start.after_s:.0f} s"
        details["numbers"] = {"ready_s": start.after_s}
    if start.restarts:
        message += f", with {counted(start.restarts, 'restart')}"
    return NOT_STARTED.passed(subject, f"{message}.", **details)


def _host_withheld(start: Start, subjects: Subjects) -> Result:
    return MISSPELT_HOST.unknown(
        start.target,
        f"{listed(start.withheld_hosts)} nearly names a host that other workloads or variables use, so sim has "
        "supplied no server for it.",
        place=subjects.place(start.target),
        fix=MISSPELT_HOST.fix,
    )


def _failed_on_guesses(start: Start, cause: NotReady, subjects: Subjects, doubts: Doubts) -> Result:
    meaning = _EXPLANATIONS.get(cause.reason, _FOR_ANY_OTHER_REASON).meaning
    why = doubts.about_guesses(Failure.of_start(start.target, cause)) or "a workload that it needs did too"
    details: Details = {
        "place": subjects.place(start.target),
        "fidelity": start.fidelity,
        "fix": "Complete the drafted lines for sim.toml, and add them to that file.",
    }
    message = f"It {meaning} here ({cause.reason}), but {why}."
    return NOT_STARTED.unknown(
        start.target, message, *not_ready_evidence(cause), **details | not_checked(NotChecked.REPORTED_ELSEWHERE)
    )


def _crashed(start: Start, crash: Crash, subjects: Subjects, *, shared: bool) -> Result:
    """The finding for a server's crash. In the user's cluster it may be of any age: a pod keeps its last for life."""
    rule = RESTARTED if shared else CRASHED_FIRST
    when = f"at {crash.ended_at}, and was restarted" if shared else "before it became Ready"
    return rule.failed(
        start.target,
        f"It ended with exit code {crash.exit_code} {when}.",
        *log_lines(crash.log)[-2:],
        place=subjects.place(start.target, *subjects.servers[start.target].container.path),
        fidelity=start.fidelity,
        facts=Facts(quotes=end_of_log(crash.log)[-2:]),
    )


def _judge_not_started(start: Start, cause: NotReady, subjects: Subjects, doubts: Doubts) -> Result:
    subject = start.target
    workload = subjects.workloads[subject]
    explanation = _EXPLANATIONS.get(cause.reason, _FOR_ANY_OTHER_REASON)
    details: Details = {
        "place": subjects.place(subject, *_field_to_change(workload, cause, explanation)),
        "fidelity": start.fidelity,
        "fix": explanation.fix,
        "facts": not_ready_facts(cause),
    }
    if missing := start.operators_object:
        message = f"It needs {missing}, which an operator would create. This cluster does not have that operator."
        details["fix"] = "--context, on a cluster that has it."
        return NOT_STARTED.unknown(
            subject, message, cause.message, **details | not_checked(NotChecked.REPORTED_ELSEWHERE)
        )
    evidence = not_ready_evidence(cause)
    if host := cause.accepted_host:
        details["fix"] = f"Give its probes httpHeaders: [{{name: Host, value: {host}}}]."
        message = f"It rejects its probe, and accepts the same request with Host: {host}."
        return NOT_STARTED.failed(subject, message, *evidence, **details)
    why = cause.doubt or ("" if doubts.is_shared else shortage_behind(cause))
    if not why and (doubt := doubts.about(Failure.of_start(subject, cause))):
        why, details["fix"] = doubt.why, doubt.fix
    if why:
        details["shortage"] = shortage_behind(cause)
        message = f"It {explanation.meaning} here ({cause.reason}), but {why}."
        return NOT_STARTED.unknown(subject, message, *evidence, **details)
    return NOT_STARTED.failed(subject, f"It {explanation.meaning} ({cause.reason}).", *evidence, **details)


def _field_to_change(workload: Workload, cause: NotReady, explanation: _Explanation) -> FieldPath:
    container = container_named(workload, cause.container)
    parent = container.path if container else workload.path
    if "Liveness probe" in cause.message:
        return *parent, "livenessProbe"
    if "Startup probe" in cause.message:
        return *parent, "startupProbe"
    return *parent, *explanation.field
