"""Every recipe builds, and its software starts.

Each is built under a name of the test's own, because an image that is present would hide a builder that no longer makes
it. Nothing falls back to another recipe. The layers stay in the engine's cache.
"""

from __future__ import annotations

import secrets
from contextlib import ExitStack
from dataclasses import replace

import pytest

from sim.engine.connection import connect
from sim.engine.images.base_image import BaseImage
from sim.engine.images.building import Builder
from sim.engine.images.candidate import base_name
from sim.engine.images.ensure import ensure_ways
from sim.engine.images.lock import load_lock
from sim.engine.images.official import LAYOUTS, like_official
from sim.engine.images.registry import Registries
from tests.docker.builds.recipes import distinct_builds

_LOCK = load_lock()
_BUILDS = distinct_builds(_LOCK)
_APACHE_SERIES_BY_CONFLUENT = {(7, 9): (3, 9), (8, 1): (4, 1)}


def _parameter(name: str):
    """A build from Go source takes minutes, so each is a group of its own: together they would not fit into a part."""
    build, marks = _BUILDS[name].build, []
    if build.go_module or build.go_programs:
        marks.append(pytest.mark.xdist_group(f"recipe-{name}"))
    return pytest.param(name, marks=marks)


@pytest.mark.parametrize("name", [_parameter(name) for name in _BUILDS])
def test_a_recipe_builds(name: str) -> None:
    """With the layer that makes it behave like the official image, where its kind of server has one."""
    client = connect()
    way = replace(_BUILDS[name], name=f"sim-test/{name}:{secrets.token_hex(4)}", superseded=False)
    requested = frozenset(filter(None, [way.build.on_request]))

    built = ensure_ways({way.component: [way]}, say=print, client=client, lock=_LOCK, from_source=requested)

    image = built[way.component]
    with ExitStack() as cleanup:
        cleanup.callback(client.api.remove_image, way.name, noprune=True)
        is_confluent = way.component == "cp-kafka"
        series = list(map(str, _APACHE_SERIES_BY_CONFLUENT[way.build.series] if is_confluent else way.build.series))
        assert (image.reference, image.version.split(".")[: len(series)]) == (way.name, series)
        if image.software in LAYOUTS and (official := _LOCK.components[way.component].image):
            laid_out = like_official(client, image, official, print)
            config = client.api.inspect_image(laid_out.reference)["Config"]
            if image.software == "kafka":  # its images start with a command alone
                assert config["Cmd"] == ["/etc/kafka/docker/run"]
            else:
                assert config["Entrypoint"]


def test_the_base_recipe_builds() -> None:
    client = connect()
    builder = Builder(client, print)
    renamed = _LOCK.model_copy(update={"base": _LOCK.base.model_copy(update={"section": secrets.token_hex(4)})})
    registries = Registries(client, print)

    image = BaseImage(renamed, builder, registries).image()

    try:
        assert image != base_name(_LOCK)
        assert builder.measure(image, _LOCK.base.version).startswith("13.")
    finally:
        client.api.remove_image(image, noprune=True)
