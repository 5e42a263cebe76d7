"""Works out all that a unit takes from outside, and the objects that stand for it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.cluster.resources import Object
from sim.manifests.audit.absent import AbsentObject, absent_objects
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.pod_references import required_by
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import SUPPLIED_NAMESPACE
from sim.manifests.read.values import entries
from sim.manifests.units.finding import Unit
from sim.servers.stores import SUPPLIED_KINDS
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.settings.journeys import texts_in
from sim.support.settings.supply_settings import SupplySettings
from sim.support.wording import counted, listed
from sim.verify.events.start import Guess
from sim.verify.report.supplied import NODE_POOL, SERVER, SuppliedRow
from sim.verify.supplied.addressing import Addressing
from sim.verify.supplied.connections import ConnectionFinder, OutsideConnection
from sim.verify.supplied.described.finding import address_variables, described_servers, give_addresses, host_outside
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.described.objects import built_image, rendered
from sim.verify.supplied.drafts import Drafts, SecretDraft
from sim.verify.supplied.editing import Edits
from sim.verify.supplied.given import Given, table_names
from sim.verify.supplied.guessing import MANAGED
from sim.verify.supplied.likely_sources import LikelySources
from sim.verify.supplied.local_hosts import LocalHosts
from sim.verify.supplied.mirrors import mirrors_in
from sim.verify.supplied.model import Supplies
from sim.verify.supplied.node_pools import supply_node_pools
from sim.verify.supplied.operator_accounts import absent_accounts, settle_accounts
from sim.verify.supplied.outside import Outside
from sim.verify.supplied.routing import route_to
from sim.verify.supplied.server_objects import SuppliedServer, named_servers
from sim.verify.supplied.synced_secrets import absent_synced_secrets
from sim.verify.supplied.teams_compose import TeamsCompose
from sim.verify.supplied.trust import give_authority

_SPECS_OF_OTHER_KINDS: dict[str, Object] = {
    "ServiceAccount": {},
    "PersistentVolumeClaim": {
        "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "10Gi"}}}
    },
}
"""The PVC is of the kind that restricts its pods the least: no finding may rest on a guess."""


def supplies_for(unit: Unit, settings: SupplySettings) -> Supplies:
    """Raises BadInput for a server or a file in the settings that cannot be used."""
    settings.require_kinds(SUPPLIED_KINDS)
    compose = TeamsCompose(settings, settings.folder or unit.base)
    written, given = unit.inventory, Given.read(settings, compose)
    copies, unknown_copies = mirrors_in(written)
    if copies:
        written = replace(discover(written.objects | copies, written.locator), beyond=written.beyond)
    absent = [
        *_absent_by_design(unit, given),
        *absent_accounts(written),
        *absent_synced_secrets(written),
        *unknown_copies,
    ]
    drafts = Drafts(written, absent, given)
    settle_accounts(written, drafts)
    complete, described, outside = _find_servers(written, drafts, settings, compose)
    servers = named_servers(outside.servers)
    give_addresses(described, taken=[server.address for server in servers])

    edits = Edits(written.objects, changed=dict(copies))
    supplied = _drafts_to_supply(drafts, has_servers=bool(servers))
    GATE.learn(_given_values(supplied))
    edits.changed |= {draft.id: draft.as_object() for draft in supplied}
    rows = [
        *_add_servers(servers, edits),
        *_add_described(described, compose, edits),
        *(_row_of(draft) for draft in supplied if draft.is_changed),
        *(SuppliedRow(copy.kind, f"{copy.created_in}/{copy.name}", "copied from its source") for copy in copies),
        *_add_other_objects(absent, edits),
        *_add_node_pools(written, edits),
    ]
    if servers or described:
        edits.add({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": SUPPLIED_NAMESPACE}})
        route_to(servers, described, complete, edits)
        give_authority([server.outside for server in servers], described, complete, edits)
    inventory = None
    if edits.changed:
        inventory = replace(discover(written.objects | edits.changed, written.locator), beyond=written.beyond)
    withheld: dict[ObjectId, list[str]] = defaultdict(list)
    for connection in outside.misspelt:
        withheld[connection.workload.id].append(connection.variable or "its configuration")
    likely = LikelySources(compose, written)
    return Supplies(
        inventory,
        tuple(rows),
        guesses={
            workload.id: [
                *_guessed_servers(workload, servers, described),
                *_guessed_values(workload, [draft for draft in drafts.used_by(workload) if draft in supplied], likely),
            ]
            for workload in complete.workloads
        },
        withheld=withheld,
        unused=dict(_unused_entries(settings, drafts, servers, described)),
        builds={built_image(each): each.part.build for each in described if each.part and each.part.build},
        entry_of={server.id: server.keys[0] for server in described if server.keys},
        renewals={server.id: server.renewal for server in servers},
        compose_service_for=likely.of_host,
    )


def _find_servers(
    written: Inventory, drafts: Drafts, settings: SupplySettings, compose: TeamsCompose
) -> tuple[Inventory, list[DescribedServer], Outside]:
    """Lets the drafts' addresses lead somewhere. Returns the inventory with them, and the servers of both sorts."""
    entries = {key: entry for key, entry in settings.servers.items() if entry.is_described}
    of_kinds = {key: entry for key, entry in settings.servers.items() if key not in entries}
    addressing = Addressing(written, drafts, of_kinds)
    if entries:
        address_variables(entries, compose, drafts, addressing.with_drafts())
    local_hosts = LocalHosts(addressing, compose, settings.servers.keys())
    local_hosts.lead()
    addressing.fill_in()
    complete = addressing.with_drafts()
    described = described_servers(local_hosts.to_run | entries, compose, complete)
    taken = {host for server in described for host in server.hosts}
    connections = [
        connection
        for connection in ConnectionFinder(complete, of_kinds).connections()
        if host_outside(connection.address.host, connection.workload, complete) not in taken
    ]
    return complete, described, Outside(complete, connections, of_kinds)


