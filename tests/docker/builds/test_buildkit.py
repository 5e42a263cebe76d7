"""A user's image is the one that ``docker build`` makes, and a failure has its step and the end of its log."""

from __future__ import annotations

import secrets
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.engine.images.leftovers import task_labels
from sim.engine.images.own_build import build_image
from sim.engine.images.resolution import ImageUnavailableError
from sim.support.settings.image_build import Build
from tests.unit.samples.ignored_files import FILES, KEPT
from tests.unit.samples.repositories import write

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
    with pytest.raises(ImageUnavailableError, match=r"build failed at \[broken .* RUN echo this step") as failure:
        build_image(client, "buildkit-test", Build(tmp_path, "Dockerfile", arguments), print)
    assert "this step fails" in failure.value.evidence.splitlines()


@pytest.fixture
def output_of(tmp_path, monkeypatch):
    """Builds these instructions on BusyBox in the current folder, and returns what the script prints in that image."""
    monkeypatch.chdir(tmp_path)
    client = connect()
    base = ensure_images(["busybox"], say=print, client=client)["busybox"].reference

    def build_and_run(instructions, script, directive=""):
        write({"Dockerfile": f"{directive}FROM {base} AS base\n{instructions}"})
        reference, digest = build_image(client, "buildkit-test", Build(tmp_path), print)
        try:
            assert client.api.inspect_image(digest)["RepoTags"] == [reference]
            printed = client.containers.run(reference, ["sh", "-c", script], remove=True, labels=task_labels("test"))
        finally:
            client.api.remove_image(reference, force=True)
        return set(printed.decode().split())

    return build_and_run


def test_what_only_the_classic_builder_rejects(output_of):
    write({"package.json": "{}", "package-lock.json": "{}"})
    unused_stage = "FROM base AS test\nCOPY absent /\n"
    instructions = "FROM base\nUSER 1000\nWORKDIR /srv/app\nCOPY package*.json .\nRUN mkdir cache\n"
    assert output_of(unused_stage + instructions, "ls") == {"package.json", "package-lock.json", "cache"}


def test_the_watch_and_buildkit_ignore_the_same_files(output_of, tmp_path):
    write(dict.fromkeys(FILES, ""))
    for text, kept in KEPT.items():
        (tmp_path / ".dockerignore").write_bytes(text.encode())
        assert output_of("COPY . /context", "cd /context && find . -type f | cut -c3-") & FILES == kept, text


class _EmptyRegistry(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(404)

    do_HEAD = do_GET  # noqa: N815 - http.server's names


def test_a_frontend_that_is_not_available_changes_no_ignored_file(output_of, monkeypatch, capsys):
    monkeypatch.delenv("SIM_OFFLINE", raising=False)
    write({"a": "", "b": "", ".dockerignore": "a", "Dockerfile.dockerignore": "b\nDockerfile*"})
    with HTTPServer(("127.0.0.1", 0), _EmptyRegistry) as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        directives = f"# syntax=127.0.0.1:{registry.server_port}/frontend:1\n# escape=`\n"
        try:
            assert output_of("COPY . `\n /context", "ls /context", directives) == {"a"}
        finally:
            registry.shutdown()
    assert "building with the engine's own" in capsys.readouterr().out


def test_only_a_changed_context_gives_another_image(tmp_path):
    client, references = connect(), []
    (tmp_path / "Dockerfile").write_text('FROM scratch\nCOPY word /\nCMD ["none"]')
    try:
        for word in ("one", "one", "other"):
            (tmp_path / "word").write_text(word)
            references.append(build_image(client, "buildkit-test", Build(tmp_path), print)[0])
    finally:
        for reference in set(references):
            client.api.remove_image(reference, force=True)
    assert references[0] == references[1] != references[2]
