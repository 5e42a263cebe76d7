"""Stops a stack of manifests with its data, and resumes one that has stopped."""

from __future__ import annotations

from dataclasses import replace

from sim.backends.containers.data import freshness
from sim.backends.containers.engine import connect
from sim.backends.containers.saved import active_faults, checkpoints, state
from sim.backends.containers.saved.checkpoints import SET_ASIDE
from sim.backends.kubernetes.lifecycle import last_start, open_cluster, resume_cluster, stop_cluster
from sim.backends.kubernetes.own_cluster import was_left_in_use
from sim.backends.kubernetes.platform.view import PodView
from sim.backends.preparing import Say
from sim.manifest_stack.attaching import undo_drills
from sim.manifest_stack.checkpoints.members import data_in_memory
from sim.manifest_stack.checkpoints.resetting import heal
from sim.manifest_stack.opening import has_stopped
from sim.manifest_stack.risks import Consent
from sim.manifest_stack.stack import ManifestStack
from sim.support.waiting import poll

_KUBELET_TIMEOUT_S = 120.0


def resume(stack_id: str, say: Say) -> None:
    """Starts what has stopped, and ends every fault. Raises SimError."""
    with state.ownership(stack_id):
        was_stopped = has_stopped(stack_id)
        has_kept_data = _take_stop_mark(stack_id)
        resume_cluster(connect(), open_cluster(stack_id), say)
        if not (was_stopped or active_faults.load(stack_id) or was_left_in_use(stack_id)):
            return
        stack = ManifestStack(stack_id, only_started=True)
        if was_stopped:
            say(f"resuming stack {stack_id}")
            poll(lambda: _is_reported(stack), stack.clock, deadline_s=_KUBELET_TIMEOUT_S, poll_s=0.5)
        if was_left_in_use(stack_id):
            undo_drills(stack.running, stack.deployment)
        for fault in active_faults.heal(stack_id, stack.engine, lambda _: True):
            say(f"healed: {fault.fault} of {', '.join(fault.targets)}")
        if has_kept_data:
            say("restoring its data")
            for line in (*stack.checkpoints.give_back(), *stack.checkpoints.notes):
                say(line)


def stop_keeping_data(stack_id: str, say: Say, consent: Consent) -> None:
    """Frees its memory. The checkpoint has what a restart would lose: Redis' keys, and files on no volume."""
    client = connect()
    with state.ownership(stack_id):
        if has_stopped(stack_id) or freshness.unreturned_data(stack_id):
            stop_cluster(client, stack_id)
            if freshness.is_half_reset(stack_id):
                say(f"{freshness.unreturned_data(stack_id)} What was on no volume has not been saved.")
            return
        stack = ManifestStack(stack_id, only_started=True)
        consent([f"{workload}: {why}" for workload, why in data_in_memory(stack.workloads).items()])
        heal(stack.checkpoints)
        stack.checkpoints.set_aside("sim down --keep-data", restarts=False)
        stop_cluster(client, stack_id)
        if checkpoint := checkpoints.load(stack_id, SET_ASIDE):
            checkpoints.save(
                stack_id, SET_ASIDE, replace(checkpoint, stopped_after=last_start(client, stack.running.cluster))
            )
    for note in stack.checkpoints.notes:
        say(note)


def _take_stop_mark(stack_id: str) -> bool:
    """Whether ``--keep-data`` has stopped it, and nothing has run since. Otherwise only its owner can decide."""
    if (checkpoint := checkpoints.load(stack_id, SET_ASIDE)) is None or not checkpoint.stopped_after:
        return False
    stopped_after, checkpoint.stopped_after = checkpoint.stopped_after, ""
    checkpoints.save(stack_id, SET_ASIDE, checkpoint)
    return stopped_after == last_start(connect(), open_cluster(stack_id).cluster) and has_stopped(stack_id)


def _is_reported(stack: ManifestStack) -> bool:
    """Whether the API no longer shows pods as they were before their nodes stopped."""
    states = stack.engine.states()
    return not any(
        now == "exited" and PodView.state(stack.engine, pod).state == "running" for pod, now in states.items()
    )
