"""What the drills request, which changes of pods they record, and how they treat a program that stays broken."""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain, cycle, repeat
from typing import Any

import pytest

from sim.cluster.probing.http_clients import HttpClient, RequestOutcome
from sim.cluster.resources import EVENTS, PODS
from sim.history import Observation, Outcome, only
from sim.verify.drills.drill import Attempt
from sim.verify.drills.faults import cold_start, hang, outage
from sim.verify.drills.plan import plan
from sim.verify.drills.survey import Survey
from sim.verify.dry_run import request_lines
from sim.verify.events import operations as ops
from sim.verify.events.clients import Stuck, WorksAgain
from sim.verify.observers.clients import needs_of
from sim.verify.observers.http import http_requests as requesting
from sim.verify.observers.http.request_paths import routes_of, unusable_urls
from sim.verify.observers.pod_changes import PodChanges
from sim.verify.observers.reconnection import Reconnecting
from sim.verify.options import LiveOptions
from tests.unit.samples.verifications.verify_cluster_sample import Sample, pod_of
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env, inventory_of, made, service

_PROBE = {"httpGet": {"path": "/healthz", "port": 80}}
WEB = deployment("web", readinessProbe=_PROBE, env=env(API_URL="http://api"))
API = deployment("api", env=env(REDIS_HOST="store"))
_RULE = {
    "host": "shop.example",
    "http": {"paths": [{"path": "/cart", "backend": {"service": {"name": "web", "port": {"number": 80}}}}]},
}
SHOP = inventory_of(WEB, service("web", 80), made("Ingress", "web", "networking.k8s.io/v1", spec={"rules": [_RULE]}))
_RUNNING = {"name": "main", "restartCount": 0, "started": True, "state": {"running": {}}}


def test_paths_come_from_probes_ingresses_and_urls() -> None:
    options = LiveOptions(urls=("http://web/a b?token=1", "http://elsewhere.example/"))
    routes = routes_of(SHOP, SHOP.workloads, options)
    assert {(each.path, each.probe) for each in routes} == {
        ("/", False),
        ("/a%20b", False),
        ("/cart", False),
        ("/healthz", True),
    }
    assert ("shop.example", "/cart") in [each.request for each in routes]
    assert ["elsewhere.example" in why for _, why in unusable_urls(SHOP, options)] == [True]


def test_in_the_users_cluster_only_probe_paths_and_the_url_are_requested() -> None:
    authorization: Any = object()
    lines = request_lines(
        SHOP, SHOP.workloads, LiveOptions(url="http://web/given", urls=("http://web/a",), shared=authorization)
    )
    assert [each.rpartition(" ")[2] for each in lines[2:]] == ["/given", "/healthz"]


def test_the_rate_is_bounded_however_many_services_there_are() -> None:
    objects = [each for n in range(40) for each in (deployment(f"web{n}"), service(f"web{n}", 80))]
    platform = Sample().run(*objects)
    routes = requesting.Routes(routes_of(platform.inventory, platform.workloads, LiveOptions()))
    clients = [each for each, _ in requesting._plan(platform, routes, platform.workloads)]
    assert sum(1 / each.every_s for each in clients) == pytest.approx(requesting.MAX_REQUESTS_PER_S)
    assert {each.keeps_alive for each in clients} == {True, False}


@pytest.mark.parametrize(
    ("code", "second", "expected"), [(137, 30, "killed"), (0, 1, "stopped"), (137, 1, "stopped"), (0, 30, "stopped")]
)
def test_a_pods_changes_are_recorded_until_it_is_gone(code: int, second: int, expected: str) -> None:
    sample = Sample(shared=False)
    platform, pod = sample.run(WEB), pod_of(WEB, 1, containerStatuses=[dict(_RUNNING)])
    PodChanges(platform, platform.recorder).start()
    state = pod["status"]["containerStatuses"][0]
    sample.put(PODS, copy.deepcopy(pod))
    about = {"uid": "web-1", "name": "web-1", "fieldPath": "spec.containers{main}"}
    sample.put(EVENTS, made("Event", "e", involvedObject=about, message="Liveness probe failed: statuscode: 503"))
    state["restartCount"] = 1
    pod["metadata"] |= {"deletionTimestamp": "2026-01-01T00:00:30Z", "deletionGracePeriodSeconds": 30}
    sample.put(PODS, copy.deepcopy(pod))
    state["state"] = {"terminated": {"exitCode": code, "finishedAt": f"2026-01-01T00:00:{second:02}Z"}}
    sample.store(PODS).update("DELETED", pod)
    changes = [each.detail["change"] for each in platform.recorder.history]
    assert changes == ["created", "ready", "liveness-failed", "ending", "restarted", expected, "gone"]


