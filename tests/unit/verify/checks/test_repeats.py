"""The command that measures a finding again."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.facts import Facts
from sim.faults.table import DRILL_FAULTS, kind_of
from sim.result import Rule, Severity, Step
from sim.verify.checks.judge import VerifyEvidence
from sim.verify.checks.repeats import DRILLS_OF, repeats_in
from sim.verify.drills.table import DRILLS
from sim.verify.events import operations as ops
from sim.verify.report.repeat_command import RepeatCommand
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, seen, subject

WEB, OTHER, STORE = deployment("web"), deployment("other"), deployment("store", "redis:7")
BROKER = deployment("broker", "rabbitmq:3.12")
NAMESAKE = deployment("store", "redis:7")
NAMESAKE["metadata"]["namespace"] = "billing"
_TURNS = [
    ("pod killed", "kill", [STORE, NAMESAKE]),
    ("node drained", "drain", [WEB, OTHER, STORE]),
    ("rollout", "rollout", [WEB, OTHER]),
    ("rollout", "rollout", [STORE]),
    ("outage", "outage", [BROKER]),
    ("outage", "outage", [STORE]),
    ("hang", "hang", [STORE]),
]
HISTORY = [
    seen(ops.DEPENDS, WEB, on=[subject(STORE), subject(BROKER)]),
    *(
        replace(seen(ops.TURN, "", option=option, hit=list(map(subject, hit))), scenario=name)
        for name, option, hit in _TURNS
    ),
]
SHOP = inventory_of(WEB, OTHER, STORE, BROKER, NAMESAKE)
COMMAND = RepeatCommand("sim verify k8s", "", "--workers 2", "--against main", keeps=True)


def failure(rule, of, drill="", faulted=(), step=Step.SURVIVES):
    facts = Facts(drills=(drill,), faulted=tuple(map(subject, faulted)))
    return Rule(rule, step, Severity.ERROR, "").failed(subject(of), "It failed.", facts=facts)


@pytest.mark.parametrize(
    ("result", "options"),
    [
        (failure("writes-lost", STORE, "node drained"), "5 --drills drain --workload shop/store"),
        (failure("requests-dropped", WEB, "rollout"), "5 --drills rollout --workload web"),
        (failure("does-not-reconnect", WEB, "outage", [STORE]), "5 --drills outage --workload shop/store"),
        (failure("liveness-cascades", WEB, "hang", [STORE]), "5 --drills hang --workload shop/store"),
        (failure("liveness-cascades", WEB, "outage", [STORE]), "5 --drills outage --workload shop/store"),
        (failure("liveness-cascades", WEB, "outage", [BROKER]), "5 --drills outage --workload broker"),
        (failure("host-unreachable", WEB, step=Step.ISOLATED), "4"),
        (failure("service-too-slow", WEB, step=Step.FAST), "6 --workers 2"),
    ],
)
def test_it_has_the_drill_that_showed_it_and_only_the_workloads_concerned(result, options):
    (repeat,) = repeats_in(VerifyEvidence(HISTORY, SHOP, None), [result])
    assert COMMAND.repeating(repeat, 7) == f"sim verify k8s --steps {options} --seed 7 --keep --reuse"


@pytest.mark.parametrize(("step", "has_it"), [(Step.STARTS, False), (Step.ISOLATED, False), (Step.FAST, True)])
def test_only_steps_that_take_a_url_get_it(step, has_it):
    (repeat,) = repeats_in(VerifyEvidence((), SHOP, None), [failure("any", WEB, step=step)])
    assert ("--url" in replace(COMMAND, url="--url http://web").repeating(repeat, 7)) == has_it


def test_an_upgrade_needs_its_old_side_and_keeps_no_cluster():
    (repeat,) = repeats_in(VerifyEvidence((), SHOP, None), [failure("upgrade-loses-data", STORE)])
    assert COMMAND.repeating(repeat, 7) == "sim verify k8s --steps 5 --drills upgrade --seed 7 --against main"


def test_what_was_not_measured_or_has_passed_has_none():
    static = failure("data-not-persistent", STORE, step=Step.ACCEPTED)
    passed = Rule("writes-lost", Step.SURVIVES, Severity.ERROR, "").passed(subject(STORE), "")
    assert repeats_in(VerifyEvidence(HISTORY, SHOP, None), [static, passed]) == ()


def test_the_table_names_drills_that_exist():
    assert {each for options in DRILLS_OF.values() for each in options} <= {each.option for each in DRILLS}


def test_each_drill_is_a_fault_of_a_stack_unless_it_needs_sims_traffic_or_another_version():
    only_drills = {"upgrade", "rollback", "mid-write", "outage+delete", "slow+load", "api-outage"}
    options = {drill.option for drill in DRILLS} - only_drills - {"freeze"}  # the fault hang takes any workload
    assert DRILL_FAULTS.keys() <= options
    assert all(kind_of(option).summary for option in options)
