"""On a cluster, a scenario begins when the pods that it needs are Ready."""

from __future__ import annotations

import math
from dataclasses import dataclass
from types import SimpleNamespace

from sim.documented.run.needed_servers import NeededServers

_PLAN = SimpleNamespace(
    servers=[
        SimpleNamespace(name=kind, kind=kind, app=kind, after=after)
        for kind, after in (("mysql", ()), ("redis", ()), ("service", ("mysql",)))
    ]
)


@dataclass
class _Cluster:
    """Also the clock. Its database is Ready from ``ready_at_s`` on."""

    ready_at_s: float
    time_s: float = 0.0
    followed_s: float = 0.0

    def now_s(self) -> float:
        return self.time_s

    def sleep_s(self, seconds: float) -> None:
        self.time_s += seconds

    def follow_pods(self) -> None:
        self.followed_s = self.time_s

    def unready_servers(self) -> frozenset[str]:
        return frozenset({"mysql"} if self.followed_s < self.ready_at_s else ())

    def waited_s(self, needed: NeededServers, kind: str) -> float:
        began_s = self.time_s
        needed.wait_until_ready(SimpleNamespace(needs=(kind,)), SimpleNamespace(plan=_PLAN, clock=self), self)
        return self.time_s - began_s


def test_only_a_scenario_that_depends_on_the_restarted_server_waits() -> None:
    cluster, needed = _Cluster(ready_at_s=45.0), NeededServers()
    assert [cluster.waited_s(needed, kind) for kind in ("redis", "service", "mysql")] == [0, 45, 0]


def test_a_pod_that_never_gets_ready_is_waited_for_once() -> None:
    cluster, needed = _Cluster(ready_at_s=math.inf), NeededServers()
    assert cluster.waited_s(needed, "mysql") >= 180
    assert cluster.waited_s(needed, "mysql") == 0
