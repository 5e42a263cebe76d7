"""Which answers under load are failures, and which requests are repeated."""

import threading
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from sim.clock import SystemClock
from sim.cluster.probing.http_pool import HttpPool
from sim.errors import RigError
from sim.servers.endpoint import Endpoint
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.waiting import poll
from sim.verify.observers.load.flows import FailedRequestError, TurnedAwayError, error_of


@pytest.mark.parametrize(
    ("response", "kind"),
    [
        (HttpResponse(status=500), FailedRequestError),
        (HttpResponse(status=502), FailedRequestError),
        (HttpResponse(failure="timeout"), FailedRequestError),
        (HttpResponse(status=200, failure="cut"), FailedRequestError),
        (HttpResponse(status=429), TurnedAwayError),
        (HttpResponse(status=503), RigError),
        (HttpResponse(status=200, failure="too long"), RigError),
        (None, RigError),
    ],
)
def test_a_refusal_or_a_limit_of_sim_is_no_failure(response, kind):
    assert type(error_of("", response)) is kind


class _AnswersOnce(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    has_answered = False

    def do_GET(self):
        self.close_connection = self.has_answered or self.path == "/never"
        if not self.close_connection:
            self.has_answered = True
            self.send_response_only(204)
            self.end_headers()

    def do_POST(self):
        self.do_GET()


@pytest.mark.parametrize(
    ("method", "target", "failure"), [("GET", "/", ""), ("GET", "/never", "cut"), ("POST", "/", "cut")]
)
def test_only_a_read_is_repeated_when_a_kept_connection_closes(monkeypatch, method, target, failure):
    pool = HttpPool(SimpleNamespace(endpoint=Endpoint), SimpleNamespace(endpoint=Endpoint))
    close_unneeded = pool.close_unneeded
    monkeypatch.setattr(pool, "close_unneeded", lambda idle_s=600: close_unneeded(idle_s))  # also on a busy machine
    with ThreadingHTTPServer(("127.0.0.1", 0), _AnswersOnce) as server, closing(pool):
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        to_server = {"address": "127.0.0.1", "port": server.server_port, "headers": {}}
        first = pool.send(HttpRequest(method="GET", target="/", **to_server))
        second = pool.send(HttpRequest(method=method, target=target, **to_server))
        server.shutdown()

    assert (first.status, second.failure) == (204, failure)


_POD = ("10.0.0.7", 8080)
_RELAYED, _PUBLISHED = Endpoint("127.0.0.1", 1), Endpoint("127.0.0.1", 2)


def _pool(publish):
    return HttpPool(SimpleNamespace(endpoint=publish), SimpleNamespace(endpoint=lambda *_: _RELAYED))


def _leaves_the_relay(pool):
    return poll(lambda: pool.endpoint(*_POD) == _PUBLISHED, SystemClock(), deadline_s=60.0)


def test_no_request_waits_for_a_new_pods_port():
    is_published = threading.Event()
    pool = _pool(lambda *_: is_published.wait(60) and _PUBLISHED)

    assert [pool.endpoint(*_POD), pool.endpoint(*_POD)] == [_RELAYED, _RELAYED]
    is_published.set()
    assert _leaves_the_relay(pool)


def test_a_port_that_could_not_be_published_is_reported_and_tried_again():
    pool = _pool(Mock(side_effect=[RigError("no port"), _PUBLISHED]))

    with pytest.raises(RigError, match="no port"):
        _leaves_the_relay(pool)
    assert _leaves_the_relay(pool)
