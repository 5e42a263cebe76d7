"""``sim drill``: the live view, the runbook, and errors for bad input."""

from __future__ import annotations

import io
import re
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner
from rich.console import Console
from sim.scenarios.failover.durations import DURATIONS_S

from sim.cli.runs.drill import drill
from sim.cli.runs.drill_view import DrillState, LiveView, PlainView
from sim.documented.record import Record, ScenarioResult, read_record
from sim.documented.report.runbook import runbook
from sim.documented.report.summary import rerun_command
from sim.errors import BadInput
from sim.history import Observation, Outcome, read_history
from sim.report.runbook_files import as_html, as_markdown
from sim.report.runbook_sections import RunbookSection
from sim.scenarios import SCENARIOS
from sim.stacks.saved import state
from sim.stacks.server_rows import ServerRow
from sim.verdict import Fidelity, Status
from tests.unit.samples.histories.drill_histories import HEALED_S, KILLED_S, LEADER, OTHER, failover, seen, topology
from tests.unit.samples.program import Program
from tests.unit.samples.report_sample import sample_record


def _shown_lines(observations: list[Observation]) -> list[str]:
    lines: list[str] = []
    view = PlainView(lines.append)
    for o in observations:
        view.see(o)
    view.close()
    return lines


def test_new_leader_during_a_partition_is_taken_from_the_logs_and_shown_once() -> None:
    """The isolated observer gets no answer, and afterwards briefly reports the former leader again."""
    state = DrillState()
    history = [
        seen(1.0, "leader", leader="a", term=1),
        seen(5.0, "leader", outcome=Outcome.INDETERMINATE, message="no answer"),
        seen(0.5, "election", leader="a", term=1),
        seen(4.5, "election", leader="b", term=2),
        seen(9.0, "leader", leader="a"),
        seen(9.2, "leader", leader="b", term=2),
    ]
    assert [line for o in history for _, line in state.see(o)] == ["a leads", "b leads, previous leader a"]


def test_plain_view_shows_faults_leader_changes_and_outages() -> None:
    history = sorted(
        [*failover(), seen(KILLED_S + 0.52, "leader", outcome=Outcome.INDETERMINATE, message="asked")],
        key=lambda o: o.t_s,
    )
    lines = _shown_lines(history)
    words = [line.split(" s  ", 1)[1] for line in lines]
    assert next(w for w in words if w.startswith("FAULT ON")).endswith("container exited")
    assert any(w.startswith("FAULT OFF") and f"after {HEALED_S - KILLED_S:.1f} s" in w for w in words)
    assert f"{OTHER} leads, previous leader {LEADER}" in words
    assert sum(w.startswith("UNAVAILABLE") for w in words) <= 1
    assert all(len(line) < 200 for line in lines)


def test_outage_lasts_until_the_first_successful_operation() -> None:
    """It begins after half a second without a success during a fault."""
    state = DrillState()
    state.see(seen(1.0, "publish", id="a"))
    state.see(seen(1.1, "fault", LEADER, name="kill -9", phase="inject", evidence="gone"))
    lines_shown = state.see(seen(3.0, "leader", outcome=Outcome.INDETERMINATE))
    assert lines_shown == [(0.0, "UNAVAILABLE for 2.00 s so far")]
    assert state.gap_s == 2.0
    assert state.see(seen(4.0, "publish", id="b")) == [(3.0, "RECOVERED after 3.00 s")]
    assert state.longest_gap_s == 3.0


def test_fault_without_effect_or_healing_is_shown_as_such() -> None:
    state = DrillState()
    failed = Outcome.FAILED
    assert state.see(seen(1.0, "fault", "q", failed, name="pause", phase="inject", evidence="running"))[0][
        1
    ].startswith("NO EFFECT")
    state.see(seen(2.0, "fault", "q", name="kill -9", phase="inject", evidence="exited"))
    assert state.see(seen(3.0, "fault", "q", failed, name="kill -9", phase="heal", evidence="exited"))[0][1].startswith(
        "NOT HEALED"
    )


@pytest.mark.parametrize("columns", [40, 80, 200])
def test_live_view_fits_any_terminal_width(columns: int) -> None:
    target = Console(file=io.StringIO(), width=columns, height=40, force_terminal=False)
    view = LiveView(target)
    for o in failover():
        view.state.see(o)
    view.state.see(seen(30.0, "fault", "x" * 300, name="kill -9", phase="inject", evidence="y" * 500))
    target.print(view)
    file = target.file
    assert isinstance(file, io.StringIO)
    assert max(map(len, file.getvalue().splitlines())) <= columns
    assert "longest" in file.getvalue() or columns == 40


def _record(*results: ScenarioResult) -> Record:
    return replace(sample_record(topology()), scenarios=results)


