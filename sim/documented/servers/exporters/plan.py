"""The Prometheus exporters for the node and for MySQL, which have no metrics endpoint of their own (section 9)."""

from __future__ import annotations

from dataclasses import replace

from sim.documented.servers.mysql.plan import EXPORTER_SECRET, EXPORTER_USER
from sim.documented.topology.plan.draft import PlanDraft
from sim.documented.topology.plan.monitored import http_check, monitoring_server
from sim.topology.model import Exporter
from sim.topology.plan.model import FileSpec, PortSpec, ServerKind, ServerSpec


def plan_node_exporter(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    exporter = draft.topology.monitoring.node_exporter
    draft.differences_of(exporter.name, exporter.section).departure(
        "it sees its container's file systems and network, and does not ask systemd",
        "it has no access to the host",
        "no-collector.systemd",
    )
    command = ("node_exporter", f"--web.listen-address=:{exporter.port}", "--no-collector.systemd")
    return (_exporter(draft, exporter, "node-exporter", command, ()),)


def plan_mysql_exporter(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """One exporter scrapes every MySQL server, in its multi-target mode (``/probe?target=``)."""
    exporter = draft.topology.monitoring.mysql_exporter
    draft.differences_of(exporter.name, exporter.section).departure(
        "one exporter scrapes every database, without the replication status",
        "the document does not say how it is deployed, and no database has a replica",
        *("config.my-cnf", "file my.cnf", "no-collect.slave_status"),
    )
    path = "/etc/mysqld-exporter/my.cnf"
    credentials = f"[client]\nuser={EXPORTER_USER}\npassword=${{{EXPORTER_SECRET}}}\nhost=127.0.0.1\n"
    server = _exporter(
        draft,
        exporter,
        "mysql-exporter",
        (
            "mysqld_exporter",
            f"--config.my-cnf={path}",
            f"--web.listen-address=:{exporter.port}",
            "--no-collect.slave_status",
        ),
        (FileSpec(path, credentials),),
    )
    return (replace(server, not_before=tuple(each.deployment for each in draft.topology.databases.values())),)


def _exporter(
    draft: PlanDraft,
    exporter: Exporter,
    kind: ServerKind,
    command: tuple[str, ...],
    files: tuple[FileSpec, ...],
) -> ServerSpec:
    draft.differences_of(exporter.name, exporter.section).plumbing("its port", "web.listen-address")
    return monitoring_server(
        draft,
        exporter.name,
        exporter.name,
        kind=kind,
        image=draft.images[kind],
        command=command,
        files=files,
        ports=(PortSpec("metrics", exporter.port),),
        resources=exporter.resources,
        section=exporter.section,
        healthcheck=http_check(exporter.port, "/"),
        start_cost_cpu_s=0.2,
    )


PLANNERS = {"node-exporter": plan_node_exporter, "mysql-exporter": plan_mysql_exporter}
