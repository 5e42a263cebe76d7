"""What running brokers and Sentinels say, as sim reads it."""

from __future__ import annotations

import base64
import json
from collections.abc import Sequence

import pytest

from sim.errors import Unreachable
from sim.servers.rabbitmq.discovered.inspecting import membership, queues_by_api
from sim.servers.redis.discovered.sentinel import obstacle_of
from sim.verify.observers.servers.queues import weakest

_CLASSIC = {"vhost": "/", "type": "classic", "durable": True, "node": "a", "effective_policy_definition": {}}
_ROWS = [
    _CLASSIC | {"name": "quorum", "type": "quorum", "members": ["a", "b", "c"]},
    _CLASSIC | {"name": "mirrored", "slave_nodes": ["b"], "effective_policy_definition": {"ha-mode": "all", "x": 1}},
    _CLASSIC | {"name": "alone"},
    _CLASSIC | {"name": "transient", "durable": False},
    _CLASSIC | {"name": "replies", "exclusive": True},
    _CLASSIC | {"name": "sim_verify_rollout"},
]


def test_the_scratch_queue_is_made_like_the_weakest_durable_one() -> None:
    found = queues_by_api(lambda _: _ROWS)
    assert [(each.name, len(each.nodes)) for each in found] == [
        ("quorum", 3),
        ("mirrored", 2),
        ("alone", 1),
        ("transient", 1),
    ]
    assert found[1].replication == {"ha-mode": "all"}
    assert [weakest(each) for each in (found, found[:2], found[:1], found[3:])] == [found[2], found[1], found[0], None]


def test_an_api_that_hides_policies_makes_no_queue_look_unreplicated() -> None:
    with pytest.raises(Unreachable):
        queues_by_api(lambda _: [{"name": "tasks", "vhost": "/", "type": "classic"}])


def test_rabbitmqctl_is_asked_where_the_quick_way_fails() -> None:
    answer = base64.b64encode(json.dumps({"sees": 1, "ignores": True}).encode()).decode()

    def command(argv: Sequence[str]) -> tuple[int, str]:
        return (0, f'a warning\n<<"{answer}">>\n') if argv[0] == "rabbitmqctl" else (1, "no such node")

    assert (membership(command).sees, bool(membership(command).stays_split)) == (1, True)
    with pytest.raises(Unreachable):
        membership(lambda _: (69, "unable to perform an operation"))


@pytest.mark.parametrize(
    ("replicas", "no_quorum", "words"),
    [
        ([("100", "slave"), ("0", "slave")], "", ""),
        ([("100", "slave")], "NOQUORUM", "its quorum is 4, and it knows 3 Sentinels: NOQUORUM"),
        ([], "", "it knows no replica of main:6379"),
        (
            [("100", "s_down,slave"), ("0", "slave")],
            "",
            "every replica that it knows is down, or has replica-priority 0",
        ),
    ],
)
def test_a_sentinel_needs_a_quorum_and_a_fit_replica(
    replicas: list[tuple[str, str]], no_quorum: str, words: str
) -> None:
    group = {"ip": "main", "port": "6379", "quorum": "4", "num-other-sentinels": "2"}
    rows = [{"slave-priority": priority, "flags": flags} for priority, flags in replicas]
    assert obstacle_of(group, rows, no_quorum)[0] == words
