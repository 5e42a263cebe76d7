"""A scenario that contention leaves undecided is repeated from the same state, at most twice."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import pytest
from sim.scenarios.kubernetes.checks.controls import note_control

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.checks.facts import Fact, ask, equals, until
from sim.documented.record import ScenarioResult
from sim.documented.run.live_verdict import LiveVerdict
from sim.documented.run.scenario_runner import ScenarioRunner
from sim.documented.run.session import StackSession
from sim.history import Outcome, only
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.support.contention import Contention, Period
from sim.verdict import Status, Verdict
from tests.fake.platform_rehearsal import FakePlatformRun, topology
from tests.unit.samples.contention import BUSY_WORDS

_FAST, _SLOW, _LOST = "fast", "slow", "lost"
_QUIET, _BUSY = 0.0, 0.5


@dataclass
class _Machine:
    """A meter that reports one share of the CPU for each attempt."""

    shares: list[float]

    def since(self, from_s: float) -> Contention:
        return Contention((Period(from_s, from_s + 1000, cpu=self.shares.pop(0)),))

    def catch_up(self) -> None:
        """It is never behind."""


@dataclass
class _Server:
    """Behaves in each attempt as it is told, and remembers what the attempt found and drew."""

    behaviours: list[str]
    found: list[bytes | None] = field(default_factory=list)
    choices: list[int] = field(default_factory=list)
    names: list[int] = field(default_factory=list)

    def run(self, context: ScenarioContext) -> None:
        cache = context.servers.cache()
        self.found.append(cache.get("left"))
        cache.set("left", b"behind")
        self.names.append(context.rng.getrandbits(48))
        self.choices.append(context.rng.choice(range(1000)))
        context.record("answer", "redis", Outcome.OK, how=self.behaviours.pop(0))

    def scenario(self, **fields: object) -> Scenario:
        return Scenario("timed/answer", "It answers in time.", "8", ("redis",), self.run, _judge, **fields)


def _judge(evidence: Evidence) -> Verdict:
    findings = Findings.of(evidence)
    (answer,) = evidence.observations
    if answer.detail["how"] != _FAST:
        findings.late("it was slow")
    if answer.detail["how"] == _LOST:
        findings.data_fault("it lost a key")
    return findings.verdict(lambda _: "it was fast")


def _result(run: FakePlatformRun, shares: Sequence[float], *, resets: bool = True) -> ScenarioResult:
    runner = ScenarioRunner(topology(), run.platform, run.clock, 1, run.history, run.clock.now_s(), resets)
    shown: list[LiveVerdict] = []
    StackSession(replace(runner, meter=_Machine(list(shares))), shown.append).run((run.scenario,), lambda _: None)
    result = run.judged(line for line in run.history if line.scenario == run.scenario.name)
    assert shown == [LiveVerdict.of(result)], "one verdict is shown, and it is the report's"
    return result


@pytest.mark.parametrize(
    ("attempts", "status"),
    [
        ([(_FAST, _BUSY)], Status.PASS),
        ([(_SLOW, _QUIET)], Status.FAIL),
        ([(_LOST, _BUSY)], Status.FAIL),
        ([(_SLOW, _BUSY), (_FAST, _BUSY)], Status.PASS),
        ([(_SLOW, _BUSY), (_SLOW, _QUIET)], Status.FAIL),
        ([(_SLOW, _BUSY), (_LOST, _BUSY)], Status.FAIL),
        ([(_SLOW, _BUSY), (_SLOW, _BUSY), (_FAST, _QUIET)], Status.PASS),
        ([(_SLOW, _BUSY)] * 3, Status.UNKNOWN),
    ],
)
def test_attempts_go_on_until_one_decides_or_three_are_made(attempts: list[tuple[str, float]], status: Status) -> None:
    behaviours, shares = zip(*attempts, strict=True)
    server = _Server([*behaviours, _FAST])
    result = _result(FakePlatformRun(server.scenario(), only=("redis",)), shares)
    assert result.verdict is status
    assert server.behaviours == [_FAST]
    listed = [line for line in result.evidence if line.startswith("attempt ")]
    assert len(listed) == (len(attempts) if len(attempts) > 1 else 0)


@pytest.mark.parametrize(
    ("shares", "status"), [([_QUIET], Status.PASS), ([_BUSY, _QUIET], Status.PASS), ([_BUSY] * 3, Status.UNKNOWN)]
)
def test_a_pass_that_rests_on_a_missed_limit_is_repeated_on_a_busy_machine(shares: list[float], status: Status) -> None:
    def judge_control(evidence: Evidence) -> Verdict:
        findings = Findings()
        note_control(findings, "a slow server", ["it was slow"] if _judge(evidence).status is Status.FAIL else [])
        return findings.verdict(lambda _: "the control was slow")

    scenario = replace(_Server([_SLOW] * 3).scenario(), judge=judge_control)
    result = _result(FakePlatformRun(scenario, only=("redis",)), shares)
    assert (result.verdict, result.attempts) == (status, len(shares))


def test_three_undecided_attempts_say_what_was_short_and_each_began_alike() -> None:
    server = _Server([_SLOW] * 3)
    result = _result(FakePlatformRun(server.scenario(), only=("redis",)), [_BUSY] * 3)
    assert result.reason == f"it was slow, but {BUSY_WORDS} (3 attempts)"
    assert result.evidence[0] == f"attempt 1: UNKNOWN: it was slow, but {BUSY_WORDS}"
    assert server.found == [None] * 3
    assert len(set(server.choices)) == 1
    assert len(set(server.names)) == 3


def test_a_stack_of_the_users_is_not_reset_between_attempts() -> None:
    server = _Server([_SLOW, _FAST])
    run = FakePlatformRun(server.scenario(), only=("redis",))
    assert _result(run, [_BUSY] * 2, resets=False).verdict is Status.PASS
    assert not only(run.history, ops.RESET)


def test_a_scenario_that_needs_an_untouched_stack_is_not_repeated() -> None:
    server = _Server([_SLOW, _FAST])
    run = FakePlatformRun(server.scenario(runs_first=True), only=("redis",))
    assert _result(run, [_BUSY] * 2).verdict is Status.UNKNOWN


@pytest.mark.parametrize(
    ("waits", "share", "status"),
    [(True, _BUSY, Status.UNKNOWN), (True, _QUIET, Status.FAIL), (False, _BUSY, Status.FAIL)],
)
def test_a_wrong_answer_is_late_only_if_a_wait_for_the_right_one_ended(
    waits: bool, share: float, status: Status
) -> None:
    def run(context: ScenarioContext) -> None:
        ask(context, "peers", "redis", lambda: until(context, lambda: 0, bool, 5.0) if waits else 0)

    fact = Fact("peers", "8", lambda _: {"redis": 1}, equals("its peers"), "it has its peer")
    scenario = Scenario("timed/peers", "It finds its peer.", "8", ("redis",), run, fact)
    assert _result(FakePlatformRun(scenario, only=("redis",)), [share] * 3).verdict is status


@pytest.mark.parametrize(
    ("answer", "share", "status"), [(504, _BUSY, Status.PASS), (504, _QUIET, Status.FAIL), (500, _BUSY, Status.FAIL)]
)
def test_a_journey_whose_step_timed_out_is_made_again_on_a_busy_machine_only(
    monkeypatch: pytest.MonkeyPatch, answer: int, share: float, status: Status
) -> None:
    run = FakePlatformRun(SCENARIOS["platform/addresses"])
    gateway = type(run.platform.servers.gateway())
    request, answers = gateway.request, [answer]

    def lose_answer(self: object, method: str, path: str, **options: object) -> object:
        reply = request(self, method, path, **options)
        return replace(reply, status=answers.pop(), body=b"{}") if path.endswith("/register") and answers else reply

    monkeypatch.setattr(gateway, "request", lose_answer)
    result = _result(run, [share] * 2)
    assert result.verdict is status, result.evidence
    assert result.reason.endswith("(2 attempts)") is (status is Status.PASS)
