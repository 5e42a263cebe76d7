"""Step 5, for a recognised server: whether it kept every write that it had acknowledged."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.checks.findings import Findings
from sim.facts import Facts, Problem
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Server
from sim.manifests.read.values import entries
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.servers.container import FieldPath
from sim.verdict import Fidelity
from sim.verify.checks.subjects import FOR_A_STAND_IN, Subjects
from sim.verify.checks.survives.drill_runs import Drill
from sim.verify.events import operations as ops

WRITES_LOST = Rule(
    "writes-lost",
    Step.SURVIVES,
    Severity.CRITICAL,
    "Acknowledged writes are lost",
    promise="Acknowledged writes survive the drills that ran",
    finds="A write that a server acknowledged is missing or unreadable after a drill. For Redis, which is often "
    "only a cache, it is a warning. Where a drill would destroy data in your cluster, the loss is predicted from "
    "the pod's spec instead.",
    reason="The application has already told its user that the order or message is saved. Ordinary events such as a "
    "node drain or a rollout then lose it.",
    mend="Put the data directory on a PVC, sync each write before it is acknowledged, and replicate it before a "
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
    mend="Set replicas to 1, or configure replication or clustering between the pods.",
)


def judge_ledger(
    before: Observation, seen: Sequence[Observation], drills: Sequence[Drill], subjects: Subjects
) -> Iterator[Result]:
    subject, server = before.target, subjects.servers[before.target]
    details: Details = {"place": subjects.place(subject), "fidelity": Fidelity(before.detail["fidelity"])}
    opened = next(iter(only(seen, ops.LEDGER)), None)
    apart = next((each for each in only(seen, ops.SHARED) if each.outcome is not Outcome.OK), None)
    unwritten = not before.detail["real_server"] or (opened is not None and opened.outcome is not Outcome.OK)
    if unwritten and (predicted := predicted_loss(server, subjects)):
        yield predicted
    elif not before.detail["real_server"]:
        details |= {
            "origin": Origin.STAND_IN,
            "beyond_fidelity": True,
            "mend": FOR_A_STAND_IN,
        }
        yield WRITES_LOST.unknown(subject, "Nothing was written: a stand-in ran for its image.", **details)
    elif opened is not None and opened.outcome is Outcome.INDETERMINATE:
        yield not_drilled(server, opened.detail["message"], subjects)
    elif opened is None or opened.outcome is not Outcome.OK:
        details["mend"] = "Give it an account that other pods may use, in its variables or its configuration."
        refusal = opened.detail["message"] if opened else "not tried"
        yield WRITES_LOST.unknown(
            subject, "It accepted no write with the credentials in its manifest.", refusal, **details
        )
    elif apart is not None and apart.outcome is Outcome.FAILED:
        details["place"] = subjects.place(subject, "spec", "replicas")
        yield NOT_SHARED.failed(subject, "A write that one of its pods acknowledged is missing on another.", **details)
    elif apart is not None:
        yield WRITES_LOST.unknown(subject, "One of its pods could not be read.", apart.detail["message"], **details)
    else:
        for drill in drills:
            found = drill.durability(server.kind) if drill.took_place and drill.facts.judges_writes else None
            # A server that did not come back has a result for that, and needs none for what is therefore not known.
            if found and (found.failures or drill.healed.outcome is Outcome.OK):
                yield judge_drill(server, drill, found, details, subjects)


def not_drilled(server: Server, why: str, subjects: Subjects) -> Result:
    place, message = subjects.inventory.locate(server.workload.id), f"Its writes were not checked: {why}."
    return WRITES_LOST.unknown(server.workload.id, message, place=place, origin=Origin.SIM, beyond_fidelity=True)


def predicted_loss(server: Server, subjects: Subjects) -> Result | None:
    """For a server that no ledger was written to, where its manifest leaves no doubt."""
    if not server.has_no_persistent_volume or server.data_path_is_guess or server.store.often_a_cache:
        return None
    if server.workload.replicas > 1 or server.durability.is_cache:  # the others may have copies
        return None
    fix, path = _volume_fix(server)
    return WRITES_LOST.failed(
        server.workload.id,
        f"Predicted, not drilled: {server.store.title} loses all data when its pod is replaced.",
        _storage(server),
        place=subjects.inventory.locate(server.workload.id, *path),
        mend=fix,
        facts=replace(storage_facts(server), predicted=True, problem=Problem.NO_PVC),
    )


def judge_drill(server: Server, drill: Drill, found: Findings, details: Details, subjects: Subjects) -> Result:
    subject, numbers, what = str(server.workload.id), found.numbers, server.store.ledger and server.store.ledger.entries
    facts = replace(storage_facts(server), drills=(drill.name,))
    details = details | {"aspect": drill.name, "facts": facts}
    details["numbers"] = {key: numbers[key] for key in ("acknowledged", "lost", "rpo_ms", "rto_ms") if key in numbers}
    when = drill.facts.when
    roles = [f"its primary afterwards: {each.detail['primary']}" for each in only(drill.seen, ops.PRIMARY)]
    if found.failures:
        lost = f"{numbers['lost']:.0f} of {numbers['acknowledged']:.0f} acknowledged {what} were lost"
        message = f"{lost if numbers['lost'] else f'Its {what} were not those written'} when {when}."
        if not drill.was_read:
            message, details["numbers"] = f"Its {what} could not be read after {when}.", {}
        problem, details["mend"], path = _fix(server, drill)
        details["facts"] = replace(facts, problem=problem)
        details["place"] = subjects.place(subject, *path)
        if server.store.often_a_cache:
            details["severity"] = Severity.WARNING
            details["mend"] += " Accept this finding if it is only a cache."
        return WRITES_LOST.failed(subject, message, *found.failures, _storage(server), *roles, **details)
    if found.inconclusive:
        return WRITES_LOST.unknown(
            subject, f"It is not known whether writes were lost when {when}.", *found.inconclusive, **details
        )
    message = f"{numbers['acknowledged']:.0f} {what} acknowledged and {numbers['lost']:.0f} lost when {when}."
    evidence = [*found.notes, *roles, *[drill.injected.detail["evidence"]] * drill.facts.drops_unsynced]
    return WRITES_LOST.passed(subject, f"{message} {drill.facts.caveat}".strip(), *evidence, **details)


def storage_facts(server: Server) -> Facts:
    """The server's software, and where it keeps its data."""
    return Facts(
        server=server.store.title,
        entries=server.store.ledger.entries if server.store.ledger else "",
        data_directory=server.data_path,
        volume_type=server.data.kind if server.data else "",
    )


