"""Simulated shoppers in Locust, against a gateway of a few lines: schedule, latency and errors."""

from __future__ import annotations

import json
import subprocess
import sys
import urllib.parse
from dataclasses import replace

import pytest

from sim.clock import SystemClock
from sim.documented.load.journeys import MIX
from sim.documented.load.people import Catalogue, Customer, People
from sim.documented.load.shop_engine import LoadSpec, locust_shop
from sim.errors import RigError
from sim.load.open_loop import Segment
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.tiny_gateway import TinyGateway, tiny_gateway

_PEOPLE = People(
    Catalogue(("A", "B", "C"), ("c",), ("lamp",)),
    tuple(Customer(f"e{n}@example.com", "s3cret-word", f"token-{n}", f"address-{n}") for n in range(12)),
)
_LOAD_SPEC = LoadSpec(MIX, _PEOPLE, "7", 40.0)


def test_shoppers_send_each_request_once_with_own_address_token_and_upload_url() -> None:
    with tiny_gateway() as tiny, locust_shop(tiny.url, _LOAD_SPEC, SystemClock()) as shop:
        reports = [shop.play(Segment(name, 40.0, 2.0)) for name in ("first", "second")]
    assert [(r.due, r.unsent, r.error_count, r.abandoned) for r in reports] == [(80, 0, 0, 0)] * 2
    assert sum(kind.count for r in reports for kind in r.kinds) == len(tiny.seen) == 160
    assert sum(interval.due for r in reports for interval in r.intervals) == sum(r.good for r in reports)
    api_requests = [(path, headers) for _, path, headers in tiny.seen if path.startswith("/api")]
    assert all(headers["x-forwarded-for"].startswith(("198.18.", "198.19.")) for _, headers in api_requests)
    assert len({headers["x-forwarded-for"] for _, headers in api_requests}) > 20
    tokens = [headers.get("authorization", "") for path, headers in api_requests if path.startswith("/api/baskets")]
    assert tokens
    assert all(token.startswith("Bearer token-") for token in tokens)
    uploads = [headers for _, path, headers in tiny.seen if path.startswith("/bucket")]
    assert all(headers["host"] == urllib.parse.urlsplit(tiny.url).netloc for headers in uploads)
    assert all("authorization" not in headers for headers in uploads)
    assert reports[0].cpu_share < 0.8


def test_requests_keep_the_gateways_base_path_and_percent_encode_search_words() -> None:
    people = replace(_PEOPLE, goods=Catalogue(("A",), ("c",), ("oak lämp", "50%", "a#b")))
    spec = replace(_LOAD_SPEC, mix={"search": 1.0}, people=people)
    with tiny_gateway() as tiny, locust_shop(f"{tiny.url}/shop/", spec, SystemClock()) as shop:
        report = shop.play(Segment("searched", 40.0, 1.0))
    assert (report.due, report.error_count, report.unsent) == (40, 0, 0)
    assert all(path.startswith("/shop/api/") for _, path, _ in tiny.seen)
    searched = {path.partition("q=")[2] for _, path, _ in tiny.seen if "q=" in path}
    assert "oak%20l%C3%A4mp&limit=20" in searched
    assert {"50%25&limit=20", "a%23b&limit=20"} <= searched


def test_invalid_upload_url_is_an_error_and_other_shoppers_continue() -> None:
    spec = replace(_LOAD_SPEC, mix={"ticket": 1.0, "browse": 1.0})
    with tiny_gateway() as tiny, locust_shop(tiny.url, spec, SystemClock()) as shop:
        tiny.upload_url = "http://[no-address/\n"
        report = shop.play(Segment("misled", 40.0, 4.0))
    (error,) = report.errors
    assert error.rpartition(": ")[0] == "upload the file: no answer"  # the exception's name is the HTTP library's
    assert report.unsent == 0
    assert report.good > 60


