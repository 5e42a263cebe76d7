"""``sim run --context``: the two options that only print, ``--print-role`` and ``--dry-run``."""

from __future__ import annotations

from collections import Counter

import click

from sim.cli import context_options
from sim.cluster.api import Context, KubernetesApi
from sim.cluster.shared.preview import own_objects
from sim.documented.kubernetes.shared.backend import NamedContext
from sim.documented.kubernetes.shared.stack import ACTIVITIES, namespaces_of
from sim.documented.run.pipeline import RunRequest, selection_for
from sim.scenario import Scenario
from sim.stacks.effects import Effect
from sim.topology.load import read_topology_file

_DOES = {
    Effect.READS: "only reads",
    Effect.ADDS_TEST_DATA: "adds test data, and removes it",
    Effect.DISRUPTS_PODS: "disrupts pods",
    Effect.CHANGES_USER_DATA: "MAY CHANGE YOUR DATA, ACCOUNTS OR SETTINGS",
}


def print_role(backend: NamedContext, request: RunRequest) -> None:
    plan = backend.documented(read_topology_file(request.options.topology_path))
    context_options.print_role(namespaces_of(plan), ACTIVITIES)


def print_dry_run(backend: NamedContext, request: RunRequest) -> None:
    chosen = selection_for(request, backend.say)
    found = chosen.main.running
    assert found is not None  # noqa: S101 - a context starts nothing
    reasons = Counter(omission.reason for omission in chosen.left_out)
    lines = [
        *own_objects(KubernetesApi(Context(found.name)), backend.authorization(found.name, found.plan)),
        "",
        "Logs in to these servers, reads their Secrets and logs, and runs commands in their pods; it stops none",
        *(f"  {server.namespace}/{server.name}" for server in found.plan.servers),
        "",
        "Runs these scenarios, in this order",
        *(f"  {scenario.name}: {_does(scenario)}" for batch in chosen.batches for scenario in batch.scenarios),
        *(["", f"Skips {len(chosen.left_out)} scenarios"] if reasons else ()),
        *(f"  {count}: {reason}" for reason, count in reasons.items()),
    ]
    click.echo("\n".join(lines))


def _does(scenario: Scenario) -> str:
    through_services = scenario.effect is Effect.ADDS_TEST_DATA and "service" in scenario.needs
    return "adds test customers, products or orders, which stay" if through_services else _DOES[scenario.effect]
