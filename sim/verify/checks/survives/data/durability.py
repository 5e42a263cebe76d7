"""Step 5, for a recognised server: whether it kept every write that it had acknowledged."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.checks.findings import Findings
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome
from sim.manifests.audit.scaling_advice import diverging_fix
from sim.manifests.audit.storage_advice import DECLARED_CACHE, persistence_fix
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import is_declared_cache
from sim.manifests.read.values import entries
from sim.not_checked import NotChecked
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.container import FieldPath
from sim.verify.checks.contention import doubt_of
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.subjects import ONLY_A_STAND_IN, Subjects, log_lines
from sim.verify.checks.survives.drill_runs import DrillRun, by_workload, drills_in
from sim.verify.events.common import NotReady
from sim.verify.events.drills import DrillSubject
from sim.verify.events.servers import LedgerOpened, Primary, Rejoined, Settings, WriteShared

WRITES_LOST = Rule(
    "writes-lost",
    Step.SURVIVES,
    Severity.CRITICAL,
    "Acknowledged writes are lost",
    promise="Acknowledged writes survive the drills that ran",
    finds="A write that a server acknowledged is missing or unreadable after a drill. For Redis, which is often "
    "only a cache, it is a warning unless it holds a job queue. Where a drill would destroy data in your cluster, "
    "the loss is predicted from the server's settings and volumes instead.",
    reason="The application has already told its user that the order or message is saved. Ordinary events such as a "
    "node drain or a rollout then lose it.",
    fix="Put the data directory on a PVC, sync each write before it is acknowledged, and replicate it before a "
    "failover.",
)
NOT_SHARED = Rule(
    "replicas-diverge",
    Step.SURVIVES,
    Severity.ERROR,
    "A server's pods do not share their data",
    finds="Without any fault, one pod of a server lacks a write that another of its pods acknowledged.",
    reason="The pods are independent servers behind one Service, so what a client reads depends on the pod that it "
    "happens to reach.",
    fix="Dump each pod's data. Then set replicas to 1, or configure replication or clustering between the pods.",
)
_IF_ONLY_A_CACHE = "Accept this finding if it is only a cache."
_OF_THE_SERVER = frozenset({"CrashLoopBackOff", "Unhealthy", "NotListening", "NotReady", "NotAnswering"})
"""The reasons for which a pod is not Ready although its server's process has started."""
_NUMBERS = ("acknowledged", "lost", "rpo_ms", "rto_ms")


class _Remedy(NamedTuple):
    """The change that keeps a server's writes, the field to make it in, and why they were lost."""

    fix: str
    field: FieldPath
    problem: Problem | None = None


def judge_ledger(
    workload: DrillSubject, history: Sequence[Observation], drills: Sequence[DrillRun], subjects: Subjects
) -> Iterator[Result]:
    """Yields what each drill did to the server's test writes, or one result that says why that is not known."""
    server = subjects.servers[workload.target]
    details: Details = {"place": subjects.place(workload.target), "fidelity": workload.fidelity}
    obstacle = _judge_not_written(workload, history, details, subjects)
    if obstacle is None:
        obstacle = _judge_not_shared(history, details, subjects)
    if obstacle is not None:
        yield obstacle
        return
    for drill in drills:
        result = _judge_writes_after(drill, server, details, subjects)
        if result is not None:
            yield result


def _judge_writes_after(drill: DrillRun, server: Server, details: Details, subjects: Subjects) -> Result | None:
    """The result of the test writes in one drill; None if that drill says nothing about them."""
    if not (drill.took_place and drill.facts.judges_writes):
        return None
    findings = drill.durability(server.kind)
    if findings is None:
        return None
    if findings.failures:
        return judge_drill(server, drill, findings, details, subjects)
    cause = _why_down_without_data(server, drill)
    if cause:
        return _lost_with_its_pods(server, drill, cause, details, subjects)
    if not drill.has_recovered:  # another rule reports that, which also explains why the writes are not known
        return None
    return judge_drill(server, drill, findings, details, subjects)


def _why_down_without_data(server: Server, drill: DrillRun) -> NotReady | None:
    """Why a server with several pods has stayed down after some came back empty; None for any other.

    A single pod without data starts as it did the first time, so its failure has another reason.
    """
    cause = drill.healing.cause
    if cause is None or cause.reason not in _OF_THE_SERVER or doubt_of(cause) or drill.was_read:
        return None
    if server.workload.replicas == 1 or server.data_path_is_guess or server.store.often_a_cache:
        return None
    # An emptyDir outlives a container, but not its pod. Without any volume, the data goes with the container.
    came_back_empty = server.has_no_persistent_volume and (drill.facts.replaces_pod or server.data is None)
    if came_back_empty and drill.outage_s == math.inf:
        return cause
    return None


