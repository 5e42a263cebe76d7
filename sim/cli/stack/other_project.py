"""Keeps a command from destroying the stack of another project just because that is the only one."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from sim.backends.containers.saved import cluster_state
from sim.cli.terminal.consent import require_consent
from sim.errors import BadInput
from sim.support.settings.project import default_stack, find_project, other_manifests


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
