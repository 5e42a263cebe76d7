"""What runs for ``mysql``, ``rabbitmq``, ``redis``, ``minio/*`` and ``busybox`` does what their manuals say."""

from __future__ import annotations

import gzip
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.cluster.documented_images import resolve_documented
from sim.engine.connection import connect
from sim.engine.images.leftovers import task_labels
from sim.support.waiting import poll
from sim.topology.load import load_topology
from tests.docker.builds.single_server import exit_and_log, output_of, started, user_of_server
from tests.docker.deadlines import DEADLINE_S

_INIT = "docker-entrypoint-initdb.d"
_PASSWORD = "it's a \\ test"


def _sql(container: Any, user: str, password: str, statement: str) -> str:
    return output_of(container, "mysql", "-h127.0.0.1", f"-u{user}", "-NBe", statement, MYSQL_PWD=password)


def test_mysql_sets_a_new_database_up_once() -> None:
    files = {
        f"{_INIT}/1.sql": b"CREATE TABLE seen (what TEXT); INSERT INTO seen VALUES ('sql');",
        f"{_INIT}/2.sql.gz": gzip.compress(b"INSERT INTO seen VALUES ('gz');"),
        f"{_INIT}/3.sh": b"docker_process_sql <<<\"INSERT INTO seen VALUES ('sourced')\"",
        f"{_INIT}/4.sh": b'#!/bin/sh\nmysql -uroot -p"$MYSQL_ROOT_PASSWORD" my_shop -e "INSERT INTO seen VALUES (4)"',
        "etc/mysql/conf.d/own.cnf": b"[mysqld]\nmax_connections=77\n",
        "secret": b"from-a-file\n",
    }
    variables = {"ROOT_PASSWORD": _PASSWORD, "DATABASE": "my_shop", "USER": "till", "PASSWORD_FILE": "/secret"}
    with started(
        "mysql:8.0.36",
        files,
        entrypoint=["docker-entrypoint.sh"],
        command=["mysqld", "--default-authentication-plugin=mysql_native_password"],
        environment={f"MYSQL_{name}": value for name, value in variables.items()},
    ) as server:
        rows = "SELECT GROUP_CONCAT(what) FROM my_shop.seen"
        assert _sql(server, "till", "from-a-file", rows) == "sql,gz,sourced,4"
        settings = _sql(server, "root", _PASSWORD, "SELECT CURRENT_USER(), @@max_connections, @@collation_server")
        assert settings.split() == ["root@%", "77", "utf8mb4_0900_ai_ci"]
        assert user_of_server(server) == "999"
        server.restart(timeout=30)
        assert _sql(server, "till", "from-a-file", rows) == "sql,gz,sourced,4"


def test_mysql_takes_settings_that_are_fixed_when_a_database_is_made() -> None:
    options = {"command": ["--lower-case-table-names=1"], "environment": {"MYSQL_ALLOW_EMPTY_PASSWORD": "yes"}}
    with started("mysql:8.0", user="4321", mem_limit="500m", **options) as server:
        assert _sql(server, "root", "", "SELECT @@lower_case_table_names, @@performance_schema").split() == ["1", "1"]


@pytest.mark.parametrize(
    ("reference", "options", "why"),
    [
        ("mysql:8.0", {}, "MYSQL_ROOT_PASSWORD"),
        ("mysql:8.0", {"environment": {"MYSQL_ROOT_PASSWORD": "a", "MYSQL_USER": "root"}}, "MYSQL_USER"),
        (
            "mysql:9",
            {"command": ["--default-authentication-plugin=x"], "environment": {"MYSQL_ROOT_PASSWORD": "a"}},
            "unknown variable 'default-authentication-plugin",
        ),
        ("rabbitmq:3-management", {"environment": {"RABBITMQ_DEFAULT_PASS_FILE": "/a"}}, "RABBITMQ_DEFAULT_PASS_FILE"),
    ],
)
def test_what_the_official_image_refuses_is_refused(reference: str, options: dict[str, Any], why: str) -> None:
    code, log = exit_and_log(reference, **options)
    assert code != 0
    assert why in log


