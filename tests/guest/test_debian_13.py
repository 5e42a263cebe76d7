"""A user who is not root, on Debian 13 with its defaults."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cluster.control_plane.prerequisites import WITHOUT_METRICS
from sim.engine.connection import connect
from sim.engine.images.archive import ArchivedImage, export_images
from sim.engine.images.ensure import ensure_images
from sim.support.open_files import OPEN_FILES
from tests.guest.debian_guest import FILES, OUTSIDER, Guest, debian_guest

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can build the guest")

_PROFILE = "/etc/apparmor.d/usr.sbin.mysqld"
_CLAIMS = ("conformance/images-on-record", "conformance/limits-redis", "conformance/cache-password-required")
_CACHES = Path(__file__).with_name("caches.yaml")
_BOUNDED, _UNBOUNDED = "StatefulSet default/bounded", "Deployment faulty/unbounded"
_VERIFY_DEADLINE_S = 3 * 3600
"""On this machine's clock. Emulated, the three minutes of the verification take most of an hour."""


@pytest.fixture(scope="module")
def guest(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Guest]:
    """Its user has imported the images of a cache's stack and of a cluster."""
    archive = tmp_path_factory.mktemp("guest") / "images.tar"
    images = ensure_images(["redis", "busybox", *WITHOUT_METRICS], say=print).values()
    export_images(connect(), [ArchivedImage(image.reference, image.digest) for image in images], archive)
    with debian_guest({archive.name: archive, _CACHES.name: _CACHES}) as booted:
        booted.output(f"sim images import {FILES}/{archive.name}")
        yield booted


def _warnings(guest: Guest) -> dict[str, str]:
    """Check → advice."""
    checks = json.loads(guest.output("sim doctor --json"))["checks"]
    return {check["name"]: check["advice"] for check in checks if check["level"] != "ok"}


def test_the_guest_is_what_users_have(guest: Guest) -> None:
    """Or the other tests would prove nothing."""
    info = json.loads(guest.output("docker info --format json"))
    assert (info["ServerVersion"][:3], info["CgroupVersion"], info["CgroupDriver"]) == ("26.", "2", "systemd")
    assert "io.containerd.snapshotter.v1" in str(info["DriverStatus"])
    assert "name=apparmor" in info["SecurityOptions"]
    assert guest.output("id -un; ulimit -Sn; cat /proc/sys/fs/inotify/max_user_instances").split() == [
        "user",
        "1024",
        "128",
    ]


def test_a_small_stack_runs_and_keeps_its_claims(guest: Guest) -> None:
    """From an installation that the user cannot write to, and with a sane limit on open files."""
    guest.output("sim up --only redis")
    try:
        server = "$(docker ps -q --filter label=sim.role=server --filter label=sim.kind=redis | head -1)"
        assert guest.output(f"docker exec {server} sh -c 'ulimit -Hn'").strip() == str(OPEN_FILES)
        guest.output(f"sim run --reuse {' '.join(_CLAIMS)}")
        record = json.loads(guest.output("cat reports/latest/record.json"))
        assert {one["name"]: one["verdict"] for one in record["scenarios"]} == dict.fromkeys(_CLAIMS, "PASS")
    finally:
        guest.output("sim down")
    assert not guest.output("docker ps -aq")
    assert guest.output("find .cache/sim/bytecode -name 'stack.*.pyc'")


def test_a_cluster_runs_and_its_drills_tell_a_faulty_cache_from_a_healthy_one(guest: Guest) -> None:
    """With the default limits, so it comes before the test that raises them."""
    options = "--no-topology --no-pull --only starts,survives --drills kill,delete,hang,memory --seed 1 --json"

    done = guest.run(f"sim verify {FILES}/{_CACHES.name} {options}", deadline_s=_VERIFY_DEADLINE_S)

    assert done.returncode == 0, done.stderr
    results = json.loads(done.stdout)["results"]
    found = {(result["rule"], result["subject"], result["aspect"]): result for result in results}
    expected = {
        ("does-not-recover", _BOUNDED, ""): "PASS",
        ("writes-lost", _BOUNDED, "pod killed"): "PASS",
        ("writes-lost", _BOUNDED, "pod deleted"): "PASS",
        ("writes-lost", _BOUNDED, "hang"): "PASS",
        ("cache-outgrows-limit", _BOUNDED, ""): "PASS",
        ("writes-lost", _UNBOUNDED, "pod killed"): "FAIL",
        ("writes-lost", _UNBOUNDED, "pod deleted"): "FAIL",
        ("cache-outgrows-limit", _UNBOUNDED, ""): "FAIL",
    }
    assert {key: found[key]["status"] for key in expected} == expected, done.stderr
    assert "was OOMKilled" in found["cache-outgrows-limit", _UNBOUNDED, ""]["message"]
    assert not guest.output("docker ps -aq; docker volume ls -q")


def test_doctor_names_the_limits_that_bite_and_its_commands_remove_them(guest: Guest) -> None:
    """The profile does confine a program of that path in an unconfined container, as a node is; and only there."""
    run = "docker run --rm --network none --user root"
    mysqld = "$(docker images -q sim/redis) sh -c 'cp /bin/cat /usr/sbin/mysqld && mysqld /etc/passwd'"
    in_a_pod = f"{run} --security-opt apparmor=unconfined {mysqld}"
    guest.output(f"printf '/usr/sbin/mysqld {{\\n}}\\n' > {_PROFILE} && apparmor_parser -r {_PROFILE}", "root")
    assert "root:" not in guest.run(in_a_pod).stdout
    assert "root:" in guest.output(f"{run} {mysqld}")
    warned = _warnings(guest)
    assert set(warned) == {"CPUs", "inotify instances", "AppArmor"}
    for name in ("inotify instances", "AppArmor"):
        guest.output(warned[name].removeprefix("sudo ").partition(" (")[0], "root")
    assert set(_warnings(guest)) == {"CPUs"}
    assert "root:" in guest.output(in_a_pod)


def test_a_user_outside_the_group_is_told_to_join_it(guest: Guest) -> None:
    """Not to install an engine."""
    done = guest.run("sim doctor --provision", OUTSIDER)
    assert done.returncode == 3
    assert "sudo usermod -aG docker $USER" in done.stdout
