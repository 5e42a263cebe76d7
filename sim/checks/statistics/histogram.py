"""Latencies in an HdrHistogram: mergeable, three significant digits from a microsecond to ten minutes.

Stored as one short text in the format's own encoding (V2, compressed, base64), so that any HdrHistogram tool can read a
run's files. The format's Python library needs a compiler on Arm, so the tests compare with it instead.

Source: Gil Tene, HdrHistogram; the wire format of ``HdrHistogram.encodeIntoCompressedByteBuffer``.
"""

from __future__ import annotations

import base64
import math
import struct
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Self

_LOWEST_US = 1
_HIGHEST_US = 600 * 1_000_000
_DIGITS = 3
_US = 1_000_000
_BITS = 11
"""Of a value, this many leading bits are kept."""
_HALF = 1 << (_BITS - 1)
_OUTER, _INNER = struct.Struct(">II"), struct.Struct(">IIIIQQd")
_OUTER_COOKIE, _INNER_COOKIE = 0x1C849314, 0x1C849313


def _index_of(value_us: int) -> int:
    dropped_bits = max(0, value_us.bit_length() - _BITS)
    return dropped_bits * _HALF + (value_us >> dropped_bits)


def _values_us(index: int) -> range:
    """All that are counted at this index."""
    dropped_bits = max(0, index // _HALF - 1)
    leading = index - dropped_bits * _HALF
    return range(leading << dropped_bits, (leading + 1) << dropped_bits)


def _middle_us(index: int) -> int:
    values = _values_us(index)
    return values[len(values) // 2]


class Latencies:
    """Counts by latency. Values outside the range are counted at its ends; none is dropped."""

    def __init__(self, seconds: Iterable[float] = ()) -> None:
        self._counts = Counter[int]()
        for value_s in seconds:
            self.add(value_s)

    def add(self, value_s: float) -> None:
        self._counts[_index_of(min(_HIGHEST_US, max(_LOWEST_US, round(value_s * _US))))] += 1

    def merge(self, other: Self) -> None:
        self._counts.update(dict(other._counts))

    @property
    def count(self) -> int:
        return self._counts.total()

    @property
    def max_s(self) -> float:
        return _values_us(max(self._counts, default=0))[-1] / _US

    @property
    def mean_s(self) -> float:
        return sum(_middle_us(index) * count for index, count in self._ascending()) / (self.count or 1) / _US

    def _ascending(self) -> list[tuple[int, int]]:
        return sorted(dict(self._counts).items())  # of a copy: another thread may be adding

    def quantile_s(self, share: float) -> float:
        """By nearest rank, 0.0 when empty. At most 0.1 % above the true sample."""
        remaining = max(1, int(min(100 * share, 100) * self.count / 100 + 0.5))
        for index, count in self._ascending():
            remaining -= count
            if remaining <= 0:
                return _values_us(index)[-1 if share else 0] / _US
        return 0.0

    def ordered_s(self) -> list[float]:
        """Every latency in ascending order, with the histogram's precision."""
        return [_values_us(index)[-1] / _US for index in sorted(self._counts.elements())]

    def percentiles_text(self) -> str:
        """In milliseconds, in the format of ``HdrHistogram.outputPercentileDistribution``, which its plotters read."""
        lines = ["       Value     Percentile TotalCount 1/(1-Percentile)", ""]
        total, mean_us, share, reached = self.count, self.mean_s * _US, 0.0, 0
        for index, count in self._ascending():
            reached += count
            value = f"{_values_us(index)[-1] / 1000:12.3f}"
            while share <= reached / total:
                lines.append(f"{value} {share:.12f} {reached:10d} {1 / (1 - share):14.2f}")
                share += (1 - share) / 10
                if reached == total:
                    lines.append(f"{value} {1:.12f} {total:10d}")
                    break
        squares = sum((_middle_us(index) - mean_us) ** 2 * count for index, count in self._ascending())
        lines += (
            f"#[Mean    = {mean_us / 1000:12.3f}, StdDeviation   = {math.sqrt(squares / (total or 1)) / 1000:12.3f}]",
            f"#[Max     = {self.max_s * 1000:12.3f}, TotalCount     = {total:12.3f}]",
            f"#[Buckets = {_index_of(_HIGHEST_US) // _HALF:12d}, SubBuckets     = {2 * _HALF:12d}]",
        )
        return "\n".join(lines) + "\n"

    def encoded(self) -> str:
        """Each count in turn, and a negative number for a run of zeros."""
        payload, next_index = bytearray(), 0
        for index, count in self._ascending():
            if zeros := index - next_index:
                payload.extend(_varint(-zeros))
            payload.extend(_varint(count))
            next_index = index + 1
        head = _INNER.pack(_INNER_COOKIE, len(payload), 0, _DIGITS, _LOWEST_US, _HIGHEST_US, 1.0)
        packed = zlib.compress(head + payload)
        return base64.b64encode(_OUTER.pack(_OUTER_COOKIE, len(packed)) + packed).decode("ascii")

    @classmethod
    def decoded(cls, text: str) -> Self:
        """Raises ValueError when ``text`` is not an encoded histogram."""
        try:
            content = zlib.decompress(base64.b64decode(text)[_OUTER.size :])
            cookie, length, _, digits, lowest_us, _, _ = _INNER.unpack_from(content)
        except (TypeError, ValueError, zlib.error, struct.error) as error:
            raise ValueError(f"not an encoded histogram ({error})") from error
        if (cookie, length, digits, lowest_us) != (_INNER_COOKIE, len(content) - _INNER.size, _DIGITS, _LOWEST_US):
            raise ValueError("not an encoded histogram of microseconds with three digits")
        made, index = cls(), 0
        for number in _varints(content[_INNER.size :]):
            if index > _index_of(_HIGHEST_US):
                raise ValueError("not an encoded histogram of at most ten minutes")
            if number > 0:
                made._counts[index] = number
            index += max(1, -number)
        return made


def _varint(number: int) -> Iterator[int]:
    """Yields its bytes, in ZigZag and LEB128."""
    rest = 2 * number if number >= 0 else -2 * number - 1
    while rest >> 7:
        yield rest & 0x7F | 0x80
        rest >>= 7
    yield rest


def _varints(content: bytes) -> Iterator[int]:
    number = shift = 0
    for byte in content:
        number |= (byte & 0x7F) << shift
        shift += 7
        if not byte & 0x80:
            yield -(number + 1) // 2 if number % 2 else number // 2
            number = shift = 0


def merged(parts: Iterable[Latencies]) -> Latencies:
    whole = Latencies()
    for part in parts:
        whole.merge(part)
    return whole
