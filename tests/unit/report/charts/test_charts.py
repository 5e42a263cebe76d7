"""The report's charts: operations over time, latency, startup and the platform diagram."""

from __future__ import annotations

import random
from dataclasses import replace
from xml.etree import ElementTree as ET

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.checks.statistics.percentiles import percentile
from sim.documented.report.charts import latency
from sim.documented.report.charts.platform_diagram import platform_diagram
from sim.documented.report.charts.scenario_charts import charts
from sim.documented.report.charts.startup import startup_timeline
from sim.history import Observation, Outcome
from sim.report.charts import operations
from sim.report.charts.operations_timeline import operations_timeline, time_slices
from sim.report.charts.svg import round_step, ticks
from sim.stacks.server_rows import StartupSpan
from tests.unit.samples.report_sample import sample_observations, sample_record, sample_topology

_TITLE = "{http://www.w3.org/2000/svg}title"
_GROUP = "{http://www.w3.org/2000/svg}g"


def _login(user: str, server: str, code: str, *, owner: bool = False) -> Observation:
    return Observation(1.0, "i/d", user, "login", server, Outcome.OK, {"user": user, "owner": owner, "code": code})


def _publish(t_s: float, outcome: Outcome = Outcome.OK, **detail: float) -> Observation:
    return Observation(t_s, "f/b", "p", "publish", "q", outcome, detail)


def _event(t_s: float, op: str, **detail: str) -> Observation:
    return Observation(t_s, "f/b", "rig", op, "broker-0", Outcome.OK, detail)


def _svg(picture: str) -> ET.Element:
    return ET.fromstring(picture)  # noqa: S314 - our own drawing


def test_longest_gap_ignores_a_longer_pause_before_the_fault() -> None:
    """Only what follows the fault is recovery time."""
    seen = operations.operations(
        [
            *(_publish(t) for t in (0.0, 5.0, 5.1, 5.2, 7.7, 7.8)),
            _event(5.15, "fault", name="kill", phase="inject"),
            _publish(6.0, Outcome.INDETERMINATE),
            _event(9.0, "fault", name="kill", phase="heal"),
        ]
    )
    assert seen is not None
    assert seen.longest_gap == pytest.approx((5.2, 7.7))
    assert "longest gap between confirmations 2.50 s" in operations.summary(seen)


@pytest.mark.parametrize("gap_s", [(2.0, 3.0), (8.0, 10.0), (0.6, 10.0), (4.0, 9.9)], ids=str)
def test_label_of_the_longest_gap_stays_within_the_chart(gap_s: tuple[float, float]) -> None:
    """The gaps are short or long, early or late. The chart's area reaches from x = 50 to x = 900."""
    seen = operations.operations(
        [
            *(_publish(t) for t in (0.0, 0.1, gap_s[0], gap_s[1], 10.0)),
            _event(gap_s[0] + 0.01, "fault", name="kill", phase="inject"),
            _event(gap_s[1], "fault", name="kill", phase="heal"),
        ]
    )
    assert seen is not None
    picture = _svg(operations_timeline(seen))
    (label,) = [e for e in picture.iter() if "without a confirmation" in (e.text or "")]
    x, width = float(label.attrib["x"]), 160.0
    left = x - {"end": width, "middle": width / 2}.get(label.attrib.get("text-anchor", ""), 0.0)
    assert left >= 50
    assert left + width <= 900


def test_without_a_fault_there_is_no_longest_gap() -> None:
    """There is nothing to recover from."""
    seen = operations.operations([_publish(0.0), _publish(9.0)])
    assert seen is not None
    assert seen.longest_gap is None


def test_fault_that_was_never_healed_lasts_to_the_end_and_is_labelled() -> None:
    seen = operations.operations([_publish(0.0), _event(1.0, "fault", name="cut", phase="inject"), _publish(4.0)])
    assert seen is not None
    assert [(b.from_s, b.to_s, b.healed) for b in seen.bands] == [(1.0, 4.0, False)]
    assert "cut (never healed)" in operations_timeline(seen)


def test_bars_over_time_add_up_to_all_operations() -> None:
    rng = random.Random(5)  # noqa: S311 - a sample, not a key
    observations = [_publish(rng.random() * 13.37, rng.choice(list(Outcome))) for _ in range(3000)]
    seen = operations.operations(observations)
    assert seen is not None
    slices = time_slices(seen)
    assert sum(sum(stack.values()) for _, _, stack in slices) == 3000
    assert [s[1] for s in slices[:-1]] == [s[0] for s in slices[1:]]
    assert slices[-1][1] >= seen.end_s


def test_slowest_latency_is_labelled_where_latencies_are_known() -> None:
    observations = [_publish(i / 10, latency_s=0.9 if i == 50 else 0.01) for i in range(100)]
    seen = operations.operations(observations)
    assert seen is not None
    assert "slowest 900 ms" in operations_timeline(seen)
    assert "slowest" not in operations_timeline(replace(seen, latencies=()))


