"""Who has lost or repeated an order, from the counts alone."""

import pytest

from sim.exercises.losses import Acts, Blame, Finding, OrderBook

STORED, MISSING, REPEATED = Finding.STORED, Finding.MISSING, Finding.REPEATED


def _book(*counts, sent_s=1.0):
    """One order. Each count is its time, what it found, and the queued messages. The incident is from 10 to 12 s."""
    book = OrderBook()
    book.acknowledge("a", sent_s)
    for at_s, finding, queued in counts:
        book.see(at_s, {"a": finding}, queued)
    return book


def _acts(*actions_s):
    return Acts(10.0, 12.0, actions_s)


@pytest.mark.parametrize(
    ("counts", "sent_s", "actions_s", "blame"),
    [
        pytest.param([(9, STORED, None), (13, MISSING, None)], 1, [30], Blame.INCIDENT, id="dropped"),
        pytest.param([(9, STORED, None), (13, MISSING, None), (40, STORED, None)], 1, [30], None, id="restored"),
        pytest.param([(29, STORED, None), (35, MISSING, None)], 1, [30], Blame.REPAIR, id="overwritten by a restore"),
        pytest.param([(9, STORED, None), (35, MISSING, None)], 1, [30], Blame.EITHER, id="unreadable in between"),
        pytest.param([(29, MISSING, 1), (31, MISSING, 0)], 20, [30], Blame.REPAIR, id="purged"),
        pytest.param([(89, MISSING, 1), (91, MISSING, 0)], 20, [30], Blame.REPAIR, id="purged in an open shell"),
        pytest.param([(29, MISSING, 1), (31, STORED, None)], 20, [30], None, id="replayed"),
        pytest.param([(29, MISSING, 1), (31, MISSING, 1)], 20, [30], None, id="still queued"),
        pytest.param([(29, MISSING, 1), (31, MISSING, 0)], 20, [], Blame.INCIDENT, id="expired by itself"),
        pytest.param([(55, MISSING, 0)], 50, [30], Blame.INCIDENT, id="never queued, long after a look"),
        pytest.param([(29, MISSING, None)], 20, [], None, id="queues not seen"),
    ],
)
def test_the_blame_for_a_loss(counts, sent_s, actions_s, blame):
    assert _book(*counts, sent_s=sent_s).lost(_acts(*actions_s)) == ({blame: 1} if blame else {})


def test_the_last_order_of_a_purge_goes_with_those_that_were_seen_in_the_queue():
    book = _book((89, MISSING, 1), sent_s=20)
    book.acknowledge("b", 89.5)
    book.see(91, {"a": MISSING}, 0)
    book.see(95, {"a": MISSING, "b": MISSING}, 0)
    assert book.lost(_acts(30)) == {Blame.REPAIR: 2}


def test_a_queue_is_taken_to_have_the_latest_orders():
    book = _book(sent_s=11)
    book.acknowledge("b", 20)
    book.see(25, {"a": MISSING, "b": MISSING}, 1)
    assert (book.lost(_acts()), book.queued) == ({Blame.INCIDENT: 1}, 1)


@pytest.mark.parametrize(("single_s", "blame"), [(9, Blame.EITHER), (29, Blame.REPAIR)])
def test_the_blame_for_a_repeat(single_s, blame):
    book = _book((single_s, STORED, None), (31, REPEATED, None))
    assert (book.repeated(_acts(30)), book.lost(_acts(30))) == ({blame: 1}, {})


def test_an_order_that_stays_as_it_is_is_neither():
    book = _book((9, STORED, None), (31, STORED, None))
    assert not book.repeated(_acts(30))
    assert not book.lost(_acts(30))
