"""Following the advice of step 2 removes the difference, and adds no finding of step 1 or 2."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from sim.manifests.discover.inventory import discover
from sim.result import Result
from sim.topology.load import load_topology
from sim.verdict import Status
from sim.verify.checks.documented.differences import differences
from sim.verify.checks.documented.rules import Sides
from tests.unit.verify.advice.documented_helpers import (
    DOCUMENTED_CASES,
    Difference,
    Objects,
    copy,
    documented_case,
    rendered,
)
from tests.unit.verify.advice.following import assert_nothing_new, assert_says, step_1


def _step_2(objects: Objects) -> list[Result]:
    documented, policies = documented_case()
    kept = [policy for key, policy in policies.items() if key in objects]
    results = differences(Sides(documented, discover(objects), load_topology()), (list(policies.values()), kept))
    return [result for result in results if result.status is Status.FAIL]


def _findings(objects: Objects, about: str, folder: Path) -> list[Result]:
    findings = _step_2(objects)
    if about:
        own = (json.dumps(data) for key, data in objects.items() if key.name.startswith(about))
        findings += step_1(folder, "\n---\n".join(own))
    return findings


@pytest.mark.parametrize("case", DOCUMENTED_CASES, ids=[case.rule for case in DOCUMENTED_CASES])
def test_the_advice_of_step_2(case: Difference, tmp_path: Path) -> None:
    objects = {key: copy(data) for key, data in rendered().objects.items()}
    for change in case.weaken:
        change(objects)
    before = _findings(objects, case.about, tmp_path)
    advice = next(result.fix for result in before if result.rule.name == case.rule)
    assert_says(advice, case.words)
    for change in case.follow:
        change(objects)

    if case.about:
        after = _findings(objects, case.about, tmp_path)
        assert case.rule not in {result.rule.name for result in after}
        assert_nothing_new(before, after, advice)
    else:  # what sim renders has its own tests for steps 1 and 2
        assert objects == dict(rendered().objects)
