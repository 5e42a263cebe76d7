"""Verdicts on journeys (sequences of API requests), from handwritten responses."""

from __future__ import annotations

from typing import Any

import pytest

from sim.checks.operations import NAMES, STEP
from sim.documented.checks.journey import (
    ANY,
    PROBLEM,
    AtMost,
    Contains,
    JourneyStep,
    SumsTo,
    filled,
    found,
    judge_journey,
)
from sim.history import Observation, Outcome
from sim.scenario import Evidence
from sim.topology.load import load_topology
from sim.verdict import Status, Verdict
from tests.memory.images import fake_images

_STEPS = (
    JourneyStep(
        "open", "POST", "/api/sav", 201, "customer", shows={"subject": "{mark}"}, keeps={"ticket": "ticket_id"}
    ),
    JourneyStep("see", "GET", "/api/sav/{ticket}", 200, "customer", shows={"ticket_id": "{ticket}", "messages.#": 1}),
    JourneyStep("refused", "GET", "/api/sav/{ticket}", 404, "other"),
)


def _answer(name: str, status: int, content_type: str = "application/json", **detail: Any) -> Observation:
    outcome = Outcome.OK if status < 400 else Outcome.FAILED
    return Observation(
        1.0,
        "s",
        "c",
        STEP,
        "api-gateway",
        outcome,
        {"name": name, "status": status, "content_type": content_type, **detail},
    )


def _history() -> dict[str, Observation]:
    return {
        "names": Observation(0.0, "s", "rig", NAMES, "api-gateway", Outcome.OK, {"mark": "m"}),
        "open": _answer("open", 201, seen={"subject": "m"}, kept={"ticket": "t-1"}),
        "see": _answer("see", 200, seen={"ticket_id": "t-1", "messages.#": 1}, kept={}),
        "refused": _answer("refused", 404, PROBLEM),
    }


def _verdict(**changed: Observation | None) -> Verdict:
    seen = {**_history(), **changed}
    topology = load_topology()
    observations = tuple(o for o in seen.values() if o is not None)
    return judge_journey(_STEPS, "it works")(Evidence(observations, topology, "development", fake_images(topology)))


def test_journey_with_all_steps_as_expected_passes() -> None:
    """Values kept from one response are expected in later ones."""
    assert _verdict().status is Status.PASS


@pytest.mark.parametrize(
    ("changed", "expected_message"),
    [
        ({"see": _answer("see", 500)}, "see: 500, not 200"),
        ({"see": _answer("see", 200, seen={"ticket_id": "t-2", "messages.#": 1})}, 'ticket_id is "t-2", not "t-1"'),
        ({"refused": _answer("refused", 200)}, "refused: 200, not 404"),
        ({"refused": _answer("refused", 404, "text/html")}, "not application/problem+json"),
        ({"open": _answer("open", 201, seen={"subject": "n"}, kept={"ticket": "t-1"})}, 'subject is "n", not "m"'),
    ],
)
def test_step_with_a_wrong_status_or_body_fails_and_is_named(
    changed: dict[str, Observation], expected_message: str
) -> None:
    verdict = _verdict(**changed)
    assert verdict.status is Status.FAIL
    assert any(expected_message in line for line in verdict.evidence), verdict.evidence


@pytest.mark.parametrize(
    "changed",
    [
        {"see": None},
        {"names": None},
        {"see": _answer("see", 0, message="connection refused")},
        {"open": _answer("open", 201, seen={"subject": "m"}, kept={})},
    ],
)
def test_missing_or_unanswered_step_is_unknown(changed: dict[str, Observation | None]) -> None:
    """So is a step that needs a value which no earlier response provided."""
    assert _verdict(**changed).status is Status.UNKNOWN


def test_empty_history_is_unknown() -> None:
    assert _verdict(names=None, open=None, see=None, refused=None).status is Status.UNKNOWN


def test_placeholders_are_filled_with_kept_values() -> None:
    """A placeholder alone keeps the value's type."""
    memory = {"n": 3, "a": "x"}
    assert filled("{n}", memory) == 3
    assert filled({"k": ["{a}-{n}"]}, memory) == {"k": ["x-3"]}
    with pytest.raises(KeyError):
        filled("{missing}", memory)


def test_paths_select_values_from_a_json_document() -> None:
    """``#`` is the length of a list, ``*`` selects from each item."""
    document = {"items": [{"id": 1}, {"id": 2}], "next": None}
    assert found(document, "items.1.id") == 2
    assert found(document, "items.#") == 2
    assert found(document, "items.*.id") == [1, 2]
    assert found(document, "items.7.id") is None
    assert found(None, "items") is None


def test_contains_sums_to_and_at_most_accept_matching_values() -> None:
    assert Contains("{n}").accepts([1, 3], {"n": 3})
    assert not Contains("{n}").accepts([1], {"n": 3})
    assert SumsTo(3).accepts([5, -2], {})
    assert not SumsTo(3).accepts(None, {})
    assert AtMost(3).accepts(3, {})
    assert not AtMost(3).accepts(4, {})
    assert ANY is not None
