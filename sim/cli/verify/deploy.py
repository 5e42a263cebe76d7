"""``sim verify --context NAME --deploy``: what is refused or printed before anything is created."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator

import click
import yaml

from sim.cli.verify.options import VerifyOptions
from sim.cluster.api import Context, KubernetesApi
from sim.cluster.ephemeral import preflight
from sim.cluster.ephemeral.cluster import namespace_exists
from sim.cluster.ephemeral.removal import remove_dead_runs
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.ephemeral.storage import require_new_volumes
from sim.cluster.resources import NAMESPACES, name_of
from sim.cluster.shared import lease
from sim.cluster.shared.limits import RunLimits
from sim.manifests.discover.inventory import Inventory
from sim.report.printable import one_line
from sim.support.settings.project import find_project
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.confinement import Confinement, confine, namespaces_for, use_loaded_images
from sim.verify.deployment.requested_claims import requested_claims


def site_for(options: VerifyOptions, inventory: Inventory, say: Callable[[str], None]) -> DeploySite | None:
    """Returns where the manifests will be deployed, once sim has seen that they can be. Raises BadInput.

    None once ``--print-role`` or ``--dry-run`` has printed its answer.
    """
    if options.print_role or options.context_name is None:  # only --print-role works without a context
        click.echo(yaml.safe_dump(preflight.cluster_role(), sort_keys=False, default_flow_style=None), nl=False)
        return None
    limits = RunLimits(options.time_limit, probe_image=options.probe_image, probe_user=options.probe_user)
    site = DeploySite(options.context_name, limits, options.storage_class, find_project().trusted_provisioners)
    api = KubernetesApi(Context(site.context))
    preflight.require_permissions(api)
    if not options.dry_run:
        remove_dead_runs(api, say)
    existing = set(map(name_of, api.items(NAMESPACES)))
    wanted = namespaces_for(inventory, existing)
    if taken := existing & wanted.keys():
        raise namespace_exists(site.context, min(taken))
    claims = requested_claims(inventory, wanted, site.storage_class)
    require_new_volumes(api, claims, site.trusted_provisioners)
    if options.dry_run:
        click.echo("\n".join(map(one_line, _preview(site, api.server, inventory, wanted))))
        return None
    return site


def _preview(site: DeploySite, server: str, inventory: Inventory, namespaces: Collection[str]) -> Iterator[str]:
    adapted = adapt(inventory, Supply({}, storage_class=site.storage_class))
    confine(adapted, inventory, Confinement("sim-deploy", {name: {} for name in namespaces}, site.limits.probe_image))
    use_loaded_images(adapted, inventory, site.context)
    yield f"Dry run: nothing is changed in context {site.context} at {server}."
    yield f"Creates these namespaces, with all egress blocked except for DNS: {', '.join(namespaces)}."
    yield f"Creates sim-deploy-* for sim's pods, with the image {site.limits.probe_image}."
    yield f"Undo: they are deleted at the end, or by sim-guard {lease.DURATION_S} s after sim has died."
    yield from (f"Applies {object_id}" for object_id in sorted(adapted.objects, key=str))
    yield from (f"Note: {note}" for note in adapted.notes())
