"""A count that does not wait for its missing writes, and the one that settles them."""

import pytest

from sim.verify.observers.journeys.settling import LOSS_TIMEOUT_S, LossWait
from tests.unit.verify.journeys.shop import STORE, WORKER, Drilled, Shop

_LOST = [("journey-loses-writes", "worker", "critical")]


def _without_a_job(loss_wait=LossWait.LATER):
    drilled, taken = Drilled(Shop()), []
    drilled.drill("pod killed", [WORKER], lambda shop: taken.append(shop.jobs.pop(0)), loss_wait=loss_wait)
    return drilled, taken[0]


def test_it_saves_the_wait_and_the_loss_is_unknown_until_its_time_is_up():
    (postponed, _), (waited, _) = _without_a_job(), _without_a_job(LossWait.AT_ONCE)
    assert waited.shop.time_s - postponed.shop.time_s >= LOSS_TIMEOUT_S
    assert postponed.not_passed() == [("journey-not-tested", "web", "UNKNOWN")]

    began_s = postponed.shop.time_s
    postponed.settler.settle(postponed.recorder)

    assert postponed.shop.time_s - began_s >= LOSS_TIMEOUT_S - 1
    assert postponed.not_passed() == waited.not_passed() == _LOST


def test_a_write_that_turns_up_in_time_is_not_lost():
    drilled, late = _without_a_job()
    drilled.shop.jobs.append(late)
    drilled.settler.settle(drilled.recorder)
    assert drilled.not_passed() == []


@pytest.mark.parametrize(("dead_letters", "findings"), [(0, _LOST), (1, [("journey-writes-stuck", "worker", "error")])])
def test_one_that_has_reached_a_dead_letter_queue_meanwhile_is_stuck(dead_letters, findings):
    drilled = Drilled(Shop(is_broker=True))
    drilled.drill("pod killed", [WORKER], lambda shop: shop.jobs.pop(0), loss_wait=LossWait.LATER)
    drilled.shop.dead_letters = dead_letters
    drilled.settler.settle(drilled.recorder)
    assert drilled.not_passed() == findings


def test_one_that_turns_up_twice_belongs_to_its_own_drill():
    drilled, late = _without_a_job()
    drilled.shop.orders += [late, late]
    drilled.settler.settle(drilled.recorder)
    assert drilled.not_passed() == [("journey-repeats-writes", "worker", "error")]


def test_a_later_drill_uses_up_the_time_and_gets_no_blame():
    drilled, _ = _without_a_job()
    drilled.drill("hang", [STORE], lambda shop: shop.sleep_s(LOSS_TIMEOUT_S), loss_wait=LossWait.UNTIL_ONE_IS_LOST)
    began_s = drilled.shop.time_s

    drilled.settler.settle(drilled.recorder)

    assert drilled.shop.time_s == began_s
    assert drilled.not_passed() == _LOST


def test_a_write_that_a_program_may_hold_is_waited_for_until_one_is_known_to_be_lost():
    drilled, _ = _without_a_job(LossWait.UNTIL_ONE_IS_LOST)
    assert (drilled.settler.is_pending, drilled.not_passed()) == (False, _LOST)

    drilled.drill("outage", [STORE], lambda shop: shop.jobs.pop(0), loss_wait=LossWait.UNTIL_ONE_IS_LOST)

    assert drilled.settler.is_pending


def test_it_waits_for_a_job_that_may_be_in_a_queue_which_cannot_be_searched():
    drilled = Drilled(Shop())
    drilled.shop.unsearched = {STORE}
    began_s = drilled.shop.time_s

    drilled.drill("pod killed", [WORKER], lambda shop: shop.jobs.pop(0), loss_wait=LossWait.LATER)

    assert not drilled.settler.is_pending
    assert drilled.shop.time_s - began_s >= LOSS_TIMEOUT_S
