"""Which segments a tap lets pass, delays and drops."""

import socket
import struct
from dataclasses import asdict

import pytest

from sim.faults.tap.aiming import Aim, Aiming
from sim.faults.tap.segments import Segment
from sim.faults.tap.slowing import Slowing

_POD, _DB, _BROKER = "10.0.0.5", "10.96.0.2", "10.96.0.3"
_ID = "simabc000001"
_SYN = 0x02


def _request(payload, sequence, server=_DB, port=40000, **more):
    ends = {"source": _POD, "source_port": port, "destination": server, "destination_port": 3306}
    return Segment(**ends, sequence=sequence, payload=payload, **more)


def _answer(payload=b"ok", port=40000):
    return Segment(source=_DB, source_port=3306, destination=_POD, destination_port=port, sequence=1, payload=payload)


def _aiming(**aim):
    return Aiming({_DB: "db", _BROKER: "broker"}, _ID, asdict(Aim(server="db", **aim)) if aim else None)


def test_a_packet_with_options_in_both_headers_is_parsed():
    ip = bytes([0x46]) + bytes(11) + socket.inet_aton(_POD) + socket.inet_aton(_DB) + bytes(4)
    tcp = struct.pack("!HHIIBB", 40000, 3306, 7, 0, 8 << 4, 0x10) + bytes(18)
    assert Segment.parse(ip + tcp + b"data") == _request(b"data", 7)


def test_an_id_in_two_segments_and_the_commit_after_it_are_marked_once():
    aiming = _aiming()
    insert = f"INSERT '{_ID}'".encode()
    sent = [
        b"SET autocommit=0",
        b"\x03COMMIT",
        insert[:12],
        insert[12:],
        b"READ COMMITTED",
        b"\x03commit",
        b"\x03COMMIT",
    ]
    for sequence, payload in [*enumerate(sent), (3, sent[3])]:
        assert aiming.delay_s(_request(payload, sequence)) == 0
    marks = [(each["has_id"], each["commits"]) for each in aiming.answer({})["sent"]]
    assert marks == [(False, False)] * 3 + [(True, False), (False, False), (False, True), (False, False)]


def test_a_held_request_stays_held_and_so_does_its_retry():
    aiming = _aiming(number=2)
    assert aiming.delay_s(_request(_ID.encode(), 1, _BROKER, port=1)) == aiming.delay_s(_request(_ID.encode(), 1)) == 0
    assert not aiming.answer({})["is_holding"]
    commit = _request(b"COMMIT", 2)
    assert [aiming.delay_s(each) for each in (commit, commit, _request(_ID.encode(), 1, port=2))] == [None] * 3
    assert aiming.answer({})["is_holding"]
    assert aiming.delay_s(_request(b"SELECT 1", 1, port=3)) == 0


def test_an_answer_is_held_only_once_the_server_has_sent_it():
    aiming = _aiming(number=1, holds_answer=True)
    assert aiming.delay_s(_answer()) == aiming.delay_s(_request(_ID.encode(), 1)) == aiming.delay_s(_answer(b"")) == 0
    assert not aiming.answer({})["is_holding"]
    assert aiming.delay_s(_answer()) is None
    assert aiming.delay_s(_answer(port=2)) == 0


@pytest.mark.parametrize(("size_bytes", "delay_s"), [(41, None), (60, 0)])
def test_a_request_without_the_id_is_known_by_its_size(size_bytes, delay_s):
    assert _aiming(size_bytes=40).delay_s(_request(bytes(size_bytes), 1)) == delay_s


def test_a_slow_server_acknowledges_at_once_and_a_retransmission_is_no_call():
    slowing = Slowing({_POD: "web"}, [3306])
    slowing.answer({"delay_s": 3})
    opening, call = _request(b"", 0, flags=_SYN), _request(b"GET", 1)
    assert [slowing.delay_s(each) for each in (opening, opening, call, call, _answer(b""), _answer())] == [0] * 5 + [3]
    assert slowing.answer({"delay_s": 0}) == {"connections": {"web": 1}, "segments": {"web": 1}}
    assert slowing.delay_s(_answer()) == 0
