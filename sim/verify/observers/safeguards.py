"""What makes drills safe beside other people: they begin from health, hit few at once, and watch the bystanders."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import TypeVar

from sim.cluster.shared.consent import LABEL, NEVER, label_of
from sim.errors import RigError
from sim.history import History, Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.rollout import is_rolled_out
from sim.verify.cluster.view import WorkloadView
from sim.verify.observers.availability import answering_port, sampling

MAX_BATCH_SHARE = 0.25
_ERROR_RATE_WINDOW_S = 15.0
_T = TypeVar("_T")


def why_skipped(view: WorkloadView, workload: Workload) -> str:
    """Why sim neither disrupts it, writes to it nor adds a container to its pods; empty if it may."""
    controller = view.controller(workload)
    if NEVER in map(label_of, (controller, *view.pods(workload))):
        return f"it has the label {LABEL}={NEVER}"
    return "" if controller else "no controller would replace its pod"


def split_into_batches(items: Sequence[_T], of_all: int, pdbs_of: Callable[[_T], Collection[object]]) -> list[list[_T]]:
    """Splits ``items`` into batches of at most ``MAX_BATCH_SHARE`` of ``of_all``.

    No two of a batch are under the same PDB, which may allow only one disruption.
    """
    size = math.ceil(MAX_BATCH_SHARE * of_all)
    batches: list[list[_T]] = []

    def shares_pdb(item: _T, batch: Sequence[_T]) -> bool:
        return any(pdb in pdbs_of(item) for member in batch for pdb in pdbs_of(member))

    for item in items:
        for batch in batches:
            if len(batch) < size and not shares_pdb(item, batch):
                batch.append(item)
                break
        else:
            batches.append([item])
    return batches


def unhealthy(view: WorkloadView, workloads: Sequence[Workload]) -> list[Workload]:
    """The workloads that lack a ready pod, or are in the middle of a rollout."""
    return [workload for workload in workloads if not is_rolled_out(view, workload)]


def require_health(platform: Deployed) -> None:
    """Waits until all workloads are healthy. Raises RigError if some stay unhealthy."""
    view = platform.view
    causes = platform.wait_for(
        platform.workloads, lambda workload: is_rolled_out(view, workload), "health check", goal="to be healthy"
    )
    if causes:
        named = [workload for workload in platform.workloads if workload.id in causes][:3]
        raise RigError(
            f"All workloads must be Ready before a drill; not Ready: {len(causes)}.",
            evidence="; ".join(
                f"{workload.name}: {platform.message_of(workload, causes[workload.id])}" for workload in named
            ),
            next_step="check them with kubectl describe, or let their rollout finish",
        )


def error_rate_exceeded(answers: Sequence[tuple[str, bool]], most_percent: float) -> RigError | None:
    """The error that stops the drills, if too many requests have failed or none was made.

    ``answers``: a workload, and whether it answered.
    """
    failed = [workload for workload, answered in answers if not answered]
    if not answers:
        return RigError("Stopped: sim no longer sees the workloads that it is not disrupting.")
    if 100 * len(failed) <= most_percent * len(answers):
        return None
    return RigError(
        f"Stopped: {len(failed)} of the last {len(answers)} requests to undisturbed workloads have failed.",
        evidence=", ".join(sorted(set(failed)))[:300],
        next_step="find what they depend on; or a higher --error-limit",
    )


@contextmanager
def watching_bystanders(
    platform: Deployed, bystanders: Sequence[Workload], most_percent: float
) -> Iterator[Callable[[], None]]:
    """Yields a check that raises RigError once too many requests to them have failed in the last seconds."""
    recorder = replace(platform.recorder, history=History(), origin_s=0.0)
    began_s = recorder.clock.now_s()

    def check() -> None:
        since_s = recorder.clock.now_s() - _ERROR_RATE_WINDOW_S
        recent = [(sample.target, sample.outcome is Outcome.OK) for sample in recorder.history if sample.t_s >= since_s]
        if since_s > began_s and bystanders and (error := error_rate_exceeded(recent, most_percent)):
            raise error

    with ExitStack() as samplers:
        running = [
            samplers.enter_context(sampling(platform, recorder, workload, answering_port(platform, workload)))
            for workload in bystanders
        ]
        try:
            yield check
        finally:
            for progress in running:
                progress.stop.set()
