"""Whether an application's files outlive its pod and the upgrade: from what its containers have to the result."""

from __future__ import annotations

import pytest

from sim.cluster.inspection.written_files import Listing
from sim.servers.discovered.usage import Location, LocationRole
from sim.verify.checks.predicted.upgrade import upgrade_results
from sim.verify.checks.survives.data.files import judge_files
from sim.verify.checks.survives.upgrade.judge import judge_upgrade
from sim.verify.events import operations as ops
from sim.verify.upgrade.files import note_files, record_files
from tests.unit.samples.pod_files_sample import EMPTY_DIR, PVC, Later, Pods, sqlite, web
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    made,
    outcomes,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.survives.files_helpers import EMPTY, FILLED, ORDERS, journey, replaced

RENAMED = {"persistentVolumeClaim": {"claimName": "web-main"}}


def test_a_database_that_the_new_pod_creates_again_is_lost() -> None:
    (result,) = replaced(web(EMPTY_DIR), EMPTY, EMPTY)
    assert (result.status, result.severity) == ("FAIL", "warning")
    assert result.message == "It lost the database /data/shop.db when its pod was deleted."
    assert result.place.file == "web/spec/template/spec/volumes/0"
    assert result.fix.startswith("Mount a PersistentVolumeClaim at /data. ")
    assert all(word in result.fix for word in ("fsGroup", "Recreate"))


def test_a_database_on_a_pvc_passes() -> None:
    (result,) = replaced(web(PVC), FILLED, FILLED)
    assert (result.status, result.message) == ("PASS", "It still had the database /data/shop.db after: delete.")


def test_a_journeys_writes_make_the_loss_critical_unless_they_are_all_found_again() -> None:
    (result,) = replaced(web(EMPTY_DIR), FILLED, EMPTY, journey(ORDERS))
    assert result.severity == "critical"
    assert "2 rows fewer" in result.evidence[0]
    write = seen(ops.JOURNEY_WRITE, "Journey order", at_s=-1.0, id="a", latency_s=0.0, intended_s=0.0)
    for count, severity in ((0, "critical"), (1, "warning")):
        tallies = [{"store": None, "usual": 1, "found": {"a": count}}]
        counted = seen(ops.JOURNEY_COUNT, "Journey order", at_s=9.0, part="delete", hit=[], when="", tallies=tallies)
        (result,) = replaced(web(EMPTY_DIR), FILLED, EMPTY, journey(ORDERS), write, after=[counted])
        assert result.severity == severity


def test_a_text_file_with_a_journeys_writes_is_lost_even_if_it_exists_again() -> None:
    files = {"/data/orders.jsonl": b"a\nb\n"}
    (result,) = replaced(
        web(EMPTY_DIR), files, files, journey(Location("file", "/data/orders.jsonl", LocationRole.STORED))
    )
    assert result.severity == "critical"


@pytest.mark.parametrize(
    ("old", "new", "lost"),
    [
        ({"/var/www/wp-content/uploads/2026/12/a.png": b"x"}, {}, "1 file in /var/www/wp-content/uploads"),
        ({"/srv/git/repositories/bob/shop.git/HEAD": b"x"}, {}, "1 file in /srv/git/repositories"),
        ({"/srv/tsdb/wal/00000000": b"x"}, {"/srv/tsdb/wal/00000000": b""}, "the database /srv/tsdb"),
        ({"/srv/orders.jsonl": Later(b"a\nb\n")}, {"/srv/orders.jsonl": b""}, "1 file in /srv"),
    ],
)
def test_uploads_and_other_data_in_the_container_are_lost(old, new, lost) -> None:
    (result,) = replaced(web(None), old, new)
    assert result.message == f"It lost {lost} when its pod was deleted."
    assert f"Mount a PersistentVolumeClaim at {lost.rpartition(' ')[2]}. " in result.fix


