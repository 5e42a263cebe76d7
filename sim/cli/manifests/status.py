"""The workloads of a stack of manifests and their addresses, for people and as JSON."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from itertools import groupby

import click

from sim.cli.stack.status_view import FIDELITY_MARKS, fault_warnings
from sim.develop.routes import PublicHost
from sim.develop.stack import OUTDATED, ManifestStack
from sim.develop.watch.copying import has_copied_files
from sim.develop.workloads import APPLICATION
from sim.documented.record import plain
from sim.errors import EXIT_PASS, EXIT_UNKNOWN
from sim.report.printable import one_line, printable
from sim.stacks.inventory import meant_manifests
from sim.stacks.saved import freshness
from sim.stacks.saved.checkpoints import take_notes
from sim.stacks.server_rows import ServerRow
from sim.support.wrapping import wrapped
from sim.topology.plan.model import LOOPBACK
from sim.verdict import Fidelity

_WELL = frozenset({"ready", "completed"})


def print_workloads(stack: ManifestStack, *, as_json: bool) -> int:
    """Returns the exit code."""
    for note in take_notes(stack.id):
        click.echo(wrapped(one_line(note), "note: ", "  "), err=True)
    rows = stack.rows()
    unwell = {row.app for row in rows if row.state not in _WELL}
    recovered = {str(workload.id) for name, workload in stack.workloads.by_name.items() if name not in unwell}
    recovered -= {str(stack.workload_called(row.name).id) for row in rows if row.fidelity is Fidelity.STAND_IN}
    recovered -= stack.deployment.unapplied
    failures = {subject: why for subject, why in stack.deployment.failures.items() if subject not in recovered}
    condition = "degraded" if unwell or failures else "ready"
    hosts = stack.public_hosts()
    warning = freshness.unreturned_data_warning(stack.id)
    if as_json:
        document = {
            "stack": stack.id,
            "state": condition,
            "on": "manifests",
            "environment": stack.plan.environment,
            "namespace": stack.plan.namespace,
            "created_at": stack.saved.created_at,
            "servers": plain(rows),
            "left_out": stack.deployment.left_out.names,
            "routes": plain(hosts),
            "failures": failures,
            "next": {"kubeconfig": str(stack.running.cluster.kubeconfig)},
        }
        click.echo(json.dumps(document, indent=2))
        if warning:
            click.echo(wrapped(warning, "warning: ", "  "), err=True)
    else:
        lines = [
            f"stack {stack.id}: {condition}",
            *_table(rows),
            *_left_out(stack.deployment.left_out.names),
            *_routes(hosts),
        ]
        for subject, why in failures.items():
            what = "was not applied" if subject in stack.deployment.unapplied else "did not start"
            lines += ["", f"{subject} {what}:", *map(wrapped, why.splitlines())]
        if failures and stack.deployment.supply_draft:
            lines += ["", "Complete these lines, add them to sim.toml, and run sim up again:", ""]
            lines += stack.deployment.supply_draft.splitlines()  # not wrapped: they are to be pasted
        if has_copied_files(stack.id):
            lines += ["", "Its pods have files that a watch has copied. sim up --build builds them in."]
        if warning:
            lines += ["", wrapped(warning, "", "")]
        click.echo(printable("\n".join([*lines, "", *fault_warnings(stack.id), *_next_steps(stack.id, rows)])))
    return EXIT_PASS if condition == "ready" else EXIT_UNKNOWN


def _table(rows: Sequence[ServerRow]) -> Iterator[str]:
    width = max((len(row.app) for row in rows), default=0)
    for name, group in groupby(rows, key=lambda row: row.app):
        pods = list(group)
        problems = [f"{pod.name} {pod.state}".removeprefix(f"{name} ") for pod in pods if pod.state != "ready"]
        if any(pod.state == OUTDATED for pod in pods):
            problems = ["the old version still serves"]
        well = sum(pod.state in _WELL for pod in pods)
        head = f"{'✓' if well == len(pods) else '✗'} {FIDELITY_MARKS[pods[0].fidelity]} {name:<{width}}"
        details = "  ".join(filter(None, (_addresses(pods[0]), ", ".join(problems))))
        yield wrapped(f"{head}  {well}/{len(pods)}  {details}".rstrip(), "", " " * (width + 11))
    fidelities = {row.fidelity for row in rows}
    if Fidelity.SAME_SOFTWARE in fidelities:
        yield "◐ the same software, in sim's own build"
    if Fidelity.STAND_IN in fidelities:
        yield "○ a stand-in. For your image, add --build, --pull or --image"


def _left_out(names: Sequence[str]) -> list[str]:
    return [wrapped(", ".join(names), "Left out: ", "  ")] if names else []


def _routes(hosts: Sequence[PublicHost]) -> Iterator[str]:
    if not hosts:
        return
    names = [each.host or "any host" for each in hosts]
    yield from ("", "Routes")
    for name, each in zip(names, hosts, strict=True):
        yield f"  {name:<{max(map(len, names))}}  {each.url}"
        if each.ignored:
            yield wrapped(f"ignores {', '.join(each.ignored)}", "    ", "    ")


def _addresses(row: ServerRow) -> str:
    if not row.ports:
        return ""
    (_, main), *others = row.ports.items()
    scheme = "http://" if row.kind == APPLICATION else ""
    return " ".join([f"{scheme}{LOOPBACK}:{main}", *(f"{name}={port}" for name, port in others)])


def _next_steps(stack_id: str, rows: Sequence[ServerRow]) -> list[str]:
    named = "" if meant_manifests(None) == stack_id else f" --stack {stack_id}"
    example = next((row.app for row in rows if row.kind == APPLICATION), "NAME")
    return [
        f"Variables  sim env {example}{named}",
        f"Dashboard  sim dashboard{named}",
        f"kubectl    sim cluster kubectl --stack {stack_id} -- get pods -A",
        f"Remove it  sim down{named}",
    ]
