"""Quantities, keywords and spaces in other spellings: accepted, or refused with the right spelling."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from sim.errors import BadInput
from sim.support.quantities import parse_cpu_cores, parse_duration_s, parse_memory_bytes
from sim.topology.load import load_topology, parse_topology, topology_text


@pytest.mark.parametrize(
    ("parse", "written", "value"),
    [
        (parse_memory_bytes, "1e9", 10**9),
        (parse_memory_bytes, "0.5Gi", 2**29),
        (parse_duration_s, "1h30m", 5400),
        (parse_duration_s, "2w", 14 * 86400),
    ],
)
def test_quantities_and_durations_of_kubernetes_and_prometheus_are_parsed(
    parse: Callable[[str], float], written: str, value: float
) -> None:
    assert parse(written) == value


@pytest.mark.parametrize(
    ("parse", "written", "meant"),
    [
        (parse_memory_bytes, "0,5Gi", "write 0.5Gi for 0,5Gi"),
        (parse_memory_bytes, "512Mo", "write 512Mi for"),
        (parse_memory_bytes, "512 mi", "write 512Mi for"),
        (parse_memory_bytes, "1,500Mi", "write 1.500Mi or 1500Mi for"),
        (parse_memory_bytes, "1.500,5 Mi", "write 1500.5Mi for"),
        (parse_memory_bytes, "\uff15\uff11\uff12Mi", "write 512Mi for"),
        (parse_memory_bytes, "512Mi\u00a0", "write 512Mi for"),
        (parse_cpu_cores, "0,5", "write 0.5 for"),
        (parse_cpu_cores, "500M", "write 500m for"),
        (parse_cpu_cores, "2 cores", "write 2 for"),
        (parse_duration_s, "5min", "write 5m for"),
        (parse_duration_s, "2 heures", "write 2h for"),
        (parse_duration_s, "1,5h", "write 1.5h for"),
        (parse_duration_s, "30m1h", "expected a duration"),
        (parse_duration_s, "30", "expected a duration with its unit"),
        (parse_memory_bytes, "1.5.2Gi", "expected a memory quantity"),
        (parse_memory_bytes, "half", "expected a memory quantity"),
    ],
)
def test_misspelt_quantity_is_refused_with_the_right_spelling(
    parse: Callable[[str], float], written: str, meant: str
) -> None:
    """With two spellings if it is ambiguous, and with none if its meaning cannot be guessed."""
    with pytest.raises(ValueError, match=meant):
        parse(written)


@pytest.mark.parametrize(
    ("old", "new", "place", "meant"),
    [
        ("schema: 1\n", 'schema: "1"\n', "8:9: schema", "remove the quotes"),
        ("httpPort: 8100", "httpPort: 8_100", "gateway.httpPort", "write 8100 for 8_100"),
        ("httpPort: 8100", "httpPort: 08100", "gateway.httpPort", "write 8100 for 08100"),
        ("cpuPercent: 70", "cpuPercent: 70%", "autoscaling[0].cpuPercent", "write 70 for 70%"),
        (
            "storage: emptyDir",
            "storage: \uff45\uff4d\uff50\uff54\uff59\uff24\uff49\uff52",
            "development.storage",
            "did you mean 'emptyDir'?",
        ),
        ("storage: emptyDir", "storage: emptyDir.", "development.storage", "did you mean 'emptyDir'?"),
        ("storage: emptyDir", "storage: emptyDir\u00a0", "development.storage", "found 'emptyDir<U+00A0>'"),
        ("schema: 1\n", "schema:\u00a01\n", ":8:8: ", "a space that is not an ordinary one (U+00A0)"),
        ("schema: 1\n", "```yaml\nschema: 1\n", ":8:1: ", "a Markdown code fence"),
        ("- --skip-log-bin", "- \u2013skip-log-bin", "databaseServer.args[1]", "write --skip-log-bin"),
        ("limits: {memory: 256Mi, cpu: 100m}", "limits: {memory: 256, cpu: 100m}", "limits.memory", "write the unit"),
    ],
)
def test_misspelt_topology_value_is_refused_with_its_place_and_the_right_spelling(
    old: str, new: str, place: str, meant: str
) -> None:
    text = topology_text()
    assert old in text
    with pytest.raises(BadInput) as refused:
        parse_topology(text.replace(old, new, 1), "mine.yaml")
    first = str(refused.value).splitlines()[0]
    assert place in first
    assert meant in first


def test_booleans_are_accepted_in_any_letter_case() -> None:
    text = topology_text().replace("autoscaling: false", "autoscaling: FALSE").replace("tracing: true", "tracing: Yes")
    assert parse_topology(text, "mine.yaml") == load_topology()
