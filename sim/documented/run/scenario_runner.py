"""Runs scenarios on a running platform. They write to the history, and so does sim when it fails itself."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from typing import Any

from sim.checks.operations import ABSENT, RESET, RIG_FAULT
from sim.clock import Clock
from sim.documented.backends.stack_under_test import Guarded, OnCluster, StackUnderTest
from sim.documented.checks.causes import AFTER, BEFORE, INTERRUPTED
from sim.documented.checks.judging import judge_attempt
from sim.documented.failed_requests.collecting import FailureRecorder
from sim.documented.run.attempts import conclude_attempt, latest_evidence, random_stream
from sim.documented.run.live_verdict import LiveVerdict
from sim.documented.run.needed_servers import NeededServers
from sim.engine.tunnel.sharing import why_tunnel_was_lost
from sim.errors import OwnScenarioError, SimError
from sim.history import ATTEMPT_MARK, History, Observation, Outcome
from sim.scenario import LoadTargets, Scenario, ScenarioContext
from sim.stacks.effects import Safeguard, Stopped
from sim.support.contention import Meter, NoMeter
from sim.support.redaction import GATE
from sim.support.user_code import error_text
from sim.topology.model import Topology
from sim.topology.names import deployment_names
from sim.verdict import Verdict


@dataclass(frozen=True, slots=True)
class ScenarioRunner:
    """Runs scenarios on one stack. ``seed`` alone determines every random choice of every scenario.

    ``resets``: reset the stack between scenarios where needed. Off where the stack belongs to the user.
    ``beside_others``: other scenarios run at the same time. ``undecided``: by scenario, the resource whose
    shortage has left its last attempt UNKNOWN. ``judged``: by scenario, its last attempt's verdict, if that is known.
    """

    topology: Topology
    stack: StackUnderTest
    clock: Clock
    seed: int
    history: History
    origin_s: float
    resets: bool = False
    targets: LoadTargets = field(default_factory=LoadTargets)
    beside_others: bool = False
    needed: NeededServers = field(default_factory=NeededServers)
    meter: Meter = field(default_factory=NoMeter)
    attempt: int = 1
    undecided: dict[str, str] = field(default_factory=dict)
    judged: dict[str, Verdict] = field(default_factory=dict)

    def run(self, scenarios: Sequence[Scenario], announce: Callable[[Scenario, int, int], None]) -> None:
        """Runs the scenarios in order. An error in one ends only that scenario, not the run."""
        changed_by = ""
        try:
            for number, scenario in enumerate(scenarios, start=1):
                announce(scenario, number, len(scenarios))
                if not changed_by or self.reset_before(changed_by, scenario):
                    changed_by = self.reset_reason(scenario, completed=self.run_one(scenario))
        finally:
            self.stack.control.release()

    def reset_reason(self, scenario: Scenario, *, completed: bool) -> str:
        """Returns the scenario's name if the stack must be reset after it, else empty."""
        return scenario.name if self.resets and (scenario.needs_reset_after or not completed) else ""

    def reset_before(self, changed_by: str, *scenarios: Scenario) -> bool:
        """Resets the stack before these scenarios. On failure, records that for each of them and returns False.

        No scenario runs on a stack that was only partly reset.
        """
        problem = self.reset_after(changed_by)
        if problem:
            for scenario in scenarios:
                _record_rig_fault(self._context(scenario), problem)
        return not problem

    def reset_after(self, changed_by: str) -> str:
        """Resets the stack, and records the result under a scenario name of its own.

        Returns why the stack is not in its initial state; empty if it is.
        """
        began_s = self._elapsed_s()
        try:
            reset = self.stack.reset()
        except SimError as error:
            problem = f"the stack could not be reset after {changed_by}: {error}"
            self._record_reset(began_s, "", Outcome.INDETERMINATE, message=problem)
            return problem
        for part in reset.parts:
            self._record_reset(
                self._elapsed_s(),
                part.part,
                Outcome.FAILED if part.left else Outcome.OK,
                kind=part.kind,
                found=list(part.found[:20]),
                removed=part.removed,
                returned=part.returned,
                left=list(part.left[:5]),
            )
        self._record_reset(
            self._elapsed_s(),
            "",
            Outcome.FAILED if reset.problem else Outcome.OK,
            after=changed_by,
            took_s=round(reset.took_s, 4),
            canaries=reset.canaries,
            unseen=list(reset.unseen),
        )
        return f"the reset was incomplete after {changed_by}: {reset.problem}" if reset.problem else ""

    def _elapsed_s(self) -> float:
        """Returns the time as the history counts it."""
        return self.clock.now_s() - self.origin_s

    def _reset_unrecorded(self) -> str:
        """Resets the stack for a scenario that does so repeatedly, and records the results itself."""
        return self.stack.reset().problem

    def _record_reset(self, t_s: float, target: str, outcome: Outcome, **detail: Any) -> None:
        self.history.append(Observation(t_s, RESET, "rig", RESET, target, outcome, detail))

    def _context(self, scenario: Scenario) -> ScenarioContext:
        return ScenarioContext(
            scenario=scenario.name,
            topology=self.topology,
            plan=self.stack.plan,
            servers=self.stack.servers,
            control=self.stack.control,
            clock=self.clock,
            rng=random_stream(self.seed, scenario.name, self.attempt),
            history=self.history,
            origin_s=self.origin_s,
            parameters=scenario.parameters,
            given_cluster=self.stack.cluster if isinstance(self.stack, OnCluster) else None,
            reset=self._reset_unrecorded if self.resets else None,
            meter=self.meter,
            attempt=self.attempt,
            targets=self.targets,
        )

    def run_again(self, scenario: Scenario, attempt: int, why: str) -> bool:
        """Marks a further attempt in the history, and runs it as :meth:`run_one` does."""
        self._context(scenario).record(ATTEMPT_MARK, "", Outcome.OK, number=attempt, why=why)
        return replace(self, attempt=attempt).run_one(scenario)

    def run_one(self, scenario: Scenario) -> bool:
        """Runs one scenario. Returns False when sim itself failed, because the stack may then have changed.

        An interruption is recorded before it is raised again.
        """
        self.judged.pop(scenario.name, None)
        self._follow_pods()
        context = self._context(scenario)
        safeguard = self.stack.safeguard if isinstance(self.stack, Guarded) else context.safeguard
        if not self._check_preconditions(scenario, context, safeguard):
            return True  # nothing has run, so nothing has changed
        if isinstance(self.stack, OnCluster):
            self.needed.wait_until_ready(scenario, context, self.stack)
            context = self._context(scenario)  # with the addresses that the pods have now

        began_s = self._elapsed_s()
        completed = self._run_recording_failed_requests(scenario, context, safeguard)
        if reason := why_tunnel_was_lost(self.origin_s + began_s):
            _record_rig_fault(context, reason, stopped=True)
            completed = False
        if not completed:
            self.needed.forget()
        self.needed.record_down(scenario, context, AFTER, self._follow_pods)
        self._conclude_attempt(scenario, context, began_s)
        return completed

    def _check_preconditions(self, scenario: Scenario, context: ScenarioContext, safeguard: Safeguard) -> bool:
        """Returns whether the scenario can run. If the run was stopped or a server is missing, it records that."""
        try:
            safeguard.raise_if_stopped()
        except Stopped as stop:
            _record_rig_fault(context, str(stop), stopped=True)
            return False
        if absent := self._absent(scenario):
            _record_rig_fault(context, f"this stack has no {', '.join(absent)}")
            return False
        if scenario.absent_servers:
            kinds = sorted({server.kind for server in context.plan.servers})
            context.record(ABSENT, "", Outcome.OK, servers=scenario.absent_servers, kinds=kinds)
        return not self.needed.record_down(scenario, context, BEFORE, self._follow_pods)

    def _run_recording_failed_requests(
        self, scenario: Scenario, context: ScenarioContext, safeguard: Safeguard
    ) -> bool:
        """Runs the scenario, and records the gateway's failed requests meanwhile. Returns whether it ran to its end."""
        recorder = FailureRecorder(self.stack, self.clock, self.history, self.origin_s)
        # Beside others, requests that fail are not those of a scenario that sends none.
        is_unwatched = self.beside_others and "gateway" not in scenario.needs
        completed = False
        try:
            with nullcontext() if is_unwatched else recorder.during(scenario.name):
                completed = _run_recording_errors(scenario, context, safeguard)
        except Stopped as stop:  # also from the count of failed requests, before or after the scenario
            if not completed:
                _record_rig_fault(context, str(stop), stopped=True)
        return completed

    def _conclude_attempt(self, scenario: Scenario, context: ScenarioContext, began_s: float) -> None:
        verdict, shortage = conclude_attempt(scenario, context, began_s)
        if verdict is not None:
            self.judged[scenario.name] = verdict
        if shortage:
            self.undecided[scenario.name] = shortage

    def live_verdict(self, scenario: Scenario) -> LiveVerdict:
        """Returns the verdict of a scenario's last attempt. That decides, because only an UNKNOWN is repeated."""
        verdict = self.judged.pop(scenario.name, None)
        if verdict is None:
            verdict, _ = judge_attempt(scenario, latest_evidence(self._context(scenario)))
        reason = GATE.redact(str(verdict.reason))
        return LiveVerdict(scenario.name, verdict.status, reason, verdict.beyond_fidelity, bool(verdict.contradiction))

    def _absent(self, scenario: Scenario) -> list[str]:
        """Returns the kinds of servers and the services that the scenario needs and the stack lacks."""
        plan = self.stack.plan
        absent: list[str] = [kind for kind in scenario.needs if not plan.of_kind(kind)]
        if scenario.all_services:
            running = {server.app for server in plan.servers}
            absent += [name for name in deployment_names(self.topology) if name not in running]
        return absent

    def _follow_pods(self) -> None:
        if isinstance(self.stack, OnCluster):
            with suppress(SimError):  # the scenario meets the same error, and records it
                self.stack.follow_pods()


def _record_rig_fault(context: ScenarioContext, message: str, **detail: Any) -> None:
    """Records a failure of sim itself, which keeps the scenario from passing."""
    context.record(RIG_FAULT, "", Outcome.FAILED, message=message, **detail)


def _run_recording_errors(scenario: Scenario, context: ScenarioContext, safeguard: Safeguard) -> bool:
    """Calls the scenario, and records its error instead of raising it. Returns whether it ran to its end."""
    try:
        with safeguard.declaring(scenario.effect):
            scenario.run(replace(context, safeguard=safeguard))
    except Stopped:
        raise
    except KeyboardInterrupt:
        # The observations so far are still judged, but an interrupted scenario must not pass as complete.
        _record_rig_fault(context, INTERRUPTED)
        raise
    except OwnScenarioError as error:
        crashed = not isinstance(error.__cause__, SimError)
        _record_rig_fault(context, str(error), own_scenario=True, rig_error=crashed)
        return False
    except SimError as error:
        _record_rig_fault(context, error_text(error))
        return False
    except Exception as error:  # noqa: BLE001 - a bug in a scenario must neither end the run nor look like a pass
        _record_rig_fault(context, error_text(error), rig_error=True)
        return False
    return True
