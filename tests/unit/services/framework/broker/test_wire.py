"""Requests and responses as AMQP messages: parsing, validation, and problem documents passed between services."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from sim.services.contract.access import Identity
from sim.services.contract.problem import Problem
from sim.services.framework.broker.amqp import Properties
from sim.services.framework.broker.wire import (
    Malformed,
    answer_of,
    is_reply_address,
    problem_answer,
    problem_of,
    read_request,
)

IDENTITY = Identity("u-1", "u@example.com", ("customer",), ("products.write",), "t-1")


def _properties(headers: dict[str, Any] | None = None, **changes: Any) -> Any:
    whole = {"method": "GET", "path": "/x", "deadline": 5000, **(headers or {})}
    given = {"type": "request", "message_id": "m-1", "reply_to": "r", "correlation_id": "c", "app_id": "api-gateway"}
    return Properties(headers={name: value for name, value in whole.items() if value is not None}, **(given | changes))


def test_valid_message_is_parsed_into_request() -> None:
    """The ``deadline`` header is in milliseconds."""
    request = read_request(_properties({"identity": msgspec.json.encode(IDENTITY).decode(), "query": "a=b"}))
    assert (request.identity, request.deadline_s, request.query) == (IDENTITY, 5.0, "a=b")
    assert read_request(_properties({"deadline": None})).deadline_s == 0


@pytest.mark.parametrize(
    ("headers", "changes"),
    [
        ({}, {"type": None}),
        ({}, {"type": "reply"}),
        ({"method": None}, {}),
        ({"method": 7}, {}),
        ({"path": None}, {}),
        ({"path": b"\xff"}, {}),
        ({"path": "/" * 3000}, {}),
        ({"query": ["a"]}, {}),
        ({"deadline": "soon"}, {}),
        ({"identity": "{"}, {}),
        ({"identity": '{"user_id": 1}'}, {}),
        ({"identity": 5}, {}),
        ({}, {"message_id": None}),
        ({}, {"message_id": "é"}),
        ({}, {"message_id": "m" * 65}),
        ({}, {"reply_to": None}),
        ({}, {"reply_to": b"\xff"}),
        ({}, {"correlation_id": b"\xff"}),
        ({}, {"app_id": b"\xff"}),
    ],
)
def test_any_single_invalid_header_or_property_makes_request_malformed(
    headers: dict[str, Any], changes: dict[str, Any]
) -> None:
    with pytest.raises(Malformed):
        read_request(_properties(headers, **changes))


ADDRESS = "amq.rabbitmq.reply-to.g1h2AA5yZXBseUA0NTQ1MDAwNgAAAm4AAAAAawTy7g==.hFGZHMM9QXbm5kPQS32dYA=="


def test_reply_to_must_be_queue_name_or_intact_direct_reply_to_address() -> None:
    """RabbitMQ closes the connection of a service that replies to a damaged direct reply-to address."""
    assert is_reply_address(ADDRESS)
    assert is_reply_address("a-queue-of-the-callers-own")
    process = ADDRESS.split(".")[3]
    for wrong in ("g1h2AA.bogus==", f"{process}", f"{process[:-8]}.key", "é.key", ".", "g1h2.k", f"{process}x.key"):
        assert not is_reply_address(f"amq.rabbitmq.reply-to.{wrong}"), wrong
    with pytest.raises(Malformed):
        read_request(_properties(reply_to="amq.rabbitmq.reply-to.g1h2AA.bogus=="))


def test_message_without_any_headers_is_malformed() -> None:
    with pytest.raises(Malformed):
        read_request(Properties())


def test_response_message_has_status_content_type_and_retry_after() -> None:
    """``retry-after`` is rounded up to whole seconds."""
    answer = answer_of({"a": 1}, 201)
    assert (answer.body, answer.properties("c").headers) == (b'{"a":1}', {"status": 201})
    assert answer_of(None, 204).body == b""
    refusal = problem_answer(Problem(503, "gone", retry_after_s=0.2))
    assert refusal.properties("c").headers == {"status": 503, "retry-after": 1}
    assert refusal.properties("c").content_type == "application/problem+json"


def test_problem_keeps_status_detail_kind_and_extra_fields_when_forwarded() -> None:
    """An invalid body still becomes a problem with the response's status."""
    body = problem_answer(Problem(409, "short", kind="urn:short", missing=["A"])).body
    problem = problem_of(409, body, None)
    assert (problem.status, problem.detail, problem.kind, problem.extra) == (
        409,
        "short",
        "urn:short",
        {"missing": ["A"]},
    )
    assert problem_of(500, b"<html>", None).status == 500
    assert problem_of(409, b'{"self": 1, "kind": 2, "retry_after_s": 3, "more": 4}', None).extra == {"more": 4}
