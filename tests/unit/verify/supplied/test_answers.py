"""The stub gives the canned answers of the settings and of a HAR file. It runs here, on loopback."""

from __future__ import annotations

import base64
import gzip
import json
import ssl
import threading
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest
import requests
import trustme

from sim.clock import SystemClock
from sim.cluster.probing.in_pod.stub import Stub, control_of
from sim.errors import BadInput
from sim.support.redaction import GATE
from sim.support.waiting import poll
from tests.unit.verify.supplied.samples import object_of, supplied, web

_ANSWERS = """answers = [
  {method = "post", path = "/v1/charges", status = 201, json = {paid = true}, headers = {Location = "/v1/charges/1"}},
  {path = "/v1/charges/*?expand=card", body = "with its card"},
  {path = "/v1/charges/*", file = "charge.xml"},
]"""
_TOKEN, _COOKIE, _KEY = "tok_9f8e7d6c5b4a", "c00k1e-5e5510n", "k3y-0f-7h3-73am"


def _entry(url, text, status=200, headers=(), **content):
    request = {"method": "GET", "url": url, "headers": [{"name": "Authorization", "value": f"Bearer {_KEY}"}]}
    named = [{"name": name, "value": value} for name, value in headers]
    return {"request": request, "response": {"status": status, "headers": named, "content": {"text": text, **content}}}


def _answers_for(folder, entry):
    supplies = supplied(folder, web(), settings=f'[supply.servers."api.example.com"]\n{entry}\n')
    packed = object_of(supplies, "Secret", "supplied-api-example-com-setup")["data"]["answers.json.gz"]
    return json.loads(gzip.decompress(base64.b64decode(packed)))


def _from_har(folder, *entries):
    (folder / "api.har").write_text(json.dumps({"log": {"entries": entries}}), encoding="utf-8-sig")
    return _answers_for(folder, 'har = "api.har"')


@pytest.fixture
def serve(tmp_path):
    """Returns a session, the stub's address and the URL of its control."""

    def start(answers):
        authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority.issue_cert("127.0.0.1").configure_cert(context)
        authority.cert_pem.write_to_path(tmp_path / "ca.pem")
        stub = Stub(("127.0.0.1", 0), answers, context)
        control = control_of(stub, ("127.0.0.1", 0))
        for server in (stub, control):
            threading.Thread(target=undo.enter_context(server).serve_forever, args=(0.01,), daemon=True).start()
            undo.callback(server.shutdown)
        session = undo.enter_context(requests.Session())
        session.trust_env, session.verify = False, str(tmp_path / "ca.pem")
        return session, f"127.0.0.1:{stub.server_port}", f"http://127.0.0.1:{control.server_port}"

    with ExitStack() as undo:
        yield start


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_the_first_matching_answer_is_sent_and_other_requests_are_listed(tmp_path, serve, scheme):
    (tmp_path / "charge.xml").write_text("<charge/>")
    session, address, control = serve(_answers_for(tmp_path, _ANSWERS))
    url = f"{scheme}://{address}/v1/charges"
    created = session.post(url, data=iter([b"in ", b"chunks"]))
    assert (created.status_code, created.json(), created.headers["Location"]) == (201, {"paid": True}, "/v1/charges/1")
    assert session.get(f"{url}/7?a=b&expand=card").text == "with its card"
    assert "xml" in session.delete(f"{url}/7", data="x").headers["Content-Type"]
    assert session.get(control).json() == []
    assert session.get(f"{url}?key={_KEY}").status_code == 501
    assert session.get(control).json() == [["127.0.0.1", "GET", "/v1/charges"]]


def test_a_drill_gives_all_requests_one_status_until_it_ends(tmp_path, serve):
    session, address, control = serve(_answers_for(tmp_path, "answers = [{}]"))
    session.put(f"{control}/429")
    limited = session.get(f"https://{address}/a")
    assert (limited.status_code, limited.headers["Retry-After"]) == (429, "1")
    session.put(f"{control}/0")
    assert session.get(f"https://{address}/a").status_code == 200


def test_that_status_ends_with_the_connection_that_has_set_it(tmp_path, serve):
    session, address, control = serve(_answers_for(tmp_path, "answers = [{}]"))
    with closing(HTTPConnection(control.removeprefix("http://"))) as connection:
        connection.request("PUT", "/503")
        connection.getresponse().read()
        assert session.get(f"http://{address}/a").status_code == 503
    assert poll(lambda: session.get(f"http://{address}/a").ok, SystemClock(), deadline_s=30, poll_s=0.01)


def test_a_recording_answers_by_query_and_else_by_path(tmp_path, serve):
    answers = _from_har(
        tmp_path,
        _entry("https://api.example.com/items?page=1", "first", headers=[("Content-Encoding", "gzip")]),
        _entry("https://api.example.com/items?page=2", "second"),
        _entry("https://api.example.com/logo", "", status=304),
        _entry("https://api.example.com/logo", "AP8=", encoding="base64"),
        _entry("https://cdn.example.net/other", "of another host"),
    )
    session, address, _ = serve(answers)
    bodies = [session.get(f"https://{address}/{path}").content for path in ("items?page=2", "items?page=9", "logo")]
    assert bodies == [b"second", b"first", b"\x00\xff"]
    assert session.get(f"https://{address}/other").status_code == 501


def test_a_recordings_cookies_and_tokens_are_redacted(tmp_path):
    body, cookie = json.dumps({"access_token": _TOKEN}), ("Set-Cookie", f"sid={_COOKIE}; Path=/")
    answers = _from_har(tmp_path, _entry("https://api.example.com/login", body, headers=[cookie]))
    assert _KEY not in json.dumps(answers)
    assert GATE.redact(f"{_TOKEN} {_COOKIE} {_KEY} /login") == "[redacted] [redacted] [redacted] /login"


def test_a_recording_of_other_hosts_or_no_recording_is_bad_input(tmp_path):
    with pytest.raises(BadInput, match=r"has no answer of api\.example\.com"):
        _from_har(tmp_path, _entry("https://a.example.net/", ""), _entry("https://b.example.net/", ""))
    with pytest.raises(BadInput, match="is not a HAR file"):
        _from_har(tmp_path, {"request": _TOKEN})
