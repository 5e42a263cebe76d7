"""The causes of a verification: what belongs together, what does not, and the last screen."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import click
import pytest

from sim.facts import Facts, Problem
from sim.manifests.audit.audit import RULES
from sim.report.groups import Alike
from sim.result import Place, Result, Severity, Step, StepRun, unfinished
from sim.verify.causes.edits import RULE_ORDER
from sim.verify.causes.links import LINKS
from sim.verify.checks.against import compare_results
from sim.verify.checks.documented import rules as documented
from sim.verify.checks.isolated import connections as isolated
from sim.verify.checks.isolated.host_names import UNREACHABLE
from sim.verify.checks.outcome import Repeat
from sim.verify.checks.starts.workloads import NOT_STARTED
from sim.verify.checks.survives.availability import INTERRUPTED, SINGLE_POINT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.checks.survives.journeys.rules import LOSES_WRITES
from sim.verify.report.causes import causes_of, summary_of
from sim.verify.report.fixes import Fix, FixState
from sim.verify.report.formats.causes_text import News
from sim.verify.report.formats.document import render_json
from sim.verify.report.formats.markdown import render_markdown
from sim.verify.report.formats.sarif import render_sarif
from sim.verify.report.formats.terminal import TerminalView
from sim.verify.report.model import Against, Report
from sim.verify.report.repeat_command import RepeatCommand
from sim.verify.report.rows import ServerRow
from tests.bench.manifests.causes import large_report
from tests.unit.samples.auditing import audit_manifests

_WEB, _DB, _POLICY = "Deployment shop/web", "Deployment shop/db", "NetworkPolicy shop/open"
_AUDIT = {rule.name: rule for rule in RULES}
_SHOP = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: web:1
          env:
            - {name: DB_HOST, value: "db:3306"}
            - {name: CACHE_URL, value: "redis://cache.shop.svc:6379"}
            - {name: TOKEN, valueFrom: {secretKeyRef: {name: tokens, key: api}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - {name: db, image: "mysql:8.4", volumeMounts: [{name: data, mountPath: /var/lib/mysql}]}
      volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec: {selector: {app: db}, ports: [{port: 3306}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny, namespace: shop}
spec: {podSelector: {}, policyTypes: [Ingress]}
"""


@pytest.fixture(scope="module")
def audited(tmp_path_factory: pytest.TempPathFactory) -> list[Result]:
    """From the rules themselves, which state the facts."""
    folder = tmp_path_factory.mktemp("shop")
    (folder / "shop.yaml").write_text(_SHOP)
    return list(audit_manifests(folder, folder).findings)


def _report(*results: Result) -> Report:
    steps = (StepRun(step, tuple(each for each in results if each.rule.step is step)) for step in Step)
    servers = (ServerRow("mysql", _DB, "mysql:8.4", 1, "emptyDir", "its image", Place("shop.yaml", 1)),)
    return Report(("k8s",), "2030-01-01", servers=servers, steps=tuple(each for each in steps if each.results))


_LAST_SCREEN = "In all, worst first:\n"


def _screen(report: Report, *, everything: bool = False) -> str:
    view = TerminalView(80, everything=everything, command="sim verify k8s")
    return click.unstyle(view.text(report, Path("reports/verify/latest/index.html"))).rpartition(_LAST_SCREEN)[2]


def _crash(*evidence: str, subject: str = _WEB) -> Result:
    facts = Facts(reason="CrashLoopBackOff", quotes=evidence)
    return NOT_STARTED.failed(subject, "It crashes (CrashLoopBackOff).", *evidence, facts=facts)


def _unreachable(variable: str, host: str, problem: Problem) -> Result:
    facts = Facts(variable=variable, host=host, problem=problem)
    return UNREACHABLE.failed(_WEB, "It is not reached.", aspect=f"{variable}: {problem}", facts=facts)


