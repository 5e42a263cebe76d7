"""Gives Python a place for its bytecode where the installation has none and belongs to somebody else.

Otherwise every process of sim would compile its libraries anew, which triples the time that their imports take.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable
from importlib.util import cache_from_source
from pathlib import Path

import click

# A package of sim's and one of its libraries, each with a module that no command imports: so only an installer can
# have compiled it, and not root's first ``sim doctor --provision``.
_SAMPLES = ((Path(__file__).parents[1], "testing/plugin.py"), (Path(click.__file__).parent, "testing.py"))


def keep_bytecode(samples: Iterable[tuple[Path, str]] = _SAMPLES) -> None:
    """In the user's cache, for this process and its children, unless the installation has it or can take it."""
    if sys.dont_write_bytecode or sys.pycache_prefix:
        return
    if any(_is_compiled_each_time(package, module) for package, module in samples):
        from sim.support.conda_forge import cache_folder  # noqa: PLC0415 - most starts need not pay for this import

        sys.pycache_prefix = os.environ["PYTHONPYCACHEPREFIX"] = str(cache_folder() / "bytecode")


def _is_compiled_each_time(package: Path, module: str) -> bool:
    kept = package / "__pycache__"
    writable = os.access(kept if kept.is_dir() else package, os.W_OK)
    return not writable and not Path(cache_from_source(str(package / module))).exists()