def test_what_every_pod_leaves_or_generates_is_nothing() -> None:
    def files(pod: str) -> dict[str, bytes]:
        transient = ("/data/cache/{}", "/data/{}.log", "/app/__pycache__/{}.pyc", "/run/{}", "/var/lib/nginx/body/{}")
        return {
            **{path.format(pod): Later(b"x") for path in transient},
            f"/data/settings-{pod}.ini": b"x",
            f"/data/metrics/counter_{pod}.db": Later(b"x"),
            "/data/wp-includes/images/media/audio.png": b"x",
            "/data/celerybeat-schedule": Later(sqlite(entries=[])),
            "/data/countries.db": sqlite(countries=["fr"]),
        }

    assert replaced(web(EMPTY_DIR), files("old"), files("new")) == []


def with_volume(path: str = "/data", name: str = "files", *, shared_with: str = "", **container: object) -> Object:
    mounts = [{"name": name, "mountPath": path}]
    manifest = deployment("web", pod={"volumes": [{"name": name, **EMPTY_DIR}]}, volumeMounts=mounts, **container)
    if shared_with:
        other = {"name": "other", "image": "shop/other:1", "volumeMounts": mounts}
        manifest["spec"]["template"]["spec"].setdefault(shared_with, []).append(other)
    return manifest


@pytest.mark.parametrize(
    ("manifest", "files"),
    [
        (with_volume(), {}),
        (with_volume(), {"/data/settings.js": b"x", "/data/app.log": b"x"}),
        (with_volume("/var/lib/shop"), {}),
        (with_volume("/app/uploads"), {}),
        (with_volume("/srv", "shop-data"), {}),
        (with_volume("/srv", env=env(DATA_DIR="/srv/shop", CACHE_DIR="/srv/c")), {}),
        (with_volume(shared_with="initContainers"), {}),
    ],
)
def test_a_data_directory_on_an_empty_dir_is_a_warning_before_any_write(manifest: Object, files: dict) -> None:
    (result,) = replaced(manifest, files, files)
    assert (result.status, result.severity, result.was_measured) == ("FAIL", "warning", False)
    assert result.fix.startswith(f"Mount a PersistentVolumeClaim at {result.facts.data_directory}. ")
    assert replaced(manifest, files, files, seen(ops.JOURNEY, "Journey order", entries=[subject(manifest)])) == []


@pytest.mark.parametrize(
    ("manifest", "files"),
    [
        (web(PVC), {}),
        (web({"emptyDir": {"medium": "Memory"}}), {}),
        (web(EMPTY_DIR, readOnly=True), {}),
        (with_volume("/srv"), {}),
        (with_volume(name="scratch"), {}),
        (with_volume("/var/cache/shop", "data"), {}),
        (with_volume("/var/run/shop", "data"), {}),
        (with_volume("/var/lib/nginx"), {}),
        (with_volume(env=env(TMPDIR="/data")), {}),
        (with_volume(args=["--bind", "unix:/data/web.sock"]), {}),
        (with_volume(), {"/data/cache/a": b"x"}),
        (with_volume(shared_with="initContainers"), {"/data/model.bin": b"x"}),
        (with_volume(shared_with="containers"), {}),
    ],
)
def test_a_volume_with_another_purpose_is_no_data_directory(manifest: Object, files: dict) -> None:
    assert replaced(manifest, files, files) == []


def test_several_pods_are_not_told_to_share_a_database_file() -> None:
    (database,) = replaced(web(EMPTY_DIR, replicas=2), EMPTY, EMPTY)
    (uploads,) = replaced(web(EMPTY_DIR, replicas=2), {"/data/uploads/a": b"x"}, {})
    assert "use a database server" in database.fix
    assert "ReadWriteMany" in uploads.fix


def test_files_that_cannot_be_listed_are_not_checked() -> None:
    pods = Pods(web(PVC))
    pods.list_files = lambda containers, *_: {container: Listing() for container in containers}
    (result,) = replaced(web(PVC), FILLED, FILLED, pods=pods)
    assert (result.status, bool(result.not_checked)) == ("UNKNOWN", True)
    assert list(judge_files([], pods.inventory)) == []


