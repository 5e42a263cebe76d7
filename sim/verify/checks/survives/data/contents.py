"""Step 5: what a server's lost writes mean, by what the applications keep in it. A job queue is not a cache."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from sim.facts import Use
from sim.history import Observation
from sim.manifests.audit.storage_advice import DECLARED_CACHE, pvc_fix
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import is_declared_cache
from sim.result import Result, Severity
from sim.servers.discovered.usage_access import Contents
from sim.support.wording import counted
from sim.verdict import Status
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.events.connections import ContentsRead

_ONLY_EXPIRING = (
    "All that your applications kept in it expires, so it needs no volume: accept this finding, unless it holds "
    "sessions or locks that must outlast a restart."
)
_NO_EVICTION = "Do not let it evict keys, or move the queue to a server of its own."


def ranked_by_contents(
    results: Iterable[Result], observations: Sequence[Observation], inventory: Inventory
) -> list[Result]:
    """The results, with the contents in each measured loss.

    This comes after the results are copied to servers of the same shape, which may hold quite different things.
    """
    servers = Subjects(inventory).servers
    readings = ContentsRead.all_in(observations)

    def ranked(result: Result) -> Result:
        is_loss = result.rule is WRITES_LOST and result.status is Status.FAIL and not result.facts.predicted
        of_server = [reading for reading in readings if reading.target == result.subject]
        return _ranked(result, servers[result.subject], of_server) if is_loss and of_server else result

    return list(map(ranked, results))


def _ranked(loss: Result, server: Server, readings: Sequence[ContentsRead]) -> Result:
    """All readings count for its use: after its first loss, a server has forgotten what it held."""
    before = next((reading for reading in readings if reading.part in loss.facts.drills), readings[0])
    loss = replace(loss, evidence=(*loss.evidence, _in_words(before.contents)))
    if not server.store.often_a_cache:
        return loss
    if signs := next((reading.contents.queue_signs for reading in readings if reading.contents.queue_signs), ()):
        return replace(
            loss,
            severity=Severity.CRITICAL,
            message=f"{loss.message} It holds a job queue, so accepted work is lost.",
            evidence=(*loss.evidence, f"it is used as a job queue: {'; '.join(signs)}"),
            fix=_queue_fix(server),
            facts=replace(loss.facts, use=Use.JOB_QUEUE),
        )
    filled = [reading.contents for reading in readings if reading.contents.counts]
    if is_declared_cache(server):
        return replace(loss, fix=DECLARED_CACHE, facts=replace(loss.facts, use=Use.CACHE))
    if filled and all(contents.all_expires for contents in filled):
        return replace(loss, fix=_ONLY_EXPIRING, facts=replace(loss.facts, use=Use.CACHE))
    return loss


def _in_words(contents: Contents) -> str:
    counts = ", ".join(counted(count, noun) for noun, count in contents.counts.items())
    if not any(contents.counts.values()):
        return "beside sim's test data it held nothing"
    return f"beside sim's test data it held {counts if contents.is_complete else f'at least {counts}'}"


def _queue_fix(server: Server) -> str:
    """All that it lacks to keep its jobs, whichever drill has shown the loss."""
    steps = [pvc_fix(server)] if server.has_no_persistent_volume else []
    setting = server.durability.lost_in_crash
    if setting and not (steps and server.durability.lost_with_pod):  # the advice for a PVC has that already
        steps.append(setting.fix)
    if server.evicts_without_log:
        steps.append(_NO_EVICTION)
    return " ".join(steps) or server.store.clustering.fencing_fix
