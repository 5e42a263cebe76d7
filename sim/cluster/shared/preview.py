"""What every command would do in a shared cluster, in lines for ``--dry-run``."""

from __future__ import annotations

from collections.abc import Iterator

from sim.cluster.api import KubernetesApi
from sim.cluster.probing.own_pods import ways_in
from sim.cluster.resources import LEASES, NETWORK_POLICIES, name_of
from sim.cluster.shared import lease
from sim.cluster.shared.cluster import Authorization


def own_objects(api: KubernetesApi, authorization: Authorization) -> Iterator[str]:
    consent, limits = authorization.consent, authorization.limits
    yield f"Dry run: nothing is changed in {consent}"
    yield f"Stops after {limits.minutes:g} minutes, or when the namespace loses its label."
    yield from (f"Skipped: the namespace {name}, because {why}." for name, why in consent.refused.items())
    yield from (f"Not allowed: to {activity}, because {why}." for activity, why in consent.left_out.items())
    for name in filter(consent.disposable.__contains__, consent.namespaces):
        yield f"Disposable: data, accounts and settings in {name} may be changed or lost."
    for name in consent.namespaces:
        leftovers = lease.leftovers_in(lease.duties_of(api.get(LEASES, name, lease.NAME)))
        yield from (f"First, if it may, it undoes what an earlier run has left: {duty['what']}." for duty in leftovers)
    yield ""
    yield f"Creates; undo: deleted at the end, or by sim-guard {lease.DURATION_S} s after sim has died"
    for name in consent.namespaces:
        policies = ways_in(consent.home, name, api.items(NETWORK_POLICIES, name))
        yield f"  {name}: Lease {lease.NAME}; Role and RoleBinding sim-guard"
        yield from (f"  {name}: NetworkPolicy {name_of(policy)}, which admits only sim's pods" for policy in policies)
    yield f"  {consent.home}: ServiceAccount sim-guard; NetworkPolicy sim-way-out, for sim's pods"
    yield f"  {consent.home}: Deployments sim-guard and sim-relay, with the image {limits.probe_image}"
    if consent.nodes:
        yield f"  ClusterRole and ClusterRoleBinding sim-guard-*, to uncordon {', '.join(consent.nodes)}"
