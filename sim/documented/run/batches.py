"""Divides a run into batches, which follow one another, and plans the stacks on which each batch runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain

from sim.documented.backends.preparing import StackOptions, complete_plan
from sim.documented.record import LeftOut
from sim.documented.run.durations import START_S, cost_s, expected_s
from sim.documented.run.execution import Keep
from sim.documented.run.lanes import Step, steps_of
from sim.documented.run.placement import Assigned, StackPlacement
from sim.documented.run.policy_options import check_policies
from sim.documented.run.selection import needed_kinds
from sim.documented.run.sizing import side_groups
from sim.documented.run.skipping import skipped
from sim.errors import BadInput, RigError
from sim.not_checked import NotChecked
from sim.scenario import Scenario
from sim.support.wording import Say
from sim.topology.plan.model import Plan, ServerKind

_ANOTHER_STACK = "it needs another stack than the one that --keep or --only describes"
_LONG_RUN_S = 10 * START_S[""]
"""From here on, the start of one more stack adds at most a tenth."""


@dataclass(frozen=True, slots=True)
class Division:
    """How to divide a run. ``jobs``: stacks at a time, None for sim to decide. ``shard``: only these scenarios run."""

    jobs: int | None = 1
    keep: Keep = field(default_factory=Keep)
    serial: bool = False
    watched: bool = False
    shard: frozenset[str] | None = None

    def runs(self, name: str) -> bool:
        return self.shard is None or name in self.shard

    def share_of(self, scenarios: Sequence[Scenario]) -> list[Scenario]:
        """Returns those that this shard runs."""
        return [scenario for scenario in scenarios if self.runs(scenario.name)]


@dataclass(frozen=True, slots=True)
class PlannedStack:
    """A side stack has the servers for the self-contained scenarios of one ``group``, and takes no others."""

    options: StackOptions
    plan: Plan
    group: str = ""


@dataclass(frozen=True, slots=True)
class Batch:
    """Scenarios for the stacks that are up at the same time: side stacks first, and at least one whole stack last.

    Without the ``main`` batch a run is pointless, so it ends when that does not start.
    """

    place: StackPlacement
    steps: tuple[Step, ...]
    stacks: tuple[PlannedStack, ...]
    main: bool = False
    keep: Keep = field(default_factory=Keep)

    @property
    def scenarios(self) -> tuple[Scenario, ...]:
        return tuple(chain.from_iterable(self.steps))


def divide(assigned: Assigned, division: Division, say: Say) -> tuple[tuple[Batch, ...], tuple[LeftOut, ...]]:
    """Returns the batches in their order, and the scenarios that cannot have a stack.

    A shard's stacks have the servers of the whole selection, so that a scenario sees as much as without shards.
    Raises BadInput for names and options that cannot work, RigError when no scenario has all its images.
    """
    if not assigned:
        return (), ()
    (place, scenarios), *fallbacks = assigned
    if place.running is not None:
        return _batches_on_running_stack(place, place.running.plan, scenarios, division), ()

    # --keep and --only describe one stack. On Kubernetes, that is the cluster with the platform.
    is_one_stack = division.keep.policy != "never" or bool(place.options.only)
    for_main, for_separate = _set_apart(place, scenarios, is_one_stack=is_one_stack)
    main_stack = _whole_stack(place, for_main, division)
    if place.options.policies is not None:
        complete = complete_plan(place.file, place.options.environment)
        check_policies(place.options.policies, main_stack.plan, complete, say)

    left_out: list[LeftOut] = []
    missing = _missing_images(place, main_stack, for_separate, say) if division.share_of(scenarios) else {}
    if missing:
        scenarios, left_out = _without_kinds(scenarios, missing, say)
        for_main, for_separate = _set_apart(place, scenarios, is_one_stack=is_one_stack)
        main_stack = _whole_stack(place, for_main, division)

    main_batches = []
    if main_share := division.share_of(for_main):
        jobs = division.jobs or (1 if is_one_stack else None)
        main_batches.append(_main_batch(place, main_share, main_stack, replace(division, jobs=jobs), say))

    elsewhere = [(place, division.share_of(group)) for group in for_separate]
    other_batches, without_stack = _other_batches(place, [*elsewhere, *fallbacks], division, is_one_stack=is_one_stack)
    left_out += without_stack
    if is_one_stack:  # a stack that is kept would take CPU time from the batches after it
        return (*other_batches, *main_batches), tuple(left_out)
    return (*main_batches, *other_batches), tuple(left_out)


def _batches_on_running_stack(
    place: StackPlacement, plan: Plan, scenarios: Sequence[Scenario], division: Division
) -> tuple[Batch, ...]:
    """Returns one batch, or none for a shard without scenarios."""
    steps = _steps(place, division.share_of(scenarios), division)
    if not steps:
        return ()
    return (Batch(place, steps, (PlannedStack(place.options, plan),), main=True),)


def _missing_images(
    place: StackPlacement, main_stack: PlannedStack, for_separate: Sequence[Sequence[Scenario]], say: Say
) -> Mapping[ServerKind, RigError]:
    """Gets the optional images of all these stacks, and returns the error for each that is not available."""
    kinds = {server.kind for server in main_stack.plan.servers}
    for scenarios in for_separate:
        kinds |= needed_kinds(scenarios, watched=False)
    return place.backend.missing_images(place.file.topology, kinds, say)


def _other_batches(
    main_place: StackPlacement,
    assigned: Sequence[tuple[StackPlacement, Sequence[Scenario]]],
    division: Division,
    *,
    is_one_stack: bool,
) -> tuple[list[Batch], list[LeftOut]]:
    """Plans a batch with one stack for each group of scenarios. Also returns those that cannot have a stack."""
    batches: list[Batch] = []
    left_out: list[LeftOut] = []
    for place, scenarios in assigned:
        share = division.share_of(scenarios)
        if not share:
            continue
        if is_one_stack and not main_place.backend.one_at_a_time:
            advice = "omit that option"
            left_out += [skipped(scenario, _ANOTHER_STACK, NotChecked.LEFT_OUT, advice) for scenario in share]
            continue
        planned_place = _without_policies(place) if place.backend is main_place.backend else place
        try:
            stack = _stack_for(planned_place, scenarios, place.kinds)
        except BadInput as error:
            not_checked = NotChecked.LEFT_OUT if _has_plain_stack(place, scenarios) else None
            left_out += [skipped(scenario, error.what, not_checked, error.next_step) for scenario in share]
        else:
            batches.append(Batch(place, _steps(place, share, division), (stack,)))
    return batches, left_out


def _set_apart(
    place: StackPlacement, scenarios: Sequence[Scenario], *, is_one_stack: bool
) -> tuple[Sequence[Scenario], Sequence[Sequence[Scenario]]]:
    """Returns the scenarios for the main stack, and those for each separate one.

    A replicated database takes CPU time even when it is idle, and loses members when a load test starves it.
    """
    main = [scenario for scenario in scenarios if not scenario.own_stack]
    if is_one_stack or not place.backend.concurrent or not main:
        return scenarios, ()
    load_tests = _load_tests_of_a_long_run(place, main)
    with_own_stack = [scenario for scenario in scenarios if scenario.own_stack]
    return [scenario for scenario in main if scenario not in load_tests], (load_tests, with_own_stack)


def _load_tests_of_a_long_run(place: StackPlacement, scenarios: Sequence[Scenario]) -> list[Scenario]:
    """Returns the load tests, if the run is long enough for a stack of their own.

    On the main stack they would also measure what its faults have left behind, and the cost of its monitoring.
    They stay there under a user's policies, which are written for that stack's pods.
    """
    others = [scenario for scenario in scenarios if not scenario.load_test]
    others_s = sum(cost_s(scenario, concurrent=bool(scenario.lane)) for scenario in others)
    if others_s < _LONG_RUN_S or place.options.policies is not None:
        return []
    return [scenario for scenario in scenarios if scenario.load_test]


def _whole_stack(place: StackPlacement, scenarios: Sequence[Scenario], division: Division) -> PlannedStack:
    options = replace(place.options, kinds=needed_kinds(scenarios, watched=division.watched) & place.kinds)
    return PlannedStack(options, place.backend.plan(place.file, options))


def _without_policies(place: StackPlacement) -> StackPlacement:
    """The user's policies are written for the main stack's pods, so another stack gets the documented ones."""
    return replace(place, options=replace(place.options, policies=None))


def _stack_for(place: StackPlacement, scenarios: Sequence[Scenario], kinds: set[ServerKind]) -> PlannedStack:
    """Plans a stack with those of the ``kinds`` that these scenarios need, and the user's images for them."""
    options = replace(place.options, kinds=needed_kinds(scenarios, watched=False) & kinds, images={})
    plan = place.backend.plan(place.file, options)
    apps = {server.app for server in plan.servers}
    if images := {app: image for app, image in place.options.images.items() if app in apps}:
        options = replace(options, images=images)
        plan = place.backend.plan(place.file, options)
    return PlannedStack(options, plan)


