"""Writes the units of a search as deployments for ``sim.toml``."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from itertools import count
from pathlib import Path

from sim.manifests.read.chart_values import text_of
from sim.manifests.read.files import found_files
from sim.manifests.read.kustomizations import kustomization_in
from sim.manifests.read.recognising import may_be_manifest
from sim.manifests.units.finding import Unit
from sim.manifests.units.part import Guess, Part
from sim.support.settings.toml_text import printable_text, toml_value

DRAFT_FILE = "deployments.toml"
_HEAD = "# A draft for sim.toml. Keep what you deploy, the default first, and check each guess.\n"


def draft_of(units: Sequence[Unit], folder: Path) -> str:
    """``folder`` is that of ``sim.toml``. Units that only Argo CD's destinations tell apart are one deployment."""
    tables: dict[str, str] = {}
    seen = set[tuple[object, ...]]()
    for unit in units:
        paths = [os.path.relpath(path, folder) for path in _paths_of(unit)]
        guesses = list({repr(guess.release): guess for guess in unit.guesses}.values())
        content = (*paths, *(repr(guess.release) for guess in guesses))
        if not content or content in seen:
            continue
        seen.add(content)
        name = _free_name(unit, tables)
        lines = [f"[deployments.{name}]  # guess: that {printable_text(unit.name)} is deployed"]
        if len(paths) > 1:
            lines += ["paths = [", *(f"  {toml_value(path)}," for path in paths), "]"]
        elif paths:
            lines.append(f"paths = {toml_value(paths)}")
        for guess in guesses:
            lines += ["", f"[[deployments.{name}.releases]]", *_release_lines(guess, folder)]
        tables[name] = "\n".join(lines) + "\n"
    return "\n".join((_HEAD, *tables.values()))


def _free_name(unit: Unit, taken: dict[str, str]) -> str:
    stem = unit.environment or re.sub(r"[^A-Za-z0-9]+", "-", unit.name.rpartition("/")[2]).strip("-") or "main"
    names = (stem if number == 1 else f"{stem}-{number}" for number in count(1))
    return next(name for name in names if name not in taken)


def _release_lines(guess: Guess, folder: Path) -> Iterator[str]:
    release = guess.release
    script = printable_text(os.path.relpath(guess.script, folder)) if guess.script else ""
    mark = f"  # guess, after {script}" if script else "  # guess"
    yield f"chart = {toml_value(os.path.relpath(release.chart, folder))}"
    yield f"name = {toml_value(release.name)}{mark}"
    yield (
        f"namespace = {toml_value(release.namespace)}{mark}" if release.namespace else 'namespace = "default"  # guess'
    )
    yield f"values = {toml_value([os.path.relpath(file, folder) for file in release.values])}{mark}"
    if release.settings:
        yield f"# set = {toml_value(release.settings)}  # guess: fill these in"
    elif guess.lacks_values:
        yield f"# guess: {script} gives it more values. Add them, or pipe what it renders into sim."


def _paths_of(unit: Unit) -> list[Path]:
    """Returns what is applied by hand: not the charts, nor what an Application of the unit deploys."""
    deployed = {entry for part in unit.parts if part.application for entry in part.manifests.entries}
    # A file whose Applications all went to other units has no object here.
    files = {manifest.file for manifest in unit.manifests.read} | {
        each.location.file for each in unit.manifests.failures
    }
    files |= unit.manifests.used
    paths = sorted({path for part in unit.parts for path in _applied(part, files, deployed)})
    whole = {path for path in paths if not kustomization_in(path)}
    return [path for path in paths if whole.isdisjoint(path.parents)]


def _applied(part: Part, files: set[Path | None], deployed: set[Path]) -> Iterator[Path]:
    if part.application:
        application = part.manifests.read[0]
        built = kustomization_in(application.part)
        source = built or application.file
        if source and source not in deployed:
            yield application.part if built else source
    elif part.is_chart:
        yield from () if part.guesses else (part.path,)
    elif part.path.is_file() or kustomization_in(part.path) or _has_no_others(part.path, files):
        yield part.path
    else:
        yield from (file for file in part.manifests.entries if file.parent == part.path and file in files)


def _has_no_others(folder: Path, files: set[Path | None]) -> bool:
    """Whether those are all manifests below it, since a deployment has the whole folder."""
    return all(file in files or not may_be_manifest(text_of(file)) for file in found_files(folder, bounded=False))
