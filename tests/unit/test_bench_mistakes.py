"""The measure of mistakes draws one-line changes blindly, and counts each result for its own deployment."""

from __future__ import annotations

import difflib
import re
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from sim.not_checked import NotChecked
from sim.result import Result, Rule, Severity, Step
from sim.verdict import Status
from tests.bench.mistakes.applications import ROOT, healthy_manifests, password, workloads_in
from tests.bench.mistakes.batches import batches_to_drill, batches_to_start
from tests.bench.mistakes.blame import right_subjects
from tests.bench.mistakes.changes import Change, Fields, values_in
from tests.bench.mistakes.cluster import has_waited_enough
from tests.bench.mistakes.customer import routed_to
from tests.bench.mistakes.deciding import to_visit
from tests.bench.mistakes.sample import Candidate, Decision, Outcome, Quotas, control_of, draw
from tests.bench.mistakes.scoring import Score, verdicts_of
from tests.bench.mistakes.summary import customer_lines, sim_lines

_RULE = Rule("writes-lost", Step.SURVIVES, Severity.ERROR, "Writes are lost")
_BROKEN = Decision(Outcome.BROKEN_READY, "5 writes are missing")
_HARMLESS = Decision(Outcome.HARMLESS)


@pytest.fixture(scope="module")
def drawn() -> list[Candidate]:
    return draw(1, ["celery", "gitea", "wordpress"])


def _shop() -> list[dict]:
    """Part of it, read without Kustomize."""
    files = [ROOT / f"docs/examples/shop/base/{name}.yaml" for name in ("orders", "shipping", "redis")]
    return list(yaml.safe_load_all("\n---\n".join(map(Path.read_text, files))))


def _lines(manifests) -> list[str]:
    return "\n".join(map(str, values_in(list(manifests)))).splitlines()


def test_the_seed_alone_decides_the_order() -> None:
    assert draw(1, ["gitea", "wordpress"]) == draw(1, ["wordpress", "gitea"])
    assert draw(1, ["gitea"])[:5] != draw(2, ["gitea"])[:5]


def test_a_change_is_one_line_of_one_object(drawn: list[Candidate]) -> None:
    for candidate in drawn:
        pairs = zip(healthy_manifests(candidate.application), candidate.manifests, strict=True)
        ((before, after),) = (pair for pair in pairs if pair[0] != pair[1])
        marks = Counter(line[0] for line in difflib.ndiff(_lines([before]), _lines([after])))
        assert max(marks["-"], marks["+"]) <= 3, candidate.change
        assert "\n" not in candidate.change
    for kind in (" dropped", " -> ", " swapped with "):
        assert any(kind in candidate.change for candidate in drawn)


def test_no_change_leads_outside_or_shows_the_password(drawn: list[Candidate]) -> None:
    for candidate in drawn:
        healthy = str(healthy_manifests(candidate.application))
        changed = str(candidate.manifests)
        assert all(image in healthy for image in re.findall(r"'image': '.*?'", changed))
        assert not re.search(r"(@|'value': ')[\w-]*\.", changed)
        assert ("OFFLINE_MODE = true" in changed) == ("OFFLINE_MODE = true" in healthy)
        assert password() not in candidate.change


def test_twins_differ_in_their_pod_specs() -> None:
    """Otherwise sim would drill one of them for both."""
    twins = [replace(control_of("gitea"), name=name) for name in "ab"]
    first, second = (workloads_in(twin.deployable())[0]["spec"]["template"]["spec"] for twin in twins)
    assert first != second


@pytest.mark.parametrize(
    ("application", "changed", "others"),
    [
        ("celery", "StatefulSet store", set()),
        ("celery", "Service store", {"StatefulSet store", "Deployment worker"}),
        ("celery", "Service broker", {"StatefulSet broker", "Deployment web", "Deployment worker"}),
        ("celery", "Secret broker", {"StatefulSet broker", "Deployment web", "Deployment worker"}),
        ("wordpress", "Service blog", {"Deployment blog"}),
        ("gitea", "ConfigMap gitea", {"Deployment gitea"}),
        ("gitea", "PersistentVolumeClaim data", {"Deployment gitea"}),
        ("shop", "Ingress orders", {"Deployment orders"}),
        ("shop", "NetworkPolicy redis", {"Deployment redis", "Deployment orders"}),
    ],
)
def test_the_right_workloads_use_the_object_or_are_selected_by_it(application, changed, others) -> None:
    healthy = _shop() if application == "shop" else healthy_manifests(application)
    index = [f"{manifest['kind']} {manifest['metadata']['name']}" for manifest in healthy].index(changed)
    mistaken = Fields(healthy).changed(Change((index, "apiVersion"), "v2"))

    assert right_subjects(healthy, mistaken, "a") == {subject.replace(" ", " a/") for subject in (changed, *others)}


def test_the_customer_follows_the_ingress() -> None:
    assert routed_to(_shop(), "/orders") == ("orders", 80)
    assert routed_to(_shop(), "/orders-old") is None
    assert routed_to([manifest for manifest in _shop() if manifest["kind"] != "Service"], "/orders") is None


