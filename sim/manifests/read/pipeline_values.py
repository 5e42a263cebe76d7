"""The values that a chart reads without having them, because its pipeline gives them with ``--set``."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.repository import Repository
from sim.topology.plain import mapping

_MISSING_PARENT = re.compile(r"at <\$?\.Values\.([\w.]+)>:\s+nil pointer evaluating")
_READ_VALUE = re.compile(r"\.Values\.([\w.]+\w)")
_OF_AN_IMAGE = frozenset({"image.repository", "image.name", "image.tag"})
_SCRIPT_SUFFIXES = frozenset({"", ".sh", ".bash", ".ps1", ".mk", ".yaml", ".yml", ".tf", ".groovy", ".gotmpl", ".md"})
_SKIPPED_FOLDERS = frozenset({".git", "node_modules", "vendor", "templates", "reports", ".venv"})
_MAX_SCRIPTS = 5_000
_MAX_SCRIPT_BYTES = 2**18


def given_by_pipeline(chart: Path, values_files: Sequence[Path], helm_error: str) -> list[str]:
    """The value at which helm has failed, and its siblings, if they are given when the chart is installed.

    Empty unless a script of the repository names it, or it is an image's: a misspelt name fails in the same way.
    """
    failure = _MISSING_PARENT.search(helm_error)
    if failure is None:
        return []
    parent = failure[1].rpartition(".")[0]
    templates = (text_of(file) for file in chart.glob("templates/**/*") if file.is_file())
    read = {name for text in templates for name in _READ_VALUE.findall(text) if name.startswith(f"{parent}.")}
    given = _named_in_scripts(Repository.around(chart).root, read)
    keys = (str(key) for file in (chart / "values.yaml", *values_files) for key in mapping(document_of(file).data))
    if not any(key.lower() in {"image", "images"} for key in keys):
        given |= read & _OF_AN_IMAGE
    return sorted(given) if failure[1] in given else []


def _named_in_scripts(root: Path, names: set[str]) -> set[str]:
    """Those that stand before an equals sign, a colon or a closing quote, as in a setting."""
    if not names:
        return set()
    setting = re.compile(rf"""(?<![\w.])({"|".join(map(re.escape, sorted(names)))})["'=:]""")
    return {name for script in islice(_scripts(root), _MAX_SCRIPTS) for name in setting.findall(text_of(script))}


def _scripts(root: Path) -> Iterator[Path]:
    """Also in hidden folders, where most pipelines are."""
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(set(subfolders) - _SKIPPED_FOLDERS)
        for file in (Path(folder, name) for name in sorted(names)):
            is_script = file.suffix in _SCRIPT_SUFFIXES and file.is_file() and not file.is_symlink()
            if is_script and file.stat().st_size <= _MAX_SCRIPT_BYTES:
                yield file
