"""``sim fault``: injects a fault into a running stack, checks its effect, and heals it."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack
from datetime import UTC, datetime
from itertools import chain
from typing import TYPE_CHECKING, Any

import click

from sim.checks.operations import FAULT
from sim.cli import options
from sim.cli.terminal.consent import require_consent, yes_option
from sim.cli.terminal.spinner import say
from sim.clock import SystemClock
from sim.errors import EXIT_PASS, EXIT_UNKNOWN, BadInput
from sim.faults.by_hand import context_on
from sim.faults.table import ALL_FAULTS, FAULTS, FaultRequest, kind_of, make_fault, servers_hit
from sim.support.columns import aligned
from sim.support.quantities import parse_memory_bytes
from sim.topology.load import parse_topology

if TYPE_CHECKING:
    from sim.history import Observation
    from sim.stacks.live_stack import LiveStack
    from sim.stacks.undo import ActiveFault


@click.group()
def fault() -> None:
    """Inject faults into a running stack (sim up), and heal them.

    \b
    sim fault list
    sim fault inject partition redis --against auth-service
    sim fault inject latency redis --delay 200ms --jitter 50ms --for 1m
    sim fault heal --all
    """  # noqa: D301 - the control character makes click keep the line breaks below it


@fault.command("list")
@options.stack_option
@options.json_option
def list_faults(*, stack: str | None, as_json: bool) -> None:
    """List the kinds of fault, and the active faults of one stack or of all."""
    from sim.stacks.inventory import meant_manifests, resolve_stack_id  # noqa: PLC0415
    from sim.stacks.saved import cluster_state, exercise, state  # noqa: PLC0415 - slow to load

    every = (*state.remembered(), *filter(cluster_state.has_manifests, cluster_state.remembered()))
    stacks = (meant_manifests(stack) or resolve_stack_id(stack),) if stack else every
    kinds = ALL_FAULTS if any(map(cluster_state.has_manifests, stacks)) else FAULTS
    active = [(name, fault) for name in stacks for fault in exercise.visible_faults(name)]
    if as_json:
        document = {
            "faults": [{"name": name, "summary": kind.summary} for name, kind in kinds.items()],
            "in_force": [_row(name, fault) for name, fault in active],
        }
        click.echo(json.dumps(document, indent=2))
        return
    rows = []
    for name, kind in kinds.items():
        flags = " ".join(_option(option) for option in kind.options) + (" --against" if kind.takes_peers else "")
        rows.append((name, kind.summary + (f"  [{flags.strip()}]" if flags.strip() else "")))
    click.echo("\n".join(aligned(rows)))
    click.echo("")
    for name, active_fault in active:
        click.echo(f"active on stack {name}: {_describe_fault(active_fault)}")
    hiding = list(filter(exercise.is_under_way, stacks))
    for name in hiding:
        click.echo(f"stack {name} does not tell its faults: an exercise is under way")
    if not active and not hiding:
        click.echo("no active faults")


def _row(stack: str, active: ActiveFault) -> dict[str, Any]:
    return {
        "stack": stack,
        "fault": active.fault,
        "targets": list(active.targets),
        "began_at": active.began_at,
        "by_hand": active.by_hand,
        "options": active.options,
    }


def _describe_fault(active: ActiveFault) -> str:
    age_s = (datetime.now(UTC) - datetime.fromisoformat(active.began_at)).total_seconds()
    return f"{active.fault} of {', '.join(active.targets)} {active.options}".rstrip() + f", for {age_s:.0f} s"


def _option(name: str) -> str:
    return {"rate_bytes_per_s": "--rate"}.get(name, "--" + name.removesuffix("_s").replace("_", "-"))


def _rate(_context: click.Context, parameter: click.Parameter, value: str | None) -> float | None:
    return options.quantity(parameter, value, parse_memory_bytes)


@fault.command()
@click.argument("name", metavar="NAME")
@click.argument("targets", nargs=-1, required=True, metavar="TARGET…")
@click.option("--against", multiple=True, metavar="SERVER", help="The other side; repeatable. Default: everyone else.")
@click.option("--one-way", is_flag=True, help="For a partition: drop only what the TARGETs send.")
@click.option(
    "--delay", callback=options.duration_s, metavar="DURATION", help="For latency, such as 200ms; at most 58s."
)
@click.option(
    "--jitter", callback=options.duration_s, metavar="DURATION", help="For latency: the delay varies by this much."
)
@click.option("--percent", type=click.FloatRange(0.1, 100.0), metavar="P", help="For loss: packets dropped each way.")
@click.option(
    "--rate",
    callback=_rate,
    metavar="BYTES",
    help="For bandwidth: bytes per second each way, such as 100Ki; at most 1Gi.",
)
@click.option(
    "--cores",
    type=click.FloatRange(0.01, 64.0),
    metavar="N",
    help="For cpu: the new limit, at most the engine's cores.",
)
@click.option(
    "--share",
    type=click.FloatRange(0.1, 10.0),
    metavar="X",
    help="For memory: the new limit, as a multiple of current usage.",
)
@click.option(
    "--for",
    "lasting_s",
    callback=options.duration_s,
    metavar="DURATION",
    help="Heal it after this time. Default: sim fault heal.",
)
@options.stack_option
@yes_option
@click.pass_context
def inject(
    context: click.Context,
    /,
    *,
    name: str,
    targets: tuple[str, ...],
    against: tuple[str, ...],
    stack: str | None,
    lasting_s: float | None,
    one_way: bool,
    yes: bool,
    **measures: float | None,
) -> None:
    """Inject a fault, and print its observed effect. A TARGET is a pod, application, service, kind or zone."""
    from sim.develop.opening import data_at_risk, faults_of  # noqa: PLC0415 - drivers are imported only when needed
    from sim.documented.containers.stack import open_and_heal_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415
    from sim.stacks.saved import exercise  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.watchdog import start_watchdog  # noqa: PLC0415
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed

    given = {_key(key): value for key, value in measures.items() if value is not None}
    if one_way:
        given["one_way"] = 1.0
    if kind_of(name).needs_duration and lasting_s is None:
        raise BadInput(f"{name} lasts only while this command runs.", next_step="add --for 30s")
    if lasting_s is not None and lasting_s > threading.TIMEOUT_MAX / 2:
        raise BadInput("--for is longer than this machine can wait.", next_step="omit it, and use sim fault heal")
    found = open_meant(stack)
    if found.is_documented:
        found = open_and_heal_stack(connect(), found.id)
    topology = parse_topology(found.saved.topology, f"the topology of stack {found.id}")
    chosen = make_fault(
        FaultRequest(name, targets, against, given), found.plan, topology, _ready(found), faults_of(found)
    )
    require_consent(f"The fault {name}", data_at_risk(found, name, chosen.target.split(",")), yes=yes)
    scenario_context = context_on(found, topology, SystemClock())
    with exercise.ownership(found.id), ExitStack() as watched:
        exercise.note_command(found.id, f"sim fault inject {name} {chosen.target}")
        handle = chosen.inject(scenario_context)
        # The watchdog heals the fault if this process dies, unless the user left it active.
        watchdog = watched.enter_context(start_watchdog(found.id))
        effective = handle.__enter__()
        injected = _last_fault(scenario_context.history)
        evidence = str(injected.detail.get("evidence", ""))
        if not effective:
            handle.__exit__(None, None, None)
            watchdog.release()
            click.echo(f"{name}: no effect was observed, so the fault was removed. {evidence}", err=True)
            context.exit(EXIT_UNKNOWN)
        say(f"active: {evidence}")
        if lasting_s is not None or not kind_of(name).stays:
            try:
                scenario_context.clock.sleep_s(lasting_s or 0.0)
            finally:
                handle.__exit__(None, None, None)
            say(f"healed: {_last_fault(scenario_context.history).detail['evidence']}")
        else:
            handle.leave(_as_typed(against, given))
            say(f"Heal it: sim fault heal --all --stack {found.id}")
        watchdog.release()
    context.exit(EXIT_PASS)


def _as_typed(against: Sequence[str], given: Mapping[str, float]) -> str:
    """The options as typed, for the list of active faults."""
    words = [f"--against {name}" for name in against]
    words += [_option(name) if name == "one_way" else f"{_option(name)} {value:g}" for name, value in given.items()]
    return " ".join(words)


def _key(option: str) -> str:
    return {"delay": "delay_s", "jitter": "jitter_s", "rate": "rate_bytes_per_s"}.get(option, option)


def _ready(stack: LiveStack) -> Callable[[str], bool]:
    return lambda server: stack.probe(stack.plan.server(server))() is None


@fault.command()
@click.argument("targets", nargs=-1, metavar="[TARGET]…")
@click.option("--all", "everything", is_flag=True, help="Every active fault of the stack.")
@options.stack_option
def heal(*, targets: tuple[str, ...], everything: bool, stack: str | None) -> None:
    """Heal the active faults of the TARGETs, named as for inject, and wait until the servers are ready."""
    from sim.stacks.saved import active_faults, state  # noqa: PLC0415 - slow to load
    from sim.testing.any_stack import open_meant  # noqa: PLC0415 - drivers are imported only when needed

    if bool(targets) == everything:
        raise BadInput("Which faults?", next_step="sim fault heal TARGET, or --all; sim fault list shows them")
    found = open_meant(stack)
    topology = parse_topology(found.saved.topology, f"the topology of stack {found.id}")
    # A scenario's fault may have a target that the plan lacks, such as an added replica.
    listed = set(chain.from_iterable(active.targets for active in active_faults.load(found.id)))
    servers = servers_hit([name for name in targets if name not in listed], found.plan, topology) | set(targets)
    with state.ownership(found.id):
        healed = active_faults.heal(
            found.id,
            found.engine,
            lambda active: everything or not servers.isdisjoint(active.targets),
            found.wait_ready,
        )
    for active in healed:
        click.echo(f"healed: {active.fault} of {', '.join(active.targets)}")
    if not healed:
        click.echo("nothing to heal")
    for active in active_faults.load(found.id):
        say(f"still active: {_describe_fault(active)}")


def _last_fault(history: Iterable[Observation]) -> Observation:
    return [observation for observation in history if observation.op == FAULT][-1]
