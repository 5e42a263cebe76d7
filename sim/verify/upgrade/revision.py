"""The same deployment at a Git revision."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.repository import Repository
from sim.verify.scratch import scratch_folder
from sim.verify.sources import Sources

_GIT_TIMEOUT_S = 120


@contextmanager
def sources_at_revision(sources: Sources, revision: str) -> Iterator[Sources]:
    """The same sources as they were committed. The repository's work tree and index stay untouched.

    Paths that the revision lacks are left out; those outside the repository stay as they are. A named
    deployment is what that revision's settings say, if they have it. Raises BadInput.
    """
    if sources.named.streams:
        raise BadInput(f"--against {revision}: no revision has what is piped in.", next_step="--against <(RENDERER)")
    try:
        root = Path(_git(sources.folder, "rev-parse", "--show-toplevel")).resolve()
        commit = _git(root, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")
    except BadInput as error:
        raise BadInput(
            f"--against {revision}: neither a path nor a Git revision of the repository that holds {sources.folder}.",
            evidence=error.evidence,
            next_step="--against origin/main; in a shallow clone, 'git fetch origin main' first",
        ) from error
    with scratch_folder() as folder:
        tree = folder / "tree"
        own_index = {"GIT_INDEX_FILE": str(folder / "index")}
        _git(root, "read-tree", commit, variables=own_index)
        _git(root, "checkout-index", "--all", f"--prefix={tree}/", variables=own_index)

        def moved(path: Path) -> Path:
            return tree / path.resolve().relative_to(root) if path.resolve().is_relative_to(root) else path

        _link_git_configuration(root, tree)
        base = moved(sources.base) if sources.base.resolve().is_relative_to(root) else tree
        old = replace(sources.moved(moved), base=base)
        yield old.named_deployments().get(old.named.name, old)


def _link_git_configuration(root: Path, tree: Path) -> None:
    """Gives the copy the repository's remotes, by which GitOps objects name it."""
    git_folder = Repository.around(root).git
    if git_folder is None:
        return
    (tree / ".git").mkdir(parents=True, exist_ok=True)
    for name in ("config", "HEAD"):
        if (git_folder / name).is_file():
            (tree / ".git" / name).symlink_to(git_folder / name)


def _git(folder: Path, *arguments: str, variables: Mapping[str, str] | None = None) -> str:
    try:
        ended = subprocess.run(
            [shutil.which("git") or "git", "-C", str(folder), *arguments],
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            env={**os.environ, **(variables or {})},
            timeout=_GIT_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise BadInput("git could not be run.", evidence=f"git: {error}", next_step="give --against a path") from error
    if ended.returncode:
        raise BadInput(f"git {arguments[0]} failed.", evidence=ended.stderr, next_step="give --against a path")
    return ended.stdout.strip()
