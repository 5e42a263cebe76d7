"""A journey's requests, through the relay's own program to a real HTTP server."""

from __future__ import annotations

import base64
import json
import socket
import threading
import time
import uuid
from contextlib import closing
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.clock import SystemClock
from sim.cluster.probing.http_sender import HttpSender
from sim.cluster.probing.in_pod import relay
from sim.history import Outcome
from sim.load.journeys.answers import Acknowledgement, JourneyResponse
from sim.load.journeys.browser import Browser
from sim.load.journeys.confidential import secrets_of
from sim.load.journeys.counters import ReadCounter
from sim.load.journeys.session import JourneySession
from sim.support.http_messages import HttpRequest, HttpResponse
from sim.support.settings.journey_parsing import parse_journeys

_ID = "simabcdef00001"
_TOKEN = "abc.def-0123456789"


class _Handler(BaseHTTPRequestHandler):
    def _answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(
            SimpleNamespace(line=f"{self.command} {self.path}", headers=self.headers, body=body)
        )
        if self.path == "/cut":
            return
        answers = {
            "/form": (302, {"Location": "https://shop.example/login", "Set-Cookie": "visitor=7; Secure"}, ""),
            "/login": (200, {}, '<form><input type=hidden name="csrf" value="a&amp;b"></form>'),
            "/token": (200, {}, json.dumps({"token": _TOKEN, "lists": [{"id": 7}]})),
            "/jobs": (202, {}, json.dumps({"id": len(self.server.requests) % 3})),
            "/jobs/1": (200, {}, "done, done"),
            "/jobs/2": (200, {}, "done"),
            "/denied": (401, {}, f"<h1>Wrong:</h1>\x1b {body.decode()} {self.headers['Authorization']}"),
        }
        if self.path.startswith("/events/"):
            stored = [sent.body.decode() for sent in self.server.requests if sent.line == "POST /events"]
            found = [event for event in stored if json.loads(event)["id"] == self.path.removeprefix("/events/")]
            answers[self.path] = (200, {}, found[0]) if found else (404, {}, "")
        status, headers, text = answers.get(self.path, (404 if self.path.startswith("/jobs") else 201, {}, ""))
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(text)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_POST = do_PUT = _answer  # noqa: N815 - http.server's names

    def log_message(self, *_):
        pass


@pytest.fixture
def site():
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server, socket.create_server(("127.0.0.1", 0)) as listener:
        server.requests = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        threading.Thread(target=lambda: relay._serve(listener.accept()[0]), daemon=True).start()
        with closing(
            HttpSender(SimpleNamespace(line=lambda: socket.create_connection(listener.getsockname())))
        ) as sender:

            def send(request, encoded, _timeout_s, port=server.server_port):
                sent = {"target": encoded.target, "headers": encoded.headers, "body": encoded.body}
                return sender.send(HttpRequest(address="127.0.0.1", port=port, method=request.method, **sent))

            yield SimpleNamespace(
                clock=SystemClock(),
                send=send,
                public_origin=lambda _request: ("http", "web.shop"),
                requests=server.requests,
            )
        server.shutdown()


def _session(site, **settings):
    (journey,) = parse_journeys([{"name": "order", **settings}], Path("sim.toml"))
    session = JourneySession(Browser(site, journey, secrets_of(journey)))
    assert session.set_up() == []
    return session


def test_a_form_gets_the_cookie_and_the_hidden_input_of_its_page(site):
    page = {"url": "http://web/form", "headers": {"host": "shop.example"}}
    post = {"url": "http://web/orders", "form": {"csrf": "{answer.csrf}", "note": "é {id}", "count": 1}}
    assert _session(site, write=[page, post]).write(_ID).outcome is Outcome.OK
    assert [request.line for request in site.requests] == ["GET /form", "GET /login", "POST /orders"]
    assert site.requests[1].headers.get_all("Host") == ["shop.example"]
    assert site.requests[2].headers["Cookie"] == "visitor=7"
    assert site.requests[2].body == f"csrf=a%26b&note=%C3%A9+{_ID}&count=1".encode()


