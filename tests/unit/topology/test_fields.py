"""Every field of the topology's schema is used by sim, except those listed here with the reason."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from sim.topology.fields import Frozen
from sim.topology.load import load_topology
from sim.topology.program import Program
from tests.unit.samples.own_programs import EVERY_FIELD, extended
from tests.unit.samples.topologies.topology_consequences import derive_everything

_CLUSTER = "documents a cluster; nothing of it runs or is rendered here"
_PROGRAMS = ("Program", "Gateway", "Service")
_SIZE = "a local volume has no size of its own"

# Class, or class and field → why nothing reads it.
ONLY_DOCUMENTED = {
    "Ingress": "what is not configured is Traefik's default, or says who issues certificates in a cluster",
    "AccessControl": _CLUSTER,
    "Role": _CLUSTER,
    "PodSecurity": _CLUSTER,
    "ExternalSecrets": _CLUSTER,
    "Backups": _CLUSTER,
    "ServiceMonitor": _CLUSTER,
    "Grafana": _CLUSTER,
    "Kustomize": _CLUSTER,
    "Runtime": "documents what the private images are built with",
    "Jaeger.spans": _CLUSTER,
    "FluentBit.kind": _CLUSTER,
    "FluentBit.sources": _CLUSTER,
    "FluentBit.sink": _CLUSTER,
    "Spread.prefer_different_nodes": "there is one node",
    "Spread.databases_pinned_to_zone": "each has one server, and so one zone",
    "Spread.broker_anti_affinity": "there is one node",
    "Gateway.service_type": "has one value",
    "Contradiction.change": "is read for the summary of a run",
    "Gateway.duties": "is prose",
    "Service.domain": "is prose",
    "Exchange.purpose": "is prose",
    "Database.secret": "credentials are generated for each stack",
    "Database.volume_claim": "volumes are named after their servers",
    "DatabaseServer.init_config_map": "one script cannot serve eleven servers (C1)",
    "Probe.http_path": "no documented server is probed so",
    "Broker.storage_bytes": _SIZE,
    "ObjectStore.storage_bytes": _SIZE,
    "Prometheus.storage_bytes": _SIZE,
    "Alertmanager.storage_bytes": _SIZE,
    "Bucket.owner": "is checked against the service that names the bucket",
    "Topology.schema_version": "is checked when the file is read",
    "Topology.kubernetes": "is prose",
}


def _models(base: type[Frozen] = Frozen) -> Iterator[type[Frozen]]:
    for model in base.__subclasses__():
        yield model
        yield from _models(model)


def test_every_schema_field_is_read_or_listed_as_documentation_only(monkeypatch: pytest.MonkeyPatch) -> None:
    """Reads are recorded while everything is derived from the topology. No listed field may be among them."""
    topology = load_topology()
    own = extended(EVERY_FIELD)
    read: set[str] = set()
    plain = Frozen.__getattribute__

    def recording(self: Frozen, name: str) -> object:
        read.add(f"{type(self).__name__}.{name}")
        return plain(self, name)

    monkeypatch.setattr(Frozen, "__getattribute__", recording)
    derive_everything(topology)
    derive_everything(own)
    monkeypatch.undo()

    fields = {f"{m.__name__}.{name}" for m in _models() if m.__module__.startswith("sim.") for name in m.model_fields}
    read |= {
        f"{m}.{name}"
        for name in Program.model_fields
        if {f"Gateway.{name}", f"Service.{name}"} & read
        for m in _PROGRAMS
    }
    unread = {name for name in fields - read if not name.endswith(".section")}
    # These fields contain the classes listed above.
    containers = {"Security.access_control", "Security.pod_security"}
    containers |= {"Observability.service_monitor", "Observability.grafana"}
    containers |= {
        "Topology.namespaces",
        "Topology.runtime",
        "Topology.backups",
        "Topology.kustomize",
        "Topology.gitops",
    }
    explained = {name for name in unread if {name, name.partition(".")[0]} & ONLY_DOCUMENTED.keys()}
    assert unread - explained - containers == set(), "nothing reads these: use them, or say here why they only document"
    needed = {name if name in ONLY_DOCUMENTED else name.partition(".")[0] for name in explained}
    assert ONLY_DOCUMENTED.keys() == needed, "something reads these now"
