"""Reads commits of a Git repository on this machine. It changes nothing there, and git may use no transport."""

from __future__ import annotations

import io
import os
import subprocess
from pathlib import Path

from sim.errors import BadInput, RigError

_TIMEOUT_S = 60.0
_FILE_MODES = (b"100644", b"100755")


def commit_of(repository: Path, revision: str) -> str:
    """Resolves a revision to its commit. Raises BadInput when there is no such repository or revision."""
    asked = ("rev-parse", "--verify", "--end-of-options", f"{revision or 'HEAD'}^{{commit}}")
    return _git(repository, *asked, what=f"{repository} has no revision {revision!r}.").decode().strip()


def export(repository: Path, commit: str, folder: Path) -> None:
    """Write the commit's files, without links and submodules. Unlike a checkout, this runs no hook and no filter."""
    what = f"The commit {commit} of {repository} cannot be read."
    listed = _git(repository, "ls-tree", "-r", "-z", "--full-tree", commit, what=what)
    entries = [entry.split(maxsplit=3) for entry in listed.split(b"\0") if entry.startswith(_FILE_MODES)]
    asked = b"".join(blob + b"\n" for _, _, blob, _ in entries)
    contents = io.BytesIO(_git(repository, "cat-file", "--batch", what=what, stdin=asked))
    for *_, name in entries:
        file = folder / os.fsdecode(name)
        size = contents.readline().split()[-1]
        if not size.isdigit() or not file.resolve().is_relative_to(folder.resolve()):
            raise BadInput(what, evidence=f"its file {os.fsdecode(name)} is missing, or outside of it")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(contents.read(int(size) + 1)[:-1])


def _git(repository: Path, *arguments: str, what: str, stdin: bytes = b"") -> bytes:
    environment = {
        "PATH": os.environ.get("PATH", os.defpath),
        "GIT_ALLOW_PROTOCOL": "",  # a partial clone would fetch the files that it lacks
        "GIT_CEILING_DIRECTORIES": str(repository.resolve().parent),  # not a repository around that folder
    }
    try:
        done = subprocess.run(
            ["git", "-C", str(repository), *arguments],
            input=stdin,
            env=environment,
            capture_output=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise RigError("git cannot be run.", evidence=str(error)[:300], next_step="install git") from error
    if done.returncode:
        raise BadInput(what, evidence=done.stderr.decode(errors="replace")[-300:])
    return done.stdout
