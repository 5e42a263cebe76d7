"""What an Ingress forwards, and which answers a URL, a route and a guessed path may give."""

from __future__ import annotations

import pytest

from sim.history import Outcome
from sim.manifests.discover.connections.ingress_routes import ingress_routes
from sim.not_checked import NotChecked
from sim.verify.checks.symptoms.routes import judge_routes
from sim.verify.events.routes import Reply, RouteChecked, RouteSource
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, service
from tests.unit.verify.symptoms.histories import WEB, history_of, not_passed, running_in

_NGINX = "nginx.ingress.kubernetes.io/"
_TRAEFIK = "traefik.ingress.kubernetes.io/router.middlewares"


@pytest.mark.parametrize(
    ("path", "annotations", "forwarded"),
    [
        ("/shop", {}, "www.a.test/shop"),
        ("/shop/*", {}, "www.a.test/shop/"),
        ("/shop/.*", {f"{_NGINX}configuration-snippet": "more_set_headers 'A: b';"}, "www.a.test/shop/"),
        ("/shop(/|$)(.*)", {f"{_NGINX}rewrite-target": "/$2"}, "www.a.test/"),
        ("/shop/?(.*)", {f"{_NGINX}rewrite-target": "/v1/$1"}, "www.a.test/v1/"),
        ("/", {f"{_NGINX}app-root": "/app", f"{_NGINX}upstream-vhost": "inner"}, "inner/app"),
        ("/shop/a", {_TRAEFIK: "shop-strip@kubernetescrd"}, "www.a.test/a"),
        ("/shop", {"konghq.com/strip-path": "true"}, "www.a.test/"),
        ("/shop", {_TRAEFIK: "other@file"}, None),
        ("/shop/([0-9]+)", {f"{_NGINX}rewrite-target": "/$1"}, None),
        ("/shop(", {f"{_NGINX}rewrite-target": "/"}, None),
        ("/shop", {"haproxy.org/path-rewrite": "/"}, None),
        ("/shop", {f"{_NGINX}configuration-snippet": "rewrite ^ / break;"}, None),
        ("/", {f"{_NGINX}backend-protocol": "GRPC"}, None),
    ],
)
def test_a_route_is_what_its_controller_forwards_or_is_not_tried(path: str, annotations: dict, forwarded) -> None:
    entry = {"path": path, "backend": {"service": {"name": "web", "port": {"number": 80}}}}
    ingress = made(
        "Ingress", "web", "networking.k8s.io/v1", spec={"rules": [{"host": "*.a.test", "http": {"paths": [entry]}}]}
    )
    ingress["metadata"]["annotations"] = annotations
    strip = made("Middleware", "strip", "traefik.io/v1alpha1", spec={"stripPrefix": {"prefixes": ["/shop"]}})
    (route,) = ingress_routes(inventory_of(deployment("web"), service("web", 80), ingress, strip))
    assert (None if route.obstacle else route.host + route.path) == forwarded


def _replies(*answers: int | str) -> tuple[Reply, ...]:
    replies = []
    for number, answer in enumerate(answers):
        status, failure = (answer, "") if isinstance(answer, int) else (0, answer)
        replies.append(
            Reply(
                port=80,
                path="/a",
                probe=False,
                status=status,
                failure=failure,
                latency_s=0,
                host="a.test",
                pod=f"web-{number}",
            )
        )
    return tuple(replies)


def _judged(source: RouteSource, answers, fields: dict, **of_web) -> str:
    route = RouteChecked(
        **{"target": WEB, "outcome": Outcome.OK, "name": "a.test/a"} | fields, source=source, replies=_replies(*answers)
    )
    history = history_of(route, **of_web)
    return not_passed(judge_routes(history, running_in(history)))


_PREFIX = {"is_prefix": True}
_BUSY = {"contention": ((0, 30, 0.8, 0, 0),)}


@pytest.mark.parametrize(
    ("source", "answers", "fields", "expected"),
    [
        (RouteSource.URL, [200, 302], {}, ""),
        (RouteSource.URL, [401], {}, ""),
        (RouteSource.URL, [404], {}, "error url-fails"),
        (RouteSource.URL, [500], _BUSY, "error url-fails"),
        (RouteSource.URL, ["timeout"], _BUSY, "UNKNOWN url-fails"),
        (RouteSource.URL, ["timeout"], {"contention": ((0, 30, 0.2, 0, 0),)}, "error url-fails"),
        (RouteSource.URL, [], {}, "UNKNOWN url-fails"),
        (RouteSource.URL, [], {"outcome": Outcome.INDETERMINATE}, "UNKNOWN url-fails"),
        (
            RouteSource.URL,
            [],
            {"outcome": Outcome.INDETERMINATE, "not_checked": NotChecked.PROTOCOL},
            "unchecked url-fails",
        ),
        (RouteSource.GUESS, [404], {}, ""),
        (RouteSource.GUESS, [501], {}, ""),
        (RouteSource.GUESS, [200, 404], {}, "error requests-fail"),
        (RouteSource.GUESS, [500], {}, "error requests-fail"),
        (RouteSource.GUESS, ["timeout"], {}, "warning requests-fail"),
        (RouteSource.INGRESS, [404], _PREFIX, "warning route-not-served"),
        (RouteSource.INGRESS, [404], _PREFIX | {"has_path_below": True}, ""),
        (RouteSource.INGRESS, [404], {}, "error route-fails"),
        (RouteSource.INGRESS, [405], {}, ""),
        (RouteSource.INGRESS, [502], _PREFIX, "error route-fails"),
        (RouteSource.INGRESS, [400], {"other_hosts": _replies(200)}, "error route-fails"),
        (RouteSource.INGRESS, [400], {"other_hosts": _replies(400)}, "warning route-not-served"),
        (RouteSource.INGRESS, [400], {"other_hosts": _replies(429)}, "warning route-not-served"),
        (RouteSource.INGRESS, [400], {"other_hosts": _replies(503)}, "warning route-not-served"),
        (RouteSource.INGRESS, ["not HTTP"], {"speaks_http": False}, "UNKNOWN route-fails"),
    ],
)
def test_what_is_declared_must_work(source: RouteSource, answers, fields: dict, expected: str) -> None:
    assert _judged(source, answers, fields) == expected


@pytest.mark.parametrize(
    ("log", "outcome"), [("ERROR no such table: orders", "UNKNOWN"), ("", "UNKNOWN"), ("KeyError: 'total'", "error")]
)
def test_a_stand_in_for_the_migration_explains_only_what_it_can(log: str, outcome: str) -> None:
    assert _judged(RouteSource.URL, [500], {"log": log}, skipped_jobs=("migrate",)) == f"{outcome} url-fails"