@pytest.mark.parametrize(
    ("heals_s", "shared", "expected"),
    [(20, False, []), (900, False, [Outcome.OK]), (900, True, [Outcome.INDETERMINATE])],
)
def test_only_the_program_that_stays_broken_is_restarted_and_not_its_clients(
    monkeypatch: pytest.MonkeyPatch, heals_s: float, shared: bool, expected: list[Outcome]
) -> None:
    sample = Sample(shared=shared)
    platform = sample.run(WEB, API, service("web", 80), service("api", 80))
    for each in (WEB, API):
        sample.put(PODS, pod_of(each, 0, containerStatuses=[_RUNNING]))

    def replace_pod(method: str, _path: str, _body: object) -> bytes:
        if method == "DELETE":
            sample.store(PODS).update("DELETED", sample.pod("api-0"))
            sample.put(PODS, pod_of(API, 1, containerStatuses=[_RUNNING]))
        return b""

    def answers(_relay: object, clients: Sequence[HttpClient], _clock: object) -> list[RequestOutcome]:
        status = 503 if sample.time.at_s < heals_s and sample.store(PODS).get("shop", "api-0") else 200
        return [
            RequestOutcome(n, 0, 0.0, 0.0, status, "", kept_alive=False, retried=False) for n in range(len(clients))
        ]

    sample.answer = replace_pod
    monkeypatch.setattr(requesting, "all_answers", answers)
    routes = routes_of(platform.inventory, platform.workloads, LiveOptions())
    Reconnecting(platform, needs_of(platform)).await_programs(
        platform.recorder, platform.workloads, routes, (), Counter()
    )
    stuck = only(platform.recorder.history, ops.STUCK)
    assert [(each.target, each.outcome) for each in stuck] == [("Deployment shop/api", each) for each in expected]
    assert [path for method, path in sample.sent if method == "DELETE"] == [PODS.path("shop", "api-0")] * (
        expected == [Outcome.OK]
    )
    assert sample.time.at_s < 70


@pytest.mark.parametrize(
    ("statuses", "stuck_after_s"),
    [
        pytest.param(cycle([200, 500]), [60], id="every second connection is dead"),
        pytest.param(cycle([200] * 9 + [500]), [62], id="one of ten is dead"),
        pytest.param(cycle([500] + [200] * 20), [63], id="it relapses after each good series"),
        pytest.param(chain([200, 500] * 50, repeat(200)), [], id="each stale connection fails once"),
        pytest.param(chain([500], [200] * 20, [500], repeat(200)), [], id="it relapses once"),
        pytest.param(repeat(200), [], id="it has recovered"),
    ],
)
def test_one_good_answer_is_no_recovery(
    monkeypatch: pytest.MonkeyPatch, statuses: Iterator[int], stuck_after_s: list[float]
) -> None:
    history = _await_api(monkeypatch, Sample(shared=True), statuses)
    assert [stuck.after_s for stuck in Stuck.all_in(history)] == pytest.approx(stuck_after_s, abs=3)
    assert stuck_after_s or WorksAgain.all_in(history)


@pytest.mark.parametrize(("per_s", "at_once"), [(15, 15), (5, 30), (5, 5), (4, 4)])
def test_a_rate_limit_is_not_taken_for_dead_connections(monkeypatch, per_s, at_once):
    sample = Sample(shared=True)

    def token_bucket() -> Iterator[int]:
        tokens, filled_s = at_once, sample.time.at_s
        while True:
            tokens = min(at_once, tokens + per_s * (sample.time.at_s - filled_s))
            filled_s = sample.time.at_s
            if tokens >= 1:
                tokens -= 1
                yield 200
            else:
                yield 503

    history = _await_api(monkeypatch, sample, token_bucket(), others_per_s=2)
    assert WorksAgain.all_in(history)
    assert not Stuck.all_in(history)


