"""What sim's program in a pod reads of another container's file system."""

from __future__ import annotations

import os

from sim.cluster.probing.file_systems import settings_volumes
from sim.cluster.probing.in_pod.file_system import describe


def _process(folder):
    (folder / "status").write_text("Name:\tredis\nUid:\t999\t999\t999\t999\nGid:\t998\t998\t998\t998\n")
    (folder / "mountinfo").write_text("1 0 0:1 / / rw - overlay none rw\n2 1 8:1 /v /my\\040data rw - ext4 /dev/a rw\n")
    return folder


def test_links_are_followed_below_the_root_of_the_process(tmp_path):
    root = _process(tmp_path) / "root"
    (root / "store/db").mkdir(parents=True)
    (root / "data").symlink_to("/store")
    (root / "store/db/wal").symlink_to("../../log")
    (root / "loop").symlink_to("/loop")

    answer = describe(tmp_path, ["/data/db", "/data/db/wal", "/loop"], {})

    assert answer["real_paths"] == {"/data/db": "/store/db", "/data/db/wal": "/log", "/loop": "/loop"}
    assert (answer["owner"], answer["mount_points"]) == ([999, 998], ["/", "/my data"])
    assert "/data/db" not in answer["read_only"]


def test_without_access_to_its_root_only_the_mounts_are_known(tmp_path):
    answer = describe(_process(tmp_path), ["/data"], {})
    assert (answer["real_paths"], answer["read_only"], len(answer["mount_points"])) == ({}, [], 2)


def test_only_a_volume_with_settings_has_a_time_of_update(tmp_path):
    volumes = {}
    for file in ("redis.conf", "tls.crt"):
        volume = tmp_path / file.partition(".")[0]
        (volume / "..2026").mkdir(parents=True)
        (volume / "..2026" / file).touch()
        (volume / "..data").symlink_to("..2026")
        os.utime(volume / "..data", (500, 500), follow_symlinks=False)
        volumes[volume.name] = str(volume)
    assert describe(_process(tmp_path), [], volumes)["updated_s"] == {"redis": 500, "tls": 0}


def test_a_volume_was_read_when_its_first_reader_started():
    def container(name, *volumes):
        return {"name": name, "volumeMounts": [{"name": volume} for volume in volumes]}

    def started(name, state, second):
        return {"name": name, "state": {state: {"startedAt": f"1970-01-01T00:00:{second}Z"}}}

    volumes = [{"name": name, "configMap": {}} for name in ("copied", "mounted", "of-exporter")]
    token = {"name": "token", "projected": {"sources": [{"serviceAccountToken": {}}]}}
    spec = {
        "volumes": [*volumes, token, {"name": "data", "emptyDir": {}}],
        "initContainers": [container("copy", "copied", "data")],
        "containers": [container("redis", "copied", "mounted", "data", "token"), container("exporter", "of-exporter")],
    }
    status = {
        "initContainerStatuses": [started("copy", "terminated", 10)],
        "containerStatuses": [started("redis", "running", 20), started("exporter", "running", 30)],
    }
    assert settings_volumes({"spec": spec, "status": status}, "redis") == {"copied": 10, "mounted": 20}
