"""``sim verify --context NAME --deploy``: what is refused or printed before anything is created."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

import click
import yaml

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.ephemeral import preflight
from sim.backends.kubernetes.ephemeral.cluster import namespace_exists
from sim.backends.kubernetes.ephemeral.removal import remove_dead_runs
from sim.backends.kubernetes.ephemeral.site import Site
from sim.backends.kubernetes.resources import NAMESPACES, name_of
from sim.backends.kubernetes.shared import lease
from sim.backends.kubernetes.shared.limits import Limits
from sim.manifests.discover.inventory import Inventory
from sim.report.printable import one_line
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.allow_list import Confinement, confine, namespaces_for, storage_classes_for


def site_for(given: Mapping[str, Any], inventory: Inventory, say: Callable[[str], None]) -> Site | None:
    """None once ``--print-role`` or ``--dry-run`` has printed its answer. Raises BadInput."""
    if given["print_role"]:
        click.echo(yaml.safe_dump(preflight.cluster_role(), sort_keys=False, default_flow_style=None), nl=False)
        return None
    limits = Limits(given["time_limit"], probe_image=given["probe_image"], probe_user=given["probe_user"])
    site, api = (
        Site(given["context_name"], limits, given["storage_class"]),
        KubernetesApi(Context(given["context_name"])),
    )
    preflight.require_permissions(api)
    if not given["dry_run"]:
        remove_dead_runs(api, say)
    existing = set(map(name_of, api.items(NAMESPACES)))
    wanted = namespaces_for(inventory, existing)
    for name in sorted(existing & wanted.keys()):
        raise namespace_exists(site.context, name)
    preflight.require_storage(api, storage_classes_for(inventory, site.storage_class))
    if given["dry_run"]:
        click.echo("\n".join(map(one_line, _preview(site, api.server, inventory, wanted))))
        return None
    return site


def _preview(site: Site, server: str, inventory: Inventory, namespaces: Collection[str]) -> Iterator[str]:
    adapted = adapt(inventory, Supply({}, storage_class=site.storage_class))
    confine(adapted, inventory, Confinement("sim-deploy", {each: {} for each in namespaces}, site.limits.probe_image))
    yield f"Dry run: nothing is changed in context {site.context} at {server}."
    yield f"Creates these namespaces, with all egress blocked except for DNS: {', '.join(namespaces)}."
    yield f"Creates sim-deploy-* for sim's pods, with the image {site.limits.probe_image}."
    yield f"Undo: they are deleted at the end, or by sim-guard {lease.DURATION_S} s after sim has died."
    yield from (f"Applies {known}" for known in sorted(adapted.objects, key=str))
    yield from (f"Note: {each}" for each in adapted.notes())
