"""``sim verify --context``: what may be done on a cluster of the user's, before anything is."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import click

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.shared.cluster import Remit
from sim.backends.kubernetes.shared.consent import ask_consent
from sim.backends.kubernetes.shared.limits import Limits
from sim.cli import context_options
from sim.errors import BadInput
from sim.manifests.discover.inventory import Inventory
from sim.result import Step
from sim.verify.context import LiveOptions
from sim.verify.dry_run import preview
from sim.verify.permissions import activities_of, namespaces_of


def remit_for(given: Mapping[str, Any], inventory: Inventory, steps: Sequence[Step], live: LiveOptions) -> Remit | None:
    """What may be done there; None once ``--print-role`` or ``--dry-run`` has printed its answer."""
    activities = activities_of(steps, live.drills)
    if not activities:
        raise BadInput("Steps 1 and 2 do not use your cluster.", next_step="add a later step, or omit --context")
    if given["print_role"]:
        context_options.print_role(namespaces_of(inventory), activities)
        return None
    api = KubernetesApi(Context(given["context_name"]))
    consent = ask_consent(api, namespaces_of(inventory), activities, given["disposable"])
    limits = Limits(given["time_limit"], given["error_limit"], given["probe_image"], given["probe_user"])
    remit = Remit(consent, activities, limits)
    if given["dry_run"]:
        click.echo("\n".join(preview(inventory, remit, steps, live)))
        return None
    return remit
