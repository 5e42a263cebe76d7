"""Which Dockerfiles need BuildKit."""

from __future__ import annotations

import pytest

from sim.engine.images.toolchain.buildkit import needs_buildkit


@pytest.mark.parametrize(
    ("needing", "classic"),
    [
        ("FROM --platform=$BUILDPLATFORM golang AS build", "FROM --platform=linux/amd64 golang AS build"),
        ("RUN --mount=type=cache,target=/go go build", "RUN go build --mod=vendor"),
        ("run \\\n  --mount=type=cache,target=/go go build", "# RUN --mount=type=cache,target=/go go build"),
        ("RUN <<END\ngo build\nEND", "RUN echo $((1<<4))"),
        ("COPY --from=build --chmod=755 /app /app", "COPY --from=build --chown=1 /app /app"),
        ("ARG TARGETARCH", "ARG TARGETARCH=amd64"),
    ],
)
def test_only_what_the_classic_builder_lacks_needs_it(needing, classic):
    assert (needs_buildkit(f"FROM base\n{needing}\n"), needs_buildkit(f"FROM base\n{classic}\n")) == (True, False)