@pytest.mark.parametrize(
    ("effect", "key"),
    [
        (_crash('secret "tokens" not found'), "reference-missing/secret-tokens"),
        (_crash('secret "others" not found'), "does-not-start/crashloopbackoff"),
        (_crash("log: connect to db:3306 timed out"), "ingress-blocked/shop/db"),
        (_crash("log: getaddrinfo ENOTFOUND cache.shop.svc"), "host-without-service"),
        (_crash("log: division by zero"), "does-not-start/crashloopbackoff"),
        (_crash('secret "tokens" not found', subject=_DB), "does-not-start/crashloopbackoff"),
        (replace(_crash('secret "tokens" not found'), units=("staging",)), "does-not-start/crashloopbackoff"),
        (_unreachable("DB_HOST", "db", Problem.CONNECTION_DROPPED), "ingress-blocked/shop/db"),
        (_unreachable("CACHE_URL", "cache.shop.svc", Problem.NAME_NOT_FOUND), "host-without-service"),
        (_unreachable("MAIL", "mail", Problem.NAME_NOT_FOUND), "host-unreachable/the-name-does-not-resolve"),
        (WRITES_LOST.failed(_DB, "Lost.", facts=Facts(problem=Problem.NO_PVC)), "data-not-persistent/mysql"),
        (WRITES_LOST.failed(_DB, "Lost.", fix="Keep /data on a PersistentVolumeClaim."), "writes-lost/mysql"),
    ],
)
def test_a_live_failure_joins_a_cause_only_with_evidence(audited: list[Result], effect: Result, key: str) -> None:
    report = _report(*audited, effect)
    causes = causes_of(report)
    assert (causes[0].key, causes[0].results[0], causes[0].is_measured) == (key, effect, True)
    assert sorted(id(each) for cause in causes for each in cause.results) == sorted(map(id, report.failures))


def test_a_vague_failure_has_the_fix_and_the_line_of_step_1(audited: list[Result]) -> None:
    missing = next(each for each in audited if each.rule.name == "reference-missing")
    report = _report(*audited, _crash('secret "tokens" not found'))
    against = replace(report, against=Against("main", compare_results(audited, report.results)))
    for each in (report, against):
        cause = causes_of(each)[0]
        assert (cause.fix, cause.places, cause.severity) == (missing.fix, (missing.place,), Severity.ERROR)
        assert NOT_STARTED.fix not in _screen(each) + render_markdown(each)
    assert len(causes_of(against)) == 1
    assert missing.fix in json.loads(render_sarif(against))["runs"][0]["results"][0]["message"]["text"]


def test_an_unknown_leaves_the_sarif_run_successful() -> None:
    sarif = render_sarif(_report(NOT_STARTED.unknown(_WEB, "The machine was busy.")))
    (invocation,) = json.loads(sarif)["runs"][0]["invocations"]
    assert invocation["executionSuccessful"]
    assert "The machine was busy" in invocation["toolExecutionNotifications"][0]["message"]["text"]


def test_one_policy_under_five_rules_is_one_cause() -> None:
    voided = _AUDIT["deny-all-voided"].failed(_POLICY, "voids deny", place=Place("rbac.yaml", 7))
    opened = documented.OPEN.failed(_DB, "port 3306 is open", facts=Facts(policy="shop/open"))
    reached = (isolated.OWN_DATABASE, isolated.SERVICE_TO_SERVICE, isolated.GATEWAY)
    measured = [rule.failed(_POLICY, "It lets web reach db.", place=Place("rbac.yaml", 6)) for rule in reached]
    other = isolated.GATEWAY.failed("NetworkPolicy shop/other", "It lets db reach web.")
    causes = causes_of(_report(voided, opened, *measured, other))
    assert [(each.key, len(each.results)) for each in causes] == [
        ("policy-too-wide/shop/open", 5),
        ("policy-too-wide/shop/other", 1),
    ]
    assert (causes[0].severity, causes[0].places) == (Severity.CRITICAL, (voided.place,))


def test_servers_that_lose_different_counts_are_one_cause_and_hygiene_is_last() -> None:
    causes = causes_of(large_report(11))
    assert causes[0].title == "11 MySQL servers keep their data on emptyDir"
    assert summary_of(causes[0].consequences[0]).startswith("550 of 550 acknowledged rows were lost")
    assert [(each.is_hygiene, len(each.results)) for each in causes[-3:]] == [(True, 11)] * 3


