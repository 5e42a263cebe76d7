"""Step 5, for a recognised server: whether it kept every write that it had acknowledged."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.findings import Findings
from sim.checks.verify.live import operations as ops
from sim.checks.verify.live.drills import ENTRIES, Drill
from sim.checks.verify.live.subjects import Subjects
from sim.checks.verify.result import Details, Origin, Result, Rule, Severity, Step
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import FieldPath, Server, ServerKind
from sim.manifests.read.values import entries
from sim.verdict import Fidelity

WRITES_LOST = Rule(
    "writes-lost",
    Step.SURVIVES,
    Severity.CRITICAL,
    "Acknowledged writes are lost",
    promise="Acknowledged writes survive",
)
NOT_SHARED = Rule(
    "replicas-diverge",
    Step.SURVIVES,
    Severity.ERROR,
    "A server's pods are separate servers",
    "Run one replica, or make the pods a cluster.",
)


def judge_ledger(
    before: Observation, seen: Sequence[Observation], drills: Sequence[Drill], subjects: Subjects
) -> Iterator[Result]:
    subject, server = before.target, subjects.servers[before.target]
    details: Details = {"place": subjects.place(subject), "fidelity": Fidelity(before.detail["fidelity"])}
    opened = next(iter(only(seen, ops.LEDGER)), None)
    apart = next((each for each in only(seen, ops.SHARED) if each.outcome is not Outcome.OK), None)
    if not before.detail["real_server"]:
        details |= {
            "origin": Origin.STAND_IN,
            "beyond_fidelity": True,
            "mend": "docker pull or docker build its image.",
        }
        yield WRITES_LOST.unknown(subject, "Nothing was written: a stand-in ran for its image.", **details)
    elif opened is None or opened.outcome is not Outcome.OK:
        details["mend"] = "Give it an account that other pods may use, in its variables or its configuration."
        refusal = opened.detail["message"] if opened else "not tried"
        yield WRITES_LOST.unknown(subject, "It took no write with the credentials of its manifest.", refusal, **details)
    elif apart is not None and apart.outcome is Outcome.FAILED:
        details["place"] = subjects.place(subject, "spec", "replicas")
        yield NOT_SHARED.failed(subject, "What one of its pods acknowledged, another does not have.", **details)
    elif apart is not None:
        yield WRITES_LOST.unknown(subject, "One of its pods could not be read.", apart.detail["message"], **details)
    else:
        for drill in drills:
            found = drill.durability(server.kind) if drill.took_place else None
            # A server that did not come back has a result for that, and needs none for what is therefore not known.
            if found and (found.failures or drill.healed.outcome is Outcome.OK):
                yield _drill(server, drill, found, details | {"aspect": drill.name}, subjects)


def _drill(server: Server, drill: Drill, found: Findings, details: Details, subjects: Subjects) -> Result:
    subject, numbers, what = str(server.workload.id), found.numbers, ENTRIES[server.kind]
    details["numbers"] = {key: numbers[key] for key in ("acknowledged", "lost", "rpo_ms", "rto_ms") if key in numbers}
    when = drill.facts.when
    if found.failures:
        lost = f"{numbers['lost']:.0f} of {numbers['acknowledged']:.0f} acknowledged {what} were lost"
        message = f"{lost if numbers['lost'] else f'Its {what} were not those written'} when {when}."
        if not drill.was_read:
            message, details["numbers"] = f"Its {what} could not be read after {when}.", {}
        details["mend"], path = _mend(server, drill)
        details["place"] = subjects.place(subject, *path)
        if server.kind is ServerKind.REDIS:
            details["severity"] = Severity.WARNING
            details["mend"] += " Accept this finding if it is only a cache."
        return WRITES_LOST.failed(subject, message, *found.failures, _storage(server), **details)
    if found.inconclusive:
        return WRITES_LOST.unknown(subject, f"Not known for when {when}.", *found.inconclusive, **details)
    message = f"{numbers['acknowledged']:.0f} {what} acknowledged and {numbers['lost']:.0f} lost when {when}."
    return WRITES_LOST.passed(subject, message, *found.notes, **details)


def _storage(server: Server) -> str:
    volume = f"the {server.data.kind} {server.data.volume}" if server.data else "no volume"
    return f"{server.data_path} is on {volume}"


def _mend(server: Server, drill: Drill) -> tuple[str, FieldPath]:
    """The change, and the field to make it in."""
    container, workload, claim = (
        server.container.path,
        server.workload,
        f"Keep {server.data_path} on a PersistentVolumeClaim.",
    )
    if server.data is None:
        return claim, (*container, "volumeMounts")
    if server.kind is ServerKind.REDIS and (not drill.facts.replaces_pod or server.data.persistent):
        return "Start it with --appendonly yes.", container
    if not server.data.persistent or server.data.kind == "hostPath":
        names = [at(each, "name") for each in entries(workload.spec.get("volumes"))]
        index = [names.index(server.data.volume)] if server.data.volume in names else []
        return claim, (*workload.path, "volumes", *index)
    if server.kind is ServerKind.RABBITMQ and workload.id.kind == "Deployment":
        return (
            "Make it a StatefulSet, or set its hostname: RabbitMQ keeps its data under the node's name.",
            workload.path,
        )
    return "Have it write to its volume before it acknowledges, and never run two pods on that volume.", container