def test_a_redirect_to_another_host_is_not_followed(site):
    _session(site, setup={"url": "http://web/form"}, write={"url": "http://web/{id}"})
    assert [request.line for request in site.requests] == ["GET /form"]


def test_fields_of_an_earlier_answer_keep_their_type_and_tokens_become_secrets(site):
    write = {
        "url": "http://web/lists/{answer.lists.0.id}/a b?t={answer.lists}",
        "method": "put",
        "headers": {"Authorization": "Bearer {answer.token}"},
        "json": {"list": "{answer.lists.0.id}", "query": "{ orders { id } }", "notes": ["no. {id}"]},
    }
    session = _session(site, setup=[{"url": "http://web/token"}, {"url": "http://web/other"}], write=write)
    assert session.write(_ID).outcome is Outcome.OK
    sent = site.requests[-1]
    assert sent.line == "PUT /lists/7/a%20b?t=%5B%7B%22id%22%3A%207%7D%5D"
    assert sent.headers["Authorization"] == f"Bearer {_TOKEN}"
    assert json.loads(sent.body) == {"list": 7, "query": "{ orders { id } }", "notes": [f"no. {_ID}"]}
    assert session.browser.secrets == {_TOKEN}


def test_an_upload_goes_with_its_form(site):
    files = {"invoice": {"name": "{id}.txt", "content": "for {id}"}}
    _session(site, write={"url": "http://web/up", "form": {"kind": "bill"}, "files": files}).write(_ID)
    (sent,) = site.requests
    assert sent.headers["Content-Type"].startswith("multipart/form-data; boundary=")
    assert (
        f'name="invoice"; filename="{_ID}.txt"\r\nContent-Type: text/plain\r\n\r\nfor {_ID}\r\n'.encode() in sent.body
    )
    assert b'name="kind"\r\n\r\nbill\r\n' in sent.body


def test_a_write_without_an_answer_is_not_sent_again(site):
    written = _session(site, write={"url": "http://web/cut", "body": "{id}"}).write(_ID)
    assert (written.outcome, written.message, len(site.requests)) == (Outcome.INDETERMINATE, "POST /cut was cut off", 1)


def test_an_error_is_quoted_without_what_the_request_had(site):
    basic = base64.b64encode(b"admin:hunter-two").decode()
    body = "<string>unnamed-word</string> password=pw {id}"
    session = _session(
        site, write={"url": "http://web/denied", "body": body, "headers": {"Authorization": f"Basic {basic}"}}
    )
    message = session.write(_ID).message
    assert message.startswith("POST /denied answered 401: Wrong: ")
    assert not any(secret in message for secret in ("unnamed-word", basic, "\x1b"))
    assert session.browser.secrets == {basic, "hunter-two", "pw"}


def test_a_missing_field_names_its_request(site):
    session = _session(site, setup={"url": "http://web/token"}, write={"url": "http://web/{answer.typo}/{id}"})
    assert "no answer before it has a value for {answer.typo}" in session.write(_ID).message


def test_a_number_that_a_later_write_gets_again_shows_that_the_first_is_gone(site):
    read = {"url": "http://web/jobs/{answer.id}", "contains": "done"}
    session = _session(site, write={"url": "http://web/jobs"}, read=read)
    for entry_id in "abcd":
        session.write(entry_id)
    counter = ReadCounter(session, session.browser.journey.read)
    assert counter.count_never_written("a", "z") == 0
    assert counter.count("ab") == {None: {"a": 1, "b": 1}}
    counter.is_learning = False
    assert counter.count("abcd") == {None: {"a": 0, "b": 1, "c": 0, "d": 1}}


def _redirect(location, status=303):
    return JourneyResponse(HttpResponse(status=status, headers=[("location", location)]))


