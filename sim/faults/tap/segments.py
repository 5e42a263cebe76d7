"""TCP segments over IPv4, and what a tap does with them."""

from __future__ import annotations

import socket
import struct
from dataclasses import dataclass
from typing import Any, Protocol

_FIN, _SYN, _RST, _ACK = 0x01, 0x02, 0x04, 0x10
_WORD_BYTES = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class Segment:
    source: str
    source_port: int
    destination: str
    destination_port: int
    sequence: int
    flags: int = _ACK
    payload: bytes = b""

    @classmethod
    def parse(cls, packet: bytes) -> Segment:
        tcp = (packet[0] & 0x0F) * _WORD_BYTES
        source_port, destination_port, sequence, _, offset, flags = struct.unpack_from("!HHIIBB", packet, tcp)
        return cls(
            source=socket.inet_ntoa(packet[12:16]),
            source_port=source_port,
            destination=socket.inet_ntoa(packet[16:20]),
            destination_port=destination_port,
            sequence=sequence,
            flags=flags,
            payload=packet[tcp + (offset >> 4) * _WORD_BYTES :],
        )

    @property
    def opens(self) -> bool:
        return self.flags & (_SYN | _ACK) == _SYN

    @property
    def closes(self) -> bool:
        return bool(self.flags & _FIN)

    @property
    def resets(self) -> bool:
        return bool(self.flags & _RST)

    @property
    def identity(self) -> tuple[str, int, int]:
        """A retransmission has the same."""
        return self.source, self.source_port, self.sequence


class Filter(Protocol):
    def delay_s(self, segment: Segment) -> float | None:
        """Returns how long to hold the segment back; None drops it."""
        ...

    def answer(self, question: dict[str, Any]) -> dict[str, Any]: ...

    def end(self) -> None:
        """Called on every way out, before the segments pass again."""
        ...
