"""No Dockerfile of the package goes without a test that builds it."""

from __future__ import annotations

import re
from pathlib import Path
from unittest.mock import Mock

import pytest

import sim
from sim.engine.images import candidate
from sim.engine.images.lock import load_lock, recipe_folder
from sim.engine.images.official import LAYOUTS
from sim.engine.images.recipe import steps_before_files
from sim.errors import RigError
from tests.docker import shared_cluster
from tests.docker.builds.recipes import distinct_builds

_LOCK = load_lock()


def test_every_recipe_is_built_by_a_test(monkeypatch: pytest.MonkeyPatch) -> None:
    """``tests/docker/builds/test_recipes.py`` builds the base, these builds, and the layouts of their software."""
    monkeypatch.setattr(candidate, "machine", lambda: "x86_64")
    builds = [*_LOCK.base.build, *(way.build for way in distinct_builds(_LOCK).values())]
    software = {build.software for build in builds}
    layouts = {recipe.layout for name, recipe in LAYOUTS.items() if name in software}

    recipes = {dockerfile.parent for dockerfile in Path(sim.__file__).parent.rglob("Dockerfile")}

    assert recipes == {recipe_folder(build.recipe) for build in builds} | layouts


def test_a_cluster_image_that_does_not_build_fails_its_tests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared_cluster, "why_no_nodes", lambda: "")
    monkeypatch.setattr(shared_cluster, "connect", lambda: None)
    monkeypatch.setattr(shared_cluster, "cluster_images", Mock(side_effect=RigError("No image for kubernetes-node.")))

    with pytest.raises((RigError, pytest.skip.Exception)) as raised:
        shared_cluster.skip_without_cluster()

    assert raised.type is RigError


def test_the_steps_that_run_early_never_end_in_an_empty_stage() -> None:
    """The engine makes no image of one, and the whole build fails."""
    steps = {name: steps_before_files(way.build) for name, way in distinct_builds(_LOCK).items()}
    assert "apt-get install" in steps["busybox"]
    last_stages = {name: re.split(r"^FROM ", text, flags=re.MULTILINE)[-1] for name, text in steps.items() if text}
    assert [name for name, stage in last_stages.items() if "\nRUN " not in stage] == []
