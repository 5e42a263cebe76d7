"""Alert expressions: validated when a topology is loaded, and searched for the series that they need."""

from __future__ import annotations

import re

import pytest

from sim.errors import BadInput
from sim.topology.load import parse_topology, topology_text
from sim.topology.promql import alternatives, expression_problem


@pytest.mark.parametrize(
    ("expression", "words"),
    [
        ("sum(rabbitmq_queue_messages_ready > 1000", "unclosed left parenthesis"),
        ("up{job=mysql} == 0", "unexpected identifier 'mysql' in label matching, expected string"),
        ("rate(up) > 1", "expected type matrix in call to function 'rate'"),
        ("sum(up) >", "not a PromQL expression"),
    ],
)
def test_invalid_alert_expression_is_refused_with_its_place_and_prometheus_message(expression: str, words: str) -> None:
    packaged = topology_text()
    good = "expr: sum(rabbitmq_queue_messages_ready) > 1000"
    line = packaged[: packaged.index(good)].count("\n") + 1
    with pytest.raises(BadInput) as caught:
        parse_topology(packaged.replace(good, f"expr: '{expression}'"), "my.yaml")
    where = rf"my\.yaml:{line}:15: monitoring\.prometheus\.rules\[3\]\.expr: RabbitMQBacklog: "
    assert re.match(where + re.escape(words), str(caught.value)), caught.value


def test_function_that_only_some_prometheus_versions_have_is_accepted() -> None:
    """The Prometheus that runs may be older or newer than the parser."""
    assert not expression_problem("holt_winters(up[5m], 0.5, 0.5) > 1")


@pytest.mark.parametrize(
    ("expression", "wanted"),
    [
        ("a / b > 0.9", [{"a", "b"}]),
        ("changes(a[15m]) > 2 or resets(b[15m]) > 2", [{"a"}, {"b"}]),
        ("(a or b) * c > 1", [{"a", "c"}, {"b", "c"}]),
        ("a unless b", [{"a"}]),
        ("absent(a) == 1", [set()]),
        ('up{job="x"} == 0', [{'up{job="x"}'}]),
        ('{__name__=~"a.*"} > 1', [set()]),
        ("vector(1) > 0", [set()]),
        ("sum by (le) (rate(a[5m])) > scalar(b)", [{"a", "b"}]),
        ("sum(", []),
        (" + ".join(f"(a{number} or b{number})" for number in range(40)), []),
    ],
)
def test_alternatives_are_the_sets_of_series_with_which_an_alert_can_fire(
    expression: str, wanted: list[set[str]]
) -> None:
    """Any one of the sets suffices. An invalid expression, or one with too many alternatives, has none."""
    assert [set(map(str, way)) for way in alternatives(expression)] == wanted