def test_measured_harm_is_first_but_no_warning_before_an_error() -> None:
    foreseen = documented.BUCKET.failed(_WEB, "public", facts=Facts(bucket="files"))
    slight = WRITES_LOST.failed(_DB, "Lost.", severity=Severity.WARNING)
    assert [each.results[0] for each in causes_of(_report(foreseen, slight, _crash()))] == [_crash(), foreseen, slight]


def test_lost_rows_rank_before_other_measurements_of_their_severity() -> None:
    opened = isolated.GATEWAY.failed(_POLICY, "It lets db reach web.", severity=Severity.WARNING)
    for lost, first in ((3, "unsafe-flush"), (0, opened.rule.name)):
        rule = replace(WRITES_LOST, name="unsafe-flush", severity=Severity.WARNING)
        cut = rule.failed(_DB, "The power was cut.", numbers={"lost": lost, "acknowledged": 9})
        assert causes_of(_report(opened, cut))[0].results[0].rule.name == first


def test_a_proof_without_losses_is_added_up_too() -> None:
    said = "9 rows acknowledged and 0 lost."
    details = {"aspect": "kill", "numbers": {"lost": 0, "acknowledged": 9}, "facts": Facts(entries="rows")}
    kept = [WRITES_LOST.passed(subject, said, **details) for subject in "ab"]
    assert summary_of(Alike(kept)) == "0 of 18 acknowledged rows were lost (kill)."
    assert summary_of(Alike(kept[:1])) == f"a: {said}"


def test_the_tables_name_only_rules_that_exist() -> None:
    root = Path(documented.__file__).parents[3]
    folders = (root / "manifests/audit", root / "verify/checks")
    source = "".join(each.read_text() for one in folders for each in one.rglob("*.py") if each.parent.name != "causes")
    names = {*RULE_ORDER, *(name for link in LINKS for name in f"{link.effects} {link.causes}".split())}
    assert not [each for each in names if f'{each.removeprefix("documented-").removeprefix("upgrade-")}"' not in source]


def test_the_end_fits_one_screen_and_all_has_everything() -> None:
    report = large_report(11)
    lines = _screen(report).splitlines()
    assert (len(lines) <= 23, max(map(len, lines)) <= 80) == (True, True)
    assert lines[:2] == [
        "CRITICAL  11 MySQL servers keep their data on emptyDir",
        "  k8s/db-0.yaml:8 and 10 more  (sim docs data-not-persistent)",
    ]
    assert lines[-2:] == ["Report: reports/verify/latest/index.html", "Next: sim verify k8s --fix"]
    whole = " ".join(_screen(report, everything=True).split())
    assert all(each.message in whole for each in report.results)
    assert not set("".join(lines) + whole) & set("…✓✗≈·")


def test_the_last_screen_says_why_there_is_no_verdict() -> None:
    warnings = [each for each in large_report(11).results if each.severity is Severity.WARNING]
    screen = _screen(_report(*warnings, unfinished(Step.STARTS).unknown("", "No engine.", fix="sim doctor")))
    assert ("No engine." in screen, "Try: sim doctor" in screen, len(screen.splitlines()) <= 23) == (True, True, True)


def test_a_cause_is_news_again_when_it_stops_a_start(audited: list[Result]) -> None:
    news, later = News(80), _report(*audited, _crash("log: getaddrinfo ENOTFOUND cache.shop.svc"))
    assert "A host name matches no Service" in news.text(_report(*audited))
    assert click.unstyle(news.text(later)).splitlines()[-1] == "  Measured: It crashes (CrashLoopBackOff)."
    assert not news.text(later)


