"""Every rule is explained, by ``sim docs RULE`` and in the reference."""

from __future__ import annotations

import ast
import re
import textwrap
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.acceptance import parse_acceptances
from sim.cli.app import cli
from sim.cli.docs import docs, pages
from sim.errors import BadInput
from sim.verify.causes.edits import EXPLAINED_BY, RULE_ORDER
from sim.verify.causes.links import LINKS
from sim.verify.checks.acceptance import with_acceptances
from sim.verify.checks.against import compare_results
from sim.verify.checks.rules import rule_groups, rules_by_name
from sim.verify.earlier_releases import with_facts

_ROOT = Path(__file__).parents[4]
_RULES = rules_by_name()
_OWN = [rule for heading, rules in rule_groups().items() if heading != "Any step" for rule in rules]
_NO_ADVICE = re.compile(r"(?i)fix what|as the message says|follow the .* advice|see (the|its) log|todo:|^fix it")


def _defined() -> Iterator[tuple[str, str]]:
    """A pattern for the name in each call that makes a rule, wherever it is, and its file."""
    for file in (_ROOT / "sim").rglob("*.py"):
        source = file.read_text(encoding="utf-8")
        if "Rule(" not in source or "Severity" not in source:
            continue
        for call in (each for each in ast.walk(ast.parse(source)) if isinstance(each, ast.Call)):
            if re.fullmatch(r"(\w+\.)?(Audit)?Rule|_rule", ast.unparse(call.func)):
                name = call.args[0]
                parts = name.values if isinstance(name, ast.JoinedStr) else [name]
                pattern = "".join(str(each.value) if isinstance(each, ast.Constant) else ".+" for each in parts)
                yield "documented-" * (ast.unparse(call.func) == "_rule") + pattern, file.name


def test_every_rule_in_the_source_is_known() -> None:
    defined = list(_defined())
    assert len(defined) >= len(_OWN)
    assert [each for each in defined if not any(re.fullmatch(each[0], name) for name in _RULES)] == []


def test_the_tables_of_causes_name_only_known_rules() -> None:
    linked = {name for link in LINKS for name in f"{link.effects} {link.causes}".split()}
    assert {*linked, *RULE_ORDER, *EXPLAINED_BY.values()} <= _RULES.keys()


def test_each_rule_says_what_it_finds_why_and_the_fix() -> None:
    for rule in _RULES.values():
        for text, fewest_words in ((rule.finds, 8), (rule.reason, 8), (rule.fix, 6)):
            assert len(text.split()) >= fewest_words, (rule.name, text)
            assert not _NO_ADVICE.search(text), (rule.name, text)


def test_no_two_rules_share_a_text() -> None:
    texts = Counter(text for rule in _OWN for text in (rule.finds, rule.reason, rule.fix))
    assert [text for text, count in texts.items() if count > 1] == []


def test_no_page_hides_a_rule() -> None:
    assert not pages(_ROOT).keys() & _RULES.keys()


def test_docs_explains_each_rule_with_an_entry_that_accepts_it() -> None:
    for name, rule in _RULES.items():
        printed = CliRunner().invoke(docs, [name]).output
        assert all(text in " ".join(printed.split()) for text in (rule.title, rule.finds, rule.reason, rule.fix))
        assert max(map(len, printed.splitlines())) <= 80, name
        assert ("- rule:" in printed) is rule.can_fail
        if rule.can_fail:
            entries = parse_acceptances(textwrap.dedent(printed[printed.index("  - rule:") :]), "file")
            (accepted,) = with_acceptances([rule.failed("Deployment shop/web", "")], entries, date(2030, 1, 1))
            assert accepted.accepted


@pytest.mark.parametrize(
    ("key", "rule"), [("bucket-public/products", "bucket-public"), ("policy-too-wide/a/b", "deny-all-voided")]
)
def test_docs_takes_the_key_of_a_cause(key: str, rule: str) -> None:
    assert CliRunner().invoke(cli, ["docs", key]).output.startswith(f"{rule} (")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("write-lost", "writes-lost"),
        ("Drain_Blocked", "drain-blocked"),
        ("sigterm", "sigterm-ignored"),
        ("drils", "drills"),
    ],
)
def test_a_misspelt_name_gets_suggestions(typed: str, meant: str) -> None:
    error = CliRunner().invoke(docs, [typed]).exception
    assert isinstance(error, BadInput)
    assert meant in error.what.partition("Did you mean")[2]


@pytest.mark.parametrize(
    ("name", "stored", "today"),
    [
        (
            "replicas-reset",
            "spec.replicas: each apply sets 2 again, whatever its autoscaler has decided",
            "spec.replicas: each apply sets 2 again, overriding its HPA",
        ),
        ("cache-outgrows-limit", "it is OOM-killed once it is full", "it is OOMKilled once it is full"),
        (
            "variable-not-expanded",
            "URL: $(A) stays as it is, for A is defined after it",
            "URL: $(A) is not expanded because A is defined after it",
        ),
    ],
)
def test_a_reworded_finding_is_the_one_in_a_stored_report(name: str, stored: str, today: str) -> None:
    new = _RULES[name].failed("Deployment shop/web", today)
    old = with_facts(replace(new, message=stored))
    same = compare_results([old], [new])
    assert (same.worse, same.better, same.unchanged) == ((), (), 1)
    assert compare_results([old], [replace(new, message=f"other {today}")]).worse
