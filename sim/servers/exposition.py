"""Reads samples from pages in the Prometheus text format."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import lru_cache

from prometheus_client import Metric
from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.samples import Sample


def samples(page: str, prefix: str = "") -> Iterator[Sample]:
    """The samples whose names begin with ``prefix``; lines that are not samples are skipped.

    Each line is parsed alone: the parser ends at a malformed line, and renames counters that do not end in ``_total``.
    Callers must not change a sample's labels.
    """
    if prefix not in page:
        return
    for line in page.splitlines():
        if line.startswith(prefix) and not line.startswith("#"):
            yield from _parsed(line)


@lru_cache(maxsize=4096)
def _parsed(line: str) -> tuple[Sample, ...]:
    """The line's sample; none if it is malformed. Cached, because pages are polled and most lines stay the same."""
    try:
        families: Iterable[Metric] = text_string_to_metric_families(line)
        return tuple(sample for family in families for sample in family.samples)
    except ValueError:
        return ()


def total(page: str, name: str, **labels: str) -> float:
    """The sum over all samples with this name and these labels, 0.0 if there are none."""
    return sum(s.value for s in samples(page, name) if s.name == name and labels.items() <= s.labels.items())