def _absent_by_design(unit: Unit, given: Given) -> Iterator[AbsentObject]:
    """Not a mistake, unless the settings say otherwise, and not what an operator or a Job of the manifests makes."""
    audited = Audited(unit.manifests)
    running = {workload.id for workload in unit.inventory.workloads}
    for absent in absent_objects(audited):
        namespace, kind, name = absent.id.namespace, absent.id.kind, absent.id.name
        is_made_here = audited.pods.made_by_operator(namespace, kind, name) or audited.pods.made_by_job(
            namespace, kind, name
        )
        is_wanted = given.names(absent.id) or not (absent.meant or is_made_here)
        if is_wanted and any(workload.id in running for workload, _ in absent.uses):
            yield absent


def _drafts_to_supply(drafts: Drafts, *, has_servers: bool) -> list[SecretDraft]:
    """The Secrets of ExternalSecrets go all or none: those from the operator's stand-in would have other passwords."""
    takes_over = has_servers or any(draft.is_changed for draft in drafts)
    return [draft for draft in drafts if draft.is_changed or (draft.is_external and takes_over)]


def _given_values(drafts: Sequence[SecretDraft]) -> set[str]:
    """Also those of ConfigMaps: an env file does not say which of its values are secret."""
    return {text for draft in drafts for key, text in draft.values.items() if text and key not in draft.made_up}


def _row_of(draft: SecretDraft) -> SuppliedRow:
    counts = {"given": len({*draft.values, *draft.binary} - draft.made_up), "made up": len(draft.made_up)}
    parts = [f"{counted(count, 'key')} {how}" for how, count in counts.items() if count]
    if draft.is_incomplete:
        parts.append("its other keys are not known" if parts else "empty: its keys are not known")
    return SuppliedRow(draft.id.kind, f"{draft.id.created_in}/{draft.id.name}", ", ".join(parts) or "empty")


def _add_servers(servers: Sequence[SuppliedServer], edits: Edits) -> Iterator[SuppliedRow]:
    for server in servers:
        outside = server.outside
        edits.add(*server.objects())
        detail = f"{server.software} for {outside.key}"
        if outside.connections and all(connection.kind_is_guess for connection in outside.connections):
            detail += " (its kind is a guess)"
        if outside.settings and outside.settings.load:
            detail += f", with {outside.settings.load.name}"
        detail += "; its CA added to the clients' pods"
        change = MANAGED[outside.store.name].url_change
        if change and (changed := [each.variable for each in outside.connections if each.changed_url]):
            detail += f"; {change.words} {listed(dict.fromkeys(changed))}"
        if lacking := _lacking_for(outside.connections):
            detail += f"; without {lacking}"
        yield SuppliedRow(SERVER, server.name, detail, subject=str(server.id))


