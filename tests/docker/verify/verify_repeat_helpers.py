"""Builds the tests' program again under the same tag."""

from __future__ import annotations

import io
import secrets
from collections.abc import Callable, Iterator
from contextlib import suppress

import pytest
from docker.errors import APIError

from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from tests.docker.shared_cluster import skip_without_cluster

IMAGE = f"sim-test/web:{secrets.token_hex(4)}"


@pytest.fixture
def build() -> Iterator[Callable[[str], None]]:
    """Builds the program with these defects, always under the same tag."""
    skip_without_cluster()
    client, built = connect(), []
    base = ensure_images(["service"], say=print, client=client)["service"].reference

    def with_defects(defects: str) -> None:
        # Without the label the other worker would build the same image, and remove it at its own end.
        text = f'FROM {base}\nLABEL test={IMAGE}\nENV DEFECTS="{defects}"\n'
        built.append(client.images.build(fileobj=io.BytesIO(text.encode()), tag=IMAGE, rm=True)[0].id)

    yield with_defects
    for each in built:
        with suppress(APIError):
            client.images.remove(each, force=True, noprune=True)
