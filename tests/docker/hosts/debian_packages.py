"""Programs from Debian's packages that tests need: installed on this machine, or unpacked from another release."""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from sim.engine.images.recipe import short_key
from sim.engine.images.toolchain.apt import debian_mirror
from sim.support.conda_forge import cache_folder

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
_DEADLINE_S = 1800


def must(*argv: str | Path) -> None:
    """Raises RuntimeError with the end of the program's output."""
    done = subprocess.run(
        argv,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        timeout=_DEADLINE_S,
        env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"},
        check=False,
    )
    if done.returncode:
        raise RuntimeError(f"{argv[0]} failed (exit {done.returncode}):\n{done.stdout[-2000:]}")


def install(packages: Mapping[str, str]) -> None:
    """``packages``: program → its package. Only the missing ones are installed."""
    if missing := [package for program, package in packages.items() if not shutil.which(program)]:
        apt = ("apt-get", "-qq", "-o", "DPkg::Lock::Timeout=120")
        must(*apt, "update")
        must(*apt, "install", "--yes", "--no-install-recommends", *missing)


def unpacked(suite: str, packages: Sequence[str]) -> Path:
    """The files of these packages and their libraries, kept in the cache. No script of theirs runs."""
    root = cache_folder() / "debian" / f"{suite}-{short_key(packages)}"
    root.parent.mkdir(parents=True, exist_ok=True)
    with root.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.is_dir():
            draft = root.with_suffix(".new")
            shutil.rmtree(draft, ignore_errors=True)
            bootstrap(suite, packages, draft, "--variant=extract")
            draft.rename(root)
    return root


def bootstrap(suite: str, packages: Sequence[str], root: Path, *options: str) -> None:
    """From this machine's mirror, or else mmdebstrap's own. Its mounts end with it, however it ends."""
    install({"mmdebstrap": "mmdebstrap"})
    chosen = (f"--keyring={KEYRING}", f"--include={','.join(packages)}", *options)
    must("unshare", "--mount", "mmdebstrap", *chosen, suite, root, *filter(None, [debian_mirror()]))
