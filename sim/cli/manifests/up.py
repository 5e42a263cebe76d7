"""``sim up PATH``: starts the user's manifests, or applies what has changed in them."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from itertools import chain, count
from pathlib import Path
from typing import Any

import psutil

from sim.cli.manifests.copied_files import drop_copied_files
from sim.cli.manifests.status import print_workloads
from sim.cli.terminal.consent import require_consent
from sim.cli.terminal.spinner import say
from sim.cli.verify.command import verify_manifests
from sim.cli.verify.options import VerifyOptions
from sim.cli.verify.output import showing_progress
from sim.cli.verify.plan import Plan, make_plan, with_project_defaults
from sim.develop.addresses import Ports
from sim.develop.attaching import attached
from sim.develop.resuming import resume, settle_files
from sim.develop.saved import load_deployment
from sim.develop.stack import ManifestStack
from sim.develop.starting import started_stack
from sim.documented.servers.planning.fixed_ports import requested_ports, with_fixed_ports
from sim.engine.connection import connect
from sim.engine.network.taken_ports import require_free
from sim.errors import BadInput
from sim.report.printable import one_line
from sim.stacks.saved import cluster_state, state
from sim.support.settings.project import Project, find_project
from sim.support.wording import Say
from sim.support.wrapping import wrapped
from sim.verify.sources import Sources

_LONGEST_NAME = 24


def up_manifests(manifests: Mapping[str, Any], name: str, ports: Sequence[str], *, yes: bool, as_json: bool) -> int:
    """Starts or updates a stack of manifests.

    ``manifests``: the options that ``sim verify`` has, too. Returns the exit code.
    """
    return print_workloads(start_manifests(manifests, name, ports, yes=yes, as_json=as_json), as_json=as_json)


def start_manifests(
    manifests: Mapping[str, Any], name: str, ports: Sequence[str], *, yes: bool, as_json: bool
) -> ManifestStack:
    plan = plan_for(manifests, as_json=as_json)
    name = name or stack_name(plan)
    if manifests.get("build"):
        drop_copied_files(name, yes=yes)
    return start_plan(plan, name, ports, yes)


def plan_for(manifests: Mapping[str, Any], *, as_json: bool) -> Plan:
    """With ``as_json``, nothing is asked."""
    defaults = verify_manifests.make_context("verify", ["--steps=3", "--keep", "--no-topology"]).params
    options = with_project_defaults(VerifyOptions(**{**defaults, **manifests, "as_json": as_json}))
    return make_plan(options, usual_stack=_stack_for)


def start_plan(  # noqa: PLR0917 - a watch has them all at hand
    plan: Plan,
    name: str,
    ports: Sequence[str],
    yes: bool,
    progress: Say | None = None,
    printed_notes: set[str] | None = None,
) -> ManifestStack:
    """``progress`` takes the place of the usual lines. The notes that were ``printed_notes`` are not repeated."""
    project = plan.live.project
    if cluster_state.is_kept(name) and not cluster_state.has_manifests(name):
        raise BadInput(f"Cluster {name!r} is up with something else.", next_step="another --stack name")
    requested = requested_ports(ports) if ports else project.ports
    _refuse_taken(name, requested)
    consent = partial(require_consent, "This change", yes=yes)
    live = replace(plan.live, stack=name)
    typed_names = [key.partition(":")[0] for key in requested] if ports else []
    with (
        nullcontext(progress) if progress else showing_progress() as show,
        started_stack(plan.sources, plan.units, live, show, consent, required_names=typed_names) as started,
    ):
        cluster_state.mark_developed(name, _folder_of(project))
    printed_notes = set() if printed_notes is None else printed_notes
    notes = [*plan.notes, *started.notes]
    for note in (note for note in notes if note not in printed_notes):
        print_note(note)
    printed_notes.update(notes)
    started.stack.publish_addresses(_wanted_ports(started.stack, requested, are_typed=bool(ports)), print_note)
    return started.stack


def _folder_of(project: Project) -> Path:
    return project.file.parent if project.file else Path.cwd()


def print_note(note: str) -> None:
    say(wrapped(one_line(note), "note: ", "  "))


def resume_manifests(name: str) -> ManifestStack:
    """Waits for the workloads, as long as that is of any use."""
    with showing_progress() as progress:
        resume(name, progress)
        stack = ManifestStack(name)
        with attached(stack.running, stack.deployment) as platform:
            platform.say = progress
            lasting = [workload for workload in platform.workloads if not workload.runs_to_completion]
            started = [workload for workload in lasting if str(workload.id) not in stack.deployment.failures]
            pods_of = stack.workloads.pod_names
            platform.wait_for(started, lambda workload: all(map(stack.engine.ready, pods_of(workload))), "starting")
    settle_files(name)
    return stack


def deployment_of(stack_id: str, *, has_new_part: bool) -> tuple[str, ...]:
    """Returns the name of this project's deployment that the stack has, if it was started without further options."""
    sources = load_deployment(stack_id).sources if cluster_state.has_manifests(stack_id) else None
    if sources is None or sources.values or sources.settings or sources.namespace or not _is_of_this_project(sources):
        return ()
    is_a_part = sources.only and load_deployment(stack_id).left_out.objects
    return () if is_a_part and not has_new_part else sources.arguments


