"""Reading AMQP frames: a message's properties that cannot be decoded are dropped, and invalid frames raise."""

from __future__ import annotations

import struct
from typing import Any

import pika
import pytest
from pika.exceptions import InvalidFrameError

from sim.services.framework.broker.amqp import Properties
from sim.services.framework.broker.pika_workarounds import PatchedConnection, without_properties

_BASIC = 60
_HEADERS_FLAG = pika.spec.BasicProperties.FLAG_HEADERS
_BODY_BYTES = 5


def _frame(kind: int, payload: bytes, end: int = pika.spec.FRAME_END) -> bytes:
    return struct.pack(">BHL", kind, 7, len(payload)) + payload + bytes([end])


def _header(value: bytes) -> bytes:
    """The frame of a content header with one header ``h`` of this encoded value."""
    table = b"\x01h" + value
    properties = struct.pack(">H", _HEADERS_FLAG) + struct.pack(">I", len(table)) + table
    return _frame(pika.spec.FRAME_HEADER, struct.pack(">HHQ", _BASIC, 0, _BODY_BYTES) + properties)


def _nested(depth: int) -> bytes:
    value = b"V"
    for _ in range(depth):
        value = b"A" + struct.pack(">I", len(value)) + value
    return value


def _read(data: bytes) -> tuple[int, Any]:
    connection = PatchedConnection.__new__(PatchedConnection)
    connection._frame_buffer = data
    return connection._read_frame()


@pytest.mark.parametrize(
    "value",
    [
        pytest.param(b"T" + struct.pack(">Q", 2**63), id="a date after the year 9999"),
        pytest.param(b"d" + struct.pack(">d", float("nan")), id="not a number"),
        pytest.param(b"f" + struct.pack(">f", float("inf")), id="infinity"),
        pytest.param(_nested(20_000), id="20,000 nested lists"),
        pytest.param(b"?", id="unknown type of value"),
        pytest.param(b"L\x00", id="truncated value"),
    ],
)
def test_undecodable_properties_become_empty_ones(value: bytes) -> None:
    """The frame keeps its channel and size, so the message still arrives and the next frame can be read."""
    sent = _header(value)
    length_bytes, frame = _read(sent + _header(b"V"))
    assert (length_bytes, frame.channel_number, frame.body_size) == (len(sent), 7, _BODY_BYTES)
    assert frame.properties == Properties()


def test_decodable_properties_are_kept() -> None:
    assert _read(_header(b"S\x00\x00\x00\x02ab"))[1].properties.headers == {"h": "ab"}
    assert _read(_header(_nested(50)))[1].properties.headers is not None


def test_incomplete_frame_is_left_in_the_buffer() -> None:
    assert _read(_header(b"V")[:-1]) == (0, None)
    assert _read(b"") == (0, None)


def test_unknown_method_or_invalid_end_of_frame_raises() -> None:
    """After such a frame, the beginning of the next one is unknown."""
    with pytest.raises(KeyError):
        _read(_frame(pika.spec.FRAME_METHOD, struct.pack(">I", 0xFFFF_FFFF)))
    with pytest.raises(InvalidFrameError):
        _read(_frame(pika.spec.FRAME_HEADER, b"x" * 14, end=0))
    assert without_properties(_frame(pika.spec.FRAME_BODY, b"body")) is None
