"""Keeps a command from destroying a stack that it has only guessed: another project's, or one of several."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from sim.cli.terminal.consent import require_consent
from sim.errors import BadInput
from sim.stacks.saved import cluster_state, state
from sim.support.settings.project import STACK_VARIABLE, default_stack, find_project, other_manifests


def require_only_candidate(action: str, stack_id: str, *, is_named: bool) -> None:
    """Raises BadInput if the stack was not named, and another could be meant. ``--yes`` does not say which."""
    if is_named or os.environ.get(STACK_VARIABLE, "").strip() == stack_id:
        return
    if others := _other_candidates(stack_id):
        raise BadInput(
            f"{action} could mean {' or '.join([stack_id, *others])}. Nothing was changed.",
            next_step="add --stack with one of these names; sim ls describes them",
        )


def _other_candidates(stack_id: str) -> list[str]:
    """A cluster that is not kept belongs to a run that is under way."""
    kept = (*state.remembered(), *filter(cluster_state.is_kept, cluster_state.remembered()))
    others = [name for name in kept if name != stack_id]
    if default_stack() == stack_id:  # sim.toml chooses among stacks, but cannot name what sim verify has just kept
        return [name for name in others if cluster_state.has_manifests(name) and not cluster_state.developed_in(name)]
    if _is_started_here(stack_id):
        return [name for name in others if _is_started_here(name) or not cluster_state.started_in(name)]
    return [name for name in others if not is_of_another_project(name)]


def _is_started_here(stack_id: str) -> bool:
    started_in = cluster_state.started_in(stack_id)
    return started_in is not None and Path.cwd().is_relative_to(started_in)


def require_own_stack(action: str, stack_id: str, *, is_named: bool, yes: bool) -> None:
    """Raises BadInput unless the stack is this project's or was named, or the user agrees."""
    if not is_named and default_stack() != stack_id and is_of_another_project(stack_id):
        risk = f"stack {stack_id} belongs to the project in {cluster_state.started_in(stack_id)}"
        require_consent(action, [risk], yes=yes, consent=f"--stack {stack_id}, or --yes")


def is_of_another_project(stack_id: str) -> bool:
    """A folder without settings, a repository or manifests is of no project."""
    folder = Path.cwd()
    if (started_in := cluster_state.started_in(stack_id)) is None:
        return False
    if root := _root_of(folder):
        return root != _root_of(started_in)
    has_manifests = any(folder.glob("*.y*ml")) or other_manifests(folder) is not None
    return has_manifests and not folder.is_relative_to(started_in)


def _root_of(folder: Path) -> Path | None:
    """Returns the nearest folder with sim's settings, or else that of the Git repository."""
    with suppress(BadInput):  # the other project's settings may be wrong
        if file := find_project(folder).file:
            return file.parent
    return next((each for each in (folder, *folder.parents) if os.path.exists(each / ".git")), None)  # noqa: PTH110 - never raises