def _storage(server: Server) -> str:
    volume = f"the {server.data.kind} {server.data.volume}" if server.data else "no volume"
    return f"{server.data_path} is on {volume}"


def _volume_fix(server: Server) -> tuple[str, FieldPath]:
    fix, workload = f"Keep {server.data_path} on a PersistentVolumeClaim.", server.workload
    if server.data is None:
        return fix, (*server.container.path, "volumeMounts")
    names = [at(each, "name") for each in entries(workload.spec.get("volumes"))]
    index = [names.index(server.data.volume)] if server.data.volume in names else []
    return fix, (*workload.path, "volumes", *index)


def _fix(server: Server, drill: Drill) -> tuple[Problem | None, str, FieldPath]:
    """Why the writes were lost, the change that keeps them, and the field to make it in."""
    data, settings = server.data, server.durability
    if data and settings.lost_in_crash and (not drill.facts.replaces_pod or data.persistent):
        return Problem.WRITES_BUFFERED, settings.lost_in_crash.fix, server.container.path
    if data is None or not data.persistent or data.kind == "hostPath":
        return Problem.NO_PVC, *_volume_fix(server)
    if settings.lost_with_pod:
        return None, settings.lost_with_pod.fix, server.workload.path
    if any(each.scenario == drill.name for each in only(drill.seen, ops.REJOINED)):  # recorded after a failover
        return None, "Make the primary acknowledge a write only once a replica has it.", server.container.path
    fix = "Have it sync each write to its volume before it acknowledges it, and never run two pods on that volume."
    return None, fix, server.container.path
