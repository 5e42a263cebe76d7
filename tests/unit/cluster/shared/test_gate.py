"""The gate to a user's cluster: what it lets through, that nothing gets around it, and that undo always runs."""

from __future__ import annotations

import hashlib
import json
import re
import signal
from collections.abc import Callable, Iterator
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import sim
from sim.cluster import streams
from sim.cluster.api import KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.drilled import CORDONED, Undo, apply_undo, cordon_of
from sim.cluster.probing.in_pod import guard
from sim.cluster.probing.own_pods import named
from sim.cluster.resources import CLAIMS, DEPLOYMENTS, LEASES, NETWORK_POLICIES, NODES, PODS, SECRETS
from sim.cluster.shared import lease
from sim.cluster.shared.consent import Consent, ask_consent
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.limits import RunLimits
from sim.cluster.shared.requests import ResourcePath, effect_of
from sim.documented.kubernetes.shared.leftovers import apply_leftover, as_leftover
from sim.documented.kubernetes.shared.safeguard import ContextSafeguard
from sim.errors import BadInput, Refused, RigError, Unreachable
from sim.stacks.effects import Effect, NotAllowed, Stopped
from tests.unit.samples.api_server_stub import ApiServer, Reply, Request, api_server

_CONSENT = Consent("staging", "", {"shop": "uid"}, {}, {}, ("drill-1",))
_DISPOSABLE = replace(_CONSENT, disposable=frozenset({"shop"}))
_POD = {"metadata": {"namespace": "shop", "name": "web"}}
_RESTART = {"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}}}}
_CORDON, _UNCORDON = cordon_of({"metadata": {"name": "drill-1", "uid": "1"}})
_LEASE = LEASES.path("shop", lease.NAME)
_GUARDS_ROLE = "/apis/rbac.authorization.k8s.io/v1/clusterroles/sim-guard-0a1b2c"

Action = Callable[[KubernetesApi], object]
_DRILLS: dict[str, Action] = {
    "an object of sim's": lambda api: api.create(NETWORK_POLICIES, {"metadata": named("policy", "shop")}),
    "a pod's deletion": lambda api: api.delete(PODS, "shop", "web"),
    "an eviction": lambda api: api.request("POST", PODS.path("shop", "web", "eviction"), {}),
    "a restart": lambda api: api.patch(DEPLOYMENTS, "shop", "web", _RESTART),
    "a cordon": lambda api: api.patch(NODES, "", "drill-1", _CORDON),
    "its undo": lambda api: apply_undo(api, _UNCORDON),
}
_CHANGES: dict[str, Action] = {
    "a PVC's deletion": lambda api: api.delete(CLAIMS, "shop", "data"),
    "the deletion of all pods": lambda api: api.request("DELETE", PODS.path("shop")),
    "a Secret": lambda api: api.patch(SECRETS, "shop", "db", {"data": {"password": ""}}),
    "a restart with more": lambda api: api.patch(DEPLOYMENTS, "shop", "web", _RESTART | {"metadata": {"labels": None}}),
    "an object without sim's label": lambda api: api.create(PODS, _POD),
    "another's policy": lambda api: api.patch(NETWORK_POLICIES, "shop", "deny-all", {"spec": {"ingress": None}}),
}
_ELSEWHERE: dict[str, Action] = {
    "a pod of another namespace": lambda api: api.delete(PODS, "bank", "web"),
    "a path that leaves the namespace": lambda api: api.request("DELETE", f"{PODS.path('shop')}/../../bank/pods/web"),
    "a node without the label": lambda api: api.patch(NODES, "", "other", _CORDON),
    "a node's taints": lambda api: api.patch(NODES, "", "drill-1", {"spec": {"taints": []}}),
    "the namespace itself": lambda api: api.request("DELETE", "/api/v1/namespaces/shop"),
}
_STREAMS: dict[str, Action] = {
    verb: partial(streams.Channels, pod=_POD, verb=verb, parameters={}) for verb in ("exec", "attach", "portforward")
}


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ApiServer]:
    with api_server(tmp_path, monkeypatch) as stub:
        yield stub


def _sent(server: ApiServer, gate: Gate | None, actions: dict[str, Action]) -> set[str]:
    """Those that have reached the server."""
    api, reached = server.api() if gate is None else server.api().behind(gate), set()
    for name, action in actions.items():
        server.requests.clear()
        try:
            action(api)
        except (NotAllowed, Stopped):
            assert not server.requests
        except Refused:  # the stub opens no stream
            pass
        reached |= {name} if server.requests else set()
    return reached


