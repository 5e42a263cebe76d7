"""Turns what release 0.7.0 has left of a save into a ``StackRestart``. It had only the checkpoint ``SET_ASIDE``."""

from __future__ import annotations

from dataclasses import replace

from sim.cluster.lifecycle import last_start, open_cluster
from sim.cluster.nodes.containers import Nodes
from sim.cluster.nodes.pods import HOLDS, NEXT
from sim.cluster.nodes.restarts import STOPPED
from sim.develop.checkpoints.checkpoints import Checkpoints
from sim.develop.checkpoints.pods import handover
from sim.engine.connection import connect
from sim.engine.container.copying import copy_into
from sim.servers.discovered.developing import data_of
from sim.stacks.saved import checkpoints, restarts
from sim.stacks.saved.checkpoints import SET_ASIDE, Checkpoint
from sim.stacks.saved.restarts import RestartPhase, StackRestart

_KILL_TIMEOUT_S = 60.0


def adopt_kept_data(stack_id: str) -> None:
    """For a stack that has stopped. Unless nothing has run since ``--keep-data``, only its owner can decide."""
    if (checkpoint := checkpoints.load(stack_id, SET_ASIDE)) is None or not checkpoint.stopped_after:
        return
    client, cluster = connect(), open_cluster(stack_id).cluster
    if checkpoint.stopped_after == last_start(client, cluster):
        holds = {f".{NEXT}/{uid}/held": b"" for uid in checkpoint.pods.values()}
        copy_into(client, Nodes(client, cluster).container(next(iter(cluster.nodes))), "/", holds, 0o600)
        restart = StackRestart(
            begun_by=checkpoint.taken_by, phase=RestartPhase.REPLACING, checkpoint=checkpoint, gives_back=True
        )
        restarts.save(stack_id, restart)
    checkpoints.save(stack_id, SET_ASIDE, replace(checkpoint, stopped_after=""))


def adopt_interrupted_save(own: Checkpoints, checkpoint: Checkpoint) -> None:
    """No volume has been touched, and the containers that it has stopped have left their files on their nodes."""
    found = own.survey(checkpoint.left_out)
    pods, recorded = found.pods, checkpoint.unsaved.get("own_servers", {})
    only_frozen = set()
    for name, server in own.data.servers():
        if (kind := data_of(server.store)) and kind.lives_in_memory:
            only_frozen.add(str(server.workload.id))
            recorded.pop(name, None)
    members = pods.members if checkpoint.unsaved else found.applications
    stopped = [member for member in members if member.restarts and member.workload_id not in only_frozen]
    pods.hold()
    containers = pods.copies.containers(pods.copies.nodes)
    pods.copies.thaw(containers)
    for container in containers:
        if container.state == "created":  # the earlier runtime holds it, and would start it without its files
            pods.restarts.stop(container, "SIGKILL", _KILL_TIMEOUT_S)
    for node in pods.copies.nodes:
        pods.copies.shell(node, f"rm -f {HOLDS}/*")
    pods.shut_down(stopped, STOPPED)
    pods.restarts.hand_over(handover(each, name, STOPPED) for each in stopped for name in each.lasting_containers)
    stack_id = own.running.cluster.id
    restarts.save(
        stack_id, StackRestart(begun_by=checkpoint.taken_by, phase=RestartPhase.STOPPING, checkpoint=checkpoint)
    )
    checkpoints.file_of(stack_id, SET_ASIDE).unlink()