def test_a_failure_counts_only_after_the_machine_had_cpu_to_spare() -> None:
    assert has_waited_enough(waited_s=30, calm_s=30)
    assert not has_waited_enough(waited_s=30, calm_s=10)
    assert not has_waited_enough(waited_s=300, calm_s=0)


def test_quotas_take_the_first_that_suit_them(drawn: list[Candidate]) -> None:
    found = [replace(_BROKEN, step_1_rejects=True), _BROKEN, _BROKEN, Decision(Outcome.UNDECIDED), _HARMLESS]
    decisions = {candidate.name: decision for candidate, decision in zip(drawn, found, strict=False)}
    quotas = Quotas(broken=1, harmless=1)

    assert list(quotas.fill(drawn, decisions).values()) == [[drawn[1]], [], [drawn[4]]]
    assert list(to_visit(drawn, quotas, decisions)) == []
    assert "| the customer could not decide | 1 |" in customer_lines(drawn, decisions)
    del decisions[drawn[1].name]  # an interrupted visit
    assert list(to_visit(drawn, quotas, decisions)) == [(drawn[1], True)]


def test_step_1_keeps_no_change_from_the_harmless_quota(drawn: list[Candidate]) -> None:
    decisions = {drawn[0].name: Decision(Outcome.NOT_DEPLOYED, step_1_rejects=True)}

    assert next(to_visit(drawn, Quotas(broken=2, harmless=0), decisions)) == (drawn[1], False)
    assert next(to_visit(drawn, Quotas(broken=2, harmless=1), decisions)) == (drawn[0], True)


def test_each_deployment_is_in_one_batch(drawn: list[Candidate]) -> None:
    candidates = [*drawn[:60], Candidate("shop-a", "shop", _shop())]
    names = [candidate.name for candidate in candidates]
    batched = []
    for batch in batches_to_drill(candidates, dict.fromkeys(names, _HARMLESS)):
        batched += [candidate.name for candidate in batch]
        assert sum(candidate.application == "wordpress" for candidate in batch) <= 3
    assert sorted(batched) == sorted(names)
    assert batch == candidates[-1:]
    assert max(map(len, batches_to_start(candidates))) <= 20
    assert batches_to_start([]) == []


@pytest.mark.parametrize(
    ("result", "expected"),
    [
        (_RULE.failed("Deployment a/web", ""), "FAIL PASS"),
        (_RULE.failed("Deployment a/web", "", severity=Severity.WARNING), "PASS PASS"),
        (replace(_RULE.failed("Deployment a/web", ""), accepted="a cache"), "PASS PASS"),
        (_RULE.unknown("Journey ab", ""), "PASS UNKNOWN"),
        (_RULE.unknown("", ""), "UNKNOWN UNKNOWN"),
        (_RULE.unknown("", "", not_checked=NotChecked.NO_ACCESS), "PASS PASS"),
    ],
)
def test_a_result_counts_for_its_namespace_or_for_all(result: Result, expected: str) -> None:
    passed = [_RULE.passed("Deployment a/web", ""), _RULE.passed("Deployment ab/web", "")]
    verdicts = verdicts_of([*passed, result], ["a", "ab"], Path())
    assert [verdict.status for verdict in verdicts.values()] == expected.split()


def test_no_deployment_passes_on_the_evidence_of_others() -> None:
    copied = replace(_RULE.passed("Deployment a/web", ""), same_as="Deployment b/web")
    verdicts = verdicts_of([_RULE.passed("", ""), copied], ["a", "c"], Path())
    assert {verdict.status for verdict in verdicts.values()} == {Status.UNKNOWN}


def test_the_summary_counts_and_lists_the_disagreements(drawn: list[Candidate]) -> None:
    of_the_worker = next(candidate for candidate in drawn if candidate.change.startswith("Deployment worker, cont"))

    def score(name: str, decision: Decision, result: Result) -> Score:
        verdict = verdicts_of([result], [name], Path("report"))[name]
        return Score(replace(of_the_worker, name=name), decision, verdict)

    scores = [
        score("found", _BROKEN, _RULE.failed("Deployment found/worker", "")),
        score("elsewhere", _BROKEN, _RULE.failed("Deployment elsewhere/web", "")),
        score("unknown", _BROKEN, _RULE.unknown("Deployment unknown/worker", "")),
        score("missed", _BROKEN, _RULE.passed("Deployment missed/worker", "")),
        score("accused", _HARMLESS, _RULE.failed("Deployment accused/web", "It lost 3 rows.")),
        score("cleared", _HARMLESS, _RULE.passed("Deployment cleared/web", "")),
    ]
    text = "\n".join(sim_lines([], scores))

    assert "| broken | 4 | 1 | 1 | 2 | 1 |" in text
    assert "| harmless | 2 | 1 | 0 | 1 | - |" in text
    assert re.findall(r"^- \w+ (\w+):", text, re.MULTILINE) == ["elsewhere", "unknown", "missed", "accused"]
    assert all(part in text for part in (of_the_worker.change, _BROKEN.evidence, "It lost 3 rows.", "Report: report"))
