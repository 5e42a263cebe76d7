"""A finding that several overlays share is listed once, whatever their namespaces are called."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from sim.facts import Facts
from sim.manifests.units.results import across
from sim.result import Place, Rule, Severity, Step


def _finding_in(namespace: str, policy: str) -> tuple[Mock, list]:
    unit = Mock(added=(), parts=(), manifests=Mock(manifests={}, ignored=(), beyond=Mock(guessed={})))
    unit.name = namespace
    rule = Rule("server-unreachable", Step.ACCEPTED, Severity.ERROR, "")
    facts = Facts(policy=f"{namespace}/{policy}")
    return unit, [rule.failed(f"Deployment {namespace}/shop", "", place=Place("base/shop.yaml", 1), facts=facts)]


@pytest.mark.parametrize(("policy_in_prod", "findings"), [("deny", 1), ("another", 2)])
def test_a_namespace_may_contain_the_name_of_the_workload(policy_in_prod: str, findings: int) -> None:
    assert len(across([_finding_in("shop-dev", "deny"), _finding_in("shop-prod", policy_in_prod)])) == findings
