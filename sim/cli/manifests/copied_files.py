"""Takes back what ``sim up --watch`` has copied, before a stack is to run its built images."""

from __future__ import annotations

from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.spinner import say
from sim.cluster.resources import uid_of
from sim.develop.opening import predicted_risks_of
from sim.develop.resuming import resume
from sim.develop.stack import ManifestStack
from sim.develop.watch.copying import Copier, has_copied_files
from sim.stacks.saved import cluster_state


def drop_copied_files(stack_id: str, *, yes: bool) -> None:
    """Returns the containers that a watch has copied files into to their images. Raises SimError."""
    if not (has_copied_files(stack_id) and cluster_state.is_kept(stack_id)):
        return
    resume(stack_id, say)
    stack = ManifestStack(stack_id)
    copier = Copier(stack)
    holders = copier.holders()
    uids = {uid_of(pod) for pod, _ in holders}
    names = [name for name, pod in stack.engine.pods.all().items() if uid_of(pod) in uids]
    risks = [*predicted_risks_of(stack, "restart", names), *copier.risks_of_restart(holders)]
    require_consent("Removing the copied files", risks, yes=yes)
    copier.drop(holders)
