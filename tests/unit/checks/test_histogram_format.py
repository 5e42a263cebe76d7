"""sim's histogram answers and encodes as the format's own library does, with which earlier releases wrote reports."""

import io
import random

import pytest

from sim.checks.statistics.histogram import Latencies

hdrh = pytest.importorskip("hdrh.histogram")


@pytest.mark.parametrize("size", [0, 1, 3, 50, 150, 997])
def test_both_agree(size):
    rng = random.Random(size)  # noqa: S311 - reproducible
    values_us = [round(10 ** rng.uniform(0, 8.7)) for _ in range(size)]
    theirs = hdrh.HdrHistogram(1, 600_000_000, 3)
    for value_us in values_us:
        theirs.record_value(value_us)
    assert Latencies(value_us / 1e6 for value_us in values_us).encoded() == theirs.encode().decode()

    ours = Latencies.decoded(theirs.encode().decode())
    assert (ours.count, ours.max_s, ours.mean_s) == (size, theirs.get_max_value() / 1e6, theirs.get_mean_value() / 1e6)
    for share in (0, 0.07, 0.5, 0.57, 0.95, 0.99, 0.999, 1):
        assert ours.quantile_s(share) == theirs.get_value_at_percentile(100 * share) / 1e6
    table = io.BytesIO()
    theirs.output_percentile_distribution(table, 1000.0)
    # The library leaves the deviation in microseconds.
    assert ours.percentiles_text().partition("StdDev")[0] == table.getvalue().decode().partition("StdDev")[0]
