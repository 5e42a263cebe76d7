"""Builds a kustomization without the entries that cannot be had here. The user's files stay as they are."""

from __future__ import annotations

import json
import shutil
import tempfile
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from sim.manifests.read.chart_values import document_of
from sim.manifests.read.files import SUFFIXES
from sim.manifests.read.kustomizations import AbsentEntry, BuildInputs
from sim.manifests.read.kustomize import KustomizeOutput, Recipe, build
from sim.support.plain import entries, mapping


def build_without(recipe: Recipe, inputs: BuildInputs) -> KustomizeOutput:
    """In a copy that has the files at their whole paths, so that origins and messages lead back to them."""
    with tempfile.TemporaryDirectory(prefix="sim-partial-") as name:
        copy = Path(name).resolve()

        def moved(path: Path) -> Path:
            return copy / path.relative_to(path.anchor)

        # A transformer's configuration may name the files beside it.
        beside = (
            file
            for kustomization in inputs.kustomizations
            for file in kustomization.parent.iterdir()
            if file.suffix in SUFFIXES
        )
        for file in filter(Path.is_file, {*inputs.kustomizations, *inputs.files, *beside}):
            with suppress(OSError):  # kustomize says so if it needs the file
                moved(file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(file, moved(file))
        for file in {missing.file for missing in inputs.absent}:
            moved(file).write_text(
                _without(file, [missing for missing in inputs.absent if missing.file == file]), "utf-8"
            )
        resources, components = (tuple(map(moved, paths)) for paths in (recipe.resources, recipe.components))
        built = build(replace(recipe, folder=moved(recipe.folder), resources=resources, components=components))
    return KustomizeOutput(recipe.folder, built.text.replace(str(copy), ""), built.error.replace(str(copy), ""))


def _without(file: Path, absent: list[AbsentEntry]) -> str:
    paths = {missing.path for missing in absent}
    kept = {}
    for key, value in mapping(document_of(file).data).items():
        if (key,) not in paths and (key, "path") not in paths:
            rest = [entry for index, entry in enumerate(entries(value)) if (key, index) not in paths]
            kept[key] = rest if isinstance(value, list) else value
    return json.dumps({"resources": [], **kept}, ensure_ascii=False)