def _add_described(servers: Sequence[DescribedServer], compose: TeamsCompose, edits: Edits) -> Iterator[SuppliedRow]:
    for server in servers:
        made = rendered(server, compose.root)
        edits.add(*made.objects)
        if server.keys:
            yield SuppliedRow(SERVER, server.name, f"for {listed(server.keys)}: {made.words}", subject=str(server.id))
        else:  # no application is expected to use it
            yield SuppliedRow(SERVER, server.name, f"for another Compose service: {made.words}")


def _lacking_for(connections: Sequence[OutsideConnection]) -> str:
    return listed(sorted({MANAGED[each.store.name].lacks(each.settings) for each in connections} - {""}))


def _add_other_objects(absent: Sequence[AbsentObject], edits: Edits) -> Iterator[SuppliedRow]:
    for object_id in (each.id for each in absent if each.id.kind in _SPECS_OF_OTHER_KINDS):
        metadata = {"name": object_id.name, "namespace": object_id.namespace}
        edits.add(
            {"apiVersion": "v1", "kind": object_id.kind, "metadata": metadata} | _SPECS_OF_OTHER_KINDS[object_id.kind]
        )
        yield SuppliedRow(object_id.kind, f"{object_id.namespace}/{object_id.name}", "empty")


def _add_node_pools(inventory: Inventory, edits: Edits) -> Iterator[SuppliedRow]:
    members: dict[str, list[str]] = defaultdict(list)
    for workload in inventory.workloads:
        for pool in supply_node_pools(workload, edits):
            members[pool].append(workload.name)
    return (SuppliedRow(NODE_POOL, pool, f"all nodes, for {listed(names)}") for pool, names in members.items())


def _guessed_servers(
    workload: Workload, servers: Sequence[SuppliedServer], described: Sequence[DescribedServer]
) -> Iterator[Guess]:
    for each in described:
        if each.keys and each.has_tls and each.may_serve(workload.id):
            yield Guess(server=each.keys[0], is_configured=True)
    for server in servers:
        outside = server.outside
        if own_connections := [each for each in outside.connections if each.workload.id == workload.id]:
            lacks = _lacking_for(own_connections)
            yield Guess(server=outside.key, kind=outside.store.name, is_configured=bool(outside.settings), lacks=lacks)


def _guessed_values(workload: Workload, drafts: Sequence[SecretDraft], likely: LikelySources) -> Iterator[Guess]:
    references = list(required_by(workload))
    for draft in drafts:
        own = [each for each in references if (each.kind, each.name) == (draft.id.kind, draft.id.name)]
        unknown = draft.made_up | draft.unfilled
        keys = sorted(unknown.intersection({each.key for each in own} - {""} or unknown))
        if keys or draft.is_incomplete:
            readers = tuple(_readers_of(draft, workload))
            yield Guess(
                holder=draft.id.name,
                keys=tuple(keys),
                readers=readers,
                has_all_keys=not draft.is_incomplete,
                likely_source={} if draft.local else likely.of_values(draft, workload, readers),
            )


def _readers_of(draft: SecretDraft, workload: Workload) -> Iterator[str]:
    """Yields the variables that have its made-up values, and the paths at which it is mounted."""
    unknown = draft.made_up | draft.unfilled
    volumes = [at(each, "name") for each in entries(workload.spec.get("volumes")) if draft.id.name in texts_in(each)]
    for container in workload.containers:
        yield from (mount.path for mount in container.mounts if mount.volume in volumes)
        for name, value in container.variables.items():
            if value.source and value.source.name == draft.id.name and value.key in unknown:
                yield name


def _unused_entries(
    settings: SupplySettings, drafts: Drafts, servers: Sequence[SuppliedServer], described: Sequence[DescribedServer]
) -> Iterator[tuple[str, str]]:
    tables = {name for draft in drafts for name in table_names(draft.id)}
    for table, names in (("values", settings.values), ("sources", settings.sources)):
        for name in (name for name in names if name not in tables):
            yield (
                name,
                f"supply.{table}.{name} is not used: no pod needs a Secret or ConfigMap of that name from outside",
            )
    used = {name for server in servers for name in server.outside.hosts}
    used |= {
        name for server in servers for each in server.outside.connections for name in (each.variable, each.address.host)
    }
    used.update(key for server in described for key in server.keys)
    for name in settings.servers:
        if name not in used:
            yield (
                name,
                f"supply.servers.{name} is not used: no workload has that variable, with an address outside its pod",
            )
