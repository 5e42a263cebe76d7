"""``sim reset`` on a stack of manifests."""

from __future__ import annotations

from sim.clock import SystemClock
from sim.develop.attaching import migrate_again
from sim.develop.checkpoints.checkpoints import Checkpoints
from sim.develop.checkpoints.earlier_release import adopt_interrupted_save
from sim.develop.data import ROWS
from sim.errors import RigError, SimError
from sim.stacks.reset_report import FILES, Reset, Restored
from sim.stacks.saved import active_faults, freshness
from sim.stacks.saved import checkpoints as saved
from sim.stacks.saved.checkpoints import FIRST_START, SET_ASIDE


def reset(checkpoints: Checkpoints) -> Reset:
    """Returns to the data that was set aside, or else to the first start. Then runs what has changed since.

    Raises SimError.
    """
    stack_id, clock = checkpoints.running.cluster.id, SystemClock()
    began_s = clock.now_s()
    healed = heal(checkpoints)
    name = SET_ASIDE if SET_ASIDE in saved.names(stack_id) else FIRST_START
    checkpoint = saved.load(stack_id, name)
    baseline = freshness.own_data_baseline(stack_id)
    if name == FIRST_START and (baseline or checkpoint is None):
        files, left_out = _to_earlier_record(checkpoints, baseline)
    else:
        assert checkpoint is not None  # noqa: S101 - its file is there
        files = _to_checkpoint(checkpoints, name, checkpoint)
        left_out = [f"{workload}: {why}" for workload, why in checkpoint.left_out.items()]
    faults = Restored("faults", "faults", tuple(healed), removed=len(healed))
    return Reset((faults, files), round(clock.now_s() - began_s, 3), unknown=tuple(left_out))


def heal(checkpoints: Checkpoints) -> list[str]:
    """Undoes the faults, and does not wait for their servers: those are about to restart."""
    healed = active_faults.heal(checkpoints.running.cluster.id, checkpoints.control, lambda _: True)
    return [f"{fault.fault} of {', '.join(fault.targets)}" for fault in healed]


def _to_checkpoint(checkpoints: Checkpoints, name: str, checkpoint: saved.Checkpoint) -> Restored:
    has_changed = checkpoint.version != checkpoints.deployment.version
    if not checkpoint.is_complete:
        adopt_interrupted_save(checkpoints, checkpoint)
        return Restored(FILES, FILES, left=tuple(checkpoints.finish()))
    if name == FIRST_START and (outdated := checkpoints.outdated_servers(checkpoint)):
        has_changed = True
        checkpoints.notes.extend(f"{server} has changed since, so it has started empty." for server in sorted(outdated))
    if name == SET_ASIDE:
        problems = checkpoints.give_back(awaits_applications=not has_changed)
    else:
        problems = checkpoints.return_to(name, awaits_applications=not has_changed)
    if has_changed:
        _migrate_again(checkpoints)
    if has_changed and name == FIRST_START:
        checkpoints.take_running(FIRST_START)
    return Restored(FILES, FILES, left=tuple(problems), removed=len(checkpoint.directories))


def _migrate_again(checkpoints: Checkpoints) -> None:
    freshness.begin(checkpoints.running.cluster.id)
    migrate_again(checkpoints.running, checkpoints.deployment, checkpoints.workloads)
    freshness.end(checkpoints.running.cluster.id)


def _to_earlier_record(checkpoints: Checkpoints, baseline: str) -> tuple[Restored, list[str]]:
    """Release 0.6 has recorded rows and schemas. Loading those may fail half-way, so the stack is set aside first."""
    stack_id = checkpoints.running.cluster.id
    if not freshness.is_recorded(stack_id, baseline):
        raise RigError(f"Stack {stack_id} has no checkpoint of its first start.", next_step="sim up PATH takes one")
    record = freshness.load(stack_id, baseline)
    record.other[ROWS] = "earlier"

    def load() -> None:
        for part in checkpoints.data.parts(record):
            part.client.rows.folder.mkdir(parents=True, exist_ok=True)
            part.load_earlier_record()

    has_changed = not baseline and record.other["version"] != checkpoints.deployment.version
    try:
        problems = checkpoints.set_aside("A reset", without_applications=load)
    except SimError as error:
        if SET_ASIDE in saved.names(stack_id):
            checkpoints.give_back()
            error.next_step = f"nothing was changed; for a new start, sim down --stack {stack_id}, then sim up PATH"
        raise
    checkpoints.forget(SET_ASIDE)
    if baseline:
        freshness.forget(stack_id, baseline)
    if has_changed:
        _migrate_again(checkpoints)
    freshness.end(stack_id)
    files = Restored(FILES, FILES, left=() if has_changed else tuple(problems), removed=len(record.own_servers))
    return files, record.other["left_out"]
