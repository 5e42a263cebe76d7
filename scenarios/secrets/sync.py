"""Syncs each service's Secret from the store, compares it with the running pods, and changes an entry."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.checks import operations as ops
from sim.documented.servers.vault.entries import all_entries, entries, store_keys
from sim.documented.topology.plan.replicas import pods_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.stacks.undo import UndoStep
from sim.topology.names import deployment_names
from sim.topology.plan.model import PLACEHOLDER

from .sessions import as_operator, secret_sync, undone, vault


def sync_all(context: ScenarioContext) -> None:
    values = {name: context.servers.secret(name) for name in context.plan.secret_names}
    keys = store_keys(context.topology)
    stored, wanted = set(_stored_values(context)), [name for name in values if name not in keys]
    missing = [name for name in wanted if values[name] not in stored]
    context.record(ops.SECRETS_STORED, vault(context).name, Outcome.OK, secrets=len(wanted), missing=missing)
    for service in deployment_names(context.topology):
        _compare(context, service, values)
    _change_an_entry(context, context.topology.gateway.name)


def _stored_values(context: ScenarioContext) -> Iterator[str]:
    operator = as_operator(context)
    for entry in all_entries(context.topology, context.plan.secret_names):
        yield from operator.read(entry.path).values()


def _compare(context: ScenarioContext, service: str, values: Mapping[str, str]) -> None:
    sync, pod = secret_sync(context, service), pods_of(context.plan, service)[0]
    sync.reconcile(0.0)
    synced = sync.variables() if sync.secret else {}
    planned = {key: PLACEHOLDER.sub(lambda found: values[found[1]], pod.environment[key]) for key in synced}
    context.record(
        ops.SECRET_SYNCED,
        sync.external.name,
        Outcome.OK,
        actor=service,
        reason=sync.reason,
        message=sync.message,
        secret={**sync.secret, "data": sorted(synced)} if sync.secret else {},
        differing=[key for key in synced if synced[key] != planned[key]],
        not_synced=[name for name in context.control.exposed(pod.name, values) if values[name] not in synced.values()],
    )


def _change_an_entry(context: ScenarioContext, service: str) -> None:
    """Only the store and one Secret see the change: no pod is started from it."""
    sync, changed = secret_sync(context, service), f"{context.rng.getrandbits(128):032x}"
    sync.reconcile(0.0)
    if sync.secret is None:
        return
    path = sync.external.data["RABBITMQ_PASSWORD"].path
    entry = next(entry for entry in entries(context.topology) if entry.path == path)
    user = entry.properties["username"]
    with undone(
        context, "changed entry", [UndoStep("access", vault(context).name, ("entry", path, user, *entry.secrets))]
    ):
        as_operator(context).write(path, {"username": user, "password": changed})
        for after_s in (sync.external.refresh_s / 2, sync.external.refresh_s):
            sync.reconcile(after_s)
            arrived = changed in sync.variables().values()
            context.record(ops.SECRET_REFRESH, sync.external.name, Outcome.OK, after_s=after_s, arrived=arrived)