def _result() -> ScenarioResult:
    return ScenarioResult(
        name="failover/broker-leader",
        claim="A <claim>.",
        section="6",
        verdict=Status.PASS,
        fidelity=Fidelity.SAME_SOFTWARE,
        reason="kept",
        numbers={"lost": 0.0, "rto_ms": 480.0, "availability_percent": 91.0},
        evidence=("one", "two"),
        source="somewhere",
    )


def test_runbook_describes_fault_impact_recovery_and_commands() -> None:
    """It is made from a record and a history alone."""
    result = _result()
    sections = runbook(_record(result), result, failover(), topology())
    text = as_markdown("Runbook: x", sections)
    for words in (
        "kill -9 was injected into",
        f"{OTHER} became leader, replacing {LEADER}",
        "nothing was confirmed for",
        "RTO observed",
        "Confirmed and lost: 0.",
        "kubectl -n e-commerce-messaging get pods",
        "Kubernetes restarts or replaces the pod",
    ):
        assert words in text, words
    page = as_html("Runbook: x", sections)
    assert "A &lt;claim&gt;." in page
    assert "<claim>" not in page
    assert page.count("<h2>") == len(sections) == 6


@pytest.mark.parametrize(
    ("text", "written"),
    [
        ("<img src=x>", r"\<img src=x\>"),
        ("[here](https://example.com)", r"\[here\](https:&#8203;//example.com)"),
        ("www.example.com", "www&#8203;.example.com"),
        ("ask @team\n# Done", r"ask @&#8203;team \# Done"),
        ("1.5 s: shop/db-0 became leader (twice).", "1.5 s: shop/db-0 became leader (twice)."),
    ],
)
def test_runbook_keeps_text_as_text_and_commands_as_they_are(text: str, written: str) -> None:
    page = as_markdown(text, [RunbookSection("Evidence", (text,), ("kubectl get pods -l 'a!=b'",))])
    assert page == f"# {written}\n\n## Evidence\n\n- {written}\n\n```sh\nkubectl get pods -l 'a!=b'\n```\n"


def test_runbook_of_a_killed_cache_has_its_commands_and_nothing_about_the_broker() -> None:
    result = _result()
    cache = ServerRow("redis", "redis", "shop", "redis", "ready", "192.0.2.3", {}, Fidelity.DOCUMENTED, "8")
    history = [seen(1.0, "fault", "redis", name="kill -9", phase="inject", evidence="container exited")]
    sections = runbook(replace(_record(result), servers=(cache,)), result, history, topology())
    (advice,) = [section for section in sections if section.title == "What to do in production"]
    assert advice.commands == ("kubectl -n shop get pods -o wide", "kubectl -n shop logs deployment/redis --previous")
    action, alert, healthy = advice.lines
    assert "Kubernetes restarts or replaces the pod" in action
    assert (alert, healthy[:8]) == ("The alert DependencyFailure fires once redis has been down for 120 s.", "Healthy:")


@pytest.mark.parametrize(("struck", "asked"), [(0, 1), (2, 0)])
def test_runbook_asks_a_node_that_has_survived_in_productions_namespaces(struck: int, asked: int) -> None:
    result, node = _result(), f"rabbitmq-cluster-server-{struck}"
    database = ServerRow("db", "mysql", "e-commerce-dev", "db", "ready", "192.0.2.3", {}, Fidelity.DOCUMENTED, "5")
    servers = database, replace(database, name=node, kind="rabbitmq", namespace="e-commerce-messaging")
    history = [seen(1.0, "fault", f"db,{node}", name="kill -9", phase="inject", evidence="container exited")]
    text = as_markdown("x", runbook(replace(_record(result), servers=servers), result, history, topology()))
    assert set(re.findall(r"exec (\S+)", text)) == {f"rabbitmq-cluster-server-{asked}"}
    assert set(re.findall(r"kubectl -n (\S+)", text)) == {"e-commerce-prod", "e-commerce-messaging"}


def test_runbook_of_an_empty_history_says_that_nothing_was_observed() -> None:
    result = _result()
    text = as_markdown("x", runbook(_record(result), result, (), topology()))
    assert "Nothing was observed." in text


