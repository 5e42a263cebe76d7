"""A Dockerfile that needs BuildKit is built up to its target, and a failure has the end of its log."""

from __future__ import annotations

import secrets

import pytest

from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.engine.images.leftovers import task_labels
from sim.engine.images.own_build import build_image
from sim.engine.images.resolution import ImageUnavailableError
from sim.support.settings.image_build import Build

_DOCKERFILE = """# syntax=example.invalid/frontend:1
ARG BASE
FROM --platform=$BUILDPLATFORM ${BASE} AS build
ARG TARGETOS WORD
RUN --mount=type=tmpfs,target=/scratch echo "$TARGETOS $WORD" >/made
FROM ${BASE} AS run
COPY --from=build --chmod=644 /made /made
FROM run AS broken
RUN echo this step fails && false
"""


def test_a_target_is_built_and_a_failing_step_is_quoted(tmp_path, monkeypatch):
    client, word = connect(), secrets.token_hex(4)
    arguments = {"BASE": ensure_images(["busybox"], say=print, client=client)["busybox"].reference, "WORD": word}
    (tmp_path / "Dockerfile").write_text(_DOCKERFILE)
    monkeypatch.setenv("SIM_OFFLINE", "1")

    reference, _ = build_image(client, "buildkit-test", Build(tmp_path, "Dockerfile", arguments, "run"), print)
    try:
        made = client.containers.run(reference, ["cat", "/made"], remove=True, labels=task_labels("test"))
    finally:
        client.api.remove_image(reference, force=True)

    assert made.decode().split() == ["linux", word]
    with pytest.raises(ImageUnavailableError, match="BuildKit did not build it") as failure:
        build_image(client, "buildkit-test", Build(tmp_path, "Dockerfile", arguments), print)
    assert "this step fails" in failure.value.evidence
