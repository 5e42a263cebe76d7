"""Property tests: any input gives a topology or BadInput, and formatted quantities parse back to their value."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from sim.errors import BadInput
from sim.support import marked_yaml
from sim.support.problems import Mark
from sim.support.quantities import (
    format_cpu,
    format_duration,
    format_memory,
    parse_cpu_cores,
    parse_duration_s,
    parse_memory_bytes,
)
from sim.topology.load import load_topology, parse_topology, topology_text
from sim.topology.model import Topology

_PACKAGED = topology_text()
_LINES = _PACKAGED.splitlines(keepends=True)
_FUZZ = settings(max_examples=60, suppress_health_check=[HealthCheck.function_scoped_fixture])
_YAML_ALPHABET = st.text(alphabet="ab:-[]{}&*!|>?#,'\"%@`\\ \t\n\r0123.~<=\u2028\ufeff", max_size=60)


def _assert_topology_or_bad_input(text: str) -> None:
    try:
        assert isinstance(parse_topology(text, "fuzz.yaml"), Topology)
    except BadInput as refusal:
        assert refusal.what.encode().startswith(b"fuzz.yaml:")  # noqa: PT017 - both outcomes are valid


@_FUZZ
@given(st.text() | _YAML_ALPHABET)
@example("\ufeff")
@example("\ud800")
@example('a: "\\uD800"')
@example("a: !<tag:yaml.org,2002:int> 1")
def test_any_text_gives_a_topology_or_bad_input(text: str) -> None:
    _assert_topology_or_bad_input(text)


@_FUZZ
@given(_YAML_ALPHABET)
@example('"\\UFFFFFFFF"')
@example('a: "\\uD800"')
def test_any_text_gives_a_topology_or_bad_input_without_libyaml(text: str) -> None:
    """PyYAML then uses its own parser."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(marked_yaml, "_LOADER", yaml.SafeLoader)
        _assert_topology_or_bad_input(text)


@_FUZZ
@given(st.binary(max_size=200))
def test_file_of_random_bytes_is_bad_input(tmp_path: Path, content: bytes) -> None:
    file = tmp_path / "fuzz.yaml"
    file.write_bytes(content)
    with pytest.raises(BadInput):
        load_topology(file)


@_FUZZ
@given(
    line=st.integers(0, len(_LINES) - 1),
    replacement=_YAML_ALPHABET | st.sampled_from(["", "  x: 1\n", "  replicas: yes\n", "\n\n", "    database: auth\n"]),
)
def test_packaged_file_with_one_line_replaced_gives_a_topology_or_bad_input(line: int, replacement: str) -> None:
    _assert_topology_or_bad_input("".join([*_LINES[:line], replacement, *_LINES[line + 1 :]]))


@_FUZZ
@given(st.recursive(st.none() | st.booleans() | st.integers() | st.text(max_size=5), st.lists, max_leaves=20))
def test_any_value_in_place_of_the_services_gives_a_topology_or_bad_input(value: object) -> None:
    flow = yaml.safe_dump(value, default_flow_style=True).removesuffix("...\n").strip()
    _assert_topology_or_bad_input(_PACKAGED.replace("services:\n", f"services: {flow}\nwas:\n", 1))


@given(st.integers(1, 2**40))
def test_formatted_memory_parses_back_exactly(size_bytes: int) -> None:
    assert parse_memory_bytes(format_memory(size_bytes)) == size_bytes


@given(st.integers(1, 4_000_000))
def test_formatted_cpu_parses_back_to_the_millicore(millis: int) -> None:
    assert parse_cpu_cores(format_cpu(millis / 1000)) == pytest.approx(millis / 1000)


@given(st.integers(1, 10**9))
def test_formatted_duration_parses_back_to_the_millisecond(millis: int) -> None:
    assert parse_duration_s(format_duration(millis / 1000)) == pytest.approx(millis / 1000)


def test_lines_and_columns_count_from_one() -> None:
    """As in editors."""
    assert marked_yaml.read_marked("a: 1").positions[("a",)].key == Mark(1, 1)
