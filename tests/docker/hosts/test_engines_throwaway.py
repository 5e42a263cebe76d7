"""The second engine of the tests keeps to itself, and leaves nothing behind."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from docker.errors import DockerException

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.host_helper import host_helper
from sim.engine.images.ensure import ensure_images
from sim.engine.on_host.cgroups import ROOT, parent_folders
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.hosts.throwaway_engine import DEBIAN_13, MIRROR, needs_a_second_engine, throwaway_engine

pytestmark = needs_a_second_engine

_HOLDING = """\
import sys
from tests.docker.hosts.throwaway_engine import throwaway_engine
with throwaway_engine(packages=True) as engine:
    print(engine.folder, engine.pid, flush=True)
    sys.stdin.read()
"""


def _left_of(folder: Path, pid: int) -> list[Path]:
    places = (folder, Path(f"/proc/{pid}/ns/net"), ROOT / folder.name, *ROOT.glob(f"*/{folder.name}"))
    return [place for place in places if place.exists()]


@pytest.mark.parametrize("debian", ["", DEBIAN_13], ids=["this machine's", "Debian 13's"])
def test_it_pulls_from_its_mirror_and_nothing_of_it_remains(debian: str) -> None:
    """Not even of a paused container. The machine's engine never sees the image."""
    shared = connect()
    pause = ensure_images(["pause"], say=print, client=shared)["pause"].reference
    with throwaway_engine(debian=debian, mirror=True) as engine, engine.registry():
        api, pushed = engine.client.api, f"{MIRROR}/library/look-alike"
        engine.copy_images(shared, pause)
        api.tag(pause, pushed, "1")
        api.push(pushed, "1")
        api.remove_image(f"{pushed}:1")
        api.remove_image(pause)
        container = engine.client.containers.run("look-alike:1", detach=True)
        container.pause()
        with pytest.raises(DockerException):
            engine.client.images.pull("absent:1")
        engine.copy_images(shared, ensure_images(["network-tools"], say=print)["network-tools"].reference)
        parents = host_helper(engine.client).call(parent_folders)
        assert {Path(parent, container.id).is_dir() for parent in parents} == {True}
        assert f"{engine.folder}/docker" in engine.sim("doctor").stdout
        assert ("io.containerd.snapshotter.v1" in str(api.info()["DriverStatus"])) == bool(debian)
        assert len(_left_of(engine.folder, engine.pid)) > 2
    assert not _left_of(engine.folder, engine.pid)
    assert not shared.api.images("look-alike")


def test_it_ends_with_a_test_that_is_killed() -> None:
    """Its keeper notices that its input has ended."""
    with subprocess.Popen([sys.executable, "-c", _HOLDING], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout
        folder, pid = holder.stdout.readline().decode().split()
        assert _left_of(Path(folder), int(pid))
        holder.kill()
    assert poll(lambda: not _left_of(Path(folder), int(pid)), SystemClock(), deadline_s=DEADLINE_S, poll_s=0.2)
