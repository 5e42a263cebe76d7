"""``sim reset``: returns a running stack to its state after start-up, faster than ``sim down`` and ``sim up``."""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import click

from sim.cli import options
from sim.cli.loading import loading
from sim.cli.terminal.consent import yes_option
from sim.cli.terminal.spinner import say, spinner
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, BadInput, NotReady
from sim.stacks.reset_report import FILES, LIMITS, POLICIES, SETTINGS
from sim.support.wrapping import wrapped

if TYPE_CHECKING:
    from sim.stacks.reset_report import Reset, Restored

_SHOWN = 6
_INITIAL_STATE = "its initial state"
_WORDS = {
    "faults": ("Faults", "healed"),
    POLICIES: ("Policies", "changed", "restored"),
    LIMITS: ("Limits", "changed", "restored"),
    SETTINGS: ("Settings", "changed", "restored"),
    "database": ("Databases", "rows removed", "seeded rows restored"),
    "broker": ("Broker", "messages removed", "definitions restored"),
    "objects": ("Buckets", "objects removed", "seeded objects restored"),
    "cache": ("Cache", "keys removed"),
    FILES: ("Data", "volumes and servers restored"),
    "services": ("Circuits", "open", "closed"),
}
"""Kind of part → the title of its line, and what its one or two numbers count."""
_WITHOUT_DATA = frozenset({POLICIES, LIMITS, SETTINGS, "services"})
"""Kinds without data to remove: their first number is that of the differences found."""


@click.command()
@options.stack_option
@yes_option
@options.json_option
@click.pass_context
def reset(context: click.Context, *, stack: str | None, yes: bool, as_json: bool) -> None:
    """Reset a running stack to its state after start-up; faster than sim down and sim up.

    Faults are healed, queues emptied, and databases, buckets, broker definitions and the cache are restored:
    what sim seed, a scenario or you added is removed. So are Alertmanager silences, and changes to NetworkPolicies, to
    limits, and to the settings and users of MySQL, Redis and RabbitMQ; each is listed. A canary is first
    added to every part, to prove that leftovers would be detected. If a reset is interrupted, run it again.
    A stopped stack is resumed first. Exit 3 when the reset is incomplete.

    A stack of sim up PATH returns to the files of its first start, and its pods restart. If a test run has not given
    your data back, it returns to that instead. Right after an interrupted save, it only finishes that.
    """
    with loading():
        from sim.cli.stack.other_project import require_only_candidate, require_own_stack  # noqa: PLC0415
        from sim.cli.stack.resuming import resume_stack  # noqa: PLC0415
        from sim.develop.opening import has_stopped, runs_manifests  # noqa: PLC0415
        from sim.documented.containers.resuming import has_stopped_parts  # noqa: PLC0415
        from sim.documented.containers.stack import DocumentedStack  # noqa: PLC0415
        from sim.stacks.inventory import meant_manifests  # noqa: PLC0415
        from sim.stacks.saved import freshness, state  # noqa: PLC0415
        from sim.stacks.saved.checkpoints import take_notes  # noqa: PLC0415
        from sim.testing.any_stack import meant_stack, open_meant  # noqa: PLC0415

    _end_after_a_return(context, as_json=as_json)
    require_only_candidate("sim reset", meant_stack(stack), is_named=bool(stack))
    require_own_stack("sim reset", meant_stack(stack), is_named=bool(stack), yes=yes)
    if own := meant_manifests(stack):
        _finish_interrupted_save(own, as_json=as_json)
    if own and has_stopped(own):
        from sim.cli.manifests.up import resume_manifests  # noqa: PLC0415

        resume_manifests(own)
    found = open_meant(stack, only_started=True)
    if not found.saved.ready:
        raise BadInput(
            f"Stack {found.id!r} did not start completely: nothing to restore.",
            next_step=f"sim down --stack {found.id}",
        )
    if isinstance(found, DocumentedStack) and has_stopped_parts(found):
        with suppress(NotReady):  # a changed setting may keep it unready; the reset restores that, or reports it
            resume_stack(found)
    with state.ownership(found.id), spinner(f"resetting stack {found.id}"):
        to = freshness.set_aside_data(found.id) or _INITIAL_STATE
        done = found.reset()
    for note in (*take_notes(found.id), *found.checkpoints.notes) if runs_manifests(found) else ():
        say(wrapped(note, "note: ", "  "))
    if as_json:
        click.echo(json.dumps(_document(found.id, done), indent=2))
    else:
        _print(found.id, done, to, is_documented=found.is_documented)
    context.exit(EXIT_UNKNOWN if done.problem else EXIT_PASS)


