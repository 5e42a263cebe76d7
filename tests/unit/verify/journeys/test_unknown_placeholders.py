"""What only looks like a placeholder is named, and braces that belong to a body are not."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.load.journeys.unknown_placeholders import unknown_placeholders
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.settings.project import find_project
from sim.verify.steps.settings import settings_results
from tests.unit.samples.verifications.verify_live_sample import deployment, service
from tests.unit.verify.supplied.samples import unit_of


def _said(**write):
    (journey,) = parse_journeys([{"name": "order", "write": {"url": "http://web/{id}", **write}}], Path("sim.toml"))
    return " ".join(unknown_placeholders(journey))


@pytest.mark.parametrize(
    "written", ["{uuid4}", "{UUID}", "{timestamp}", "{now.iso}", "{now+1h}", "{{uuid}}", "{{$guid}}", "{secret.a}"]
)
def test_an_unknown_one_is_named(written):
    assert _said(json={"a": [f"user{written}"]}).startswith(f"{written} is no placeholder")


@pytest.mark.parametrize(
    "text",
    [
        '{"a":{"b":{now.unix}}, "c":"{uuid} {uuid.x} {now} {now.date} {now.unix_ms}", "d":{}}',
        "mutation Add($a: ID!) {add(a: $a){name}}",
        '{"query": "query {orders{name}}"}',
        "{orders{name}}",
        "{ uuid }",
    ],
)
def test_other_braces_are_not(text):
    assert _said(body=text) == ""


def test_no_part_of_a_password_is_quoted():
    said = _said(form={"password": "k3{Qmvt}x9"})
    assert "a word in braces" in said
    assert "Qmvt" not in said
    assert "{token}" in _said(headers={"Authorization": "Bearer {token}"})


@pytest.mark.parametrize(("written", "warnings"), [("{uuid}", 0), ("{uuidd}", 1)])
def test_step_1_warns(tmp_path, written, warnings):
    write = f'{{url = "http://web.shop/{{id}}", json = {{key = "{written}"}}}}'
    (tmp_path / "sim.toml").write_text(f'[[journeys]]\nname = "order"\nwrite = {write}\n')
    results = settings_results(find_project(tmp_path), [unit_of(tmp_path, deployment("web"), service("web", 80))])
    assert ["did you mean {uuid}?" in result.message for result in results] == [True] * warnings


@pytest.mark.parametrize("read", [{}, {"read": {"url": "http://web/events", "contains": "done"}}])
def test_a_uuid_that_nothing_reads_counts_no_write(read):
    with pytest.raises(BadInput, match="no read asks for its UUID"):
        parse_journeys([{"name": "event", "write": {"url": "http://web/{uuid}"}, **read}], Path("sim.toml"))