def test_eleven_faults_are_numbered_in_the_chart_and_named_in_the_summary() -> None:
    """Their names would overlap in the chart."""
    faults = [
        _event(t + offset, "fault", name=f"kill {t}", phase=phase)
        for t in range(1, 12)
        for offset, phase in ((0.0, "inject"), (0.5, "heal"))
    ]
    seen = operations.operations([*(_publish(t / 2) for t in range(26)), *faults])
    assert seen is not None
    picture = operations_timeline(seen)
    assert "▲ 11" in picture
    assert "▲ kill" not in picture
    assert picture.count("restart-mark") == 11
    assert "11 kill 11 of broker-0 at 11.0 s" in operations.summary(seen)


def test_same_fault_on_several_servers_at_once_is_one_band() -> None:
    """The same fault nearly two seconds later gets a band of its own."""
    faults = [
        replace(_event(at_s, "fault", name=name, phase=phase), target=target)
        for name, target, *times in (
            ("zone loss", "redis", 1.0, 5.0),
            ("zone loss", "broker-1", 1.2, 6.0),
            ("kill", "redis", 1.3, 5.0),
            ("zone loss", "broker-0", 3.0, 5.0),
        )
        for at_s, phase in zip(times, ("inject", "heal"), strict=True)
    ]
    found = operations.bands(sorted(faults, key=lambda o: o.t_s), 9.0)
    assert [(b.name, b.target, b.from_s, b.to_s, b.healed) for b in found] == [
        ("zone loss", "2 servers", 1.0, 6.0, True),
        ("kill", "redis", 1.3, 5.0, True),
        ("zone loss", "broker-0", 3.0, 5.0, True),
    ]


def test_each_leader_is_marked_once_with_its_term() -> None:
    """A term may become known only at a leader's second sample."""
    samples = [("a", ""), ("a", "1"), ("b", ""), ("b", "2")]
    marks = [
        _event(t, "leader", leader=leader, **({"term": term} if term else {}))
        for t, (leader, term) in enumerate(samples, 1)
    ]
    seen = operations.operations([_publish(0.0), _publish(9.0), *marks])
    assert seen is not None
    assert seen.leaders == ((1.0, "a (term 1)"), (3.0, "b (term 2)"))


def test_each_kind_of_operation_has_its_own_timeline_with_the_faults() -> None:
    faults = [_event(1.0, "fault", name="kill", phase="inject"), _event(2.0, "fault", name="kill", phase="heal")]
    kinds = [replace(_publish(t / 2), op=op) for op in ("publish", "row", "checkout") for t in range(8)]
    drawn = charts([*kinds, *faults])
    assert [c.title for c in drawn] == ["Messages over time", "Rows over time", "Checkouts over time"]
    assert all("fault-band" in c.picture for c in drawn)


def test_timeline_of_a_single_operation_can_be_drawn() -> None:
    seen = operations.operations([_publish(4.0)])
    assert seen is not None
    _svg(operations_timeline(seen))


def test_latency_counts_from_the_intended_send_time() -> None:
    """Otherwise a stall before sending would not show (coordinated omission)."""
    seen = latency.latencies([_publish(10 + i, latency_s=0.001, intended_s=9.0 + i) for i in range(50)])
    assert seen is not None
    assert percentile(seen.reported_s, 0.99) == pytest.approx(1.0)
    assert "from when each was due" in latency.summary(seen)


def test_latency_counts_from_sending_if_some_lack_an_intended_time() -> None:
    seen = latency.latencies([_publish(1.0, latency_s=0.5), _publish(2.0, latency_s=0.1, intended_s=0.0)])
    assert seen is not None
    assert seen.reported_s == (0.1, 0.5)
    assert "sent" in latency.summary(seen)


def test_failed_operations_have_no_latency() -> None:
    """A quick failure would improve the percentiles."""
    assert latency.latencies([_publish(1.0, Outcome.FAILED, latency_s=0.001)]) is None


@given(st.floats(1e-6, 1e9), st.integers(2, 120))
def test_axis_ticks_start_at_zero_and_reach_the_top(top: float, steps: int) -> None:
    assert round_step(top, steps) * steps >= top * (1 - 1e-6)
    values = ticks(top, steps)
    assert values[0] == 0
    assert values[-1] >= top * (1 - 1e-6)
    assert len(values) <= steps + 2


def test_startup_chart_distinguishes_not_ready_from_not_started() -> None:
    picture = startup_timeline(
        [StartupSpan("a", 0.0, 1.0, 2.0), StartupSpan("b", 0.1, 1.0, None), StartupSpan("c", 0.2, None, None)]
    )
    assert "not ready" in picture
    assert "not started" in picture
    assert "1 of 3 servers ready" in str(_svg(picture).get("aria-label"))


