"""What the upgrade finds of a server's data and accounts."""

from __future__ import annotations

import pytest

from sim.cluster.resources import name_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, outcomes, service
from tests.unit.verify.upgrade.cluster import UNAVAILABLE, database, with_spec

_LOSES_DATA = "upgrade-loses-data"
_BREAKS_LOGIN = "upgrade-breaks-login"
_NEWER = database(image="mysql:8.4")


@pytest.mark.parametrize(
    ("new", "data", "lost", "login"),
    [
        (_NEWER, "PASS", 0, "PASS"),
        (database(name="mysql"), "PASS", 0, "PASS"),
        (database(pvc="other"), "critical", 15, "PASS"),
        (database(password="second-9b2e"), "PASS", 0, "error"),
        (database(pvc="other", password="second-9b2e"), "critical", 15, "PASS"),
    ],
)
def test_data_and_accounts_are_judged_apart_whichever_name_and_password_the_server_has(sides, new, data, lost, login):
    results = sides([database()], [new]).run()
    assert outcomes(results, _LOSES_DATA) == [(data, name_of(new))]
    assert outcomes(results, _BREAKS_LOGIN) == [(login, name_of(new))]
    (numbers,) = (result.numbers for result in results if result.rule.name == _LOSES_DATA)
    assert numbers["lost"] == lost
    assert numbers["acknowledged"] > 15, "the writer has followed it to the new version"


def test_a_server_that_the_change_does_not_reach_is_left_alone(sides):
    shop = sides([database(), deployment("web")], [database(), deployment("web", "shop/app:2")])
    assert outcomes(shop.run(), _LOSES_DATA) == []
    assert shop.cluster.directories == {}


def test_data_in_a_pod_that_was_kept_proves_nothing(sides):
    results = sides([database()], [with_spec(database(), minReadySeconds=5)]).run()
    assert outcomes(results, _BREAKS_LOGIN) == [("PASS", "db")]
    assert outcomes(results, _LOSES_DATA) == []


@pytest.mark.parametrize(("is_proof", "expected"), [(False, []), (True, [("critical", "db")])])
def test_data_that_goes_with_any_pod_is_read_back_only_for_sims_own_patch(sides, is_proof, expected):
    assert outcomes(sides([database(pvc="")], [database()], is_proof=is_proof).run(), _LOSES_DATA) == expected


@pytest.mark.parametrize(("old", "new"), [(UNAVAILABLE, "mysql:8.4"), ("mysql:8.0", UNAVAILABLE)])
def test_with_a_stand_in_on_either_side_the_data_is_not_checked(sides, old, new):
    assert outcomes(sides([database(image=old)], [database(image=new)]).run(), _LOSES_DATA) == [("UNKNOWN", "db")]


@pytest.mark.parametrize(("is_silent_after", "login"), [(False, "PASS"), (True, "UNKNOWN")])
def test_a_server_that_is_silent_before_or_after_has_neither_kept_nor_lost_its_data(sides, is_silent_after, login):
    shop = sides([database()], [_NEWER])
    shop.cluster.is_server_silent = lambda: bool(shop.cluster.changes) == is_silent_after
    results = shop.run()
    assert outcomes(results, _LOSES_DATA) == [("UNKNOWN", "db")]
    assert outcomes(results, _BREAKS_LOGIN) == [(login, "db")]


@pytest.mark.parametrize(("takes_s", "outcome"), [(5, "PASS"), (60, "error")])
def test_a_server_gets_a_few_seconds_to_set_its_new_password(sides, takes_s, outcome):
    shop = sides([database()], [database(password="second-9b2e")])
    cluster = shop.cluster

    def set_password():
        began = shop.began
        if began and cluster.time.now_s() > began.t_s + takes_s:
            cluster.directories["data"].password = "second-9b2e"

    cluster.time.then = set_password
    assert outcomes(shop.run(), _BREAKS_LOGIN) == [(outcome, "db")]


def test_a_clients_changed_password_is_tried_although_the_server_is_unchanged(sides):
    def version(password: str) -> list[Object]:
        client = deployment("web", env=env(DATABASE_URL=f"mysql://app:{password}@db/shop"))
        return [database(), service("db", 3306), client]

    assert outcomes(sides(version("first-7c1f"), version("typo-5d0a")).run(), _BREAKS_LOGIN) == [("error", "db")]
    assert outcomes(sides(version("typo-5d0a"), version("first-7c1f")).run(), _BREAKS_LOGIN) == [("PASS", "db")]