def test_without_the_gate_a_users_cluster_is_only_read(server: ApiServer) -> None:
    reading: dict[str, Action] = {"a read": lambda api: api.get(PODS, "shop", "web")}
    assert _sent(server, None, reading | _DRILLS | _CHANGES | _ELSEWHERE | _STREAMS) == {"a read"}


def test_only_the_gated_client_has_the_means_to_reach_an_api_server() -> None:
    means = re.compile(
        r"^\s*(?:from|import) kubernetes\b|import_module\(\"kubernetes|\.persisting\(|\.login\(\)", re.MULTILINE
    )
    files = (each for top in ("sim", "scenarios") for each in (Path(sim.__file__).parents[1] / top).rglob("*.py"))
    having = {f"{each.parent.name}/{each.name}" for each in files if means.search(each.read_text())}
    assert having == {"cluster/api.py", "cluster/login.py", "cluster/streams.py"}


def test_changes_need_a_disposable_namespace_and_never_reach_beyond_it(server: ApiServer) -> None:
    everything = _DRILLS | _CHANGES | _ELSEWHERE | _STREAMS
    assert _sent(server, Gate(_CONSENT, RunLimits()), everything) == {*_DRILLS, "attach", "portforward"}
    assert _sent(server, Gate(_DISPOSABLE, RunLimits()), everything) == {*_DRILLS, *_CHANGES, *_STREAMS}


def test_a_command_has_the_effect_that_was_declared(server: ApiServer) -> None:
    gate = Gate(_CONSENT, RunLimits())
    with gate.declaring(Effect.ADDS_TEST_DATA):
        assert "exec" in _sent(server, gate, _STREAMS)
    assert "exec" not in _sent(server, gate, _STREAMS)


def test_sim_may_change_what_it_has_created(server: ApiServer) -> None:
    api = server.api().behind(Gate(_CONSENT, RunLimits()))
    api.create(NETWORK_POLICIES, {"metadata": named("policy", "shop", "sim-to-canary")})
    api.patch(NETWORK_POLICIES, "shop", "sim-to-canary", {"spec": {"ingress": None}})
    assert [each.method for each in server.requests] == ["POST", "PATCH"]


@pytest.mark.parametrize("why", ["the time limit", "its label is gone"])
def test_after_a_stop_only_a_cleanup_gets_through(server: ApiServer, why: str) -> None:
    gate = Gate(_CONSENT, RunLimits(minutes=-1 if "time" in why else 30))
    if "label" in why:
        gate.stop(why)
    with gate.declaring(Effect.ADDS_TEST_DATA):
        assert not _sent(server, gate, _DRILLS | _STREAMS)
        with gate.cleaning_up():
            assert _sent(server, gate, _DRILLS | _STREAMS | _CHANGES) == {*_DRILLS, *_STREAMS}
    with pytest.raises(Stopped, match=why):
        gate.permit(Effect.READS, "shop")


@pytest.mark.parametrize(("presses", "finished"), [(1, True), (2, False)])
def test_one_ctrl_c_waits_for_the_cleanup(presses: int, finished: bool) -> None:
    done = []

    def clean_up() -> None:
        with Gate(_CONSENT, RunLimits()).cleaning_up():
            for _ in range(presses):
                signal.raise_signal(signal.SIGINT)
            done.append(True)

    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    try:
        with pytest.raises(KeyboardInterrupt):
            clean_up()
    finally:
        signal.signal(signal.SIGINT, before)
    assert bool(done) is finished


def test_a_disposable_namespace_still_needs_its_label(server: ApiServer) -> None:
    def answer(request: Request) -> Reply:
        labels = {"sim.local/drills": "allowed"} if request.path.endswith("shop") else {}
        return 200, {"status": {"allowed": True}, "metadata": {"uid": "1", "labels": labels}}

    server.answer = answer
    asking = partial(ask_consent, server.api(), ["shop", "bank"], [Activity.OBSERVE])
    assert asking(["shop"]).allows(Effect.CHANGES_USER_DATA, "shop")
    with pytest.raises(BadInput, match=r"(?s)--disposable bank.*it has no label"):
        asking(["bank"])


