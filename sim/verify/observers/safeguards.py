"""What makes drills safe beside other people: they begin from health, hit few at once, and watch the bystanders."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import TypeVar

from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.shared.consent import LABEL, NEVER, label_of
from sim.errors import RigError
from sim.history import History, Outcome
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.view import View
from sim.verify.observers.availability import answering_port, sampling

SHARE_AT_ONCE = 0.25
_WINDOW_S = 15.0
_T = TypeVar("_T")


def why_spared(view: View, workload: Workload) -> str:
    """Why sim neither disrupts it, writes to it nor adds a container to its pods; empty if it may."""
    controller = view.controller(workload)
    if NEVER in map(label_of, (controller, *view.pods(workload))):
        return f"it has the label {LABEL}={NEVER}"
    return "" if controller else "no controller would replace its pod"


def in_batches(items: Sequence[_T], of_all: int, pdbs_of: Callable[[_T], Collection[object]]) -> list[list[_T]]:
    """No two of a batch are under the same PDB, which may allow only one disruption."""
    size, batches = math.ceil(SHARE_AT_ONCE * of_all), list[list[_T]]()
    for item in items:
        with_room = (each for each in batches if len(each) < size)
        apart = (each for each in with_room if not any(pdb in pdbs_of(item) for one in each for pdb in pdbs_of(one)))
        if (batch := next(apart, None)) is None:
            batches.append([item])
        else:
            batch.append(item)
    return batches


def unhealthy(view: View, workloads: Sequence[Workload]) -> list[Workload]:
    """Those that lack a ready pod, or are in the middle of a rollout."""
    controlled = ((each, view.controller(each)) for each in workloads)
    return [each for each, live in controlled if not view.is_complete(each) or (live and health_of(live) != HEALTHY)]


def require_health(platform: Deployed) -> None:
    view = platform.view
    causes = platform.wait_for(
        platform.workloads, lambda each: not unhealthy(view, [each]), "health check", goal="to be healthy"
    )
    if causes:
        named = [each for each in platform.workloads if each.id in causes][:3]
        raise RigError(
            f"All workloads must be Ready before a drill; not Ready: {len(causes)}.",
            evidence="; ".join(f"{each.name}: {platform.message_of(each, causes[each.id])}" for each in named),
            next_step="check them with kubectl describe, or let their rollout finish",
        )


def error_rate_exceeded(answers: Sequence[tuple[str, bool]], most_percent: float) -> RigError | None:
    """``answers``: a workload, and whether it answered."""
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
        since_s = recorder.clock.now_s() - _WINDOW_S
        recent = [(each.target, each.outcome is Outcome.OK) for each in recorder.history if each.t_s >= since_s]
        if since_s > began_s and bystanders and (error := error_rate_exceeded(recent, most_percent)):
            raise error

    with ExitStack() as samplers:
        running = [
            samplers.enter_context(sampling(platform, recorder, each, answering_port(platform, each)))
            for each in bystanders
        ]
        try:
            yield check
        finally:
            for each in running:
                each.stop.set()