def _is_of_this_project(sources: Sources) -> bool:
    project = find_project()
    file = sources.project_file and (sources.base / sources.project_file).resolve()
    return sources.named.name in project.deployments and file == (project.file and project.file.resolve())


def stack_name(plan: Plan) -> str:
    """Returns the name of the stack which has these manifests, or else a free one after the project's folder."""
    return _stack_for(plan.sources, plan.live.project)


def _stack_for(sources: Sources, project: Project) -> str:
    def files(of: Sources) -> tuple[object, ...]:
        paths = [(of.base / path).resolve() for path in of.files]
        return paths, of.base if of.named.streams else None, of.units, of.release, of.namespace or of.named.namespace

    for name in filter(cluster_state.developed_in, cluster_state.remembered()):
        earlier = load_deployment(name).sources
        if earlier and earlier.project_file and sources.project_file:  # a deployment's files may change
            is_same = _is_of_this_project(earlier) and (earlier.named.name, earlier.units) == (
                sources.named.name,
                sources.units,
            )
        else:
            is_same = earlier is not None and files(earlier) == files(sources)
        if is_same:
            return name
    stem = _folder_of(project).resolve().name
    return free_name(f"{stem}-{sources.named.name}" if cluster_state.is_kept(stem) else stem)


def free_name(wanted: str) -> str:
    stem = re.sub("[^a-z0-9]+", "-", wanted.lower())[:_LONGEST_NAME].strip("-") or "manifests"
    taken = {*state.remembered(), *filter(cluster_state.is_kept, cluster_state.remembered())}
    numbered = (f"{stem}-{number}" for number in count(2))
    return next(name for name in chain([stem], numbered) if name not in taken)


def _refuse_taken(name: str, requested: Mapping[str, int]) -> None:
    agent = cluster_state.agent_pid(name)
    own = {connection.laddr.port for connection in psutil.Process(agent).net_connections()} if agent else set()
    require_free(connect(), {(server, ""): port for server, port in requested.items() if port not in own})


def _wanted_ports(stack: ManifestStack, requested: Mapping[str, int], *, are_typed: bool) -> Ports:
    """The project's settings may also name servers of the documented platform."""
    own = {
        key: port for key, port in requested.items() if are_typed or key.partition(":")[0] in stack.workloads.by_name
    }
    wanted: dict[str, dict[int, int]] = defaultdict(dict)
    for server in with_fixed_ports(stack.plan, own).servers:
        wanted[server.app] |= {port.number: port.host_port for port in server.ports if port.host_port}
    return wanted
