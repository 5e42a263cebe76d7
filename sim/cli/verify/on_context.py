"""``sim verify --context``: what may be done on a cluster of the user's, before anything is."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import click

from sim.cli import context_options
from sim.cli.verify.options import VerifyOptions
from sim.cluster.api import Context, KubernetesApi
from sim.cluster.shared.cluster import Authorization
from sim.cluster.shared.consent import Consent, ask_consent
from sim.cluster.shared.limits import RunLimits
from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.result import Step
from sim.verify.dry_run import preview
from sim.verify.observers.journeys.path import paths_of
from sim.verify.observers.journeys.reach import Reach
from sim.verify.observers.journeys.surroundings import read_surroundings
from sim.verify.options import LiveOptions
from sim.verify.permissions import activities_of, namespaces_of


def authorization_for(
    options: VerifyOptions, inventory: Inventory, steps: Sequence[Step], live: LiveOptions
) -> Authorization | None:
    """What may be done there; None once ``--print-role`` or ``--dry-run`` has printed its answer."""
    activities = activities_of(steps, live.drills)
    if not activities:
        raise BadInput("Steps 1 and 2 do not use your cluster.", next_step="add a later step, or omit --context")
    if options.print_role or options.context_name is None:  # only --print-role works without a context
        context_options.print_role(namespaces_of(inventory), activities)
        return None
    api = KubernetesApi(Context(options.context_name))
    namespaces = list(namespaces_of(inventory))
    elsewhere = frozenset(options.disposable).difference(namespaces) if live.journeys else frozenset()
    consent = ask_consent(api, namespaces, activities, [name for name in options.disposable if name not in elsewhere])
    consent = replace(consent, disposable_elsewhere=elsewhere)
    if elsewhere and Step.SURVIVES in steps:
        _require_reached(api, inventory, consent, live)
    limits = RunLimits(options.time_limit, options.error_limit, options.probe_image, options.probe_user)
    authorization = Authorization(consent, activities, limits)
    if options.dry_run:
        click.echo("\n".join(preview(inventory, authorization, steps, replace(live, shared=authorization))))
        return None
    return authorization


def _require_reached(api: KubernetesApi, inventory: Inventory, consent: Consent, live: LiveOptions) -> None:
    """Rejects a name of ``--disposable`` that no journey's writes may reach. Raises BadInput."""
    reach = Reach(read_surroundings(api, inventory, consent))
    reached = [destination for path in paths_of(live.journeys, inventory) for destination in reach.destinations(path)]
    names = {*consent.namespaces, *(destination.name for destination in reached)}
    if unknown := consent.disposable_elsewhere.difference(names, *(destination.other_names for destination in reached)):
        raise BadInput(
            f"--disposable {min(unknown)}: sim does not work in such a namespace, and no journey writes there.",
            next_step=f"one of {', '.join(sorted(names))}",
        )
