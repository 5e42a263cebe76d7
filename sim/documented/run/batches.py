"""Divides a run into batches, which follow one another, and plans the stacks on which each batch runs."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace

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
from sim.topology.plan.model import Plan, ServerKind

Say = Callable[[str], None]

_ANOTHER_STACK = "it needs another stack than the one that --keep or --only describes"
_LONG_RUN_S = 10 * START_S[""]
"""From here on, the start of one more stack adds at most a tenth."""


@dataclass(frozen=True, slots=True)
class Division:
    """The user's wishes. ``jobs``: stacks at a time, None for sim to decide. ``shard``: only these scenarios run."""

    jobs: int | None = 1
    keep: Keep = field(default_factory=Keep)
    serial: bool = False
    watched: bool = False
    shard: frozenset[str] | None = None

    def runs(self, name: str) -> bool:
        return self.shard is None or name in self.shard

    def share_of(self, scenarios: Sequence[Scenario]) -> list[Scenario]:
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
        return tuple(scenario for step in self.steps for scenario in step)


def divide(assigned: Assigned, division: Division, say: Say) -> tuple[tuple[Batch, ...], tuple[LeftOut, ...]]:
    """The batches in their order, and the scenarios for which no stack can be had.

    A shard's stacks have the servers of the whole selection, so that a scenario sees as much as without shards.
    Raises BadInput for names and options that cannot work, RigError when no image is to be had for any scenario.
    """
    if not assigned:
        return (), ()
    (place, scenarios), *further = assigned
    if place.running is not None:
        stack = PlannedStack(place.options, place.running.plan)
        steps = _steps(place, division.share_of(scenarios), division)
        return (Batch(place, steps, (stack,), main=True),) if steps else (), ()
    single = division.keep.policy != "never" or bool(place.options.only)
    left_out: list[LeftOut] = []
    main, apart = _set_apart(place, scenarios, single=single)
    whole = _whole_stack(place, main, division)
    if place.options.policies is not None:
        check_policies(place.options.policies, whole.plan, complete_plan(place.file, place.options.environment), say)
    kinds = {server.kind for server in whole.plan.servers}.union(*(needed_kinds(each, watched=False) for each in apart))
    if division.share_of(scenarios) and (missing := place.backend.missing_images(place.file.topology, kinds, say)):
        scenarios, lacking = _without_kinds(scenarios, missing, say)
        left_out += lacking
        main, apart = _set_apart(place, scenarios, single=single)
        whole = _whole_stack(place, main, division)
    wishes = replace(division, jobs=division.jobs or (1 if single else None))
    first = [_main_batch(place, share, whole, wishes, say)] if (share := division.share_of(main)) else []
    batches = []
    for other, selected in (*((place, division.share_of(each)) for each in apart), *further):
        if not (some := division.share_of(selected)):
            continue
        # --keep and --only describe one stack. On Kubernetes, that is the cluster with the platform.
        if single and not place.backend.one_at_a_time:
            left_out += (skipped(one, _ANOTHER_STACK, NotChecked.LEFT_OUT, "omit that option") for one in some)
            continue
        try:
            there = _without_policies(other) if other.backend is place.backend else other
            stack = _stack_for(there, selected, other.kinds)
        except BadInput as error:
            not_checked = NotChecked.LEFT_OUT if _has_plain_stack(other, selected) else None
            left_out += (skipped(one, error.what, not_checked, error.next_step) for one in some)
        else:
            batches.append(Batch(other, _steps(other, some, division), (stack,)))
    # A stack that is kept would take CPU time from the batches after it.
    return (*batches, *first) if single else (*first, *batches), tuple(left_out)


def _set_apart(
    place: StackPlacement, scenarios: Sequence[Scenario], *, single: bool
) -> tuple[Sequence[Scenario], Sequence[Sequence[Scenario]]]:
    """The scenarios for the main stack, and those for each separate one.

    A replicated database takes CPU time even when it is idle, and loses members when a load test starves it.
    """
    main = [scenario for scenario in scenarios if not scenario.own_stack]
    if single or not place.backend.concurrent or not main:
        return scenarios, ()
    load_tests = _load_tests_of_a_long_run(place, main)
    with_own_stack = [scenario for scenario in scenarios if scenario.own_stack]
    return [scenario for scenario in main if scenario not in load_tests], (load_tests, with_own_stack)


def _load_tests_of_a_long_run(place: StackPlacement, scenarios: Sequence[Scenario]) -> list[Scenario]:
    """On the main stack they would also measure what its faults have left behind, and the cost of its monitoring.

    They stay there under a user's policies, which are written for that stack's pods.
    """
    others_s = sum(cost_s(one, concurrent=bool(one.lane)) for one in scenarios if not one.load_test)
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
    """With those of the kinds that these scenarios need, and the user's images of these."""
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
    jobs = _usable_jobs(place, scenarios, division, say)
    kinds = {server.kind for server in whole.plan.servers}

    def side_stack(group: str) -> PlannedStack:
        contained = [scenario for scenario in scenarios if scenario.self_contained and scenario.group == group]
        return replace(_stack_for(place, contained, kinds), group=group)

    stacks = [side_stack(group) if group else whole for group in side_groups(scenarios, jobs)]
    while jobs is None and stacks and not place.backend.has_room_for([*(each.plan for each in stacks), whole.plan]):
        stacks.pop()
    stacks = [*sorted(stacks, key=lambda stack: not stack.group), whole]
    if not all(stack.group for stack in stacks[:-1]):
        # Whole stacks share the work scenario by scenario, and so that none of them ends late.
        return Batch(place, tuple((s,) for s in _longest_first(scenarios)), tuple(stacks), True, division.keep)  # noqa: FBT003
    groups = {stack.group for stack in stacks}
    aside = [s for s in scenarios if s.self_contained and not s.exclusive and s.group in groups]
    steps = _steps(place, [scenario for scenario in scenarios if scenario not in aside], division)
    steps += tuple((scenario,) for scenario in sorted(aside, key=lambda scenario: -expected_s(scenario)))
    return Batch(place, steps, tuple(stacks), main=True, keep=division.keep)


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
    return tuple((scenario,) for scenario in scenarios)


def _longest_first(scenarios: Sequence[Scenario]) -> list[Scenario]:
    """Within each group: those that only observe still come before those that inject faults."""
    groups = list(dict.fromkeys(scenario.group for scenario in scenarios))
    return sorted(scenarios, key=lambda s: (not s.runs_first, groups.index(s.group), -expected_s(s)))


def _without_kinds(
    scenarios: Sequence[Scenario], missing: Mapping[ServerKind, RigError], say: Say
) -> tuple[tuple[Scenario, ...], list[LeftOut]]:
    """Leave out the scenarios that need a kind without an image. Raises that kind's error when none remains."""
    lacking = {s.name: missing[kind] for s in scenarios for kind in s.needs if kind in missing}
    kept = tuple(s.without_optional(missing) for s in scenarios if s.name not in lacking)
    if not kept:
        raise next(iter(missing.values()))
    for kind, error in missing.items():
        say(f"The scenarios that need {kind} are skipped, or run without it. To get it: {error.next_step}")
    without = [(scenario, lacking[scenario.name]) for scenario in scenarios if scenario.name in lacking]
    return kept, [skipped(scenario, error.what, None, error.next_step) for scenario, error in without]
