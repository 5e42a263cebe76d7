"""PASS covers each source, workload, journey and objective: it has evidence, is left out, or is accepted."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.runs.judge import judge
from sim.cli.verify.command import verify_manifests
from sim.errors import RigError
from sim.history import Outcome
from sim.not_checked import REASONS, NotChecked
from sim.result import Step
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.events import operations as ops
from sim.verify.saved.inventory import Places, reduced
from sim.verify.steps import table as steps
from tests.unit.samples.verifications.verify_live_sample import cron_job, deployment, made, seen, service
from tests.unit.verify.checks.fast_helpers import FIGURES
from tests.unit.verify.checks.starts_helpers import start
from tests.unit.verify.checks.survives.survives_helpers import DATABASE, WEB, drill
from tests.unit.verify.checks.verdicts_helpers import cluster, started

_LATEST = Path("reports/verify/latest")
_OTHER = deployment("other", replicas=2)
_BOTH = [WEB, _OTHER, service("web", 80)]
_WEB_RAN = [cluster(), replace(start(WEB, own_program=True, is_application=True), scenario=ops.STARTS)]
_REMOTE_CHART = made(
    "Application",
    "billing",
    "argoproj.io/v1alpha1",
    spec={"source": {"repoURL": "https://charts.example.com", "chart": "billing"}, "destination": {"namespace": "b"}},
)
_JOURNEY = '[[journeys]]\nname = "order"\nwrite = {url = "http://web.shop/orders", form = {item = "{id}"}}\n'


def _as_yaml(objects) -> str:
    copies = json.loads(json.dumps(objects))
    for copy in copies:
        if copy["kind"] == "Deployment":
            copy["spec"]["selector"] = {"matchLabels": dict(copy["spec"]["template"]["metadata"]["labels"])}
    return yaml.safe_dump_all(copies)


@pytest.fixture
def verify(tmp_path, monkeypatch):
    """Runs the command with that history in place of a cluster. Returns the exit code, and the open entries."""
    monkeypatch.chdir(tmp_path)

    def run(objects, history, *options, error=None):
        def observe(context):
            inventory = reduced(context.inventory, Places(context.inventory.locator))
            context.state.evidence = lambda: VerifyEvidence(history, inventory, None)
            if error:
                raise error
            return ()

        monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, **dict.fromkeys(list(Step)[2:], observe)})
        paths = ["."]
        if objects:
            Path("shop.yaml").write_text(_as_yaml(objects))
            paths = ["shop.yaml"]
        arguments = [*paths, "--no-server", "--no-topology", "--json", *options]
        ran = CliRunner().invoke(verify_manifests, arguments, standalone_mode=False, catch_exceptions=False)
        again = CliRunner().invoke(judge, [str(_LATEST), "--json"])
        assert (again.exit_code, json.loads(again.stdout)["differences"]) == (ran.return_value, [])
        return ran.return_value, [entry["name"] for entry in json.loads(ran.stdout)["entries"] if entry["is_open"]]

    return run


def _last_screen() -> str:
    return CliRunner().invoke(judge, [str(_LATEST)]).stdout


def _accept_as_printed() -> None:
    lines = [line for line in _last_screen().splitlines() if line.startswith("- {rule:")]
    Path("sim-accepted.yaml").write_text("\n".join(lines).replace('reason: ""', "reason: tested elsewhere"))


def _failed(target, **detail):
    return replace(start(target, ok=False, own_program=True, **detail), scenario=ops.STARTS)


_WITHOUT_EVIDENCE = {
    "a stand-in": [started(_OTHER, own=False)],
    "a stand-in for its sidecar": [replace(start(_OTHER, own_program=True, stand_ins=["proxy"]), scenario=ops.STARTS)],
    "an operator's Secret": [_failed(_OTHER, reason="CreateContainerConfigError", operators_object="Secret other")],
    "a guessed value": [_failed(_OTHER, guesses=[{"holder": "app"}], ignored_fields=[])],
    "never applied": [],
}


@pytest.mark.parametrize("case", _WITHOUT_EVIDENCE)
def test_a_workload_that_did_not_run_is_open_until_the_printed_line_accepts_it(verify, case):
    history = [*_WEB_RAN, *_WITHOUT_EVIDENCE[case]]
    assert verify(_BOTH, history, "--only", "3") == (3, ["Deployment shop/other"])
    assert "Not verified: 1 of 2 workloads" in " ".join(_last_screen().split())
    _accept_as_printed()
    assert verify(_BOTH, history, "--only", "3", "--strict") == (0, [])
    assert json.loads((_LATEST / "verify.json").read_text())["notes"] == []


def test_workloads_that_have_all_started_pass(verify):
    assert verify(_BOTH, [*_WEB_RAN, started(_OTHER, own=True)], "--only", "3") == (0, [])


def test_a_stand_in_counts_without_step_3_unless_another_workload_is_named(verify):
    history = [*_WEB_RAN, started(_OTHER, own=False), *drill(WEB, gap_s=0, left=1)]
    assert verify(_BOTH, history, "--only", "5") == (3, ["Deployment shop/other"])
    assert "--pull, --build" in _last_screen()
    assert verify(_BOTH, history, "--only", "5", "--workload", "web") == (0, [])
    assert verify(_BOTH, history, "--only", "3,5", "--workload", "web")[0] == 3


def test_a_stand_in_that_the_user_has_chosen_is_left_out(verify):
    history = [*_WEB_RAN, started(_OTHER, own=False)]
    assert verify(_BOTH, history, "--only", "3", "--image", "other=sim/stand-in") == (0, [])
    assert verify(_BOTH, history, "--only", "3", "--image", "other=shop/other:2")[0] == 3


def test_a_workload_that_no_drill_has_hit_is_open_unless_the_drills_were_chosen(verify):
    history = [*_WEB_RAN, started(_OTHER, own=True), *drill(WEB, gap_s=0, left=1)]
    assert verify(_BOTH, history, "--only", "3,5") == (3, ["Deployment shop/other"])
    assert verify(_BOTH, history, "--only", "3,5", "--drills", "drain") == (0, [])
    assert verify(_BOTH, [*history, *drill(_OTHER, gap_s=0, left=1)], "--only", "3,5") == (0, [])


def test_accepting_a_gap_accepts_no_failure_and_the_other_way_round(verify):
    Path("sim-accepted.yaml").write_text("- {rule: not-verified, reason: any}")
    assert verify(_BOTH, [*_WEB_RAN, _failed(_OTHER)], "--only", "3") == (1, [])
    Path("sim-accepted.yaml").write_text("- {rule: does-not-start, reason: any}")
    assert verify(_BOTH, [*_WEB_RAN, _failed(_OTHER)], "--only", "3") == (0, [])
    assert verify(_BOTH, [*_WEB_RAN, started(_OTHER, own=False)], "--only", "3")[0] == 3


def test_nothing_accepts_a_run_that_did_not_finish_or_ran_no_application(verify):
    Path("sim-accepted.yaml").write_text(
        "- {rule: not-verified, reason: any}\n- {rule: starts-unfinished, reason: any}"
    )
    assert verify([WEB], _WEB_RAN, "--only", "3", error=RigError("the cluster is gone"))[0] == 3
    assert verify([WEB], [cluster(), started(WEB, own=False)], "--only", "3")[0] == 3


def test_an_acceptance_that_has_ended_leaves_its_entry_open(verify):
    Path("sim-accepted.yaml").write_text("- {rule: not-verified, reason: for now, until: 2001-01-01}")
    assert verify(_BOTH, _WEB_RAN, "--only", "3") == (3, ["Deployment shop/other"])


@pytest.mark.parametrize("only", ["1", "3"])
def test_a_source_that_was_not_read_is_open_whichever_steps_run(verify, only):
    assert verify([WEB], _WEB_RAN, "--only", only) == (0, [])
    assert verify([WEB, _REMOTE_CHART], _WEB_RAN, "--only", only) == (3, ["Source shop.yaml (Application billing)"])
    _accept_as_printed()
    assert verify([WEB, _REMOTE_CHART], _WEB_RAN, "--only", only) == (0, [])


def test_a_value_that_sim_had_to_make_up_is_open_until_it_is_given(verify):
    templated = deployment("web", "shop/app:${TAG}")
    assert verify([templated], [], "--only", "1") == (3, ["Source shop.yaml (variables)"])
    assert verify([templated], [], "--only", "1", "--set", "TAG=1.2") == (0, [])


def test_what_was_open_in_the_old_version_too_is_still_open(verify):
    history = [*_WEB_RAN, started(_OTHER, own=False)]
    verify([*_BOTH, _REMOTE_CHART], history, "--only", "1,3")
    shutil.copytree(_LATEST, "old")
    code, still_open = verify([*_BOTH, _REMOTE_CHART], history, "--only", "1,3", "--against", "old")
    assert (code, len(still_open)) == (3, 2)
    _accept_as_printed()
    assert verify([*_BOTH, _REMOTE_CHART], history, "--only", "1,3", "--against", "old") == (0, [])


def _write_kustomization(folder: str, *resources: str, objects=()) -> None:
    Path(folder).mkdir(parents=True)
    if objects:
        Path(folder, "all.yaml").write_text(_as_yaml(objects))
    Path(folder, "kustomization.yaml").write_text(yaml.safe_dump({"resources": resources or ["all.yaml"]}))


def test_another_application_that_a_search_finds_is_open_and_another_overlay_is_not(verify):
    _write_kustomization("shop/base", objects=[WEB, service("web", 80)])
    _write_kustomization("shop/overlays/production", "../../base")
    _write_kustomization("shop/overlays/staging", "../../base")
    assert verify([], _WEB_RAN, "--only", "3") == (0, [])
    _write_kustomization("blog/base", objects=[_OTHER | {"metadata": {"name": "other", "namespace": "blog"}}])
    _write_kustomization("blog/overlays/dev", "../../base")
    assert verify([], _WEB_RAN, "--only", "3") == (3, ["Unit blog/overlays/dev"])
    assert verify([], _WEB_RAN, "--only", "3", "--unit", "shop/overlays/production") == (0, [])


def _journey(outcome: Outcome, **detail):
    tried = seen(ops.JOURNEY, "Journey order", part=ops.SURVIVES, entries=["Deployment shop/web"], **detail)
    return replace(tried, outcome=outcome)


@pytest.mark.parametrize(
    ("journey", "with_chosen_drills"),
    [([], 0), ([_journey(Outcome.OK)], 0), ([_journey(Outcome.INDETERMINATE, message="it is not allowed")], 3)],
    ids=["never tried", "met no drill", "refused"],
)
def test_a_journey_without_a_counted_write_is_open(verify, journey, with_chosen_drills):
    Path("sim.toml").write_text(_JOURNEY)
    objects, history = [WEB, service("web", 80)], [*_WEB_RAN, *drill(WEB, gap_s=0, left=1), *journey]
    assert verify(objects, history, "--only", "5") == (3, ["Journey order"])
    assert verify(objects, history, "--only", "5", "--drills", "drain")[0] == with_chosen_drills
    assert verify(objects, history, "--only", "3") == (0, [])


def _rate_of_the_database():
    steady = FIGURES | {"offered_per_s": 90, "objective": {"p99_ms": 50, "rate_per_s": 90, "error_share": 0.01}}
    burst = FIGURES | {"connections": 4, "restarts": 0, "fidelity": "documented"}
    return seen(ops.RATE, DATABASE, part=ops.FAST, steady=steady, **burst)


@pytest.mark.parametrize(
    ("key", "is_open"), [("db", False), ("shop/db", False), ("*", False), ("bd", True), ("web", True)]
)
def test_an_objective_against_which_nothing_was_measured_is_open(verify, key, is_open):
    Path("sim.toml").write_text(f'objectives = {{"{key}" = {{p99_ms = 50, rate_per_s = 90}}}}')
    objects = [WEB, DATABASE, service("web", 80)]
    history = [*_WEB_RAN, started(DATABASE, own=True), _rate_of_the_database()]
    assert verify(objects, history, "--only", "6") == ((3, [f"Objective {key}"]) if is_open else (0, []))
    assert verify(objects, history, "--only", "3") == (0, [])


def test_a_cron_job_that_did_not_run_is_open_unless_the_options_leave_it_out(verify):
    report = cron_job("report")
    skipped = seen(ops.CRON_JOB_SKIPPED, report, part=ops.CRON_JOBS, message="its image is not available")
    history = [*_WEB_RAN, *drill(WEB, gap_s=0, left=1), skipped]
    assert verify([WEB, report], history, "--only", "5") == (3, ["CronJob shop/report"])
    assert verify([WEB, report], history, "--only", "5", "--drills", "drain") == (0, [])


def test_a_check_may_point_to_another_result_only_if_there_is_one(verify):
    route = {"source": "url", "name": "web.shop/", "message": "no Ready pod", "not_checked": "reported-elsewhere"}
    skipped = replace(seen(ops.ROUTE_CHECKED, WEB, part=ops.STARTS, **route), outcome=Outcome.INDETERMINATE)
    assert verify([WEB], [*_WEB_RAN, skipped], "--only", "3")[0] == 3
    Path("sim-accepted.yaml").write_text("- {rule: does-not-start, reason: known}")
    assert verify(_BOTH, [*_WEB_RAN, _failed(_OTHER), skipped], "--only", "3")[0] == 0


def test_a_report_of_an_earlier_release_keeps_its_pass(verify):
    """Such a release let a rejected login pass if sim had a doubt, and stored no reason for it."""
    rejected = {"server": "Deployment shop/db", "count": 3, "during_s": 5.0, "pod": "web-1", "doubt": "it may differ"}
    login = seen(ops.LOGIN_REJECTED, WEB, ok=False, part=ops.SURVIVES, **rejected, log="", has_session=False)
    assert verify([WEB], [*_WEB_RAN, *drill(WEB, gap_s=0, left=1), login], "--only", "1,5")[0] == 3
    evidence = json.loads((_LATEST / "evidence.json").read_text())
    report = json.loads((_LATEST / "verify.json").read_text())
    del evidence["saved"]["asked"]
    for result in (*evidence["saved"]["steps"][0]["results"], *report["results"]):
        del result["not_checked"]
        result["beyond_fidelity"] = result["status"] == "UNKNOWN"
    (_LATEST / "evidence.json").write_text(json.dumps(evidence))
    (_LATEST / "verify.json").write_text(json.dumps(report))

    again = json.loads(CliRunner().invoke(judge, [str(_LATEST), "--json"]).stdout)

    assert (again["verdict"], again["differences"]) == ("PASS", [])


def test_each_reason_says_whether_it_is_a_limit_or_does_not_apply():
    assert REASONS.keys() == set(NotChecked)
