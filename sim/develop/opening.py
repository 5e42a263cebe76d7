"""Opens a stack of the user's manifests, and tells what faults can do on it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

# ruff: noqa: PLC0415 - a stack of the documented platform needs nothing of Kubernetes
from typing import TYPE_CHECKING, TypeGuard

from sim.engine.connection import connect
from sim.errors import RigError, SimError
from sim.faults.table import ALL_FAULTS, DRILL_FAULTS, FaultKind
from sim.stacks.live_stack import LiveStack
from sim.stacks.saved import active_faults, checkpoints, cluster_state, freshness, restarts, state

if TYPE_CHECKING:
    from sim.develop.stack import ManifestStack


def open_manifests(stack_id: str, *, only_started: bool = False) -> ManifestStack:
    """Finishes the restart and heals the faults that a killed process has left.

    Raises RigError for one that is stopped.
    """
    from sim.cluster.own_cluster import was_left_in_use
    from sim.develop.stack import ManifestStack

    if has_stopped(stack_id):
        what = f"Stack {stack_id} is stopped. {freshness.unreturned_data_warning(stack_id)}".strip()
        raise RigError(what, next_step=f"sim up --stack {stack_id}, which resumes it")
    if (restart := restarts.load(stack_id)) and not restart.failure and not state.owner_alive(stack_id):
        with state.ownership(stack_id):
            finish_restart(stack_id)
    stack = ManifestStack(stack_id, only_started=only_started)
    if any(map(active_faults.is_orphaned, active_faults.load(stack_id))) and not state.owner_alive(stack_id):
        with state.ownership(stack_id):
            active_faults.heal(stack_id, stack.engine, active_faults.is_orphaned)
    if was_left_in_use(stack_id) and not state.owner_alive(stack_id):
        from sim.develop.attaching import undo_drills

        with state.ownership(stack_id):
            undo_drills(stack.running, stack.deployment)
    return stack


def finish_restart(stack_id: str) -> None:
    """The caller owns the stack, and goes on with its own work even if this fails: that may be the fix."""
    from sim.develop.stack import ManifestStack

    if restarts.load(stack_id) is None:
        return
    own = ManifestStack(stack_id, only_started=True).checkpoints
    try:
        own.notes.extend(own.finish())
        own.prune()
    except SimError as error:
        own.notes.append(f"{error.what} {error.evidence}".strip())
    checkpoints.leave_notes(stack_id, own.notes)


def has_stopped(stack_id: str) -> bool:
    from sim.cluster.cluster import load_cluster
    from sim.cluster.inspection.status import program_states

    return set(program_states(connect(), load_cluster(stack_id)).values()) != {"running"}


def runs_manifests(stack: LiveStack) -> TypeGuard[ManifestStack]:
    return not stack.is_documented


def faults_of(stack: LiveStack) -> Mapping[str, FaultKind]:
    if not runs_manifests(stack):
        return ALL_FAULTS
    from sim.develop.faults import fault_kinds

    return fault_kinds(stack)


def data_at_risk(stack: LiveStack, fault: str, pods: Sequence[str]) -> list[str]:
    """Says what the fault may cost a developer. Empty for any other stack than one of ``sim up PATH``."""
    if not runs_manifests(stack) or not cluster_state.developed_in(stack.id):
        return []
    from sim.develop.ephemeral.data_files import files_at_risk
    from sim.develop.risks import may_end_containers, replaces_pods

    named = stack.engine.pods.all()
    hit = [pod for pod in pods if may_end_containers(fault, stack.workload_called(pod))]
    if fault in DRILL_FAULTS:  # they act on whole workloads
        hit = [sibling for pod in hit for sibling in stack.workloads.pod_names(stack.workload_called(pod))]
    live = [named[pod] for pod in dict.fromkeys(hit) if pod in named]
    files = files_at_risk(stack.running, live, replaced=replaces_pods(fault))
    return [*predicted_risks_of(stack, fault, pods), *files]


def predicted_risks_of(stack: LiveStack, fault: str, pods: Iterable[str]) -> list[str]:
    """The part of :func:`data_at_risk` that the manifests show, which takes no look into the pods."""
    if not runs_manifests(stack) or not cluster_state.developed_in(stack.id):
        return []
    from sim.develop.risks import risks_of_fault

    return list(dict.fromkeys(risks_of_fault(stack.workloads, fault, map(stack.workload_called, pods))))
