"""Sets a developer's data aside for a test run or an exercise, and gives it back."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress

from sim.cluster.api import KubernetesApi
from sim.develop.attaching import undo_drills
from sim.develop.checkpoints.resetting import heal
from sim.develop.opening import open_manifests
from sim.develop.stack import ManifestStack
from sim.errors import Refused, RigError, SimError
from sim.manifests.discover.model import Workload
from sim.stacks.saved import checkpoints, freshness, state
from sim.stacks.saved.checkpoints import BY_EXERCISE, SET_ASIDE, restarting
from sim.stacks.watchdog import start_watchdog
from sim.support.waiting import poll
from sim.verify.cluster.view import CONTROLLERS

_POD_TIMEOUT_S = 180.0
_Afterwards = Callable[[ManifestStack], None]


@contextmanager
def lent(stack_id: str, borrower: str, afterwards: _Afterwards = lambda _stack: None) -> Iterator[ManifestStack]:
    """Owns the stack for the block, after which it gets back the data that it has now."""
    with ExitStack() as borrowed:
        with restarting(stack_id):
            stack = open_manifests(stack_id, only_started=True)
            borrowed.enter_context(state.ownership(stack_id))
            if warning := freshness.unreturned_data(stack_id):  # this would overwrite the only copy
                raise RigError(warning)
            if borrower == BY_EXERCISE:  # tests have a process of their own for that
                borrowed.callback(borrowed.enter_context(start_watchdog(stack_id)).release)
            checkpoints.abandoned_lock(stack_id).touch()
            heal(stack.checkpoints)
            borrowed.callback(_give_back, stack, borrowed.pop_all(), afterwards)
            require_ready(stack.checkpoints.set_aside(borrower))
        yield stack


def finish_return(stack_id: str) -> None:
    """Does what a killed exercise has not. Raises SimError."""
    stack, ownership = open_manifests(stack_id, only_started=True), ExitStack()
    ownership.enter_context(state.ownership(stack_id))
    _give_back(stack, ownership, lambda _stack: None)


def _give_back(stack: ManifestStack, ownership: ExitStack, afterwards: _Afterwards) -> None:
    """The test processes have ended by now, so what there is to say is left as notes."""
    notes = stack.checkpoints.notes
    with restarting(stack.id), ownership:
        try:
            if checkpoint := checkpoints.load(stack.id, SET_ASIDE):
                with suppress(SimError):  # a fault that cannot be undone ends with its container
                    heal(stack.checkpoints)
                if checkpoint.taken_by == BY_EXERCISE:
                    notes += _bring_pods_back(stack)
                notes += (f"After the return of its data, {problem}" for problem in stack.checkpoints.give_back())
            afterwards(stack)
        except SimError as error:
            notes.append(f"The return has failed. {error.what} {error.evidence}")
        finally:
            checkpoints.leave_notes(stack.id, notes)


def _bring_pods_back(stack: ManifestStack) -> list[str]:
    """A checkpoint returns to the pods that are there. An incident or its trainee may have scaled some away.

    Returns what the user has to know.
    """
    undo_drills(stack.running, stack.deployment)
    notes = scale_up(stack.running.api, stack.workloads.by_name.values())

    def missing_pods() -> list[str]:
        pods = stack.engine.pods.all()
        running = {name for name, pod in pods.items() if pod["status"].get("phase") == "Running"}
        return sorted(set(stack.engine.lasting) - running)

    poll(lambda: not missing_pods(), stack.clock, deadline_s=_POD_TIMEOUT_S, poll_s=1.0)
    if missing := missing_pods():
        notes.append(f"Not running when the data returned: {', '.join(missing)}. sim status says why.")
    return notes


def scale_up(api: KubernetesApi, workloads: Iterable[Workload]) -> list[str]:
    """Scales to the replicas of the manifests, and returns a note for each change and refusal.

    It never scales down: a StatefulSet may then delete PVCs.
    """
    notes = []
    for workload in workloads:
        if workload.id.kind not in {"Deployment", "StatefulSet"} or workload.created_for:
            continue
        resource, wanted = CONTROLLERS[workload.id.kind], workload.replicas
        try:
            live = api.get(resource, workload.namespace, workload.name)
            if live and (replicas := live["spec"]["replicas"]) < wanted:
                api.patch(resource, workload.namespace, workload.name, {"spec": {"replicas": wanted}})
                notes.append(f"{workload.id} is scaled from {replicas} to {wanted}, as in its manifest.")
        except Refused as error:
            notes.append(f"{workload.id} could not be scaled back to {wanted}. {error.what}")
    return notes


def require_ready(problems: list[str]) -> None:
    if problems:
        raise RigError("An application has not started again.", evidence="; ".join(problems), next_step="sim logs NAME")