@pytest.mark.parametrize(
    ("arguments", "expected_message"),
    [
        (("broker-leadr",), "broker-leader"),
        (("broker-*",), "drills"),
        (("broker-leader", "--stack", "somewhere"), "No stack 'somewhere'"),
        (("broker-leader", "--on", "somewhere"), "No stack 'somewhere'"),
        (("kill", "rabbitmq", "--stack", "somewhere"), "No stack 'somewhere'"),
        (("kill",), "Which server"),
        (("kill", "rabbit-mq"), "rabbitmq"),
        (("mysql-commits", "redis"), "one server of the kind mysql"),
        (("mysql-commits", "mysql"), "one server of the kind mysql"),
        (("broker-leader", "rabbitmq"), "sim drill kill SERVER"),
        (("broker-leader", "--for", "30s"), "has its own length"),
        (("kill", "redis", "--for", "11m"), "1s to 10m"),
        (("--exercise", "lost-quorum", "redis"), "draws its server"),
        (("--exercise", "--on", "kubernetes"), "whose data sim can give back"),
        (("broker-leader", "--stack", ""), "--stack is empty"),
        (("broker-leader", "--stack", "somewhere", "--runtime", "fake"), "--runtime fake"),
    ],
)
def test_bad_input_exits_with_2_and_one_message(
    sim: Program, arguments: tuple[str, ...], expected_message: str, tmp_path: Path
) -> None:
    done = sim("drill", *arguments, "--report", str(tmp_path))
    assert (done.returncode, "Traceback" in done.stderr) == (2, False), done.stderr
    assert expected_message in done.stderr


@pytest.mark.parametrize(
    ("arguments", "struck"),
    [
        (("mysql-commits", "orders"), "orders-service-mysql"),
        (("kill", "rabbitmq"), "rabbitmq-cluster-server-0"),
        (("hang", "redis"), "redis"),
    ],
)
def test_a_drill_strikes_the_chosen_server_for_the_chosen_time(sim: Program, arguments, struck, tmp_path) -> None:
    done = sim("drill", *arguments, "--for", "70s", "--seed", "1", "--runtime", "fake", "--report", str(tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr
    history = read_history(tmp_path / "latest/history.jsonl")
    injected, healed = (o for o in history if o.op == "fault" and o.target == struck)
    # The time counts from the fault's effect, which comes later on a busy machine.
    effect_s = injected.t_s + injected.detail["effect_after_s"]
    assert healed.t_s - effect_s == pytest.approx(70, abs=2)
    assert sim("judge", str(tmp_path / "latest")).returncode == 0
    record = read_record(tmp_path / "latest/record.json")
    assert rerun_command(record, record.scenarios[0]) == f"sim drill {' '.join(arguments)} --for 70s --seed 1"


@pytest.mark.parametrize("option", ["--stack", "--on"])
def test_a_running_stack_gets_no_fault_without_consent(option: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state, "remembered", lambda: ("dev",))
    with pytest.raises(BadInput, match=r"(?s)on stack dev.*--yes"):
        CliRunner().invoke(drill, ["broker-leader", option, "dev"], catch_exceptions=False)


def test_list_names_every_drill_once_within_80_columns() -> None:
    """Claims that are too long are cut between two words."""
    lines = CliRunner().invoke(drill, [], env={"COLUMNS": "80"}).output.splitlines()
    assert max(map(len, lines)) <= 80
    listed = [line.split()[0] for line in lines if line.startswith("  ")]
    assert sorted(listed) == sorted(n.partition("/")[2] for n, s in SCENARIOS.items() if s.group == "failover")
    assert listed[:3] == ["broker-leader", "mysql-commits", "shop-gateway"]
    words = {word for s in SCENARIOS.values() for word in s.claim.split()}
    claims = [re.sub(r"^  \S+ +(\d+ (s|min) )?", "", line) for line in lines if line.startswith("  ")]
    assert all(set(claim.split()) <= {*words, "…"} for claim in claims)


def test_list_shows_about_how_long_every_drill_takes(tmp_path: Path) -> None:
    """Also where no drill has been run yet."""
    expected_s = {name: s.expected_duration_s for name, s in SCENARIOS.items() if s.group == "failover"}
    assert expected_s == DURATIONS_S, "give each drill a row in scenarios/failover/durations.py"
    lines = CliRunner().invoke(drill, ["--report", str(tmp_path)]).output.splitlines()
    assert lines[0].endswith(" about")
    assert sum(bool(re.match(r"  \S+ +[1-9]\d* (s|min)  ", line)) for line in lines) == len(expected_s)


def test_list_shows_how_long_a_drill_last_took_on_real_servers(tmp_path: Path) -> None:
    """Runs in memory and damaged runs are ignored."""
    runs = {
        "1": replace(_record(replace(_result(), began_s=10.0, ended_s=33.0)), runtime="docker").to_json(),
        "2": replace(_record(replace(_result(), began_s=0.0, ended_s=1.0)), runtime="fake").to_json(),
        "3": "{",
    }
    for name, text in runs.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "record.json").write_text(text, encoding="utf-8")
    listed = CliRunner().invoke(drill, ["--report", str(tmp_path)]).output
    assert re.search(r"^  broker-leader +23 s  ", listed, re.MULTILINE), listed
