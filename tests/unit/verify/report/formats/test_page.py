"""The page of ``sim verify``: causes and fixes, and pictures that show no more than was measured."""

from __future__ import annotations

import re
from dataclasses import replace
from itertools import combinations

import pytest

from sim.history import Outcome
from sim.report.charts.layers import ROW, laid_out
from sim.result import Replacement
from sim.verdict import Fidelity
from sim.verify.events import operations as ops
from sim.verify.report.causes import causes_of
from sim.verify.report.charts.connection_matrix import connection_matrix
from sim.verify.report.drill_figures import strip_words
from sim.verify.report.fixes import PATCH_FILE, Fix, FixState
from sim.verify.report.formats.page import render_page
from sim.verify.report.measured_figures import MeasuredFigures
from sim.verify.report.model import Report
from sim.verify.report.pictures.connections import ProbedConnection, connections_in
from sim.verify.report.pictures.strip import ACCEPTED, JOURNEY, Strip, Writes
from sim.verify.report.pictures.workloads import short_names
from tests.unit.samples.verifications.verify_live_sample import inventory_of, made, seen, subject
from tests.unit.samples.verifications.verify_page_sample import MARKUP, Shop

SHOP = Shop()
WHOLE = SHOP.whole()


def section(report: Report, name: str) -> str:
    return render_page(report).partition(f'<section id="{name}">')[2].partition("</section>")[0]


def strips(report: Report) -> dict[tuple[str, str], str]:
    drills = MeasuredFigures(report).drills()
    return {(each.name, one.name): ", ".join(text for _, text in one.words) for each in drills for one in each.strips}


def test_causes_come_first_each_with_its_own_fixes() -> None:
    causes = causes_of(WHOLE)
    keys = (causes[0].results[0].key,)
    proved = Fix("Add a PVC", keys, ("db.yaml",), FixState.PROVED, "its data is gone once", "5 lost", "0 lost")
    page = render_page(replace(WHOLE, fixes=(proved,)))
    first, *others = re.findall(r'<article class="card cause.*?</article>', page, re.DOTALL)
    assert len(others) == len(causes) - 1
    assert all(
        each in first
        for each in ("10 of 26", f"- cause: &#34;{causes[0].key}&#34;", "PROVED", "its data is gone once", "0 lost")
    )
    assert not any("Add a PVC" in each for each in others)
    assert page.index(first) < page.index(f'href="{PATCH_FILE}"') < page.index('id="map"')
    assert PATCH_FILE not in render_page(replace(WHOLE, fixes=(replace(proved, state=FixState.WITHDRAWN),)))


def test_the_map_tells_measured_single_points_from_those_that_were_not_drilled() -> None:
    stand_in = Replacement(subject(SHOP.programs[0]), "shop/app:1", "sim's", Fidelity.STAND_IN)
    figures = MeasuredFigures(replace(WHOLE, replacements=(stand_in,)))
    nodes = {figures.name(each.row.subject): each for each in figures.nodes()}
    marks = {name: nodes[name].marks for name in ("db0", "cache", "api0", "api1", "gateway")}
    assert marks == {
        "db0": ("spof", "store"),
        "cache": ("lone", "store"),
        "api0": ("absent",),
        "api1": (),
        "gateway": (),
    }
    assert figures.names(nodes["api0"].row.needs) == "cache, db0"
    assert figures.names(nodes["cache"].needed_by) == "api0, api1"


def test_arrows_run_rightwards_past_no_box_and_a_cycle_shares_a_column() -> None:
    edges = {"in": ["a", "db"], "a": ["b", "db"], "b": ["a"], "db": [], "alone": [], "x": ["y"], "y": []}
    layout = laid_out(edges, 4)
    assert [layout.column[each] for each in ("in", "a", "b", "db")] == [0, 1, 1, 2]
    boxes = [(at, layout.y[at, name]) for name, at in layout.column.items()]
    assert all(abs(one[1] - other[1]) >= ROW for one, other in combinations(boxes, 2) if one[0] == other[0])
    assert all(abs(layout.y[1, "db"] - y) > ROW / 2 for at, y in boxes if at == 1)


def test_a_name_is_as_short_as_it_can_be_without_meaning_two_workloads() -> None:
    subjects = ["Deployment a/web", "Deployment b/web", "Job a/db", "StatefulSet a/db", "Deployment cache"]
    assert list(short_names(subjects).values()) == ["a/web", "b/web", "Job a/db", "StatefulSet a/db", "cache"]


@pytest.mark.parametrize(("strangers", "breaches"), [(True, 3), (False, 0)])
def test_a_connection_that_a_rule_forbids_is_red_although_the_policies_allow_it(strangers: bool, breaches: int) -> None:
    matrix = section(SHOP.report(*SHOP.probes(strangers=strangers)), "connections")
    assert matrix.count('<td class="breach">') == breaches
    assert ('class="breach"' in matrix.partition("<tbody>")[2].partition("</tr>")[0]) is strangers
    assert "as expected" in matrix
    assert "documented" not in matrix