def test_startup_chart_without_servers_can_be_drawn() -> None:
    _svg(startup_timeline([]))


def test_platform_diagram_shows_servers_databases_and_unsimulated_components() -> None:
    topology = sample_topology()
    record = sample_record(topology)
    root = _svg(platform_diagram(topology, record))
    titles = [str(t.text) for t in root.iter(_TITLE)]
    for server in record.servers:
        assert sum(t.startswith(f"{server.name}: ") for t in titles) == 1, server.name
    for database in topology.databases.values():
        assert any(t.startswith(f"{database.deployment}: ") for t in titles)
    for component in topology.not_simulated:
        assert any(component.reason in t for t in titles)
    classes = [str(e.get("class")) for e in root.iter()]
    assert classes.count("edge database") == len(topology.databases)
    assert classes.count("edge bucket") == len([s for s in topology.services.values() if s.bucket])
    assert classes.count("edge cache") == len([s for s in topology.services.values() if s.cache_use])


def test_platform_diagram_without_servers_shows_databases_as_not_run() -> None:
    topology = sample_topology()
    record = sample_record(topology)
    bare = type(record)(**{**{f: getattr(record, f) for f in record.__slots__}, "servers": ()})
    picture = platform_diagram(topology, bare)
    _svg(picture)
    assert picture.count("not part of this run") >= len(topology.databases)


def test_platform_diagram_keeps_the_absent_broker_beside_a_cluster_in_its_namespace() -> None:
    topology = sample_topology()
    record = sample_record(topology)
    node = replace(record.servers[0], name="node-0", kind="object-store-cluster", namespace=topology.broker.namespace)
    titles = [str(t.text) for t in _svg(platform_diagram(topology, replace(record, servers=(node,)))).iter(_TITLE)]
    assert {topology.broker.name, "node-0"} <= {title.partition(":")[0] for title in titles}


def test_platform_diagram_draws_a_deployment_as_down_if_one_replica_is() -> None:
    """A deployment is one box, whose tooltip lists every replica."""
    topology = sample_topology()
    record = sample_record(topology)
    pods = tuple(
        replace(record.servers[0], name=f"{app}-{n}", app=app, kind=kind, state=state)
        for app, kind in (("orders-service", "service"), ("auth-service", "service"), ("api-gateway", "gateway"))
        for n, state in enumerate(("ready", "exited" if app == "orders-service" else "ready"))
    )
    root = _svg(platform_diagram(topology, replace(record, servers=(*record.servers, *pods))))
    titles = [str(t.text) for t in root.iter(_TITLE)]
    for app in ("orders-service", "auth-service", "api-gateway"):
        (title,) = (t for t in titles if t.startswith(f"{app}-0: "))
        assert f" · {app}-1: " in title
    boxes = {str(g[0].text).partition(":")[0]: g[1].get("class") for g in root.iter(_GROUP) if g[0].tag == _TITLE}
    assert boxes["orders-service-0"] == "box down"
    assert boxes["auth-service-0"] == boxes["api-gateway-0"] == "box up"


def test_platform_diagram_names_both_ends_of_every_connection() -> None:
    """The page's filter finds connections by them, also where nothing ran."""
    topology = sample_topology()
    root = _svg(platform_diagram(topology, replace(sample_record(topology), servers=())))
    links = [(str(g[0].get("class")), str(g.get("data-ends")).split()) for g in root.iter(_GROUP) if g.get("data-ends")]
    store, broker, prometheus = topology.object_store.name, topology.broker.name, topology.monitoring.prometheus.name
    assert {kind for kind, _ in links} == {
        f"edge {kind}" for kind in ("database", "broker", "cache", "bucket", "metrics")
    }
    assert [ends for kind, ends in links if kind == "edge metrics"] == [
        [prometheus],
        [prometheus, broker],
        [prometheus, store],
    ]
    assert ("edge database", ["orders-service", "orders-service-mysql"]) in links


def test_charts_are_chosen_by_the_kinds_of_observation() -> None:
    by_scenario: dict[str, list[Observation]] = {}
    for observation in sample_observations(sample_topology()):
        by_scenario.setdefault(observation.scenario, []).append(observation)
    titles = {name: [c.title for c in charts(members)] for name, members in by_scenario.items()}
    assert titles["isolation/databases"] == ["Access, documented and observed"]
    assert titles["failover/broker-leader"] == ["Messages over time", "Latency by percentile"]
    assert charts([_event(1.0, "variables")]) == ()
    assert charts([]) == ()


def test_single_observation_has_no_chart() -> None:
    """It may sum up many messages, which a chart would show as one bar over the full width."""
    assert charts([_publish(4.0)]) == ()
