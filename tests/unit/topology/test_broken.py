"""An invalid topology file is refused with a message that names line, column and path, and what was expected."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
import yaml

from sim.errors import EXIT_BAD_INPUT, BadInput
from sim.support import marked_yaml
from sim.topology.load import load_topology, parse_topology, topology_text
from tests.unit.samples.topologies.topology_broken_files import BYTES, EDITS, TEXTS, Broken

MARK = "«"
_JARGON = ("pydantic", "Traceback", "Input should", "type=", "ctx", "NoneType", "validation error", "YAMLError")


@pytest.fixture(params=["libyaml", "python"])
def _either_parser(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """PyYAML comes with and without libyaml; messages must not depend on it."""
    if request.param == "python":
        monkeypatch.setattr(marked_yaml, "_LOADER", yaml.SafeLoader)
    elif not hasattr(yaml, "CSafeLoader"):
        pytest.skip("PyYAML was built without libyaml")


def refusal_message(text: str) -> str:
    with pytest.raises(BadInput) as caught:
        parse_topology(text, "broken.yaml")
    assert caught.value.exit_code == EXIT_BAD_INPUT
    return str(caught.value)


def break_packaged(case: Broken) -> tuple[str, int, int]:
    """The packaged topology with the edit of ``case``, and the line and column of its mark."""
    packaged = topology_text()
    assert case.old in packaged, f"the packaged file no longer holds {case.old!r}"
    text = packaged.replace(case.old, case.new, 1)
    if case.at:
        text = text.replace(MARK, "")
        plain = case.at.replace(MARK, "")
        assert plain in text
        offset = text.index(plain) + case.at.index(MARK)
    else:
        offset = text.index(MARK)
        text = text.replace(MARK, "")
    line_start = text.rfind("\n", 0, offset) + 1
    return text, text.count("\n", 0, offset) + 1, offset - line_start + 1


@pytest.mark.parametrize("case", EDITS, ids=lambda case: case.name.replace(" ", "-"))
def test_invalid_edit_is_refused_with_its_line_column_and_path(case: Broken) -> None:
    text, line, column = break_packaged(case)
    message = refusal_message(text)
    path = f"{case.path}: " if case.path else ""
    assert message.startswith(f"broken.yaml:{line}:{column}: {path}"), message
    first = message.splitlines()[0]
    for fragment in case.says:
        assert fragment in first
    assert not any(word in message for word in _JARGON), message


@pytest.mark.usefixtures("_either_parser")
@pytest.mark.parametrize(("text", "place", "says"), [case[1:] for case in TEXTS], ids=[case[0] for case in TEXTS])
def test_text_that_is_not_a_topology_is_refused_with_its_place(text: str, place: str, says: str) -> None:
    message = refusal_message(text)
    assert message.startswith(f"broken.yaml:{place}")
    assert says in message


@pytest.mark.usefixtures("_either_parser")
def test_very_deeply_nested_file_is_bad_input() -> None:
    """The YAML parser has a limit on nesting, and so has sim; either may apply first."""
    message = refusal_message(f"name: {'[' * 100_000}\n")
    assert message.startswith("broken.yaml:1:")
    assert "100 levels" in message


@pytest.mark.parametrize(("content", "says"), [case[1:] for case in BYTES], ids=[case[0] for case in BYTES])
def test_binary_wrongly_encoded_or_too_large_file_is_refused(tmp_path: Path, content: bytes, says: str) -> None:
    file = tmp_path / "broken.yaml"
    file.write_bytes(content)
    with pytest.raises(BadInput, match=says):
        load_topology(file)


def test_missing_file_is_refused_and_the_packaged_one_suggested(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=r"absent\.yaml: no such file") as caught:
        load_topology(tmp_path / "absent.yaml")
    assert "ecommerce.yaml" in caught.value.next_step


def test_directory_is_refused(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="is a directory"):
        load_topology(tmp_path)


def test_endless_file_is_read_only_up_to_the_size_limit() -> None:
    with pytest.raises(BadInput, match="larger than 1 MiB"):
        load_topology(Path("/dev/zero"))


def test_path_with_a_zero_byte_is_bad_input() -> None:
    with pytest.raises(BadInput, match="cannot be read"):
        load_topology(Path("a\0b"))


def test_alias_bomb_is_refused_within_two_seconds() -> None:
    """It would expand to 9^9 values."""
    bomb = next(text for name, text, _, _ in TEXTS if name == "an alias bomb")
    started_s = time.process_time()
    refusal_message(bomb)
    assert time.process_time() - started_s < 2


def test_yaml_alias_is_replaced_by_its_value() -> None:
    text = topology_text().replace("limits: {memory: 512Mi, cpu: 200m}", "limits: &small {memory: 512Mi, cpu: 200m}", 1)
    text = text.replace("limits: {memory: 256Mi, cpu: 200m}", "limits: *small", 1)
    topology = parse_topology(text, "aliased.yaml")
    assert topology.cache.resources.limits == topology.object_store.resources.limits


def test_invalid_value_of_an_alias_is_reported_at_its_anchor() -> None:
    """That is the place to edit."""
    text = topology_text().replace("limits: {memory: 512Mi, cpu: 200m}", "limits: &small {memory: 512MB, cpu: 200m}", 1)
    message = refusal_message(text.replace("limits: {memory: 256Mi, cpu: 200m}", "limits: *small", 1))
    assert "512MB" in message.splitlines()[0]
    assert message.splitlines()[1].endswith("limits: &small {memory: 512MB, cpu: 200m}")


def test_dependency_cycle_is_reported_with_all_its_services() -> None:
    text = topology_text()
    for service, target in (("JWT", "orders"), ("order life", "baskets"), ("shopping", "auth")):
        text = text.replace(f"    job: {service}", f"    dependsOn: [{target}]\n    job: {service}", 1)
    assert "auth → orders → baskets → auth" in refusal_message(text)


def test_dependencies_that_form_a_diamond_are_accepted() -> None:
    text = topology_text()
    for service, targets in (("JWT", "orders, baskets"), ("order life", "products"), ("shopping", "products")):
        text = text.replace(f"    job: {service}", f"    dependsOn: [{targets}]\n    job: {service}", 1)
    assert parse_topology(text, "diamond.yaml").services["auth"].depends_on == ("orders", "baskets")


def test_first_problem_is_shown_in_full_ten_more_are_listed_and_the_rest_counted() -> None:
    message = refusal_message(topology_text().replace('section: "5"', "section: 5"))
    lines = message.splitlines()
    assert "section: 5" in lines[1]
    assert lines[2].strip().endswith("^")
    listed = [line for line in lines if line.startswith("  broken.yaml:")]
    assert len(listed) == 10
    total = topology_text().count('section: "5"')
    assert f"{total - 1} more problems:" in lines
    assert lines[-1] == f"  and {total - 11} not listed"


def test_excerpt_of_a_very_long_line_is_shortened() -> None:
    """The caret still points at the mistake."""
    text = topology_text().replace("name: ecommerce\n", f"name: {' ' * 5000}E-COMMERCE{' ' * 5000}\n", 1)
    _, excerpt, caret, *_ = refusal_message(text).splitlines()
    assert len(excerpt) < 130
    assert excerpt[caret.index("^") :].startswith("E-COMMERCE")