class _Leases:
    """Keeps the one Lease; every other write gets ``status``."""

    def __init__(self, server: ApiServer, status: int = 200, **duties: Any) -> None:
        self.status = status
        self.said: list[str] = []
        stored = {lease.DUTIES: json.dumps({"namespace_uid": "uid", **duties})}
        left = {
            "metadata": {"namespace": "shop", "uid": "0", "annotations": stored},
            "spec": {"holderIdentity": "guard"},
        }
        self.lease: Any = left if duties else None
        self._server, server.answer = server, self._answer

    def _answer(self, request: Request) -> Reply:
        if "leases" not in request.path:
            return self.status, {"message": "as the test says"}
        if request.method == "POST":
            self.lease = request.body | {"metadata": request.body["metadata"] | {"uid": "1"}}
        elif request.method == "PATCH":
            self.lease["metadata"]["annotations"][lease.DUTIES] = request.body[-1]["value"]
        elif request.method == "DELETE":
            self.lease = None
            return 200, {}
        return (200, self.lease) if self.lease else (404, {})

    def run(self, consent: Consent, work: Callable[[Gate, lease.Hold], object] = lambda *_: None) -> None:
        gate = Gate(consent, RunLimits())
        with lease.holding(self._server.api().behind(gate), gate, consent, self.said.append) as hold:
            work(gate, hold)

    def leftovers(self) -> list[str]:
        return [each["what"] for each in lease.leftovers_in(lease.duties_of(self.lease))]


def test_an_undo_that_a_run_may_not_apply_stays_in_the_lease_for_one_that_may(server: ApiServer) -> None:
    leases = _Leases(server, undo=[asdict(_UNCORDON)], delete=[_GUARDS_ROLE, "/api/v1/namespaces/bank"])
    leases.run(replace(_CONSENT, nodes=()))
    assert leases.leftovers() == ["drill-1 is uncordoned"]
    assert "NOT UNDONE: see that drill-1 is uncordoned. This run may not change it." in leases.said
    assert [each.path for each in server.requests if "leases" not in each.path] == [_GUARDS_ROLE]

    leases.run(_CONSENT)
    assert (leases.lease, leases.said[-1]) == (None, "healed: drill-1 is uncordoned")
    assert CORDONED in _CORDON["metadata"]["annotations"]


@pytest.mark.parametrize("status", [200, 401, 403])
def test_a_fault_is_undone_after_a_stop_or_else_printed_and_left_to_the_guard(server: ApiServer, status: int) -> None:
    def work(gate: Gate, hold: lease.Hold) -> None:
        hold.remember(_UNCORDON)
        gate.stop("the test says so")

    leases = _Leases(server, status)
    if status == 200:
        leases.run(_CONSENT, work)
        assert (leases.lease, leases.said) == (None, [])
        assert [each.path for each in server.requests if "leases" not in each.path] == [_UNCORDON.path]
    else:
        with pytest.raises(RigError, match="guard takes over"):
            leases.run(_CONSENT, work)
        assert leases.leftovers() == ["drill-1 is uncordoned"]
        assert leases.said[0].startswith("NOT UNDONE: see that drill-1 is uncordoned")


@pytest.mark.parametrize(
    ("status", "on_servers", "stays"),
    [(200, 0, False), (404, 0, False), (422, 0, False), (403, 0, True), (200, 1, True)],
)
def test_the_guard_keeps_the_lease_while_anything_is_not_undone(
    monkeypatch: pytest.MonkeyPatch, status: int, on_servers: int, stays: bool
) -> None:
    asked = []

    def ask(method: str, path: str, *_: object) -> tuple[int, Any]:
        asked.append((method, path))
        return (status, {} if status == 200 else None) if path == _UNCORDON.path else (200, {})

    monkeypatch.setattr(guard, "_ask", ask)
    duties = {"undo": [asdict(_UNCORDON)], "delete": [_GUARDS_ROLE], "open": [{"what": "x"}] * on_servers}
    guard._heal(_LEASE, {"metadata": {"resourceVersion": "1", "annotations": {"undo": json.dumps(duties)}}}, "undo")
    assert (("DELETE", _LEASE) in asked, ("DELETE", _GUARDS_ROLE) in asked) == (not stays, status != 403)


class RedisAccess:
    """Named as the client whose calls a Lease can store. As that one, it asks the gate before each connection."""

    name = "redis"

    def __init__(self, gate: Gate | None = None) -> None:
        self.gate = gate
        self.calls: list[tuple[str, ...]] = []

    def set_user(self, user: str, *rules: str) -> None:
        self.delete_user(user)
        self.calls[-1] += rules

    def delete_user(self, user: str) -> None:
        if self.gate is None:
            raise Unreachable("redis did not answer.")
        self.gate.permit_declared("shop")
        self.calls.append((user,))