def test_rabbitmq_has_its_default_user_and_the_management_plugin() -> None:
    variables = {"RABBITMQ_DEFAULT_USER": "till", "RABBITMQ_DEFAULT_PASS": "word", "RABBITMQ_DEFAULT_VHOST": "shop"}
    with started("rabbitmq:3.12-management-alpine", environment=variables) as server:
        assert '"shop"' in output_of(server, "busybox", "wget", "-qO-", "http://till:word@127.0.0.1:15672/api/vhosts")
        assert "rabbitmq_" in output_of(server, "busybox", "wget", "-qO-", "http://127.0.0.1:15692/metrics")
        assert "succeeded" in output_of(server, "rabbitmq-diagnostics", "-q", "ping")
        assert user_of_server(server) == "999"


@pytest.mark.parametrize("reference", ["rabbitmq:3.12", "rabbitmq:3.12-management"])
def test_rabbitmq_preloads_nearly_all_the_code_of_an_ordinary_start_and_no_other(reference: str) -> None:
    """More would change its memory. A folder of plugins turns the preloading off."""
    plugins, names = "/opt/rabbitmq/plugins", 'lists:join(" ", [atom_to_list(M) || M <- erlang:loaded()])'
    with started(reference, environment={"RABBITMQ_PLUGINS_DIR": plugins}) as server:
        assert poll(lambda: b"startup complete" in server.logs(), SystemClock(), deadline_s=DEADLINE_S, poll_s=0.5)
        ordinary = set(output_of(server, "rabbitmqctl", "eval", f"iolist_to_binary({names}).").strip('<">').split())
        preload = f'file:eval("/usr/local/share/preload.erl"), io:put_chars({names}), halt().'
        alone = output_of(server, "erl", "-noshell", "-eval", preload, ERL_LIBS=plugins, RABBITMQ_PLUGINS_DIR="")
    preloaded = set(alone.split())
    assert not preloaded - ordinary
    assert len(preloaded) > 0.95 * len(ordinary)


def test_redis_takes_options_alone_and_is_not_in_protected_mode() -> None:
    with started("redis:alpine", command=["--maxmemory", "7mb"]) as server:
        assert output_of(server, "redis-cli", "config", "get", "protected-mode").split()[1] == "no"
        assert output_of(server, "redis-cli", "config", "get", "maxmemory").split()[1] == str(7 * 2**20)
        assert user_of_server(server) == "999"
    with started("redis:7", {"own.conf": b"protected-mode yes\n"}, command=["/own.conf"]) as server:
        assert output_of(server, "redis-cli", "config", "get", "protected-mode").split()[1] == "yes"


def test_minio_needs_no_program_name_and_has_its_client() -> None:
    variables = {"MINIO_ROOT_USER": "till", "MINIO_ROOT_PASSWORD": "long-enough", "MINIO_UPDATE": "off"}
    with started("minio/minio", command=["server", "/data"], environment=variables) as server:
        output_of(server, "mc", "alias", "set", "here", "http://127.0.0.1:9000", "till", "long-enough")
        output_of(server, "mc", "mb", "--ignore-existing", "here/pictures")
        assert "pictures" in output_of(server, "ls", "/data")
    assert exit_and_log("minio/mc:latest", command=["--version"])[1].startswith("mc version")


def test_busybox_can_wait_for_a_port() -> None:
    script = (
        "nc -z 127.0.0.1 80 && exit 9; httpd; until nc -z -w1 127.0.0.1 80 2>/dev/null; do sleep 1; done; echo open"
    )
    assert exit_and_log("busybox:1.36", command=["sh", "-c", script]) == (0, "open\n")


@pytest.mark.parametrize(
    ("reference", "path"),
    [
        ("mysql:8.0", "/var/lib/mysql"),
        ("rabbitmq:3.12-management", "/var/lib/rabbitmq"),
        ("redis:7-alpine", "/data"),
        ("minio/minio", "/data"),
    ],
)
def test_the_data_directory_is_a_volume_that_a_read_only_root_leaves_writable(reference: str, path: str) -> None:
    client = connect()
    image = resolve_documented(client, load_topology(), reference, print)
    assert image is not None
    script = f"touch {path}/written && ! touch /etc/written 2> /dev/null && echo data only"
    options = {"read_only": True, "network_mode": "none", "labels": task_labels("test"), "remove": True}
    assert client.containers.run(image.reference, entrypoint=["sh", "-c", script], **options) == b"data only\n"