def _has_plain_stack(place: StackPlacement, scenarios: Sequence[Scenario]) -> bool:
    """Whether these scenarios would have a stack without the user's options."""
    plain = StackOptions(place.options.topology_path, place.options.environment)
    try:
        _stack_for(replace(place, options=plain), scenarios, place.kinds)
    except BadInput:
        return False
    return True


def _main_batch(
    place: StackPlacement, scenarios: Sequence[Scenario], whole: PlannedStack, division: Division, say: Say
) -> Batch:
    """Plans the batch of the ``whole`` stack, with as many further stacks as ``--jobs`` or the memory allows."""
    jobs = _usable_jobs(place, scenarios, division, say)
    further = _further_stacks(place, scenarios, whole, jobs)
    side_stacks = [stack for stack in further if stack.group]
    copies = [stack for stack in further if not stack.group]
    if copies:
        # Whole stacks share the work scenario by scenario, and so that none of them ends late.
        steps = _one_by_one(_longest_first(scenarios))
    else:
        groups = {stack.group for stack in (*side_stacks, whole)}
        aside = [scenario for scenario in scenarios if _fits_side_stack(scenario, groups)]
        steps = _steps(place, [scenario for scenario in scenarios if scenario not in aside], division)
        steps += _one_by_one(sorted(aside, key=expected_s, reverse=True))
    return Batch(place, steps, (*side_stacks, *copies, whole), main=True, keep=division.keep)


