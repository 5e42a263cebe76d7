"""sim on Debian 13's Docker with the containerd image store, where an image's id is the digest of its manifest."""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from sim.engine.connection import connect
from sim.engine.images.archive import ArchivedImage, export_images, import_images
from sim.engine.images.building import Builder
from sim.engine.images.ensure import ensure_images
from sim.engine.images.recipe import context_tar
from sim.engine.images.saved import image_as_saved
from sim.errors import RigError
from sim.support.open_files import NODE_OPEN_FILES, OPEN_FILES, own_hard_limit
from sim.topology.load import load_topology
from sim.topology.resolved_image import ResolvedImage
from tests.docker.hosts.multi_platform import publish
from tests.docker.hosts.throwaway_engine import DEBIAN_13, ThrowawayEngine, needs_a_second_engine, throwaway_engine

pytestmark = needs_a_second_engine

_WHOLE, _LACKING_LAYERS = "multi:1", "multi:recompressed"


def _ours(*components: str) -> list[ResolvedImage]:
    """In this machine's engine."""
    return list(ensure_images(components, say=print).values())


@pytest.fixture(scope="module")
def engine() -> Iterator[ThrowawayEngine]:
    """It has pulled both images, which are BusyBox. ``SIM_TEST_DEBIAN`` names another release."""
    debian = os.environ.get("SIM_TEST_DEBIAN", DEBIAN_13)
    with throwaway_engine(debian=debian, mirror=True) as started, started.registry():
        (pause,) = _ours("pause")
        started.copy_images(connect(), pause.reference)
        publish(started, pause.reference, "multi")
        for name in (_WHOLE, _LACKING_LAYERS):
            started.client.images.pull(name)
        yield started


def _archived(engine: ThrowawayEngine, name: str) -> ArchivedImage:
    return ArchivedImage(name, engine.client.api.inspect_image(name)["Id"])


def _sim(engine: ThrowawayEngine, *arguments: str, cwd: Path | None = None) -> str:
    done = engine.sim(*arguments, cwd=cwd)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_builds_start_from_the_id_of_an_index_and_of_an_untagged_image(engine: ThrowawayEngine) -> None:
    """As the initialised MySQL and every labelled build do."""
    builder, built = Builder(engine.client, print), _archived(engine, _WHOLE).digest
    for step in ("first", "second"):
        with context_tar({}, {"Dockerfile": f"FROM {built}\nCOPY {step} /\n", step: step}) as context:
            built = builder.build(context, "", {}, {"step": step})
    shown = engine.client.containers.run(
        built, ["/bin/busybox", "cat", "/first", "/second"], entrypoint=[], remove=True
    )
    assert shown == b"firstsecond"


def test_archive_of_a_multi_platform_image_opens_in_this_machines_engine(
    engine: ThrowawayEngine, tmp_path: Path
) -> None:
    """Only the pulled platform is in it."""
    engine.client.api.tag(_WHOLE, "sim/across-stores", "1")
    export_images(engine.client, [_archived(engine, "sim/across-stores:1")], tmp_path / "images.tar")
    with throwaway_engine() as other:
        (image,) = import_images(other.client, tmp_path / "images.tar")
        assert Builder(other.client, print).measure(image.name, ("/bin/busybox",))


def test_no_archive_is_written_without_some_layers(engine: ThrowawayEngine, tmp_path: Path) -> None:
    """It would fail only on the machine without a network."""
    with pytest.raises(RigError, match=f"{_LACKING_LAYERS}, but has not kept all of its layers"):
        export_images(engine.client, [_archived(engine, _LACKING_LAYERS)], tmp_path / "images.tar")
    assert not list(tmp_path.iterdir())


def test_a_snapshots_image_is_recorded_by_the_id_that_it_has_here(engine: ThrowawayEngine) -> None:
    """Or conformance/images-on-record would fail on a stack restored from another machine."""
    (saved,) = _ours("pause")
    elsewhere = replace(saved, digest="sha256:" + "0" * 64)
    here = image_as_saved(engine.client, elsewhere, load_topology(), print)
    assert here.digest == engine.client.containers.create(saved.reference).attrs["Image"]


def test_imported_images_run_as_recorded_with_a_limit_on_open_files(engine: ThrowawayEngine, tmp_path: Path) -> None:
    """MySQL's data directory is initialised here, because its image's id has changed on the way."""
    ours = _ours("mysql", "pause", "network-tools")
    export_images(connect(), [ArchivedImage(one.reference, one.digest) for one in ours], tmp_path / "images.tar")
    _sim(engine, "images", "import", str(tmp_path / "images.tar"))
    _sim(engine, "up", "--only", "auth-service-mysql", "--stack", "store")
    try:
        _sim(engine, "run", "conformance/images-on-record", "--stack", "store", cwd=tmp_path)
        (server,) = engine.client.containers.list(filters={"label": ["sim.role=server", "sim.kind=mysql"]})
        limits = server.exec_run(["sh", "-c", "ulimit -Sn; ulimit -Hn"]).output.split()
        assert list(map(int, limits)) == [min(OPEN_FILES, own_hard_limit())] * 2
    finally:
        _sim(engine, "down", "--stack", "store")


def test_nodes_run_pulled_images_whatever_docker_save_gives(engine: ThrowawayEngine) -> None:
    """With their own variables, and the node's limit on open files."""
    needed = _ours("kubernetes", "kubernetes-node", "metrics-server", "network-tools")
    engine.copy_images(connect(), *(one.reference for one in needed))
    _sim(engine, "cluster", "up", "--nodes", "1", "--zones", "a")
    try:
        for image in (_WHOLE, _LACKING_LAYERS):
            pod, script = image.replace(":", "-"), "ulimit -Hn; echo $PATH"
            run = ("run", pod, f"--image={image}", "--restart=Never", "--command", "--", "/bin/busybox", "sh", "-c")
            _sim(engine, "cluster", "kubectl", *run, script)
            ended = ("--for=jsonpath={.status.phase}=Succeeded", "--timeout=4m")
            _sim(engine, "cluster", "kubectl", "wait", f"pod/{pod}", *ended)
            limit, path = _sim(engine, "cluster", "kubectl", "logs", pod).split()
            assert int(limit) == min(NODE_OPEN_FILES, own_hard_limit())
            assert f"PATH={path}" in engine.client.api.inspect_image(image)["Config"]["Env"]
    finally:
        _sim(engine, "cluster", "down")
