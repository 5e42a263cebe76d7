"""What depends on the order of a start, which Kubernetes does not keep: Jobs without patience, and circular waits."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from sim.facts import Facts
from sim.manifests.discover.connections.dependencies import dependencies, named_in, probe_text, reachable, with_scripts
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, text_of
from sim.support.object_id import ObjectId
from sim.support.wording import listed

GIVES_UP = Rule(
    "job-gives-up",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job fails permanently if it starts before its server",
    promise="Jobs wait for their servers to start",
    finds="Step 1 warns of a Job that needs a server, and neither waits for it nor retries. It is an error if the "
    "Job fails without its server in the `cold-start` drill and completes with it; for a Helm hook, a warning.",
    reason="On a first installation everything starts at once. Nothing reruns a failed Job, so the migration or "
    "setup never happens.",
    fix="Have it wait for the server, in its script or an init container, or raise backoffLimit.",
)
DEADLOCK = Rule(
    "start-up-deadlock",
    Step.ACCEPTED,
    Severity.WARNING,
    "Workloads wait for each other to start",
    promise="Everything starts in any order",
    finds="Step 1 warns of workloads whose init containers or probes wait for each other. It is an error if they "
    "stay down after the `cold-start` drill.",
    reason="Rolling updates work while one of them is running. Once both have stopped, or on a new cluster, neither "
    "becomes Ready.",
    fix="Remove the wait from the init container or readinessProbe of one of them, and have it connect later.",
)
_WAITS = re.compile(r"\b(?:until|while|for|sleep|dockerize)\b|wait|retr(?:y|ies)", re.IGNORECASE)
_LOOPS = re.compile(r"\b(?:until|while)\b|\bwait-for")
_LOOP_CONDITION = re.compile(r"\b(?:until|while !)\s[^\n;]*")
_FEW_RETRIES = 1
_ARGO = "argocd.argoproj.io/"


def is_ordered(job: ObjectId, servers: Collection[ObjectId], inventory: Inventory) -> bool:
    """Whether Argo CD starts the Job only once these servers are healthy."""

    def annotation(object_id: ObjectId, name: str) -> str:
        return str(at(inventory.objects[object_id], "metadata", "annotations", _ARGO + name) or "")

    def wave(object_id: ObjectId) -> int:
        written = annotation(object_id, "sync-wave").strip()
        return int(written) if re.fullmatch(r"-?[0-9]{1,9}", written) else 0

    return "PostSync" in annotation(job, "hook") or all(wave(job) > wave(server) for server in servers)


def predict_jobs_giving_up(inventory: Inventory) -> Iterator[Result]:
    """Finds Jobs that need a server, and may start before it and give up."""
    jobs = [
        workload for workload in inventory.workloads if workload.id.kind == "Job" and _is_impatient(workload, inventory)
    ]
    if not jobs:
        return
    dependencies_of = dependencies(inventory)
    servers = {server.workload.id for server in inventory.servers}
    for job in jobs:
        needed = dependencies_of[job.id] & servers
        if needed and not is_ordered(job.id, needed, inventory):
            names = listed(server.name for server in needed)
            limit = at(inventory.objects[job.id], "spec", "backoffLimit")
            yield GIVES_UP.failed(
                job.id,
                f"it needs {names}, is not seen to wait, and has backoffLimit {limit}",
                place=inventory.locate(job.id, "spec", "backoffLimit"),
                facts=Facts.about(names, limit),
            )


def _is_impatient(job: Workload, inventory: Inventory) -> bool:
    """Whether it starts at once, and neither waits nor retries much.

    ``helm --wait`` holds a hook back, and a suspended Job is started by hand.
    """
    data = inventory.objects[job.id]
    if at(data, "metadata", "annotations", "helm.sh/hook") or at(data, "spec", "suspend"):
        return False
    limit = at(data, "spec", "backoffLimit")
    return isinstance(limit, int) and limit <= _FEW_RETRIES and not any(map(_may_wait, job.containers))


def _may_wait(container: Container) -> bool:
    texts = (container.command_line, *container.variables, *map(text_of, container.files.values()))
    return container.init or any(map(_WAITS.search, texts))


def predict_deadlocks(inventory: Inventory) -> Iterator[Result]:
    """Finds the workloads that are in a cycle of waits."""
    waits_for = {str(workload.id): sorted(map(str, _awaited(workload, inventory))) for workload in inventory.workloads}
    name_of = {str(workload.id): workload.name for workload in inventory.workloads}
    for workload in inventory.workloads:
        subject = str(workload.id)
        awaited = reachable(subject, waits_for) - {subject}
        if cycle := [peer for peer in awaited if subject in reachable(peer, waits_for)]:
            names = listed(name_of[peer] for peer in cycle)
            yield DEADLOCK.failed(
                subject,
                f"it becomes Ready only after {names}, which waits for it",
                place=inventory.locate(workload.id, *workload.path),
                facts=Facts.about(names),
            )


def _awaited(workload: Workload, inventory: Inventory) -> set[ObjectId]:
    """The workloads that must be Ready before this one can be.

    A Service that publishes unready pods leads to them all the same, so those are not among them.
    """
    awaited = set[ObjectId]()
    for container in workload.containers:
        probes = probe_text(container, "readinessProbe"), probe_text(container, "startupProbe")
        text = " ".join((_waiting_loop(container), *probes))
        if text.strip():
            awaited |= named_in(text, workload, container, inventory)
    if not awaited:
        return awaited
    for service in inventory.services:
        if at(inventory.objects.get(service.id), "spec", "publishNotReadyAddresses"):
            awaited -= {selected.id for selected in service.workloads}
    return awaited


def _waiting_loop(container: Container) -> str:
    """The part of its script that keeps its pod from being Ready until another is; empty if there is none."""
    script = with_scripts(container.command_line, container)
    if not container.init:
        if not (container.spec.get("readinessProbe") or container.spec.get("startupProbe")):
            return ""  # it is Ready while it waits
        script = "\n".join(_LOOP_CONDITION.findall(script))
    waits_for_dns = re.search(r"nslookup|getent|\bdig\b", script)  # a Service's name resolves without any pod
    return script if _LOOPS.search(script) and not waits_for_dns else ""
