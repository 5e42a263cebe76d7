"""Members, terms and Raft logs of quorum queues, as RabbitMQ 3.12 to 4.3 report them, and counting in an election."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from sim.clock import SystemClock
from sim.documented.servers.rabbitmq.client import RabbitCluster
from sim.errors import Refused, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.messaging_protocol import RaftLog
from sim.servers.rabbitmq.administration import management
from sim.servers.rabbitmq.administration.raft import read_quorum_status, read_raft_log
from sim.servers.rabbitmq.messaging.amqp import AmqpLogin
from sim.servers.web import HttpAnswer

NODES = ("mq-0", "mq-1")
STATUS_3_12 = """
[
{"Node Name":"rabbit@mq-0.nodes","Raft State":"leader","Log Index":12,"Commit Index":12,"Snapshot Index":"undefined",\
"Term":3,"Machine Version":3}
,{"Node Name":"rabbit@mq-1.nodes","Raft State":"nodedown","Log Index":"","Commit Index":"","Snapshot Index":"",\
"Term":"","Machine Version":""}
]
"""
STATUS_4 = [
    {
        "Node Name": f"rabbit@{node}.nodes",
        "Raft State": "follower",
        "Membership": "voter",
        "Last Log Index": 12 + n,
        "Last Written": 12,
        "Term": 3,
    }
    for n, node in enumerate(NODES)
]


def _cluster(
    monkeypatch: pytest.MonkeyPatch, answers: Mapping[str, tuple[int, Any]], printed: tuple[int, str] = (64, "unknown")
) -> tuple[RabbitCluster, list[Sequence[str]]]:
    """``answers``: end of the path → status and document, else 404. ``printed``: exit code and output of commands."""
    ran: list[Sequence[str]] = []

    def get(_endpoint: Endpoint, path: str, **_named: Any) -> HttpAnswer:
        status, document = next((a for end, a in answers.items() if path.endswith(end)), (404, {"error": "Not Found"}))
        return HttpAnswer(path, status, json.dumps(document).encode())

    def execute(_node: str, command: Sequence[str], _environment: Mapping[str, str]) -> tuple[int, str]:
        ran.append(command)
        return printed

    monkeypatch.setattr(management, "http_get", get)
    cluster = RabbitCluster(
        NODES,
        lambda _node, _port: Endpoint("127.0.0.1", 1),
        application=AmqpLogin("user", "password", "shop"),
        administrator=("admin", "password"),
        execute=execute,
        clock=SystemClock(),
    )
    return cluster, ran


def test_replicas_and_term_come_from_the_management_api_if_it_has_them(monkeypatch: pytest.MonkeyPatch) -> None:
    """It has them from RabbitMQ 3.13.7 on."""
    cluster, ran = _cluster(monkeypatch, {"/api/queues/quorum/shop/orders/status": (200, STATUS_4)})
    assert cluster.replicas("orders") == {"mq-0": 12, "mq-1": 13}
    assert (cluster.term("orders"), ran) == (3, [])


def test_replicas_come_from_rabbitmq_queues_in_version_3_12(monkeypatch: pytest.MonkeyPatch) -> None:
    """A replica whose node is down has no entry."""
    known = {"/api/queues/shop/orders": (200, {"type": "quorum"}), "/api/queues/shop/old": (200, {"type": "classic"})}
    cluster, ran = _cluster(monkeypatch, known, (0, STATUS_3_12))
    assert cluster.replicas("orders") == {"mq-0": 12}
    assert ran[0][:3] == ("rabbitmq-queues", "quorum_status", "orders")
    ran.clear()
    for other in ("old", "absent"):
        with pytest.raises(Refused):
            cluster.replicas(other)
    assert ran == []


def test_replicas_that_no_node_reports_are_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    """They must not look like an empty cluster."""
    cluster, ran = _cluster(
        monkeypatch, {"/api/queues/shop/orders": (200, {"type": "quorum"})}, (69, "Error:\nnot_found")
    )
    with pytest.raises(Unreachable):
        cluster.replicas("orders")
    assert len(ran) == len(NODES)
    with pytest.raises(Unreachable):
        read_quorum_status("")


@pytest.mark.parametrize(
    ("release", "samples"),
    [
        ("3.12 to 4.1", ("raft_term_total", "raft_log_commit_index")),
        ("4.2 and 4.3", ("raft_term", "raft_commit_index")),
    ],
)
def test_raft_log_is_read_from_the_metric_names_of_each_release(release: str, samples: tuple[str, str]) -> None:
    """``orders.events`` must not be taken for ``orders``."""
    assert release
    text = "".join(
        f'# TYPE rabbitmq_detailed_{name} gauge\nrabbitmq_detailed_{name}{{vhost="shop",queue="{queue}"}} {value}\n'
        for queue, values in (("orders.events", (9, 99)), ("orders", (3, 12)))
        for name, value in zip(samples, (f"{v}.0" for v in values), strict=True)
    )
    assert read_raft_log(text, "orders") == RaftLog(3, 12)
    assert read_raft_log(text, "absent") is None
    assert read_raft_log("", "orders") is None


def test_counting_messages_is_retried_during_an_election_until_a_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster, _ = _cluster(monkeypatch, {"/api/queues/shop": (200, [{"name": "orders", "type": "quorum"}])})
    silent = iter([True, True, False])

    def counted(_work: object) -> Mapping[str, int]:
        if next(silent, True):
            raise Unreachable("no leader")
        return {"orders": 3}

    monkeypatch.setattr(cluster, "_on_any", counted)
    monkeypatch.setattr(cluster, "_clock", _FakeClock())
    assert cluster.depths() == {"orders": 3}
    with pytest.raises(Unreachable):
        cluster.depths()


class _FakeClock:
    """A clock that advances only when somebody sleeps."""

    def __init__(self) -> None:
        self.at_s = 0.0

    def now_s(self) -> float:
        return self.at_s

    def sleep_s(self, seconds: float) -> None:
        self.at_s += seconds
