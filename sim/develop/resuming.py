"""Stops a stack of manifests with its data, and resumes one that has stopped."""

from __future__ import annotations

from dataclasses import replace

from sim.cluster.lifecycle import open_cluster, resume_cluster, stop_cluster
from sim.cluster.nodes.containers import Nodes
from sim.cluster.own_cluster import was_left_in_use
from sim.cluster.pods.view import PodView
from sim.develop.attaching import undo_drills
from sim.develop.checkpoints.earlier_release import adopt_kept_data
from sim.develop.checkpoints.members import unknown_memory
from sim.develop.checkpoints.memory import lost_in_a_reboot
from sim.develop.checkpoints.resetting import heal
from sim.develop.opening import finish_restart, has_stopped
from sim.develop.risks import Consent
from sim.develop.saved import load_deployment
from sim.develop.stack import ManifestStack
from sim.develop.workloads import Workloads
from sim.engine.connection import connect
from sim.errors import BadInput
from sim.stacks.saved import active_faults, checkpoints, cluster_state, freshness, restarts, state
from sim.stacks.saved.checkpoints import SET_ASIDE
from sim.stacks.saved.restarts import RestartPhase
from sim.support.waiting import poll
from sim.support.wording import Say

_KUBELET_TIMEOUT_S = 120.0


def resume(stack_id: str, say: Say) -> None:
    """Starts what has stopped, finishes what was interrupted, and ends every fault. Raises SimError."""
    with state.ownership(stack_id):
        _resume(stack_id, say)


def _resume(stack_id: str, say: Say) -> None:
    have_nodes_stopped = not _has_running_nodes(stack_id)
    was_stopped = have_nodes_stopped or has_stopped(stack_id)
    if have_nodes_stopped:
        adopt_kept_data(stack_id)
        _name_lost_memory(stack_id)
    if (restart := restarts.load(stack_id)) and restart.waits_for_up:
        restarts.save(stack_id, replace(restart, waits_for_up=False))
    resume_cluster(connect(), open_cluster(stack_id), say)
    if not (was_stopped or restart or active_faults.load(stack_id) or was_left_in_use(stack_id)):
        return
    stack = ManifestStack(stack_id, only_started=True)
    if was_stopped:
        say(f"resuming stack {stack_id}")
        poll(lambda: _is_reported(stack), stack.clock, deadline_s=_KUBELET_TIMEOUT_S, poll_s=0.5)
    if restart:
        say("restoring its data")
        finish_restart(stack_id)
    if was_stopped:
        stack.checkpoints.await_files(_KUBELET_TIMEOUT_S)
    if was_left_in_use(stack_id):
        undo_drills(stack.running, stack.deployment)
    for fault in active_faults.heal(stack_id, stack.engine, lambda _: True):
        say(f"healed: {fault.fault} of {', '.join(fault.targets)}")


def settle_files(stack_id: str) -> None:
    """Call it once the workloads have had their time to become Ready after :func:`resume`."""
    own = ManifestStack(stack_id, only_started=True).checkpoints
    own.settle()
    checkpoints.leave_notes(stack_id, own.notes)


def _has_running_nodes(stack_id: str) -> bool:
    return "running" in Nodes(connect(), open_cluster(stack_id).cluster).states().values()


def _name_lost_memory(stack_id: str) -> None:
    """In these phases, a checkpoint has the servers' memory."""
    restart = restarts.load(stack_id)
    if cluster_state.developed_in(stack_id) and not (
        restart and restart.phase in {RestartPhase.REPLACING, RestartPhase.STARTING}
    ):
        stopped = f"Stack {stack_id} had stopped without sim down --keep-data, as in a reboot."
        losses = (f"{loss}." for loss in lost_in_a_reboot(Workloads(load_deployment(stack_id))))
        checkpoints.leave_notes(
            stack_id, [f"{stopped} It has its files, and nothing that was only in memory.", *losses]
        )


def stop_keeping_data(stack_id: str, say: Say, consent: Consent) -> None:
    """Frees its memory. The checkpoint has what that would lose: Redis' keys, and files on no lasting volume."""
    client = connect()
    with state.ownership(stack_id):
        if not _has_running_nodes(stack_id):
            stop_cluster(client, stack_id)
            return
        if (earlier := checkpoints.load(stack_id, SET_ASIDE)) and not earlier.is_complete:
            raise BadInput(freshness.unreturned_data(stack_id))
        if has_stopped(stack_id) or restarts.load(stack_id):
            _resume(stack_id, lambda _progress: None)
        stack = ManifestStack(stack_id, only_started=True)
        for line in unknown_memory(stack.workloads):
            say(line)
        heal(stack.checkpoints)
        stack.checkpoints.shut_down("sim down --keep-data", consent, for_a_stop=True)
        stop_cluster(client, stack_id)
        if restart := restarts.load(stack_id):
            restarts.save(stack_id, replace(restart, waits_for_up=True))
    for note in (*checkpoints.take_notes(stack_id), *stack.checkpoints.notes):
        say(note)


def _is_reported(stack: ManifestStack) -> bool:
    """Whether the API no longer shows pods as they were before their nodes stopped."""
    states = stack.engine.states()
    return not any(
        now == "exited" and PodView.state(stack.engine, pod).state == "running" for pod, now in states.items()
    )