@pytest.mark.parametrize(
    ("restarts_every_s", "heals_s", "stuck_after_s"),
    [
        pytest.param(50, 90, [], id="it starts slowly after its restart"),
        pytest.param(70, 999, [60], id="it does not restart in time"),
        pytest.param(55, 999, [115], id="it fails in its new run too"),
        pytest.param(10, 999, [70], id="it keeps restarting"),
    ],
)
def test_a_pod_that_restarts_during_the_wait_is_still_judged(monkeypatch, restarts_every_s, heals_s, stuck_after_s):
    sample = Sample(shared=True)

    def restarting() -> Iterator[int]:
        while True:
            restarts = int(sample.time.at_s // restarts_every_s)
            sample.put(PODS, pod_of(API, 0, containerStatuses=[_RUNNING | {"restartCount": restarts}]))
            yield 200 if sample.time.at_s >= heals_s else 500

    history = _await_api(monkeypatch, sample, restarting())
    assert [stuck.after_s for stuck in Stuck.all_in(history)] == pytest.approx(stuck_after_s, abs=3)
    assert bool(WorksAgain.all_in(history)) == (not stuck_after_s)


@pytest.mark.parametrize(("pool", "is_stuck"), [([200, 200, 500], True), ([200, 500, 200], True), ([200] * 3, False)])
def test_a_dead_connection_that_only_the_drills_clients_get_is_found(monkeypatch, pool, is_stuck):
    history = _await_api(monkeypatch, Sample(shared=True), cycle(pool), others_per_s=2)
    assert (bool(Stuck.all_in(history)), bool(WorksAgain.all_in(history))) == (is_stuck, not is_stuck)


def test_a_hundred_stale_connections_that_each_fail_once_are_used_up(monkeypatch):
    history = _await_api(monkeypatch, Sample(shared=True), chain([200, 500] * 100, repeat(200)), others_per_s=2)
    assert WorksAgain.all_in(history)
    assert not Stuck.all_in(history)


def _await_api(
    monkeypatch: pytest.MonkeyPatch, sample: Sample, statuses: Iterator[int], others_per_s: int = 0
) -> Sequence[Observation]:
    """Returns the history of waiting for a pod that answers with these statuses, after a drill in which it failed.

    The drill's clients take ``others_per_s`` of the statuses.
    """
    platform = sample.run(API, service("api", 80))
    sample.put(PODS, pod_of(API, 0, containerStatuses=[_RUNNING]))
    routes = routes_of(platform.inventory, platform.workloads, LiveOptions())
    failed_requests, others = Counter(routes), 0

    def answers(_relay: object, clients: Sequence[HttpClient], _clock: object) -> list[RequestOutcome]:
        nonlocal others
        while others < others_per_s * sample.time.at_s:
            others += 1
            failed_requests[routes[0]] += next(statuses) != 200
        return [RequestOutcome(0, 0, 0.0, 0.0, next(statuses), "", kept_alive=False, retried=False) for _ in clients]

    monkeypatch.setattr(requesting, "all_answers", answers)
    reconnecting = Reconnecting(platform, needs_of(platform))
    reconnecting.await_programs(platform.recorder, platform.workloads, routes, (), failed_requests)
    return platform.recorder.history


@pytest.mark.parametrize(("failure", "for_s", "waits_s"), [("refused", 1, 1), ("refused", 99, 10), ("timeout", 99, 0)])
def test_a_drill_begins_once_the_ready_pods_are_routed_to(
    monkeypatch: pytest.MonkeyPatch, failure: str, for_s: float, waits_s: float
) -> None:
    sample = Sample(shared=False)
    platform, began_s = sample.run(WEB, service("web", 80)), sample.time.at_s

    def answers(_relay: object, clients: Sequence[HttpClient], _clock: object) -> list[RequestOutcome]:
        now = (0, failure) if sample.time.at_s - began_s < for_s else (200, "")
        return [RequestOutcome(n, 0, 0.0, 0.0, *now, kept_alive=False, retried=False) for n in range(len(clients))]

    monkeypatch.setattr(requesting, "all_answers", answers)
    routes = requesting.Routes(routes_of(platform.inventory, platform.workloads, LiveOptions()))
    requesting.await_routing(platform, routes)
    assert sample.time.at_s - began_s == pytest.approx(waits_s, abs=0.6)


def test_servers_go_away_together_unless_one_program_needs_both() -> None:
    def redis(name: str, replicas: int = 1) -> tuple[Object, Object]:
        return deployment(name, "redis:7", replicas), service(name, 6379)

    shop = deployment("shop", env=env(A_HOST="carts", B_HOST="sessions"))
    platform = Sample().run(shop, API, *redis("carts"), *redis("sessions"), *redis("store", 3))
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None, needs_of(platform))
    planned = plan([outage.DRILL, hang.DRILL, cold_start.DRILL], survey, platform.workloads)
    assert [{one.workload.name: one.turn for one in each.targets} for each in planned] == [
        {"carts": 0, "sessions": 1, "store": 0},
        {"carts": 0, "sessions": 1},
        {"shop": 0, "api": 0},  # these servers would lose their data
    ]


