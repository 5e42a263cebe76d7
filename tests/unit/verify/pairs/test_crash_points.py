"""Where the drill ``mid-write`` kills a sender."""

import pytest

from sim.faults.tap.aiming import Aim, Sent
from sim.verify.drills.faults.crash_points import crash_points, unmarked_servers

_INSERT = Sent(server="db", local_port=1, size_bytes=80, has_id=True)
_COMMIT = Sent(server="db", local_port=1, size_bytes=11, commits=True)
_PUBLISH = Sent(server="broker", local_port=2, size_bytes=60, has_id=True)
_PUBLISH_KEY = Sent(server="broker", local_port=2, size_bytes=40)
_POLL = Sent(server="broker", local_port=2, size_bytes=90)
_HEARTBEAT = Sent(server="broker", local_port=2, size_bytes=8)


@pytest.mark.parametrize(
    ("sent", "expected"),
    [
        ([_INSERT, _COMMIT, _PUBLISH], [("db", 2), ("broker", 1)]),
        ([_INSERT, _PUBLISH, _COMMIT], [("broker", 1), ("db", 2)]),
        ([_INSERT, _INSERT], [("db", 1), ("db", 2)]),
        ([_INSERT] * 9, [("db", 1), ("db", 9)]),
        ([_HEARTBEAT], []),
        ([], []),
    ],
)
def test_an_entry_is_killed_before_each_effect_and_a_transaction_has_one(sent, expected):
    assert crash_points(sent, (), (), is_entry=True) == [Aim(server=name, number=number) for name, number in expected]


def test_a_worker_is_also_killed_after_its_last_effect():
    commit = {"server": "db", "number": 2}
    assert crash_points([_INSERT, _COMMIT], (), (), is_entry=False) == [Aim(**commit), Aim(**commit, holds_answer=True)]


def test_a_message_with_only_a_key_is_the_largest_that_is_no_polling():
    sent = [_POLL, _INSERT, _PUBLISH_KEY, _HEARTBEAT]
    by_size = unmarked_servers(sent, {"db", "broker"})
    assert Aim(server="broker", size_bytes=40) in crash_points(sent, by_size, [_POLL], is_entry=True)


def test_heartbeats_and_servers_beside_the_way_get_no_aim():
    assert unmarked_servers([_HEARTBEAT], {"broker"}) == unmarked_servers([_PUBLISH_KEY], {"db"}) == set()