def test_a_closed_connection_that_a_variable_names_is_expected_to_be_open() -> None:
    number = next(at for at, each in enumerate(SHOP.inventory.hosts) if each.host == "db0")
    closed = {"source": subject(SHOP.programs[0]), "reach": "dropped", "allowed": False, "port": 3306}
    history = [seen(ops.PROBE, each, part=ops.ISOLATED, **closed) for each in SHOP.databases]
    history.append(seen(ops.HOST_NAME, SHOP.programs[0], part=ops.ISOLATED, number=number, reach="dropped"))
    found = connections_in([SHOP.probes()[0], *history], SHOP.inventory, ())
    assert [(each.expected_open, each.is_open) for each in found] == [(True, False), (False, False)]


def test_probes_prove_nothing_where_the_cluster_ignores_a_policy() -> None:
    inventory = inventory_of(*SHOP.databases, made("CiliumNetworkPolicy", "walls", "cilium.io/v2"))
    found = connections_in(SHOP.probes(), inventory, ())
    assert {each.is_open for each in found if "db0" in each.target} == {None}


def test_a_large_matrix_merges_equal_workloads_and_keeps_the_odd_one() -> None:
    names = [f"w{n:02}" for n in range(40)]
    pairs = [(a, b) for a in names for b in names if a != b]
    matrix = connection_matrix(
        [ProbedConnection(*each, 80, each != ("w07", "w09"), is_open=True, why="") for each in pairs], {}
    )
    assert (list(matrix.rows), list(matrix.columns)) == (["w00 +38"], ["w00 +38"])
    assert matrix.picture.count('<td class="breach">') == 1
    assert "w07 → w09" in matrix.picture
    assert "1 open that should be closed, 1,559 open as expected" in matrix.caption


def test_a_timeline_has_the_fault_failures_restarts_lost_writes_and_the_recovery() -> None:
    assert WHOLE.measured is not None
    database, client = (each.strips[0] for each in WHOLE.measured.timelines)
    assert database.writes is not None
    assert (database.fault_s, database.writes.lost_s) == ((5, 12), (0.5, 1.5, 2.5, 3.5, 4.5))
    assert (client.failed, client.restarts_s, client.recovered_s) == (7, (9,), 12.5)
    assert strips(WHOLE)["outage", "api0"] == "7 of 20 requests failed, 1 restart"
    drawn = section(WHOLE, "drills").partition('<ul class="strips">')[2]
    assert all(f'class="{each}"' in drawn for each in ("fault-band", "op failed", "restart", "lost", "recovered"))


@pytest.mark.parametrize(
    ("loses", "read", "said"),
    [(True, True, ["5 of 13 test writes lost"]), (False, True, ["none of 13 test writes lost"]), (True, False, [])],
)
def test_lost_writes_are_counted_only_where_the_data_was_read(loses: bool, read: bool, said: list[str]) -> None:
    words = strips(SHOP.report(*SHOP.deletion(loses=loses, read=read)))["pod deleted", "db0"]
    assert [each for each in words.split(", ") if "lost" in each] == said


def test_what_happened_while_a_drill_prepared_its_fault_is_not_counted() -> None:
    late = [replace(each, t_s=10) if each.detail.get("phase") == "inject" else each for each in SHOP.outage()]
    assert strips(SHOP.report(*late))["outage", "api0"] == "2 of 15 requests failed"


def test_the_blast_radius_tells_failing_clients_from_answering_and_unasked_ones() -> None:
    def clients(report: Report) -> list[str]:
        return re.findall(r'<li class="(\w+)">', section(report, "blast"))

    assert clients(WHOLE) == ["fail", "pass"]
    assert "Not checked: db0, db1." in section(WHOLE, "blast")
    assert clients(SHOP.report(*SHOP.outage(requests=False))) == ["beyond", "beyond"]


def test_without_evidence_no_picture_is_drawn() -> None:
    report = SHOP.report(*SHOP.probes(canary="connected"), *SHOP.outage()[:-1])
    for name in ("connections", "drills", "blast"):
        assert "Not checked" in section(report, name)
        assert not re.search("<svg|<table", section(report, name))
        assert not section(replace(report, steps=()), name)


def test_names_stay_text_in_every_picture() -> None:
    report = Shop(suffix=MARKUP).whole()
    keys = (causes_of(report)[0].results[0].key,)
    report = replace(report, fixes=(Fix(MARKUP, keys, (MARKUP,), FixState.PROVED, MARKUP, MARKUP, MARKUP, MARKUP),))
    assert not re.search("<img|<b id", render_page(report))
    assert all("&lt;img" in section(report, each) for each in ("wrong", "map", "connections", "drills", "blast"))


@pytest.mark.parametrize(
    ("writes", "words"),
    [
        (Writes(9, (1.0,)), [("", "9 acknowledged"), ("harm", "1 lost")]),
        (Writes(9, (1.0,), excuse=ACCEPTED), [("", "9 acknowledged"), ("", "1 lost (accepted)")]),
        (Writes(9, (), repeated_s=(1.0,)), [("", "9 acknowledged"), ("harm", "1 repeated")]),
        (
            Writes(9, (), repeated_s=(1.0,), allows_repeats=True),
            [("", "9 acknowledged"), ("", "1 repeated (allowed)"), ("quiet", "none lost")],
        ),
        (None, [("quiet", "0 of 1 write failed"), ("quiet", "none counted")]),
    ],
)
def test_a_journeys_writes_are_red_only_where_they_are_a_failure(writes, words) -> None:
    strip = Strip("Journey order", (0.0, 2.0), JOURNEY, ((1.0, Outcome.OK),), writes)
    assert strip_words(strip, is_failing=False) == words
