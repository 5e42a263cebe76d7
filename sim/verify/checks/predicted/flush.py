"""A server that is configured to acknowledge writes before they are on disk."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.facts import Facts, Problem
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.tuning import Unsynced

UNSAFE_FLUSH = Rule(
    "unsafe-flush",
    Step.ACCEPTED,
    Severity.WARNING,
    "Writes are acknowledged before they are on disk",
    promise="Servers sync a write before they acknowledge it",
    finds="Step 1 warns of a setting that acknowledges writes before they are on disk, and the `power-loss` drill "
    "counts the lost writes. It is a warning where the setting bounds the loss, as Redis' `everysec` does, and for "
    "MinIO; it is critical for `fsync=off`.",
    reason="A pod restart does not show this, because the page cache survives. When a node crashes, committed "
    "writes are lost, or the data files are corrupted.",
    fix="Set innodb_flush_log_at_trx_commit=1 and sync_binlog=1, fsync=on and synchronous_commit=on, or "
    "appendfsync always.",
)


def predict_unsafe_flush(inventory: Inventory) -> Iterator[Result]:
    """Finds servers that are set not to sync their writes, except those that lose their data with their pod anyway."""
    for server in inventory.servers:
        tuning = server.store.tuning
        if tuning is None or server.has_no_persistent_volume or not server.workload.replicas:
            continue
        risks = [risk for risk in tuning.unsynced(tuning.configured(server.container)) if not risk.is_default]
        if risks:
            message = f"With {named(risks)}, {server.store.title} loses acknowledged writes in a power loss."
            details = fix_details(server, risks, inventory)
            details["facts"] = replace(details["facts"], values=tuple(risk.setting for risk in risks))
            yield UNSAFE_FLUSH.failed(server.workload.id, message, *describe_risks(risks), **details)


def named(risks: Sequence[Unsynced]) -> str:
    return " and ".join(risk.setting for risk in risks)


def describe_risks(risks: Sequence[Unsynced]) -> list[str]:
    """A line of evidence for each setting: what a power loss can lose with it."""
    unbounded = "any write, and can leave its files corrupt"
    return [f"with {risk.setting} a power loss can lose {risk.window or unbounded}" for risk in risks]


def fix_details(server: Server, risks: Sequence[Unsynced], inventory: Inventory) -> Details:
    """The place, the advice and the facts of a failure."""
    place = inventory.locate(server.workload.id, *server.container.path)
    facts = Facts(server=server.store.title, problem=Problem.WRITES_BUFFERED if risks[0].is_buffered else None)
    if server.store.ledger:
        facts = replace(facts, entries=server.store.ledger.entries)
    return {"place": place, "fix": " ".join(risk.fix for risk in risks), "facts": facts}