def test_a_cause_that_is_gone_is_withdrawn_and_one_that_is_explained_is_not(audited: list[Result]) -> None:
    crash = _crash("log: getaddrinfo ENOTFOUND cache.shop.svc")
    news = News(80)
    title = click.unstyle(news.text(_report(crash))).splitlines()[0].partition("  ")[2]

    assert click.unstyle(news.text(_report())).startswith(f"WITHDRAWN  {title}")
    assert not news.text(_report())
    assert title in news.text(_report(crash))
    assert "WITHDRAWN" not in news.text(_report(*audited, crash))


def test_fixes_are_in_every_format_and_text_stays_text() -> None:
    fix = Fix("A <b>PVC</b>\x1b[2J", (), ("db.yaml",), FixState.PROVED, "the present rows", "9 lost", "0 lost")
    missing = _AUDIT["reference-missing"].failed("Pod <i>@all\x1b[2J", "Secret a is absent", place=Place("`<i>\x1b", 1))
    report = replace(_report(missing), fixes=(fix,))
    raw, markdown = TerminalView(80, everything=False).text(report, Path("r/index.html")), render_markdown(report)
    for text in (click.unstyle(raw), markdown):
        assert all(each in text for each in ("PROVED", "Before: 9 lost", "After: 0 lost", "Cost: the present rows"))
    assert "\x1b[2J" not in raw + markdown
    assert not any(each in markdown for each in ("<b>", "@all", "Pod <i>"))
    assert raw.endswith("Next: git apply r/fixes.patch")
    assert json.loads(render_json(report, Path("r")))["fixes"][0]["state"] == "proved"


def test_each_title_names_its_own_problem() -> None:
    at_once = Facts(problem=Problem.ALL_PODS_DOWN)
    report = _report(
        _unreachable("A", "a", Problem.NAME_NOT_FOUND),
        _unreachable("B", "b", Problem.CONNECTION_REFUSED),
        INTERRUPTED.failed(_WEB, "Down.", aspect="node drained", facts=at_once),
        INTERRUPTED.failed(_WEB, "Down.", aspect="rollout", facts=Facts(problem=Problem.DOWN_WITH_A_POD_LEFT)),
        SINGLE_POINT.failed(_WEB, "One pod."),
        SINGLE_POINT.failed(_DB, "One pod."),
    )
    assert {cause.title for cause in causes_of(report)} == {
        f"A pod cannot reach a host: the name does not resolve ({_WEB})",
        f"A pod cannot reach a host: the connection is refused ({_WEB})",
        f"All pods are down at once: node drained ({_WEB})",
        f"Downtime despite several pods: rollout ({_WEB})",
        f"An application with one pod is a single point of failure ({_WEB})",
        f"A server with one pod is a single point of failure ({_DB})",
    }


def _with_long_repeats(*results: Result) -> Report:
    repeats = tuple(Repeat(result.key, result.rule.step) for result in results)
    return replace(_report(*results), command=RepeatCommand(f"sim verify {'folder/' * 40}"), repeats=repeats)


def _failing_workloads(count: int) -> list[Result]:
    return [
        NOT_STARTED.failed(f"Pod p{number}", "Down.", place=Place("all.yaml", 1), facts=Facts(reason=f"R{number}"))
        for number in range(count)
    ]


@pytest.mark.parametrize(("errors", "has_room_for_more"), [(2, True), (14, False)])
def test_every_error_is_named_before_a_warning_or_a_long_command(errors: int, has_room_for_more: bool) -> None:
    screen = _screen(_with_long_repeats(*_failing_workloads(errors), SINGLE_POINT.failed(_WEB, "One pod.")))
    assert (screen.count("ERROR  "), len(screen.splitlines()) <= 23) == (errors, True)
    assert ("Repeat: " in screen, "WARNING  " in screen) == (has_room_for_more, has_room_for_more)


def test_errors_beyond_the_screen_are_counted_and_the_worst_has_its_fix() -> None:
    screen = _screen(_with_long_repeats(*_failing_workloads(40)))
    hidden = 40 - screen.count("ERROR  ")
    assert f"{hidden} more causes: {hidden} errors" in screen
    assert (screen.count("Fix: "), "Repeat: " in screen, len(screen.splitlines())) == (1, False, 23)


