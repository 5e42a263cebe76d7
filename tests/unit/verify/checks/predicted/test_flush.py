"""Which settings in a manifest predict lost writes in a power loss."""

from __future__ import annotations

import pytest

from sim.verify.checks.predicted.flush import predict_unsafe_flush
from tests.unit.samples.stores_sample import on_pvc
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made

_PATHS = {"mysql": "/var/lib/mysql", "mariadb": "/var/lib/mysql", "postgres": "/var/lib/postgresql/data"}


def predicted(image, *args):
    server = on_pvc(image, _PATHS.get(image.partition(":")[0], "/data"), args=list(args))
    return [each.message.partition(",")[0] for each in predict_unsafe_flush(inventory_of(server))]


@pytest.mark.parametrize(
    ("image", "args", "setting"),
    [
        ("mysql:8.0", "--innodb-flush-log-at-trx-commit=2", "innodb_flush_log_at_trx_commit=2"),
        ("mysql:8.0", "--loose-innodb_flush_log_at_trx_commit=0", "innodb_flush_log_at_trx_commit=0"),
        ("mysql:8.0", "--sync-binlog=100", "sync_binlog=100"),
        ("mysql:5.7", "--log-bin --sync_binlog=0", "sync_binlog=0"),
        ("mysql:8.0", "--innodb-flush-method=nosync", "innodb_flush_method=nosync"),
        ("mariadb:11", "--log-bin=db", "sync_binlog=0"),
        ("postgres:16", "-c fsync=off", "fsync=off"),
        ("postgres:16", "-F", "fsync=off"),
        ("postgres:16", "--synchronous-commit=OFF", "synchronous_commit=off"),
        ("redis:7", "--appendonly yes --appendfsync no", "appendfsync no"),
    ],
)
def test_a_setting_that_does_not_sync_is_named(image, args, setting):
    assert predicted(image, *args.split()) == [f"With {setting}"]


@pytest.mark.parametrize(
    ("image", "args"),
    [
        ("mysql:8.0", "--innodb-flush-log-at-trx-commit=1 --sync-binlog=1"),
        ("mysql:8.0", "--skip-log-bin --sync-binlog=0"),
        ("mysql:5.7", "--sync-binlog=0 --log-bin-trust-function-creators=1"),
        ("mariadb:11", "--innodb-flush-log-at-trx-commit=3"),
        ("postgres:16", "-c synchronous_commit=local -c fsync=on"),
        ("redis:7", "--appendonly yes"),
        ("redis:7", "--appendfsync no"),
    ],
)
def test_safe_settings_and_defaults_predict_nothing(image, args):
    assert predicted(image, *args.split()) == []


def test_the_command_line_goes_before_a_file_and_a_comment_is_no_setting():
    def with_file(text, *args):
        server = on_pvc("mysql:8.0", "/var/lib/mysql", args=list(args))
        pod = server["spec"]["template"]["spec"]
        pod["volumes"].append({"name": "config", "configMap": {"name": "config"}})
        pod["containers"][0]["volumeMounts"].append({"name": "config", "mountPath": "/etc/mysql/conf.d"})
        config = made("ConfigMap", "config", data={"own.cnf": f"[mysqld]\n{text}\n"})
        return len(list(predict_unsafe_flush(inventory_of(server, config))))

    assert with_file("sync_binlog = 0") == 1
    assert with_file("sync_binlog = 0", "--sync-binlog=1") == with_file("# sync_binlog = 0") == 0


def test_a_server_without_a_volume_has_a_worse_finding():
    assert not list(predict_unsafe_flush(inventory_of(deployment("db", "postgres:16", args=["-c", "fsync=off"]))))