@pytest.mark.parametrize("answers", [True, False])
def test_a_scenarios_undo_runs_after_a_stop_or_else_is_printed_and_kept(server: ApiServer, answers: bool) -> None:
    leases, cache, what = _Leases(server), RedisAccess(), "the user is deleted"

    def work(gate: Gate, hold: lease.Hold) -> None:
        cache.gate = gate if answers else None
        with ContextSafeguard(gate, hold, {}).undoing(what, partial(cache.delete_user, "it")):
            assert leases.leftovers() == [what]
            gate.stop("the test says so")
            gate.raise_if_stopped()

    with pytest.raises(Stopped if answers else Unreachable):
        leases.run(_DISPOSABLE, work)
    printed = [] if answers else [f"NOT UNDONE: see that {what}. redis did not answer."]
    assert (cache.calls, leases.leftovers(), leases.said[:1]) == ([("it",)] * answers, [what] * (not answers), printed)


def test_an_undo_is_repeated_when_its_connection_was_dropped(server: ApiServer) -> None:
    leases, attempts = _Leases(server), []

    def undo() -> None:
        attempts.append(True)
        if len(attempts) == 1:
            raise Unreachable("The connection was reset.")

    def work(gate: Gate, hold: lease.Hold) -> None:
        with ContextSafeguard(gate, hold, {}).undoing("it is undone", undo):
            pass

    leases.run(_CONSENT, work)
    assert (len(attempts), leases.lease, leases.said) == (2, None, [])


def test_the_next_run_removes_test_data_but_changes_accounts_only_where_they_are_disposable(server: ApiServer) -> None:
    cache, secrets = RedisAccess(), {"redis": "opens-nothing"}
    digest = f"#{hashlib.sha256(b'opens-nothing').hexdigest()}"
    undos = {
        "a canary": partial(cache.delete_user, "sim-canary-0123456789"),
        "another's account": partial(cache.delete_user, "sim-accounting"),
        "a password": partial(cache.set_user, "default", "reset", digest),
        "a function": partial(print),
    }
    leases = _Leases(server, open=[as_leftover(what, undo, secrets) for what, undo in undos.items()])
    assert digest not in str(leases.lease)

    def heal(gate: Gate, hold: lease.Hold) -> None:
        cache.gate = gate
        servers: Any = SimpleNamespace(cache_access=lambda: cache)
        ContextSafeguard(gate, hold, secrets).heal(servers, leases.said.append)

    leases.run(_CONSENT, heal)
    assert (cache.calls, leases.leftovers()) == ([("sim-canary-0123456789",)], list(undos)[1:])
    assert any("a password" in line and "--disposable shop" in line for line in leases.said)
    leases.run(_DISPOSABLE, heal)
    assert (cache.calls[1:], leases.leftovers()) == (
        [("default", "reset", digest), ("sim-accounting",)],
        ["a function"],
    )


def test_an_undo_in_a_lease_cannot_do_more_than_a_drill(server: ApiServer) -> None:
    patch = [{"op": "replace", "path": "/spec/replicas", "value": 0}]
    leases = _Leases(server, undo=[asdict(Undo("web is scaled", DEPLOYMENTS.path("shop", "web"), patch))])
    leases.run(_CONSENT)
    assert (leases.leftovers(), [each for each in server.requests if "leases" not in each.path]) == (
        ["web is scaled"],
        [],
    )


@pytest.mark.parametrize(
    ("container", "effect"), [({"targetContainerName": "db"}, Effect.DISRUPTS_PODS), ({}, Effect.ADDS_TEST_DATA)]
)
def test_an_ephemeral_container_disrupts_if_it_sees_anothers_processes(container: dict, effect: Effect) -> None:
    target = ResourcePath.of(PODS.path("shop", "web", "ephemeralcontainers"))
    assert effect_of("PATCH", target, {"spec": {"ephemeralContainers": [container]}}) is effect


def test_an_undo_whose_arguments_do_not_fit_is_not_called() -> None:
    deleted: list[str] = []

    def delete_queue(name: str) -> None:
        deleted.append(name)

    servers: Any = SimpleNamespace(broker=lambda: SimpleNamespace(delete_queue=delete_queue))
    leftover = {"call": "RabbitCluster.delete_queue", "server": "", "args": ["sim-probe"], "kwargs": {}}
    with pytest.raises(RigError, match="does not fit"):
        apply_leftover(leftover | {"args": [["orders"]]}, servers, {})
    apply_leftover(leftover, servers, {})
    assert deleted == ["sim-probe"]
