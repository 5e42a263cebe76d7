"""When a failed start is the user's, and when sim's cluster may explain it."""

from __future__ import annotations

import pytest

from sim.verify.checks.starts.doubts import doubt_about_api_server
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.starts.running import Running
from sim.verify.events import operations as ops
from tests.unit.samples.verify_live_sample import deployment, env, inventory_of, made, seen, service, subject
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.checks.test_starts import start

_WEB = deployment("web", "shop/app:1.2")
_OUTSIDE = deployment("web", env=env(PAY_URL="https://pay.example.com"))
_INSIDE = deployment("web", env=env(API_URL="http://api"))
_MISSES_A_SECRET = {"reason": "FailedMount", "message": 'secret "tls" not found'}
_CASES = {
    "a crash": ([_WEB], {}, "error"),
    "made-up values": ([_WEB], {"has_made_up_values": True}, "UNKNOWN"),
    "which cannot explain a mount": ([_WEB], {"has_made_up_values": True, **_MISSES_A_SECRET}, "error"),
    "a late mount on a busy machine": (
        [_WEB],
        {"reason": "FailedMount", "definite": False, "outside_share": 0.9},
        "UNKNOWN",
    ),
    "it needs more time": ([_WEB], {"doubt": "its image is still being pulled"}, "UNKNOWN"),
    "the nodes are too small": ([_WEB], {"reason": "Unschedulable", "message": "Insufficient cpu"}, "UNKNOWN"),
    "the program says so": ([_WEB], {"message": "Insufficient funds"}, "error"),
    "the stand-in itself": ([_WEB], {"stand_ins": ["main"]}, "UNKNOWN"),
    "beside a stand-in": ([_WEB], {"stand_ins": ["init"]}, "error"),
    "without that one's files": ([_WEB], {"stand_ins": ["init"], "log": "no such file"}, "UNKNOWN"),
    "or its port": ([_WEB], {"stand_ins": ["proxy"], "log": "connection refused"}, "UNKNOWN"),
    "it crashes, and has a host outside": ([_OUTSIDE], {}, "error"),
    "it hangs, and has one": ([_OUTSIDE], {"reason": "Unhealthy"}, "UNKNOWN"),
    "it may not have crashed for good": ([_OUTSIDE], {"definite": False}, "UNKNOWN"),
    "its probe works with a host name": ([_OUTSIDE], {"reason": "Unhealthy", "accepted_host": "shop.test"}, "error"),
    "it hangs, with a host inside": ([_INSIDE], {"reason": "Unhealthy"}, "error"),
    "which an operator creates": ([_INSIDE], {"reason": "Unhealthy", "operators_hosts": ["API_URL"]}, "UNKNOWN"),
    "but did not miss": ([_INSIDE], {"operators_hosts": ["API_URL"]}, "error"),
    "its own version": ([_WEB], {"versions": {"main": "1.2.3"}}, "error"),
    "another version": ([_WEB], {"versions": {"main": "2.0.0"}}, "UNKNOWN"),
    "any version": ([deployment("web", "shop/app")], {"versions": {"main": "2.0.0"}}, "error"),
    "a Certificate's Secret": (
        [_WEB, made("Certificate", "a", spec={"secretName": "tls"})],
        _MISSES_A_SECRET,
        "UNKNOWN",
    ),
    "an ExternalSecret's": (
        [_WEB, made("ExternalSecret", "a", spec={"target": {"name": "tls"}})],
        _MISSES_A_SECRET,
        "UNKNOWN",
    ),
    "in another namespace": ([_WEB, made("SealedSecret", "tls", namespace="blog")], _MISSES_A_SECRET, "error"),
}


@pytest.mark.parametrize("case", _CASES)
def test_a_failed_start_is_doubted_only_for_what_could_have_caused_it(case):
    objects, detail, expected = _CASES[case]
    assert (
        verdicts(judge_starts([start(_WEB, ok=False, **detail)], inventory_of(*objects)), "does-not-start") == expected
    )


@pytest.mark.parametrize(("shared", "expected"), [(False, "UNKNOWN"), (True, "error")])
def test_the_users_own_cluster_leaves_no_such_doubt(shared, expected):
    history = [seen(ops.CLUSTER, "", shared=shared), start(_OUTSIDE, ok=False, reason="Unhealthy")]
    inventory = inventory_of(_OUTSIDE)
    assert verdicts(judge_starts(history, inventory), "does-not-start") == expected
    running = Running(history, inventory)
    assert bool(running.doubt_about_program(subject(_WEB), "", is_specific=False)) != shared
    assert bool(running.doubt_about_pod(subject(_WEB), "Unschedulable", "Insufficient cpu")) != shared


@pytest.mark.parametrize(
    ("account", "reason", "is_doubted"),
    [
        ({"name": "default"}, "CrashLoopBackOff", True),
        ({"name": "default"}, "FailedMount", False),
        ({"name": "other"}, "CrashLoopBackOff", False),
        ({"name": "default", "namespace": "blog"}, "CrashLoopBackOff", False),
    ],
)
def test_only_a_program_with_a_role_may_miss_the_api_server(account, reason, is_doubted):
    inventory = inventory_of(_WEB, made("RoleBinding", "reads", subjects=[{"kind": "ServiceAccount", **account}]))
    assert bool(doubt_about_api_server(inventory, inventory.workloads[0], reason)) == is_doubted


@pytest.mark.parametrize(
    ("is_open", "stand_in", "target", "expected"),
    [
        (True, False, 8000, "PASS"),
        (False, False, 8000, "error"),
        (False, True, 8000, "warning"),
        (False, True, "http", "error"),
    ],
)
def test_a_stand_in_excuses_a_closed_port_only_if_that_has_a_number(is_open, stand_in, target, expected):
    front = service("web", 80, target)
    tried = seen(ops.SERVICE_PORT, front, ok=is_open, port=80, message="", stand_in=stand_in)
    assert (
        verdicts(judge_starts([tried], inventory_of(service("api", 81), _WEB, front)), "service-port-dead") == expected
    )