@pytest.mark.parametrize(
    ("samples", "same", "others"),
    [
        (["/orders/8", "/orders/9"], "/orders/10", ["/orders/new", "/orders/10?error=1", "/login"]),
        (["/o/kx7Qa2", "/o/p0Zr9b"], "/o/aaaaaa", ["/o/new"]),
        (["/?saved=yes", "/?saved=yes"], "/?saved=yes", ["/?saved=no", "/"]),
    ],
)
def test_a_redirect_acknowledges_only_if_it_is_like_those_before_the_fault(samples, same, others):
    acknowledgement = Acknowledgement.shared_by([_redirect(sample) for sample in samples])
    assert acknowledgement.matches(_redirect(same))
    assert not acknowledgement.matches(_redirect(same, 302))
    assert not any(acknowledgement.matches(_redirect(other)) for other in others)


def test_answers_that_differ_have_no_acknowledgement():
    assert Acknowledgement.shared_by([_redirect("/orders/1"), _redirect("/login")]) is None


def test_a_write_has_uuids_and_a_time_of_its_own(site):
    fields = {
        name: f"{{{name}}}" for name in ("uuid", "uuid.other", "now", "now.date", "now.unix", "now.unix_ms", "id")
    }
    prepare = {"url": "http://web/prepare", "headers": {"Idempotency-Key": "{uuid}", "X-Time": "{now}"}}
    session, began_s = _session(site, write=[prepare, {"url": "http://web/orders", "json": fields}]), time.time()
    for entry_id in (_ID, "simabcdef00002"):
        assert session.write(entry_id).outcome is Outcome.OK
    first, second = (json.loads(request.body) for request in site.requests[1::2])
    uuids = {uuid.UUID(body[name]) for body in (first, second) for name in ("uuid", "uuid.other")}
    assert [each.version for each in uuids] == [4] * 4
    assert [site.requests[0].headers[name] for name in ("Idempotency-Key", "X-Time")] == [first["uuid"], first["now"]]
    assert began_s - 0.001 <= first["now.unix_ms"] / 1000 <= time.time()
    assert round(datetime.fromisoformat(first["now"]).timestamp() * 1000) == first["now.unix_ms"]
    assert (first["now.unix"], first["now.date"]) == (first["now.unix_ms"] // 1000, first["now"][:10])
    assert session.browser.secrets == set()


def test_a_write_without_an_id_is_counted_by_its_uuid(site):
    write = {"url": "http://web/events", "json": {"id": "{uuid}", "occurred": "{now}"}}
    session, ids = _session(site, write=write, read={"url": "http://web/events/{uuid}"}), [_ID, "simabcdef00002"]
    for entry_id in ids:
        session.write(entry_id)
    counter = ReadCounter(session, session.browser.journey.read)
    assert counter.count(ids) == {None: dict.fromkeys(ids, 1)}
    assert counter.count_never_written(_ID, "simabcdef99999") == 0
    assert uuid.UUID(site.requests[-1].line.rpartition("/")[2]).version == 4
    del site.requests[0]
    assert counter.count(ids) == {None: {ids[0]: 0, ids[1]: 1}}


@pytest.mark.parametrize(
    ("read", "is_a_list"),
    [
        ({"url": "http://web/orders/{uuid}"}, False),
        ({"url": "http://web/orders?since={now}", "headers": {"X-Request-Id": "{uuid}"}}, True),
    ],
)
def test_a_time_or_a_request_id_hides_no_list(site, read, is_a_list):
    session = _session(site, write={"url": "http://web/orders", "body": "{id} {uuid}"}, read=read)
    for entry_id in (_ID, "simabcdef00002"):
        session.write(entry_id)
    counter = ReadCounter(session, session.browser.journey.read)
    assert (counter.may_show_a_part, counter.reads_one_by_one) == (is_a_list, True)


def test_a_repeated_setup_is_that_of_the_same_user(site):
    settings = {"setup": {"url": "http://web/users/{uuid}"}, "write": {"url": "http://web/{id}"}}
    _session(site, **settings).set_up()
    _session(site, **settings)
    first, repeated, of_another_session = (request.line for request in site.requests)
    assert first == repeated != of_another_session
