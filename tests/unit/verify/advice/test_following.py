"""Following a rule's advice on its examples removes the finding, and adds none."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.history import Observation
from sim.verdict import Status
from sim.verify.checks.rules import rules_by_name
from sim.verify.checks.survives.data.files import judge_files
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.repositories import IN_GIT, app, application, kustomization, verified
from tests.unit.verify.advice.audit_cases import AUDIT_CASES
from tests.unit.verify.advice.documented_helpers import DOCUMENTED_CASES
from tests.unit.verify.advice.following import (
    Case,
    assert_fits,
    assert_nothing_new,
    assert_says,
    edited,
    inventory_in,
    step_1,
)
from tests.unit.verify.advice.hard_cases import HARD_CASES
from tests.unit.verify.advice.measured_cases import DRILLED_CASES, GENERAL_CASES
from tests.unit.verify.advice.prediction_cases import PREDICTION_CASES
from tests.unit.verify.advice.workloads import policy

_STATIC_CASES = (*AUDIT_CASES, *HARD_CASES, *PREDICTION_CASES)
_FROM_SHOP = "ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}]}]"
_IN_ARGO_CD = IN_GIT | {"argocd/web.yaml": application("web", "web"), "web/web.yaml": app("web", "other")}
_RENAMED = {
    "base/kustomization.yaml": kustomization("web.yaml"),
    "base/web.yaml": app("web", "shop") + policy("in", "web", _FROM_SHOP),
    "live/kustomization.yaml": kustomization("../base", namespace="live"),
}
_PATCH = """patches:
- target: {kind: NetworkPolicy}
  patch: |
    - op: replace
      path: /spec/ingress/0/from/0/namespaceSelector/matchLabels
      value: {kubernetes.io/metadata.name: live}
"""
_REPOSITORY_CASES = [
    ("gitops-contradiction", _IN_ARGO_CD, "Set spec.destination.namespace", "argocd/web.yaml", "shop => other"),
    ("gitops-contradiction", _IN_ARGO_CD, "remove metadata.namespace", "web/web.yaml", "  namespace: other\n ==> "),
    ("namespace-renamed", _RENAMED, "Patch the namespaceSelector", "live/kustomization.yaml", f"+ {_PATCH}"),
    ("namespace-renamed", _RENAMED, "a label of your own", "base/web.yaml", "kubernetes.io/metadata.name => team"),
]
_NOT_FOLLOWED = {
    "it changes the application": "blast-radius does-not-reconnect upgrade-breaks-requests journey-loses-writes "
    "journey-repeats-writes journey-writes-stuck upgrade-repeats-writes upgrade-leaves-writes-stuck "
    "upgrade-costs-more rollback-fails rollback-loses-data rollback-repeats-writes rollback-leaves-writes-stuck "
    "overload-not-survived restarts-under-load resource-grows collateral-failure cronjob-deletes-data "
    "journey-half-done cannot-start-without retries-multiply-calls outage-outlasts-its-cause",
    "it changes a running server or the cluster": "queue-under-replicated policies-in-force",
    "the edit depends on what a cluster has said": "server-warning not-applied does-not-start "
    "container-crashes probe-fails pod-fails warning-persists requests-fail url-fails route-fails route-not-served "
    "journey-fails upgrade-leaves-pods-failing cronjob-fails",
    "it is an option of the command": "source-unavailable",
    "the edit depends on the target": "target-no-room target-rollout-stalls target-hpa-maximum target-node-loss "
    "target-zone-loss target-preemption target-replicas-lowered target-rejects target-host-taken target-class-missing "
    "target-api-missing target-memory-overcommitted",
    "it changes sim.toml": "setting-unusable",
    "it changes a chart, and only Helm renders one": "value-ignored helm-value-without-effect rendering-restarts-pods "
    "hook-runs-too-early hook-deleted-by-upgrade list-key-repeated helm-install-fails upgrade-stops-helm",
}
"""By the reason for which their advice is not followed here."""


def test_every_rule_that_can_fail_is_followed_or_has_a_reason() -> None:
    cases = (*_STATIC_CASES, *GENERAL_CASES, *DOCUMENTED_CASES, *(case for _, case in DRILLED_CASES))
    followed = {case.rule for case in cases} | {rule for rule, *_ in _REPOSITORY_CASES}
    exempt = set(" ".join(_NOT_FOLLOWED.values()).split())
    assert followed.isdisjoint(exempt)
    assert {name for name, rule in rules_by_name().items() if rule.can_fail} - exempt == followed
    assert exempt <= rules_by_name().keys()


@pytest.mark.parametrize("case", _STATIC_CASES, ids=str)
def test_the_advice_of_step_1(case: Case, tmp_path: Path) -> None:
    before = step_1(tmp_path, case.manifests, case.old)
    findings = [result for result in before if result.rule.name == case.rule]
    assert findings
    advice = next((result for result in findings if case.name in result.message), findings[0]).fix
    assert_fits(case, advice)
    for words, edits in case.ways.items():
        after = step_1(tmp_path, edited(case.manifests, edits), case.old)
        assert [result.message for result in after if result.rule.name == case.rule] == [], words
        assert_nothing_new(before, after, advice)


def _follow_measured_advice(case: Case, advice: str, folder: Path) -> None:
    """Only a cluster can show that a measured finding is gone."""
    assert_fits(case, advice)
    before = step_1(folder, case.manifests)
    for edits in case.ways.values():
        assert_nothing_new(before, step_1(folder, edited(case.manifests, edits)), advice)


@pytest.mark.parametrize(("history", "case"), DRILLED_CASES, ids=[str(case) for _, case in DRILLED_CASES])
def test_the_advice_of_a_drill(history: list[Observation], case: Case, tmp_path: Path) -> None:
    inventory = reduced(inventory_in(tmp_path, case.manifests), Places())
    results = (*judge_survives(history, inventory), *judge_files(history, inventory))
    (finding,) = (result for result in results if result.rule.name == case.rule and result.status is Status.FAIL)
    _follow_measured_advice(case, finding.fix, tmp_path)


@pytest.mark.parametrize("case", GENERAL_CASES, ids=str)
def test_the_general_advice_of_a_measured_rule(case: Case, tmp_path: Path) -> None:
    _follow_measured_advice(case, rules_by_name()[case.rule].fix, tmp_path)


@pytest.mark.parametrize("case", _REPOSITORY_CASES, ids=[case[2] for case in _REPOSITORY_CASES])
def test_the_advice_on_a_repository(case, tmp_path, monkeypatch) -> None:
    def advice_by_rule(repository: dict[str, str]) -> dict[str, str]:
        failures = verified(repository).of("FAIL", "critical", "error", "warning")
        return {failure["rule"]: failure["mend"] for failure in failures}

    rule, files, words, file, edit = case
    monkeypatch.chdir(tmp_path)
    before = advice_by_rule(files)
    assert_says(before[rule], words)
    assert advice_by_rule(files | {file: edited(files[file], edit)}).keys() <= before.keys() - {rule}


@pytest.mark.parametrize(("image", "exit_code"), [("postgres:18", 1), ("postgres:alpine", 0)])
def test_a_refused_volume_is_an_error_only_with_a_numbered_tag(image, exit_code, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    (case,) = (case for case in HARD_CASES if case.name == f"{image} on the PVC of an earlier version")
    result = verified({"all.yaml": case.manifests})
    (cause,) = (cause for cause in result.report["causes"] if cause["key"] == "data-not-persistent/postgresql")
    assert (result.exit_code, "refuses a volume" in cause["title"], "pg_upgrade" in cause["fix"]) == (
        exit_code,
        True,
        True,
    )