def test_servers_and_sentinels_without_a_program_get_none_of_these_drills() -> None:
    sentinel = deployment("sentinel", "redis:7", args=["redis-sentinel", "/conf"], env=env(PRIMARY_HOST="store"))
    platform = Sample().run(deployment("store", "redis:7"), service("store", 6379), sentinel)
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None, needs_of(platform))
    assert not any(
        each.targets for each in plan([outage.DRILL, hang.DRILL, cold_start.DRILL], survey, platform.workloads)
    )


@pytest.mark.parametrize(("takes_effect", "is_open"), [(True, True), (False, True), (True, False)])
def test_an_outage_outlasts_the_liveness_probe_and_proves_its_effect(takes_effect: bool, is_open: bool) -> None:
    web = deployment("web", env=env(REDIS_HOST="store"), livenessProbe=_PROBE | {"periodSeconds": 5})
    sample: Any = Sample(shared=False)
    platform, scripts = sample.run(web, deployment("store", "redis:7"), service("store", 6379)), list[str]()

    def in_network(_pod: Object, _argv: Sequence[str], stdin: str) -> tuple[int, str]:
        scripts.extend(filter(None, [stdin]))
        return 0, "default via 10.0.0.9 dev eth0"

    sample.in_network, sample.refusal = (
        in_network,
        lambda *_: "refused" * (not is_open or (takes_effect and bool(scripts))),
    )
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None, needs_of(platform))
    (planned,) = plan([outage.DRILL], survey, platform.workloads)
    (hit,) = outage.DRILL.inject(Attempt(platform, platform.recorder, planned.targets, lambda: None)).values()
    held = [each.detail["held_s"] for each in only(platform.recorder.history, ops.HELD)]
    assert (not hit.refusal, hit.left_out) == (takes_effect and is_open, not is_open)
    assert [16 < each < 20 for each in held] == [True] * (not hit.refusal)
    assert ["reject" in each for each in scripts] == [True, False] * is_open


@pytest.mark.parametrize(
    ("status", "early_s", "counts"), [(0, 3, True), (503, 3, True), (0, 60, False), (404, 3, False)]
)
def test_a_path_counts_although_kube_proxy_was_late(
    monkeypatch: pytest.MonkeyPatch, status: int, early_s: float, counts: bool
) -> None:
    sample = Sample(shared=False)
    platform = sample.run(WEB, service("web", 80))

    def answers(_relay: object, clients: Sequence[HttpClient], _clock: object) -> list[RequestOutcome]:
        now = status if sample.time.at_s < early_s else 200
        return [
            RequestOutcome(number, 0, 0.0, 0.0, now, "refused" * (not now), kept_alive=False, retried=False)
            for number in range(len(clients))
        ]

    monkeypatch.setattr(requesting, "all_answers", answers)
    found = requesting.first_answers(platform, routes_of(platform.inventory, platform.workloads, LiveOptions()))
    assert {each.status == 200 for each in found.values()} == {counts}
    assert sample.time.at_s < 15


@pytest.mark.parametrize(("warm_up_s", "status", "most_s"), [(0, 200, 0), (8, 200, 11), (25, 200, 28), (999, 0, 35)])
def test_a_path_that_times_out_is_asked_again_while_its_program_warms_up(monkeypatch, warm_up_s, status, most_s):
    sample = Sample(shared=False)
    platform = sample.run(WEB, service("web", 80))
    began_s, said = sample.time.at_s, []
    monkeypatch.setattr(platform, "say", said.append)

    def answers(_relay, clients, clock):
        (client,) = clients
        for _ in range(client.count):
            if sample.time.at_s - began_s < warm_up_s:
                clock.sleep_s(5.0)
                yield RequestOutcome(0, 0, 0.0, 5.0, 0, "timeout", kept_alive=False, retried=False)
            else:
                yield RequestOutcome(0, 0, 0.0, 0.0, 200, "", kept_alive=False, retried=False)

    monkeypatch.setattr(requesting, "all_answers", answers)
    found = requesting.first_answers(platform, routes_of(platform.inventory, platform.workloads, LiveOptions())[:1])
    assert [answer.status for answer in found.values()] == [status]
    assert sample.time.at_s - began_s <= most_s
    assert set(said) == ({"waiting until web answers GET /"} if warm_up_s else set())
