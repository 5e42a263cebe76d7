"""How sim follows a replicated server, and when it stops waiting for one, on a cluster's objects in memory."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import pytest

from sim.cluster.resources import PODS, STATEFUL_SETS
from sim.cluster.shared.consent import LABEL, NEVER
from sim.history import Outcome, only
from sim.manifests.discover.clusters import clusters_of
from sim.servers.discovered.clustering import MonitorState
from sim.servers.discovered.login import Login
from sim.servers.ledger_store import LedgerAccess
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.redis import ledger
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.server_access import backends_of
from sim.verify.drills.faults import full_stop, partition
from sim.verify.drills.faults.full_stop import _Start
from sim.verify.drills.survey import Survey
from sim.verify.events import operations as ops
from sim.verify.observers.servers.cluster_membership import Rejoining
from sim.verify.observers.servers.failover import Takeover
from sim.verify.observers.servers.ledgers import open_ledger, try_ledger
from tests.unit.samples.cluster_manifests import broker, redis, sentinels, stateful_set
from tests.unit.samples.verifications.verify_cluster_sample import Sample


@dataclass
class Pair:
    """The workloads main and copy. A primary's writes reach the other while it is a replica."""

    replicas: set[str] = field(default_factory=lambda: {"copy"})
    entries: dict[str, set[str]] = field(default_factory=lambda: {"main": set(), "copy": set()})
    logins: set[str] = field(default_factory=set)
    obstacle: str = ""
    is_linked: bool = True

    def at(self, login: Login) -> str:
        self.logins.add(name := login.server.removesuffix("-0"))
        return name


@dataclass
class Session:
    pair: Pair
    name: str

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        for each in (self.name, *(self.pair.replicas if self.pair.is_linked else ())):
            self.pair.entries[each].add(id)
        return OperationResult(id, Outcome.OK)

    def inventory(self) -> Mapping[str, bool]:
        return dict.fromkeys(self.pair.entries[self.name], True)

    def clear(self) -> None:
        self.pair.entries[self.name].clear()

    def close(self) -> None:
        """There is no connection."""


@pytest.fixture
def pair(monkeypatch: pytest.MonkeyPatch) -> Pair:
    found = Pair()

    def open_session(login: Login, _name: str) -> Any:
        return Session(found, found.at(login))

    access = LedgerAccess(
        open_session,
        lambda _: False,
        lambda login: found.at(login) in found.replicas,
        ask_monitor=lambda _login, _monitor: MonitorState(30.0, 20.0, found.obstacle),
        persistence=ledger.LEDGER.persistence,
    )
    monkeypatch.setattr(ledger, "LEDGER", access)
    return found


def tried(sample: Sample, *, spared: bool = False) -> Deployed:
    objects = [*redis(), *sentinels()]
    for each in (each for each in objects if spared and each["metadata"]["name"] == "copy"):
        each["metadata"]["labels"] = {LABEL: NEVER}
    platform = sample.run(*objects)
    assert try_ledger(platform, platform.recorder, platform.inventory.servers[0])
    return platform


def test_the_primary_is_follleftovers_into_a_second_workload(pair: Pair) -> None:
    platform = tried(Sample())
    main = platform.inventory.servers[0]
    assert [each.pod for each in backends_of(platform, main)] == ["main-0"]
    pair.replicas = {"main"}
    assert [each.pod for each in backends_of(platform, main)] == ["copy-0"]
    pair.replicas = set()  # the old one comes back as a primary
    assert [each.pod for each in backends_of(platform, main)] == ["copy-0"]


@pytest.mark.parametrize(("shared", "logins"), [(True, {"main"}), (False, {"main", "copy"})])
def test_a_server_that_is_spared_in_your_cluster_sees_no_login(pair: Pair, shared: bool, logins: set[str]) -> None:
    platform = tried(Sample(shared=shared), spared=True)
    open_ledger(platform, platform.inventory.servers[0], "drill").write("one")
    platform.replication.roles(platform.inventory.servers[0])
    assert pair.logins == logins


@pytest.mark.parametrize(
    ("obstacle", "promoted_s", "successor", "waited_s"),
    [("", 70, "copy-0", 70), ("NOQUORUM", 999, "", 40), ("", 999, "", 90)],
)
def test_the_primary_stays_away_until_the_outcome_is_known(
    pair: Pair, obstacle: str, promoted_s: float, successor: str, waited_s: float
) -> None:
    sample = Sample(shared=False)
    platform, pair.obstacle = tried(sample), obstacle
    sample.time.at_s = 0.0
    sample.time.then = lambda: pair.replicas.clear() if sample.time.at_s >= promoted_s else None
    takeover = Takeover(platform, clusters_of(platform.inventory)[0], "main-0", lambda: None)

    assert takeover.wait(platform.recorder, takeover.watchers, ["copy-0"]) == successor
    (recorded,) = only(platform.recorder.history, ops.FAILOVER)
    assert (recorded.detail["waited_s"], recorded.detail["message"]) == (waited_s, obstacle)


def test_two_primaries_are_a_split_and_a_primary_with_its_replica_is_none(pair: Pair) -> None:
    platform = tried(Sample(shared=False))
    assert Rejoining(platform, platform.inventory.servers[0], lambda: None).wait(5.0) is None
    pair.replicas = set()
    split = Rejoining(platform, platform.inventory.servers[0], lambda: None).wait(5.0)
    assert split is not None
    assert split.how == "main-0 and copy-0 are primaries, and what is written does not reach copy-0"


@pytest.mark.parametrize(("deadline_s", "may_be_slow"), [(30.0, True), (120.0, False)])
def test_a_replica_that_answers_promptly_and_gets_nothing_is_not_just_slow(
    pair: Pair, deadline_s: float, may_be_slow: bool
) -> None:
    platform, pair.is_linked = tried(Sample(shared=False)), False
    split = Rejoining(platform, platform.inventory.servers[0], lambda: None).wait(deadline_s)
    assert split is not None
    assert split.may_be_slow is may_be_slow


@pytest.mark.parametrize(
    ("policy", "log", "is_deadlock"),
    [
        ("OrderedReady", b"Error while waiting for Mnesia tables: timeout", True),
        ("OrderedReady", b"Waiting for Mnesia tables for 30000 ms, 9 retries left", False),
        ("Parallel", b"Error while waiting for Mnesia tables: timeout", False),
    ],
)
def test_a_deadlock_takes_a_wait_in_vain_for_pods_that_cannot_come(policy: str, log: bytes, is_deadlock: bool) -> None:
    sample = Sample(shared=False, answer=lambda *_: log)
    platform = sample.run(*broker(policy=policy))
    del sample.store(STATEFUL_SETS).objects()[0]["spec"]["serviceName"]
    for name in ("broker-1", "broker-2"):
        sample.store(PODS).update("DELETED", sample.pod(name))
    sample.put(PODS, sample.pod("broker-0") | {"status": {}})
    assert _Start(platform, platform.workloads[0]).is_decided() is is_deadlock


def test_the_drills_suit_only_what_they_can_tell_something_about() -> None:
    other = stateful_set("shop", "stand-in", 3, 80, "Parallel", image="shop/app:1")
    platform = Sample(shared=False).run(*redis(), *sentinels(), *redis("unwatched"), *broker(), *other)
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), (), None)

    def suited(drill: Any) -> set[str]:
        return {f"{each.namespace}/{each.name}" for each in platform.workloads if drill.suits(survey, each)}

    assert suited(partition.DRILL) == {"shop/main", "shop/broker"}
    assert suited(full_stop.DRILL) == {"shop/sentinel", "shop/broker"}
