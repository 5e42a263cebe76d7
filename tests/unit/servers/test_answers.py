"""Parsing the output of RabbitMQ, Alertmanager, Prometheus, S3 and MySQL, and quoting in SQL."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.documented.servers.alertmanager.client import receiver_of
from sim.errors import Refused, RigError, Unreachable
from sim.servers.mysql.admin import LocalAdmin, quoted_identifier, quoted_text
from sim.servers.mysql.driver import SocketAdmin
from sim.servers.object_store.s3.s3_error import s3_error_code
from sim.servers.rabbitmq.names import rabbit_environment, server_name
from sim.support.quantities import parse_duration_s


def _mysql_admin(code: int, *outputs: str) -> LocalAdmin:
    """A client whose calls exit with ``code`` and print the next of ``outputs``, the last one repeatedly."""
    left = list(outputs)

    def execute(_server: str, _argv: Sequence[str], _environment: Mapping[str, str]) -> tuple[int, str]:
        return code, left.pop(0) if len(left) > 1 else left[0]

    return LocalAdmin("auth-service-mysql", "root-pw", execute)


def test_mysql_root_uses_the_client_in_the_container_without_a_usable_socket() -> None:
    printed = (0, "a\tb\nsim: end of answer\n")
    admin = SocketAdmin("auth-service-mysql", "root-pw", lambda *_: printed, lambda *_: None)
    assert admin.rows("SELECT 1") == (("a", "b"),)


def test_server_name_is_the_host_in_a_rabbitmq_node_name() -> None:
    assert server_name("rabbit@rabbitmq-cluster-server-2.nodes.e-commerce") == "rabbitmq-cluster-server-2"
    assert server_name("rabbit@host") == "host"
    assert server_name("") == ""


@pytest.mark.parametrize(
    ("effective", "key", "value"),
    [
        ({"vm_memory_high_watermark": 0.8}, "vm_memory_high_watermark.relative", 0.8),
        ({"vm_memory_high_watermark": ["absolute", 100]}, "vm_memory_high_watermark.absolute", 100),
        ({"disk_free_limit": ["mem_relative", 2.0]}, "disk_free_limit.relative", 2.0),
        ({"disk_free_limit": 50000000}, "disk_free_limit.absolute", 50000000),
        ({"default_queue_type": "rabbit_quorum_queue"}, "default_queue_type", "quorum"),
        ({"heartbeat": 60}, "heartbeat", 60),
    ],
)
def test_rabbitmq_environment_has_the_keys_of_the_configuration_file(
    effective: dict[str, Any], key: str, value: object
) -> None:
    """A warning before the JSON is ignored."""
    output = "warning: overriding the cookie\n" + json.dumps({"rabbit": effective, "kernel": {}})
    assert rabbit_environment(output)[key] == value


@pytest.mark.parametrize("output", ["", "Error: unable to perform", '{"kernel": {}}'])
def test_output_without_a_rabbitmq_environment_is_a_rig_error(output: str) -> None:
    """A check could take an empty environment for evidence."""
    with pytest.raises(RigError):
        rabbit_environment(output)


_ROUTES = {
    "receiver": "default",
    "routes": [
        {"matchers": ['severity="critical"', 'team!="nobody"'], "receiver": "pager"},
        {"match": {"severity": "warning"}, "receiver": "mail"},
        {"match_re": {"severity": "in.*"}, "routes": [{"matchers": ["severity=~inf."], "receiver": "hook"}]},
    ],
}


@pytest.mark.parametrize(
    ("severity", "receiver"), [("critical", "pager"), ("warning", "mail"), ("info", "hook"), ("none", "default")]
)
def test_receiver_of_a_severity_is_the_one_that_alertmanager_would_choose(severity: str, receiver: str) -> None:
    """The routes have all three forms of a condition: ``matchers``, ``match`` and ``match_re``."""
    assert receiver_of(_ROUTES, {"severity": severity}) == receiver


def test_route_with_an_invalid_matcher_matches_nothing() -> None:
    route = {"receiver": "default", "routes": [{"matchers": ["{severity"], "receiver": "pager"}]}
    assert receiver_of(route, {"severity": "critical"}) == "default"


@pytest.mark.parametrize(
    ("text", "seconds"), [("30d", 2592000), ("4w2d", 2592000), ("120h0m0s", 432000), ("1m30s", 90), ("500ms", 0.5)]
)
def test_durations_of_prometheus_and_go_are_converted_to_seconds(text: str, seconds: float) -> None:
    assert parse_duration_s(text) == seconds


@pytest.mark.parametrize("text", ["", "30", "d30", "30 d", "30d or 50GiB"])
def test_invalid_duration_is_a_value_error(text: str) -> None:
    with pytest.raises(ValueError, match="a duration"):
        parse_duration_s(text)


def test_s3_error_code_is_read_and_empty_for_other_documents() -> None:
    assert s3_error_code(b"<?xml?><Error><Code>AccessDenied</Code><Message>no</Message></Error>") == "AccessDenied"
    assert s3_error_code(b"<html>502 Bad Gateway</html>") == ""


def test_mysql_batch_output_is_split_into_rows_and_unescaped() -> None:
    assert _mysql_admin(0, "a\tb\\tc\\\\d\nx\ty\\n\nsim: end of answer\n").rows("SELECT") == (
        ("a", "b\tc\\d"),
        ("x", "y\n"),
    )


def test_mysql_error_2002_is_unreachable_and_another_code_a_refusal() -> None:
    """If the client cannot be run at all, that is a rig error."""
    with pytest.raises(Unreachable):
        _mysql_admin(1, "ERROR 2002 (HY000): Can't connect to local MySQL server").rows("SELECT")
    with pytest.raises(Refused) as refusal:
        _mysql_admin(1, "ERROR 1064 (42000) at line 1: You have an error").rows("SELEC")
    assert refusal.value.code == "1064"
    with pytest.raises(RigError):
        _mysql_admin(127, "sh: mysql: not found").rows("SELECT")


def test_mysql_query_without_its_end_marker_is_repeated_and_then_an_error() -> None:
    """Lost output could be taken for an empty table. Statements without a result print nothing."""
    assert _mysql_admin(0, "", "a\tb\nsim: end of answer\n").rows("SHOW GRANTS") == (("a", "b"),)
    assert _mysql_admin(0, "sim: end of answer\n").rows("SELECT 1 WHERE FALSE") == ()
    with pytest.raises(RigError, match="lost"):
        _mysql_admin(0, "").rows("SHOW GRANTS")
    assert _mysql_admin(0, "").rows("GRANT ALL ON x.* TO y") == ()


def test_grants_of_a_missing_mysql_account_are_empty() -> None:
    """MySQL answers 1141 then. Any other code is raised."""
    assert _mysql_admin(1, "ERROR 1141 (42000) at line 1: There is no such grant").grants("x", "%") == ()
    with pytest.raises(Refused):
        _mysql_admin(1, "ERROR 1045 (28000): Access denied").grants("x", "%")


@given(st.text())
def test_quoted_sql_text_has_only_doubled_quotes_and_no_escapes(value: str) -> None:
    """Text that cannot be quoted like this is refused."""
    try:
        literal = quoted_text(value)
    except RigError:
        return
    inner = literal[1:-1]
    assert "\\" not in inner
    assert "'" not in inner.replace("''", "")
    assert inner.replace("''", "'") == value


@pytest.mark.parametrize("name", ["", "a`b", "a.b", "a b", "x" * 65])
def test_invalid_sql_identifier_is_refused(name: str) -> None:
    with pytest.raises(RigError):
        quoted_identifier(name)
