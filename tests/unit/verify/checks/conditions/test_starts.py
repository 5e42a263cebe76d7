"""When a failed start is the user's, and when sim's cluster may explain it."""

from __future__ import annotations

import pytest

from sim.verify.checks.doubts.failure import Failure
from sim.verify.checks.doubts.on_foreign_nodes import doubt_about_api_server
from sim.verify.checks.doubts.on_own_cluster import doubt_about_login
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.starts.running import Running
from sim.verify.checks.subjects import Subjects
from sim.verify.deployment.operators.ignored import ignored_fields
from sim.verify.events import operations as ops
from sim.verify.events.start import Start
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    made,
    seen,
    service,
    subject,
)
from tests.unit.verify.checks.conditions.histories import verdicts
from tests.unit.verify.checks.starts_helpers import start

_WEB = deployment("web", "shop/app:1.2")
_OUTSIDE = deployment("web", env=env(PAY_URL="https://pay.example.com"))
_INSIDE = deployment("web", env=env(API_URL="http://api"))
_PRIVILEGED = deployment("web", securityContext={"privileged": True})
_MISSES_A_SECRET = {"reason": "FailedMount", "message": 'secret "tls" not found'}
_A_VALUE = {"guesses": [{"holder": "app", "keys": ["key"], "readers": ["API_KEY", "/keys"], "has_all_keys": True}]}
_ANY_VALUES = {"guesses": [{"holder": "app"}]}
_A_SERVER = {"guesses": [{"server": "db.example.com", "kind": "postgresql"}]}
_ITS_SERVER = {"guesses": [{"server": "db.example.com", "kind": "postgresql", "is_configured": True}]}
_A_SHARE = {"emptied_mounts": {"/share": "nfs"}}
_SECRETS_STORE = {"emptied_mounts": {"/keys": "secrets-store.csi.k8s.io"}}
_NO_NAME = {"log": "socket.gaierror: Name or service not known"}
_ON_8080 = deployment("web", ports=[{"containerPort": 8080}])
_REFUSED_PROBE = {"reason": "Unhealthy", "message": "probe failed: dial tcp 10.0.0.1:8008: connect: connection refused"}
_CASES = {
    "a guessed value": ([_WEB], {**_A_VALUE, "log": "ValueError: bad length"}, "not checked"),
    "which is no misspelt script": ([_WEB], {**_A_VALUE, "log": "python: can't open file '/mian.py'"}, "error"),
    "unless it should have that": ([_WEB], {**_A_VALUE, "log": "python: can't open file '/keys/a.py'"}, "not checked"),
    "nor a missing variable": ([_WEB], {**_A_VALUE, "log": "KeyError: 'DB_HOST'"}, "error"),
    "which unknown keys may be": ([_WEB], {**_ANY_VALUES, "log": "KeyError: 'DB_HOST'"}, "not checked"),
    "nor a probe's path": ([_WEB], {**_A_VALUE, "reason": "Unhealthy", "message": "statuscode: 404"}, "error"),
    "but its answer": ([_WEB], {**_A_VALUE, "reason": "Unhealthy", "message": "statuscode: 503"}, "not checked"),
    "nor a probe's port": ([_ON_8080], {**_A_VALUE, **_REFUSED_PROBE, "log": "Listening at :8080"}, "error"),
    "if it is known to listen": ([_ON_8080], {**_A_VALUE, **_REFUSED_PROBE}, "not checked"),
    "nor a Service that is missing": ([_INSIDE], {**_ANY_VALUES, **_NO_NAME}, "error"),
    "if it has missed that": ([_INSIDE], {**_ANY_VALUES, "log": "ValueError: bad key"}, "not checked"),
    "a guessed server": ([_WEB], {**_A_SERVER, "log": 'ERROR: relation "a" does not exist'}, "not checked"),
    "or its driver": ([_WEB], {**_A_SERVER, "log": "ImportError: No module named 'psycopg2'"}, "not checked"),
    "which divides nothing": ([_WEB], {**_A_SERVER, "log": "ZeroDivisionError: division by zero"}, "error"),
    "a server of the settings": ([_WEB], {**_ITS_SERVER, "log": "ERROR: bad SQL"}, "error"),
    "has sim's certificate": ([_WEB], {**_ITS_SERVER, "log": "error: certificate verify failed"}, "not checked"),
    "a field that is ignored": ([_WEB], {"ignored_fields": ["spec.keystores"]}, "UNKNOWN"),
    "which takes no memory": ([_WEB], {"ignored_fields": ["spec.keystores"], "reason": "OOMKilled"}, "error"),
    "a crash": ([_WEB], {}, "error"),
    "a machine that is too small": ([_WEB], {"may_lack_memory": True, "reason": "OOMKilled"}, "UNKNOWN"),
    "which explains no other crash": ([_WEB], {"may_lack_memory": True}, "error"),
    "an empty file share": ([_WEB], {**_A_SHARE, "log": "python: can't open file '/share/a.py'"}, "UNKNOWN"),
    "which has not that file": ([_WEB], {**_A_SHARE, "log": "python: can't open file '/shared.py'"}, "error"),
    "and divides nothing": ([_WEB], {**_A_SHARE, "log": "ZeroDivisionError: division by zero"}, "error"),
    "secrets that are not mounted": ([_WEB], {**_SECRETS_STORE, "log": "ValueError: empty key"}, "UNKNOWN"),
    "which are no script": ([_WEB], {**_SECRETS_STORE, "log": "python: can't open file '/mian.py'"}, "error"),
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
    "one with a longer name": (
        [_WEB, made("SealedSecret", "tl")],
        {**_MISSES_A_SECRET, "message": "shop/tls"},
        "error",
    ),
    "privileges that it lacks": ([_PRIVILEGED], {"log": "mount: operation not permitted"}, "UNKNOWN"),
    "which misspell no script": ([_PRIVILEGED], {"log": "python: can't open file '/mian.py'"}, "error"),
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
    unschedulable = Failure(subject=subject(_WEB), reason="Unschedulable", message="Insufficient cpu")
    assert bool(running.doubts.about(Failure(subject=subject(_WEB)))) != shared
    assert bool(running.doubts.about(unschedulable)) != shared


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


@pytest.mark.parametrize(
    ("field", "real_groups", "is_ignored"),
    [("additionalConfig", (), False), ("advancedConfig", (), True), ("advancedConfig", ["rabbitmq.com"], False)],
)
def test_a_stand_in_says_which_fields_it_ignores(field, real_groups, is_ignored):
    broker = made("RabbitmqCluster", "mq", "rabbitmq.com/v1beta1", spec={"replicas": 1, "rabbitmq": {field: "a"}})
    ignored = ignored_fields(inventory_of(broker, _WEB), real_groups=real_groups)
    assert list(ignored.values()) == [[f"spec.rabbitmq.{field} of RabbitmqCluster mq"]] * is_ignored


@pytest.mark.parametrize(("needs", "is_doubted"), [(["Deployment shop/db"], True), ([], False)])
def test_a_job_that_did_not_run_may_explain_only_a_login_to_a_server_that_it_uses(needs, is_doubted):
    database = deployment("db", "mysql:8.0")
    job = made("Job", "set-up", "batch/v1", spec=deployment("set-up")["spec"])
    starts = Start.all_in([start(_WEB), start(database), start(job, stand_ins=["main"], needs=needs)])
    by_subject, subjects = {each.target: each for each in starts}, Subjects(inventory_of(_WEB, database, job))
    assert bool(doubt_about_login(subject(_WEB), subject(database), by_subject, subjects)) is is_doubted
