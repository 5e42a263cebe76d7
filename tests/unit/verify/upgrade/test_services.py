"""Whether the Services keep their endpoints during the upgrade, and the applications answer after it."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from sim.clock import SystemClock
from sim.cluster.resources import ENDPOINT_SLICES, PODS
from sim.support.waiting import poll
from sim.verify.upgrade import services
from tests.unit.samples.verifications.verify_cluster_sample import Sample
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, made, outcomes, service
from tests.unit.verify.upgrade.cluster import ANSWERS_404, ANSWERS_500, CRASHES, UNAVAILABLE, database, with_spec

_SERVICE = service("web", 80)
_PROBE = {"httpGet": {"path": "/health", "port": 80}}


def _web(image: str = "shop/app:1", replicas: int = 2, strategy: str = "RollingUpdate") -> Object:
    manifest = deployment("web", image, replicas, readinessProbe=_PROBE, env=env(DB_HOST="db"))
    return with_spec(manifest, strategy={"type": strategy})


@pytest.mark.parametrize(
    ("image", "port", "expected"),
    [
        ("shop/app:2", 80, [("PASS", "web")]),
        (ANSWERS_404, 80, [("PASS", "web")]),
        (ANSWERS_500, 80, [("error", "web")]),
        (ANSWERS_500, 8080, []),
        (CRASHES, 80, []),
        (UNAVAILABLE, 80, []),
    ],
)
def test_ready_pods_of_the_real_image_must_answer_on_the_ports_that_stay(sides, image, port, expected):
    shop = sides([_web(), _SERVICE], [_web(image), service("web", port)])
    assert outcomes(shop.run(), "upgrade-breaks-requests") == expected


def test_an_application_gets_time_to_reconnect(sides):
    shop = sides([_web(), _SERVICE], [_web(ANSWERS_500), _SERVICE])

    def recover():
        began = shop.began
        if began and shop.cluster.time.now_s() > began.t_s + 45:
            for pod in shop.cluster.items(PODS):
                pod["spec"]["containers"][0]["image"] = "shop/app:2"

    shop.cluster.time.then = recover
    assert outcomes(shop.run(), "upgrade-breaks-requests") == [("PASS", "web")]


def test_the_longest_time_without_an_endpoint_is_measured(monkeypatch):
    monkeypatch.setattr(services, "_SAMPLE_INTERVAL_S", 0.001)
    sample = Sample()
    platform = sample.run(_web(), _SERVICE, deployment("blog"), service("blog", 80))

    def set_endpoint(*, is_ready: bool) -> None:
        endpoint = {"addresses": ["10.0.0.0"], "targetRef": {"name": "web-0"}, "conditions": {"ready": is_ready}}
        endpoints = made("EndpointSlice", "web", ports=[{"port": 80}], endpoints=[endpoint])
        endpoints["metadata"]["labels"] = {"kubernetes.io/service-name": "web"}
        sample.put(ENDPOINT_SLICES, endpoints)

    def becomes_true(condition) -> bool:
        return poll(condition, SystemClock(), deadline_s=30.0, poll_s=0.001)

    set_endpoint(is_ready=True)
    with services.watching_endpoints(platform, platform.inventory) as (gap,):  # the blog never had one
        for lasts_s in (7.0, 2.0):
            set_endpoint(is_ready=False)
            assert becomes_true(lambda: gap.since_s is not None)
            sample.time.sleep_s(lasts_s)
            assert becomes_true(lambda: gap.longest_s == 7.0)
            set_endpoint(is_ready=True)
            assert becomes_true(lambda: gap.since_s is None)
    assert gap.longest_s == 7.0


_ALONE = _web(replicas=1, strategy="Recreate")
_NEW_ALONE = _web("shop/app:2", replicas=1, strategy="Recreate")
_NEW = _web("shop/app:2")
_PASSING = {"longest_s": 5.0}
_LASTING = {"longest_s": 15.0, "since_s": 1.0}


@pytest.mark.parametrize(
    ("versions", "gap", "expected"),
    [
        pytest.param(([_web()], [_NEW]), {}, ["PASS"], id="no gap"),
        pytest.param(([_web()], [_NEW]), _PASSING, ["warning"], id="passing"),
        pytest.param(([_web()], [_NEW]), _LASTING, ["error"], id="lasting"),
        pytest.param(([_ALONE], [_NEW_ALONE]), _PASSING, ["UNKNOWN"], id="as in every rollout"),
        pytest.param(([_ALONE], [_NEW_ALONE]), _LASTING, ["error"], id="unlike every rollout"),
        pytest.param(([_web()], [_NEW_ALONE]), _PASSING, ["warning"], id="only the new version has one pod"),
        pytest.param(
            ([_web(), database()], [_web(), database(image="mysql:8.4")]),
            _PASSING,
            ["UNKNOWN"],
            id="its server restarts",
        ),
        pytest.param(([_web(), database()], [_NEW, database()]), _PASSING, ["warning"], id="its server stays"),
        pytest.param(([_web()], [_web(), deployment("blog")]), {}, [], id="untouched"),
        pytest.param(([_web()], [_web(CRASHES)]), _LASTING, [], id="the rollout is the finding"),
    ],
)
def test_downtime_fails_only_where_this_change_has_caused_it(sides, monkeypatch, versions, gap, expected):
    def watching(old, new):
        (old_service, new_service) = (
            next(found for found in side.services if found.id.name == "web") for side in (old.inventory, new)
        )
        ports = list(zip(old_service.ports, new_service.ports, strict=True))
        return nullcontext([services.Gap(old_service, new_service, ports, **gap)])

    monkeypatch.setattr(services, "watching_endpoints", watching)
    shop = sides(*([*workloads, _SERVICE, service("db", 3306)] for workloads in versions))
    assert [outcome for outcome, _ in outcomes(shop.run(), "upgrade-downtime")] == expected