def test_the_verdict_counts_causes_as_the_screen_lists_them() -> None:
    no_pvc = Facts(problem=Problem.NO_PVC)
    lost = [WRITES_LOST.failed(_DB, "Lost.", aspect=drill, facts=no_pvc) for drill in ("pod killed", "node drained")]
    foreseen = _AUDIT["data-not-persistent"].failed(_DB, "On emptyDir.", facts=no_pvc)
    screen = _screen(_report(foreseen, *lost, _crash()))
    assert (screen.count("CRITICAL  "), screen.count("ERROR  ")) == (1, 1)
    assert "FAIL  1 critical, 1 error in 3 of the 6 steps." in screen


def test_a_blocked_servers_fix_names_the_policy_to_add(audited: list[Result]) -> None:
    def fix(*results: Result) -> str:
        return next(each.fix for each in causes_of(_report(*results)) if each.key == "ingress-blocked/shop/db")

    assert fix(*audited) == "Add a NetworkPolicy in namespace shop that selects db and admits its clients on port 3306."
    both = documented.BLOCKED.failed(_DB, "port 3306 is shut", facts=Facts(denied=("egress", "ingress"), ports=(3306,)))
    assert fix(both).endswith("on port 3306. Allow their egress to it, too.")


def test_blocked_egress_has_the_namespace_of_the_clients_in_its_fix() -> None:
    facts = Facts(denied=("egress",), policy="front/deny", ports=(3306,))
    blocked = documented.BLOCKED.failed(_DB, "port 3306 is shut", facts=facts)
    assert causes_of(_report(blocked))[0].fix.startswith(
        "Add a NetworkPolicy in namespace front that allows this egress on port 3306."
    )


def test_advice_that_refers_to_a_log_comes_with_it(audited: list[Result]) -> None:
    assert "log: division by zero" in News(80).text(_report(_crash("log: division by zero")))
    assert "|" not in News(80).text(_report(*audited, _crash('secret "tokens" not found')))


def test_the_last_screen_says_what_the_patch_costs_and_leaves() -> None:
    fix = Fix("A PVC", (_crash().key,), ("db.yaml",), FixState.PROVED)
    assert "Fixes: 1 proved.\n" in _screen(replace(_report(_crash()), fixes=(fix,)))
    report = replace(_report(_crash(), WRITES_LOST.failed(_DB, "Lost.")), fixes=(replace(fix, cost="Its rows."),))
    assert "Fixes: 1 proved. Read the costs above. The patch leaves 1 failing cause.\n" in _screen(report)


def test_a_fix_names_its_workloads_where_those_of_a_cause_need_different_ones() -> None:
    web = SINGLE_POINT.failed(_WEB, "It has one pod.", fix="Add a pod.")
    uploads = replace(web, subject="Deployment shop/uploads")
    assert "Fix: Add a pod." in _screen(_report(web, uploads))
    mixed = _report(web, replace(uploads, fix="Move its data."))
    assert "Fix: For web: Add a pod." in _screen(mixed)
    for text in (_screen(mixed, everything=True), render_markdown(mixed)):
        assert "Fix: For uploads: Move its data." in text


def test_each_error_is_printed_in_full_once_and_each_loss_is_counted_on_the_last_screen() -> None:
    advice = "Keep its data. " * 12
    losses = [
        LOSES_WRITES.failed(
            f"Deployment shop/w{n}", f"Loss {n}.", fix=f"{advice}({n})", numbers={"lost": n, "acknowledged": 9}
        )
        for n in range(1, 5)
    ]
    crashes = _report(*losses, *_failing_workloads(2))

    news = click.unstyle(News(80).text(_report(*losses)))
    whole = click.unstyle(TerminalView(80, everything=False).text(crashes, Path("r/index.html")))

    assert not any(word in news for word in ("Fix:", "Measured:"))
    assert whole.count("Fix:") == len(causes_of(crashes))
    assert all(
        f"{n} of 9 acknowledged writes were lost" in _screen(crashes) or f"Loss {n}." in _screen(crashes)
        for n in range(1, 5)
    )
    assert len(_screen(crashes).splitlines()) <= 23
