"""``sim verify --context``: what may be done on a cluster of the user's, before anything is."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import click

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.shared.cluster import Remit
from sim.backends.kubernetes.shared.consent import ask_consent
from sim.backends.kubernetes.shared.limits import Limits
from sim.cli import context_options
from sim.cli.verify.options import VerifyOptions
from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.result import Step
from sim.verify.dry_run import preview
from sim.verify.options import LiveOptions
from sim.verify.permissions import activities_of, namespaces_of


def remit_for(options: VerifyOptions, inventory: Inventory, steps: Sequence[Step], live: LiveOptions) -> Remit | None:
    """What may be done there; None once ``--print-role`` or ``--dry-run`` has printed its answer."""
    activities = activities_of(steps, live.drills)
    if not activities:
        raise BadInput("Steps 1 and 2 do not use your cluster.", next_step="add a later step, or omit --context")
    if options.print_role or options.context_name is None:  # only --print-role works without a context
        context_options.print_role(namespaces_of(inventory), activities)
        return None
    api = KubernetesApi(Context(options.context_name))
    consent = ask_consent(api, namespaces_of(inventory), activities, options.disposable)
    limits = Limits(options.time_limit, options.error_limit, options.probe_image, options.probe_user)
    remit = Remit(consent, activities, limits)
    if options.dry_run:
        click.echo("\n".join(preview(inventory, remit, steps, replace(live, shared=remit))))
        return None
    return remit
