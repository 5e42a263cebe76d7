"""The ranges of chart versions."""

from __future__ import annotations

import pytest

from sim.manifests.units.version_ranges import is_in_range


@pytest.mark.parametrize(
    ("written", "inside", "outside"),
    [
        ("1.2.3", "v1.2.3", "1.2.4"),
        ("20.x", "20.4.1", "0.1.0"),
        ("1.2.*", "1.2.9", "1.3.0"),
        ("~1.2.3", "1.2.9", "1.3.0"),
        ("^1.2.3", "1.9.0", "2.0.0"),
        ("^0.2.3", "0.2.9", "0.3.0"),
        (">=1.0.0 <2.0.0", "1.10.0", "2.0.0"),
        (">= 1.2, != 1.4.1", "1.4.0", "1.4.1"),
        ("1.2 - 1.4", "1.4.7", "1.5.0"),
        ("1.x || 3.x", "3.0.0", "2.0.0"),
    ],
)
def test_a_range_has_one_version_and_not_another(written, inside, outside):
    assert (is_in_range(inside, written), is_in_range(outside, written)) == (True, False)


def test_a_star_has_every_version_and_a_word_none():
    assert (is_in_range("0.1.0", "*"), is_in_range("0.1.0", "latest")) == (True, False)
