"""A block of writes with a test's own functions: what it counts, and when it refuses to say anything."""

from __future__ import annotations

import math
import time
from contextlib import contextmanager

import pytest

from sim.errors import BadInput, RigError
from sim.testing.answers import Connection
from sim.testing.link import AgentLink
from sim.testing.linked_platform import LinkedPlatform

_PLATFORM = LinkedPlatform(AgentLink("no agent is needed", {}), "stack", ())
_QUICKLY = {"rate_per_s": 200, "timeout_s": 1, "settle_s": 0.01}


class Store:
    def __init__(self) -> None:
        self.ids: list[str] = []
        self.is_down = False

    def write(self, entry: str) -> None:
        if self.is_down:
            raise ConnectionError("amqp://user:hunter2@host")
        self.ids.append(entry)

    def read(self) -> list[str]:
        if self.is_down:
            raise ConnectionError
        return list(self.ids)

    @contextmanager
    def down(self):
        self.is_down = True
        yield
        self.is_down = False

    def writes(self, **changed):
        return _PLATFORM.writes(**{"write": self.write, "read": self.read, **_QUICKLY, **changed})


@pytest.fixture
def store() -> Store:
    return Store()


def test_an_outage_without_loss_has_its_downtime(store: Store) -> None:
    store.ids += ["of the application", "of the application"]
    with store.writes() as writes:
        began_s = time.monotonic()
        with store.down():
            time.sleep(0.5)
        down_s = time.monotonic() - began_s
    assert (writes.lost, writes.repeated, writes.acknowledged) == (0, 0, len(store.ids) - 2)
    assert writes.failed > 0
    assert writes.downtime_s == pytest.approx(down_s, abs=0.25)


def test_lost_and_repeated_writes_are_named(store: Store) -> None:
    with store.writes() as writes:
        lost, repeated = store.ids.pop(0), store.ids[0]
        store.ids.append(repeated)
    assert (writes.lost, writes.lost_ids, writes.repeated, writes.repeated_ids) == (1, (lost,), 1, (repeated,))
    assert "lost=1, repeated=1" in repr(writes)


@pytest.mark.parametrize("shape", [str.encode, lambda entry: (entry,), lambda entry: {"id": entry}])
def test_ids_may_be_bytes_or_rows_of_one_column(store: Store, shape) -> None:
    with store.writes(read=lambda: map(shape, store.ids)) as writes:
        pass
    assert writes.lost == 0


def test_ids_that_arrive_late_or_leave_a_queue_are_not_lost(store: Store) -> None:
    def take_some() -> list[str]:
        half = len(store.ids) // 2 + 3
        taken, store.ids[:half] = store.ids[:half], []
        return taken

    with store.writes(read=take_some, settle_s=5) as writes:
        pass
    assert (writes.lost, writes.repeated) == (0, 0)


def test_without_an_acknowledged_write_the_block_does_not_begin(store: Store) -> None:
    with store.down(), pytest.raises(RigError, match="No write to write") as raised, store.writes():
        pytest.fail("the block has begun")
    assert isinstance(raised.value.__cause__, ConnectionError)
    assert "hunter2" not in str(raised.value)
    with pytest.raises(RigError, match="it returned False"), store.writes(write=lambda _: False):
        pytest.fail("the block has begun")


def test_a_server_that_cannot_be_read_gives_no_count(store: Store) -> None:
    with pytest.raises(RigError, match="could not be read back"), store.writes() as writes:
        store.is_down = True
    with pytest.raises(BadInput, match="when their block ends"):
        _ = writes.lost


def test_writes_that_never_succeed_again_have_an_endless_downtime(store: Store) -> None:
    with store.writes(read=lambda: store.ids) as writes:
        store.is_down = True
    assert writes.downtime_s == math.inf


def test_an_error_in_the_block_stops_the_writer(store: Store) -> None:
    with pytest.raises(KeyError), store.writes():
        raise KeyError
    written = len(store.ids)
    time.sleep(0.05)
    assert len(store.ids) == written


async def _awaited(_entry: str) -> None: ...


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"write": None, "read": None}, "needs a server's name"),
        ({"read": None}, "read= is not a function"),
        ({"server": "mysql"}, "not both"),
        ({"write": _awaited}, "is async"),
        ({"rate_per_s": 0}, "not a positive number"),
        ({"read": lambda: 7}, "not a collection"),
        ({"read": lambda: [("id", "more")]}, "an item of the type tuple"),
        ({"read": lambda _entry: []}, "read raised TypeError"),
    ],
)
def test_wrong_arguments_are_bad_input(store: Store, changed: dict, message: str) -> None:
    with pytest.raises(BadInput, match=message), store.writes(**changed):
        pass


def test_a_connection_has_to_be_compared() -> None:
    assert Connection("blocked") == "blocked"
    with pytest.raises(TypeError, match="Compare it"):
        bool(Connection.BLOCKED)