def _further_stacks(
    place: StackPlacement, scenarios: Sequence[Scenario], whole: PlannedStack, jobs: int | None
) -> list[PlannedStack]:
    """Plans the stacks beside the whole one: side stacks, and copies of it. Without ``jobs``, as many as fit."""
    kinds = {server.kind for server in whole.plan.servers}
    stacks = []
    for group in side_groups(scenarios, jobs):
        if group:
            contained = [scenario for scenario in scenarios if scenario.self_contained and scenario.group == group]
            stacks.append(replace(_stack_for(place, contained, kinds), group=group))
        else:
            stacks.append(whole)
    if jobs is None:
        while stacks and not place.backend.has_room_for([stack.plan for stack in (*stacks, whole)]):
            stacks.pop()
    return stacks


def _fits_side_stack(scenario: Scenario, groups: set[str]) -> bool:
    return scenario.self_contained and not scenario.exclusive and scenario.group in groups


def _usable_jobs(place: StackPlacement, scenarios: Sequence[Scenario], division: Division, say: Say) -> int | None:
    """How many of the requested stacks these scenarios can use. Raises BadInput for options that exclude several."""
    if division.jobs is None:
        return None if place.backend.concurrent and not division.serial else 1
    if division.jobs == 1:
        return 1
    if place.backend.one_at_a_time:
        raise BadInput(f"A run has one {place.backend.noun} at a time.", next_step="omit --jobs")
    together = [scenario for scenario in scenarios if not scenario.exclusive]
    used = max(1, min(division.jobs, len(together)))
    if used == 1:
        say("one stack: these scenarios cannot use more")
    elif division.keep.policy != "never" and len(together) < len(scenarios):
        raise BadInput(
            "A stack that is kept would disturb the scenarios that need the machine to themselves.",
            next_step="omit --keep, or run them (sim list) by themselves",
        )
    return used


def _steps(place: StackPlacement, scenarios: Sequence[Scenario], division: Division) -> tuple[Step, ...]:
    scenarios = sorted(scenarios, key=lambda scenario: not scenario.runs_first)
    if place.backend.concurrent and not division.serial:
        return steps_of(scenarios)
    return _one_by_one(scenarios)


def _one_by_one(scenarios: Sequence[Scenario]) -> tuple[Step, ...]:
    return tuple((scenario,) for scenario in scenarios)


def _longest_first(scenarios: Sequence[Scenario]) -> list[Scenario]:
    """Sorts by duration within each group, so that those that only observe still come before those with faults."""
    groups = list(dict.fromkeys(scenario.group for scenario in scenarios))

    def position(scenario: Scenario) -> tuple[bool, int, float]:
        return not scenario.runs_first, groups.index(scenario.group), -expected_s(scenario)

    return sorted(scenarios, key=position)


def _without_kinds(
    scenarios: Sequence[Scenario], missing: Mapping[ServerKind, RigError], say: Say
) -> tuple[tuple[Scenario, ...], list[LeftOut]]:
    """Leaves out the scenarios that need a kind without an image. Raises that kind's error when none remains."""
    kept, left_out = [], []
    for scenario in scenarios:
        errors = [missing[kind] for kind in scenario.needs if kind in missing]
        if errors:
            left_out.append(skipped(scenario, errors[-1].what, None, errors[-1].next_step))
        else:
            kept.append(scenario.without_optional(missing))
    if not kept:
        raise next(iter(missing.values()))
    for kind, error in missing.items():
        say(f"The scenarios that need {kind} are skipped, or run without it. To get it: {error.next_step}")
    return tuple(kept), left_out
