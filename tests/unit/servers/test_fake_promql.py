"""The in-memory Prometheus evaluates the PromQL that it supports as a real one does."""

from __future__ import annotations

import math

import pytest

from sim.errors import Refused, RigError
from tests.memory.servers.prometheus.fake_promql import Evaluator

_SAMPLES = {
    "requests_total": [({"pod": "a", "status": "200"}, 90.0), ({"pod": "a", "status": "503"}, 10.0)],
    "size_bytes": [({"pod": "a"}, 8.0), ({"pod": "b"}, 2.0)],
    "free_bytes": [({"pod": "a"}, 2.0), ({"pod": "b"}, 2.0)],
    "took_seconds_bucket": [({"le": "1"}, 5.0), ({"le": "2"}, 10.0), ({"le": "+Inf"}, 10.0)],
}


@pytest.mark.parametrize(
    ("expression", "answer"),
    [
        ("scalar_less + 1", []),
        ("1 + 2", [3.0]),
        ("vector(4)", [4.0]),
        ("rate(requests_total[5m])", [0.9, 0.1]),
        ('sum(requests_total{status=~"5.."}) / sum(requests_total)', [0.1]),
        ('sum(requests_total{status="404"}) or vector(0)', [0.0]),
        ('requests_total{status!="200", pod!~"b.*"}', [10.0]),
        ("1 - free_bytes / size_bytes", [0.75, 0.0]),
        ("100 * avg(free_bytes)", [200.0]),
        ("size_bytes > 2", [8.0]),
        ("size_bytes and requests_total", []),
        ("size_bytes and on (pod) requests_total", [8.0]),
        ("size_bytes unless ignoring (status) requests_total", [2.0]),
        ("bottomk(1, size_bytes)", [2.0]),
        ("max_over_time((count(size_bytes))[1m:15s])", [2.0]),
        ("histogram_quantile(0.75, took_seconds_bucket)", [1.5]),
    ],
)
def test_expression_has_the_same_value_as_in_prometheus(expression: str, answer: list[float]) -> None:
    found = Evaluator(lambda metric: _SAMPLES.get(metric, []), 100).query(expression)
    assert [value for _, value in found] == pytest.approx(answer)


def test_zero_divided_by_zero_is_nan() -> None:
    found = Evaluator(lambda _: [({}, 0.0)], 100).query("a / b")
    assert math.isnan(found[0][1])


def test_sum_by_keeps_the_grouping_labels() -> None:
    found = Evaluator(lambda metric: _SAMPLES[metric], 100).query("sum by (status) (requests_total)")
    assert dict(found[0][0]) == {"status": "200"}


@pytest.mark.parametrize(
    ("expression", "error"),
    [("sum(", Refused), ("absent(a)", RigError), ("a % b", RigError), ("a * on (x) b", RigError)],
)
def test_invalid_or_unsupported_expression_is_an_error(expression: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        Evaluator(lambda _: [({}, 1.0)], 100).query(expression)