def _end_after_a_return(context: click.Context, *, as_json: bool) -> None:
    """Whoever resets after a killed test run wants the data from before it, as on a stack of manifests."""
    from sim.cli.stack.borrowed import RETURNED  # noqa: PLC0415

    if stack_id := context.meta.get(RETURNED):
        say("For its initial state, run sim reset again.")
        if as_json:
            click.echo(json.dumps(_document(stack_id, None), indent=2))
        context.exit(EXIT_PASS)


def _finish_interrupted_save(stack_id: str, *, as_json: bool) -> None:
    """Exits if there was one. Whoever resets next wants the stack back, and has not meant to give up its data."""
    from sim.cli.manifests.status import print_workloads  # noqa: PLC0415
    from sim.cli.manifests.up import resume_manifests  # noqa: PLC0415
    from sim.stacks.saved import freshness, restarts, state  # noqa: PLC0415

    restart = restarts.load(stack_id)
    if not restart or not restart.keeps_data or restart.waits_for_up or restart.failure or state.owner_alive(stack_id):
        return
    stack = resume_manifests(stack_id)
    if freshness.is_set_aside(stack_id):  # the return of a test run was called off, and this reset is for that
        return
    finished = f"{restart.begun_by} was interrupted. That is finished now, and the stack keeps its data."
    say(wrapped(f"{finished} For its initial state, run sim reset again.", "", ""))
    click.get_current_context().exit(print_workloads(stack, as_json=as_json))


def _document(stack: str, done: Reset | None) -> dict[str, Any]:
    if done is None:
        return {"stack": stack, "fresh": False, "took_s": 0.0, "canaries": 0, "unseen": [], "unknown": [], "parts": []}
    return {
        "stack": stack,
        # Null: nothing is known to be left, but some of the original state was never recorded.
        "fresh": None if done.unknown and not done.problem else not done.problem,
        "took_s": done.took_s,
        "canaries": done.canaries,
        "unseen": list(done.unseen),
        "unknown": list(done.unknown),
        "parts": [asdict(part) for part in done.parts],
    }


def _print(stack: str, done: Reset, to: str = _INITIAL_STATE, *, is_documented: bool = True) -> None:
    """Prints the result for people, within 80 columns."""
    for kind, words in _WORDS.items():
        parts = done.of(kind)
        if parts:
            click.echo(
                f"{'✗' if any(part.left for part in parts) else '✓'} {words[0]:<10} {_describe_totals(parts, words)}"
            )
            if kind in {POLICIES, LIMITS, SETTINGS}:
                _list(f"{part.part} {what}" if kind == SETTINGS else what for part in parts for what in part.found)
    if done.unknown:
        unrecorded = f"? {'Settings':<10} unknown: an earlier sim started this stack and kept no record"
        click.echo(unrecorded if is_documented else "? Not reset")
        _list(done.unknown)
    if is_documented:
        click.echo(f"{'✗' if done.unseen else '✓'} {'Canaries':<10} {done.canaries} added, {_describe_canaries(done)}")
    left = [f"{part.part}: {what}" for part in done.parts for what in part.left]
    left += [f"{part}: its canary was not found, so its reset is not verified" for part in done.unseen]
    if left:
        click.echo("Left:")
        _list(left)
    if done.problem:
        click.echo(f"stack {stack} was not fully reset. Retry: sim reset --stack {stack}")
    elif done.unknown:
        click.echo(f"stack {stack}: all recorded state is reset, after {done.took_s:.1f} s")
    else:
        click.echo(f"stack {stack} is reset to {to}, after {done.took_s:.1f} s")


def _list(lines: Iterable[str]) -> None:
    """Prints the first few lines, and the number of the others."""
    every = list(lines)
    for line in every[:_SHOWN]:
        click.echo(wrapped(line))
    if len(every) > _SHOWN:
        click.echo(f"  and {len(every) - _SHOWN} more, which --json lists")


def _describe_canaries(done: Reset) -> str:
    """Whether the comparison detected every canary, and whether the reset removed them."""
    if done.unseen:
        return f"{len(done.unseen)} not seen"
    return "all seen, none left" if not done.problem else "all seen"


def _describe_totals(parts: tuple[Restored, ...], words: tuple[str, ...]) -> str:
    """Totals of one kind: ``3 rows removed, 0 seeded rows restored (1 of 9 servers)``."""
    numbers = (sum(part.removed for part in parts), sum(part.returned for part in parts))
    if parts[0].kind in _WITHOUT_DATA:
        numbers = (sum(len(part.found) for part in parts), numbers[1])
    totals = ", ".join(f"{number} {word}" for number, word in zip(numbers, words[1:], strict=False))
    changed = sum(1 for part in parts if part.found)
    return f"{totals} ({changed} of {len(parts)} servers)" if len(parts) > 1 else totals