def _lost_with_its_pods(
    server: Server, drill: DrillRun, cause: NotReady, details: Details, subjects: Subjects
) -> Result:
    remedy = _add_a_pvc(server)
    details = details | {
        "aspect": drill.name,
        "fix": remedy.fix,
        "place": subjects.place(drill.subject, *remedy.field),
        "facts": replace(storage_facts(server), drills=(drill.name,), problem=remedy.problem, reason=cause.reason),
    }
    message = f"Its pods came back without their {entries_of(server)} after {drill.facts.when}, and it stayed down."
    return WRITES_LOST.failed(drill.subject, message, _storage(server), *log_lines(cause.log), **details)


def _judge_not_written(
    workload: DrillSubject, history: Sequence[Observation], details: Details, subjects: Subjects
) -> Result | None:
    """The result of a server without test writes; None if it has accepted one."""
    subject = workload.target
    server = subjects.servers[subject]
    ledger = LedgerOpened.first_in(history)
    has_refused = ledger is not None and not ledger.is_ok
    if has_refused or not workload.real_server:
        predicted = predicted_loss(server, subjects)
        if predicted:
            return predicted
    if not workload.real_server:
        message = "Nothing was written: a stand-in ran for its image."
        return WRITES_LOST.unknown(subject, message, **details | ONLY_A_STAND_IN)
    if ledger and ledger.is_ok:
        return None
    if ledger and ledger.outcome is Outcome.INDETERMINATE:
        return judge_not_drilled(server, ledger.message, subjects)
    details = details | {"fix": "Give it an account that other pods may use, in its variables or its configuration."}
    message = "It accepted no write with the credentials in its manifest."
    refusal = ledger.message if ledger else "not tried"
    return WRITES_LOST.unknown(subject, message, refusal, **details)


def _judge_not_shared(history: Sequence[Observation], details: Details, subjects: Subjects) -> Result | None:
    """The result of a server whose pods were not seen to have the same data before the drills; else None."""
    failed_reads = [read for read in WriteShared.all_in(history) if not read.is_ok]
    if not failed_reads:
        return None
    read = failed_reads[0]
    if read.outcome is Outcome.INDETERMINATE:
        return WRITES_LOST.unknown(read.target, "One of its pods could not be read.", read.message, **details)
    fix = diverging_fix(subjects.inventory, subjects.workloads[read.target])
    details = details | {"place": subjects.place(read.target, "spec", "replicas"), "fix": fix}
    return NOT_SHARED.failed(read.target, "A write that one of its pods acknowledged is missing on another.", **details)


def judge_not_drilled(server: Server, why: str, subjects: Subjects) -> Result:
    details: Details = {"place": subjects.inventory.locate(server.workload.id)}
    if server.store.ledger is None and not server.is_operated:
        details["fix"] = "Add a journey with a read whose writes only this server keeps. Its drills then count for it."
    return WRITES_LOST.unknown(
        server.workload.id, f"Its writes were not checked: {why}.", **details | not_checked(NotChecked.NO_ACCESS)
    )


def predicted_loss(server: Server, subjects: Subjects) -> Result | None:
    """The finding for a server without test writes, if its manifest leaves no doubt that it loses its data."""
    if not server.has_no_persistent_volume or server.data_path_is_guess or server.store.often_a_cache:
        return None
    if server.workload.replicas > 1 or server.durability.is_cache:  # the others may have copies
        return None
    remedy = _add_a_pvc(server)
    return WRITES_LOST.failed(
        server.workload.id,
        f"Predicted, not drilled: {server.store.title} loses all data when its pod is replaced.",
        _storage(server),
        place=subjects.inventory.locate(server.workload.id, *remedy.field),
        fix=remedy.fix,
        facts=replace(storage_facts(server), predicted=True, problem=remedy.problem),
    )


def judge_drill(server: Server, drill: DrillRun, findings: Findings, details: Details, subjects: Subjects) -> Result:
    """The result of the test writes in one drill."""
    subject, when, numbers = drill.subject, drill.facts.when, findings.numbers
    details = details | {
        "aspect": drill.name,
        "facts": replace(storage_facts(server), drills=(drill.name,)),
        "numbers": {key: numbers[key] for key in _NUMBERS if key in numbers},
    }
    if findings.failures:
        return _lost(server, drill, findings, details, subjects)
    if findings.inconclusive:
        message = f"It is not known whether writes were lost when {when}."
        return WRITES_LOST.unknown(subject, message, *findings.inconclusive, **details)
    acknowledged = f"{numbers['acknowledged']:.0f} {entries_of(server)} acknowledged"
    excuse = ": only the latest, which a crash may take" if numbers["lost"] else ""
    message = f"{acknowledged} and {numbers['lost']:.0f} lost when {when}{excuse}. {drill.facts.caveat}".strip()
    evidence = [*findings.notes, *_primaries(drill)]
    if drill.facts.drops_unsynced:
        evidence.append(drill.injection.evidence)
    return WRITES_LOST.passed(subject, message, *evidence, **details)