def test_stall_of_the_gateway_adds_latency_to_every_request_due_in_it() -> None:
    """Once sent, each was answered at once, but latency counts from the scheduled time."""
    began: list[float] = []

    def delay_s(now_s: float) -> float:
        began.append(now_s)
        return max(0.0, began[0] + 1.0 - now_s) if now_s > began[0] + 0.5 else 0.0

    with tiny_gateway() as tiny, locust_shop(tiny.url, _LOAD_SPEC, SystemClock()) as shop:
        tiny.delay_s = delay_s
        report = shop.play(Segment("stalled", 40.0, 2.0))
    waited = [latency_s for latency_s in report.latencies.ordered_s() if latency_s > 0.1]
    assert len(waited) >= 10
    assert report.latencies.max_s > 0.35
    assert report.unsent == 0


def test_request_error_is_counted_by_reason_and_ends_the_shoppers_visit() -> None:
    """The visit's remaining requests count as abandoned, not as unsent or failed."""
    with tiny_gateway() as tiny, locust_shop(tiny.url, _LOAD_SPEC, SystemClock()) as shop:
        tiny.status = lambda _method, path: 503 if path.startswith("/api/websites") else None
        report = shop.play(Segment("broken", 40.0, 4.0))
    assert set(report.errors) == {"site: 503"}
    assert report.abandoned > 10
    assert report.good + report.error_count + report.abandoned + _uploads(tiny) == report.due


def _uploads(tiny: TinyGateway) -> int:
    return sum(path.startswith("/bucket") for _, path, _ in tiny.seen)


def test_shoppers_turned_away_in_one_segment_are_replaced_in_the_next() -> None:
    with tiny_gateway() as tiny, locust_shop(tiny.url, _LOAD_SPEC, SystemClock()) as shop:
        tiny.status = lambda _method, _path: 500
        refused = shop.play(Segment("refused", 40.0, 2.0))
        tiny.status = lambda _method, _path: None
        report = shop.play(Segment("next", 40.0, 2.0))
    assert refused.good == 0
    assert not refused.cut_short
    assert refused.duration_s == pytest.approx(2.0)
    assert (report.due, report.abandoned, report.error_count, report.unsent) == (80, 0, 0, 0)


def test_two_locust_workers_share_one_schedule_and_give_one_report() -> None:
    with tiny_gateway() as tiny, locust_shop(tiny.url, replace(_LOAD_SPEC, workers=2), SystemClock()) as shop:
        report = shop.play(Segment("shared", 40.0, 2.0))
    assert (report.workers, report.due, report.unsent, report.error_count) == (2, 80, 0, 0)
    assert report.rate_per_s == pytest.approx(40.0)


_SLOW_WORKER = """
import sys, gevent
from locust.env import Environment
from sim.documented.load.shop_worker import ShopUser, listen
environment = Environment(user_classes=[ShopUser])
runner = environment.create_worker_runner("127.0.0.1", int(sys.argv[1]))
gevent.sleep(1)
listen(environment, [])
runner.greenlet.join()
"""


def test_a_worker_that_is_slow_between_connecting_and_listening_still_gets_its_configuration() -> None:
    with reserved_port() as port, tiny_gateway() as tiny:
        spec = replace(_LOAD_SPEC, workers=0, remote=1, bind=f"127.0.0.1:{port}")
        with subprocess.Popen([sys.executable, "-c", _SLOW_WORKER, str(port)]) as worker:
            try:
                with locust_shop(tiny.url, spec, SystemClock()) as shop:
                    report = shop.play(Segment("joined", 40.0, 1.0))
            finally:
                worker.kill()
    assert (report.workers, report.due, report.error_count) == (1, 40, 0)


def test_requests_to_an_unreachable_gateway_are_errors_without_passwords() -> None:
    with reserved_port() as port, locust_shop(f"http://127.0.0.1:{port}", _LOAD_SPEC, SystemClock()) as shop:
        report = shop.play(Segment("nobody", 20.0, 1.0))
    assert report.good == 0
    assert report.error_count > 5
    assert all("no answer" in reason for reason in report.errors)
    assert "s3cret" not in json.dumps(dict(report.errors))


@pytest.mark.parametrize("already_dead", [True, False])
def test_death_of_the_load_generator_raises_rig_error(*, already_dead: bool) -> None:
    with reserved_port() as port, locust_shop(f"http://127.0.0.1:{port}", _LOAD_SPEC, SystemClock()) as shop:
        shop._child.kill()
        if already_dead:
            shop._child.wait()
        with pytest.raises(RigError, match="load generator failed"):
            shop.play(Segment("dead", 1.0, 1.0))
