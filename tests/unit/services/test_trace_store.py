"""The rig's stand-in for Jaeger: its collector, its query API, and the client that reads it."""

from __future__ import annotations

import gzip
import zlib
from collections.abc import Iterator

import pytest
import requests
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from sim.documented.servers.jaeger.client import JaegerServer
from sim.errors import Refused
from sim.servers.endpoint import Endpoint
from sim.servers.protocols.trace_protocol import orphans
from tests.unit.services.spans_sample import Site, trace_store

PROTOBUF = {"Content-Type": "application/x-protobuf"}


def request(trace: int, *, service: str = "api-gateway", error: bool = False, name_padding: int = 0) -> bytes:
    """A trace whose root span takes 10 ms and has a child span of 4 ms."""
    found = ExportTraceServiceRequest()
    batch = found.resource_spans.add()
    named = batch.resource.attributes.add()
    named.key, named.value.string_value = "service.name", service
    spans = batch.scope_spans.add().spans
    for number, (began_ns, took_ns) in enumerate(((0, 10_000_000), (2_000_000, 4_000_000)), 1):
        span = spans.add()
        span.trace_id, span.span_id = trace.to_bytes(16), number.to_bytes(8)
        span.name, span.kind = f"step {number}" + "x" * name_padding, 2
        span.start_time_unix_nano = trace * 10**9 + began_ns
        span.end_time_unix_nano = span.start_time_unix_nano + took_ns
        if number == 2:
            span.parent_span_id = (1).to_bytes(8)
        if error:
            span.status.code = 2
    return found.SerializeToString()


@pytest.fixture
def site() -> Iterator[Site]:
    with trace_store(most_bytes=20_000) as found:
        yield found


def _send(site: Site, body: bytes, **headers: str) -> int:
    return requests.post(f"{site.collector}/v1/traces", data=body, headers=PROTOBUF | headers, timeout=10).status_code


def _client(site: Site) -> JaegerServer:
    host, _, port = site.query.removeprefix("http://").partition(":")
    return JaegerServer("jaeger", lambda: Endpoint(host, int(port)))


def test_stored_trace_is_found_by_id_service_and_error(site: Site) -> None:
    """Traces are listed with the newest first."""
    assert [_send(site, request(1)), _send(site, request(2, error=True), **{"Content-Encoding": "identity"})] == [
        200,
        200,
    ]
    client = _client(site)
    assert client.services() == ("api-gateway",)
    found = client.trace(f"{1:032x}")
    assert found is not None
    root, child = found.spans
    assert (root.parent_id, child.parent_id, child.error) == ("", root.span_id, "")
    assert (root.began_s, root.duration_s, child.duration_s) == (1.0, 0.01, 0.004)
    assert orphans(found.spans) == ()
    assert [trace.trace_id for trace in client.find("api-gateway")] == [f"{2:032x}", f"{1:032x}"]
    assert [trace.entry.error for trace in client.find("api-gateway", failed=True)] == ["error"]
    assert client.find("orders-service") == ()
    assert client.trace("f" * 32) is None
    with pytest.raises(Refused):
        client.trace("../services")


def test_compressed_spans_are_accepted_and_invalid_requests_rejected(site: Site) -> None:
    body = request(3)
    assert _send(site, gzip.compress(body), **{"Content-Encoding": "gzip"}) == 200
    assert _send(site, zlib.compress(body), **{"Content-Encoding": "deflate"}) == 200
    assert _send(site, body, **{"Content-Encoding": "br"}) == 400
    assert _send(site, body, **{"Content-Encoding": "gzip"}) == 400
    assert _send(site, gzip.compress(b"\0" * 20 * 2**20), **{"Content-Encoding": "gzip"}) == 400
    assert _send(site, b"\xff\xff\xff") == 400
    assert _send(site, b"{}", **{"Content-Type": "application/json"}) == 415
    assert requests.get(f"{site.collector}/v1/traces", timeout=10).status_code == 405
    assert requests.get(f"{site.collector}/api/services", timeout=10).status_code == 404, "readers have another port"
    found = _client(site).trace(f"{3:032x}")
    assert found is not None
    assert len(found.spans) == 4


@pytest.mark.parametrize(
    ("query", "status"),
    [
        ("traces", 400),
        ("traces?service=a&limit=x", 400),
        ("traces?service=a&minDuration=5", 400),
        ('traces?service=a&tags={"http.status":"5"}', 400),
        ("traces?service=a&minDuration=1.5ms&start=0&end=9", 200),
        ("traces/zz", 400),
        ("traces/1", 404),
        ("operations", 404),
    ],
)
def test_query_returns_the_same_status_as_jaeger(site: Site, query: str, status: int) -> None:
    answer = requests.get(f"{site.query}/api/{query}", timeout=10)
    assert answer.status_code == status
    assert (answer.json()["errors"] is None) is (status == 200)


def test_full_store_drops_the_oldest_traces_as_a_whole(site: Site) -> None:
    for number in range(1, 31):
        assert _send(site, request(number, name_padding=400)) == 200
    kept = [int(trace.trace_id, 16) for trace in _client(site).find("api-gateway", most=100)]
    assert 5 < len(kept) < 30
    assert kept == list(range(30, 30 - len(kept), -1))


def test_failed_traces_are_found_where_error_true_is_read_as_false(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    """Jaeger 2.15 answers that query with traces that succeeded, and finds the others by their status."""
    assert [_send(site, request(1)), _send(site, request(2, error=True))] == [200, 200]
    client, search = _client(site), JaegerServer._search
    failed, succeeded = (
        search(client, {"service": "api-gateway", "tags": '{"error":"true"}'}),
        client.trace(f"{1:032x}"),
    )
    assert client.find("nobody", failed=True) == ()
    for wrong in ((), (succeeded,)):
        answers = {'{"error":"true"}': wrong, '{"span.status":"error"}': failed}
        monkeypatch.setattr(JaegerServer, "_search", lambda _, asked, answers=answers: answers[asked["tags"]])
        assert [trace.trace_id for trace in client.find("api-gateway", failed=True)] == [f"{2:032x}"]