def _lost(server: Server, drill: DrillRun, findings: Findings, details: Details, subjects: Subjects) -> Result:
    """The failure for writes that were missing, changed or unreadable after the drill."""
    noun, when, numbers = entries_of(server), drill.facts.when, findings.numbers
    remedy = _remedy(server, drill)
    details = details | {
        "fix": remedy.fix,
        "facts": replace(details["facts"], problem=remedy.problem),
        "place": subjects.place(drill.subject, *remedy.field),
    }
    if not drill.was_read:
        message = f"Its {noun} could not be read after {when}."
        details["numbers"] = {}
    elif numbers["lost"]:
        message = f"{numbers['lost']:.0f} of {numbers['acknowledged']:.0f} acknowledged {noun} were lost when {when}."
    else:
        message = f"Its {noun} were not those written when {when}."
    if server.store.often_a_cache:
        details |= {"severity": Severity.WARNING, "fix": cache_fix(server, remedy.fix)}
    evidence = [*findings.failures, _storage(server), *_primaries(drill)]
    return WRITES_LOST.failed(drill.subject, message, *evidence, **details)


def cache_fix(server: Server | None, fix: str) -> str:
    """The advice for a server that may be a cache. ``fix`` would keep its writes."""
    if server and is_declared_cache(server):
        return DECLARED_CACHE
    return f"{fix} {_IF_ONLY_A_CACHE}"


def _primaries(drill: DrillRun) -> list[str]:
    return [f"its primary afterwards: {role.primary}" for role in Primary.all_in(drill.history)]


def lost_with_its_pod(observations: Sequence[Observation], inventory: Inventory) -> set[str]:
    """The servers with one pod that lost writes when it was replaced."""
    histories = by_workload(observations)
    losing = set()
    for subject, server in Subjects(inventory).servers.items():
        if server.workload.replicas != 1:
            continue
        drills = drills_in(histories.get(subject, ()))
        if any(_lost_by_replacement(server, drill) for drill in drills):
            losing.add(subject)
    return losing


def _lost_by_replacement(server: Server, drill: DrillRun) -> bool:
    if not (drill.facts.replaces_pod and drill.facts.judges_writes and drill.was_read):
        return False
    findings = drill.durability(server.kind)
    return findings is not None and bool(findings.numbers.get("lost"))


def entries_of(server: Server) -> str:
    """What the server calls the test writes, such as "rows"; empty if sim cannot write to it."""
    return server.store.ledger.entries if server.store.ledger else ""


def storage_facts(server: Server) -> Facts:
    """The server's software, and where it keeps its data."""
    return Facts(
        server=server.store.title,
        entries=entries_of(server),
        data_directory=server.data_path,
        volume_type=server.data.kind if server.data else "",
    )


def _storage(server: Server) -> str:
    volume = f"the {server.data.kind} {server.data.volume}" if server.data else "no volume"
    return f"{server.data_path} is on {volume}"


def _remedy(server: Server, drill: DrillRun) -> _Remedy:
    """Chooses the fix for lost writes: the first cause that the server's volume, settings or replication explains."""
    volume, settings = server.data, server.durability
    # Buffered writes explain the loss only if the volume has outlived the drill.
    if volume and settings.lost_in_crash and (not drill.facts.replaces_pod or volume.persistent):
        return _Remedy(settings.lost_in_crash.fix, server.container.path, Problem.WRITES_BUFFERED)
    if volume is None or not volume.persistent or volume.kind == "hostPath":
        return _add_a_pvc(server)
    if settings.lost_with_pod:
        return _Remedy(settings.lost_with_pod.fix, server.workload.path)
    elects_a_primary = server.workload.replicas > 1 and server.store.clustering.election_s
    if _has_failed_over(drill) or elects_a_primary:
        fix, _ = failover_advice(server, drill)
        return _Remedy(fix, server.container.path)
    fix = "Have it sync each write to its volume before it acknowledges it, and never run two pods on that volume."
    return _Remedy(fix, server.container.path)


def failover_advice(server: Server, drill: DrillRun) -> tuple[str, list[str]]:
    """The fix for writes that a failover has lost, and the setting behind that as evidence, if it is known."""
    clustering = server.store.clustering
    recorded = Settings.first_in(drill.history)
    cause = clustering.lost_in_failover(recorded.settings) if recorded else None
    if not cause:
        return clustering.fencing_fix, []
    why, fix = cause
    return fix, [why]


def _has_failed_over(drill: DrillRun) -> bool:
    """Whether the drill has waited for the pods to rejoin, which it does only after a failover."""
    return any(rejoining.part == drill.name for rejoining in Rejoined.all_in(drill.history))


def _add_a_pvc(server: Server) -> _Remedy:
    return _Remedy(persistence_fix(server), _data_volume_field(server), Problem.NO_PVC)


def _data_volume_field(server: Server) -> FieldPath:
    """The field to edit for a PVC: the data directory's volume, or the container's mounts if it has none."""
    if server.data is None:
        return *server.container.path, "volumeMounts"
    volumes_field = (*server.workload.path, "volumes")
    names = [at(volume, "name") for volume in entries(server.workload.spec.get("volumes"))]
    if server.data.volume in names:
        return *volumes_field, names.index(server.data.volume)
    return volumes_field
