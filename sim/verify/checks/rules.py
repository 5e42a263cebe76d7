"""Every rule that a report can name. Each is defined beside its check, and found there."""

from __future__ import annotations

import pkgutil
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module

from sim.manifests.audit.rules import reading, table
from sim.result import Rule, Step, unfinished
from sim.verify import checks
from sim.verify.checks.entries import NOT_VERIFIED
from sim.verify.checks.left_out import left_out_rule
from sim.verify.checks.outcome import no_evidence

_FIRST_LIVE_STEP = Step.STARTS.number


@cache
def rule_groups() -> Mapping[str, tuple[Rule, ...]]:
    """All rules, by heading. A rule that several steps report is listed once, with the first of them."""
    groups: dict[str, list[Rule]] = {f"Audit: {heading}": list(rules) for heading, rules in table.GROUPS.items()}
    listed_names = {rule.name for rule in (*table.RULES, NOT_VERIFIED)}
    for rule in sorted((*_rules_in_package(), reading.UNAVAILABLE, reading.GUESSED), key=lambda rule: rule.step.number):
        if rule.name not in listed_names:
            listed_names.add(rule.name)
            groups.setdefault(f"Step {rule.step.number}: {rule.step.question}", []).append(rule)
    groups["Any step"] = [
        NOT_VERIFIED,
        *map(unfinished, Step),
        *map(no_evidence, Step),
        *(left_out_rule(step) for step in Step if step.number >= _FIRST_LIVE_STEP),
    ]
    return {heading: tuple(rules) for heading, rules in groups.items()}


@cache
def rules_by_name() -> Mapping[str, Rule]:
    return {rule.name: rule for rules in rule_groups().values() for rule in rules}


def _rules_in_package() -> Iterator[Rule]:
    """The rules that the modules of this package define or import."""
    for module in pkgutil.walk_packages(checks.__path__, f"{checks.__name__}."):
        yield from (value for value in vars(import_module(module.name)).values() if isinstance(value, Rule))