def stateful(name: str = "web", template: str = "data") -> Object:
    spec = web(PVC)["spec"]
    pod = spec["template"]["spec"]
    del pod["volumes"]
    pod["containers"][0]["volumeMounts"][0]["name"] = template
    return made(
        "StatefulSet", name, "apps/v1", spec=spec | {"volumeClaimTemplates": [{"metadata": {"name": template}}]}
    )


def migrating() -> Object:
    manifest = web(RENAMED)
    pod = manifest["spec"]["template"]["spec"]
    pod["volumes"].append({"name": "old", **PVC})
    pod["initContainers"] = [
        {"name": "copy", "image": "busybox", "volumeMounts": [{"name": "old", "mountPath": "/old"}]}
    ]
    return manifest


@pytest.mark.parametrize(
    ("old", "new", "is_predicted"),
    [
        (web(PVC), [web(RENAMED)], True),
        (web(PVC), [web(PVC, subPath="app")], True),
        (web(PVC, subPath="app"), [web(PVC)], True),
        (web(PVC), [web(EMPTY_DIR)], True),
        (web(PVC), [web(None)], True),
        (web(PVC), [stateful()], True),
        (stateful(), [stateful(name="shop")], True),
        (stateful(), [stateful(template="storage")], True),
        (web(PVC), [web(PVC, replicas=2)], False),
        (web(PVC), [web(PVC, path="/srv")], False),
        (web(EMPTY_DIR), [web(PVC)], False),
        (web(PVC, path="/var/cache/web"), [web(RENAMED, path="/var/cache/web")], False),
        (web(PVC, readOnly=True), [web(RENAMED, readOnly=True)], False),
        (
            web(PVC),
            [web(RENAMED), made("PersistentVolumeClaim", "web-main", spec={"dataSource": {"name": "a"}})],
            False,
        ),
        (web(PVC), [migrating()], False),
        (web({"persistentVolumeClaim": {"claimName": "data-web-0"}}), [stateful()], False),
        (web(PVC), [], False),
    ],
)
def test_step_1_predicts_a_pvc_that_is_left_behind(old, new, is_predicted) -> None:
    results = upgrade_results(inventory_of(old, service("web", 80)), inventory_of(*new, service("web", 80)))
    assert bool(outcomes(results, "upgrade-loses-data")) is is_predicted


@pytest.mark.parametrize(
    ("new", "old_files", "new_files", "outcome"),
    [
        (web(RENAMED), EMPTY, EMPTY, "critical"),
        (web(EMPTY_DIR), FILLED, EMPTY, "critical"),
        (web(RENAMED), {}, {}, "error"),
        (web(PVC, path="/srv"), FILLED, {"/srv/shop.db": FILLED["/data/shop.db"], **EMPTY}, "critical"),
        (web(None), FILLED, {}, "warning"),
        (web(RENAMED), {"/data/cache/a": b"x"}, {}, "UNKNOWN"),
        (migrating(), FILLED, FILLED, "UNKNOWN"),
        (web(PVC, path="/srv"), FILLED, {"/srv/shop.db": FILLED["/data/shop.db"]}, "PASS"),
        (web(PVC), FILLED, FILLED, "PASS"),
    ],
)
def test_the_upgrade_drill_decides_by_what_the_new_pod_mounts(new, old_files, new_files, outcome) -> None:
    before, after = Pods(web(PVC), {"old": old_files}), Pods(new, {"new": new_files})
    record_files(after, after.recorder, note_files(before, after), [after.workload])
    results = list(judge_upgrade([seen(ops.UPGRADE_BEGAN, ""), *after.recorder.history], after.inventory))
    assert outcomes(results, "upgrade-loses-data") == [(outcome, "web")]
    assert all(predicted.key == results[0].key for predicted in upgrade_results(before.inventory, after.inventory))
