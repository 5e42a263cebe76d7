"""``sim run --context``: the two options that only print, ``--print-role`` and ``--dry-run``."""

from __future__ import annotations

import click

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.shared.backend import NamedContext
from sim.backends.kubernetes.shared.preview import own_objects
from sim.backends.kubernetes.shared.stack import ACTIVITIES, namespaces_of
from sim.backends.preparing import read_topology_file
from sim.cli import context_options
from sim.run.pipeline import RunRequest
from sim.run.placement import assign, places_for


def print_role(backend: NamedContext, request: RunRequest) -> None:
    plan = backend.documented(read_topology_file(request.options.topology_path))
    context_options.print_role(namespaces_of(plan), ACTIVITIES)


def print_dry_run(backend: NamedContext, request: RunRequest) -> None:
    found = backend.find(request.stack, request.options.topology_path, backend.say)
    places = places_for(backend, found.file, request.options, found)
    assigned, left_out = assign(request.choose(found.file.topology), places)
    lines = [
        *own_objects(KubernetesApi(Context(found.name)), backend.remit(found.name, found.plan)),
        "",
        "Logs in to these servers, and runs commands in their pods; it stops none",
        *(f"  {server.namespace}/{server.name}" for server in found.plan.servers),
        "",
        "Runs these scenarios. They write test data; that of those with * (customers, orders) stays",
        *(f"  {each.name}{' *' * each.needs_reset_after}" for _, scenarios in assigned for each in scenarios),
        *(["", f"Leaves out {len(left_out)} scenarios; the report gives each one's reason"] if left_out else ()),
    ]
    click.echo("\n".join(lines))
